package startup

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// fileAnswers is what each release does with a state file.
type fileAnswers struct {
	missing bool
	answers map[string]kubelet.Answer
	why     string // why there are no answers
}

// judgeForReleases returns what each selected release does with a state file, given the manager's policy and this
// start's feature gates. The result is cached for all releases with the same gates, as most of the work is the same.
func (s *start) judgeForReleases(name, policy string) fileAnswers {
	gates := map[string]bool{}
	key := name
	for _, gate := range []string{gatePodManagers, gateCPUResize} {
		release := s.release
		if !config.KnowsGate(release, gate) {
			release = newestRelease() // so that this release shares a result with those that have the gate
		}
		gates[gate] = s.config.GateOnIn(release, gate)
		key += " " + strconv.FormatBool(gates[gate])
	}
	if r, known := s.judgedFiles[key]; known {
		return r
	}
	r := fileAnswers{answers: map[string]kubelet.Answer{}}
	_, found := s.input.Files[name]
	r.missing = !found && !s.input.Directories[name]
	if !r.missing {
		opts := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Releases: s.input.Releases,
			RootDir: s.input.RootDir, Gates: gates, Policy: policy, Containers: s.input.Containers}
		var v kubelet.Verdict
		if found {
			v = s.input.openFile(name).judge(opts)
		} else {
			v = kubelet.JudgeDirectory(opts)
		}
		for _, a := range v.Kubelets {
			r.answers[a.Release] = a
		}
		if v.Damage != nil && len(v.Kubelets) == 0 {
			r.why = fmt.Sprintf("%s: %s", name, v.Damage.Error)
		}
	}
	s.judgedFiles[key] = r
	return r
}

func newestRelease() string {
	releases := kubelet.Releases()
	return releases[len(releases)-1].Name
}

// restoreFile simulates the kubelet reading a state file, and returns the state that it restores, or ifMissing if there
// is no file. policy is that of the file's manager, or "" to accept any. If the kubelet ignores a part of the file, it
// records a warning. It returns nil if the kubelet refuses the file, which fails the start, or if the answer is
// unknown, which leaves the start undecided.
func (s *start) restoreFile(stage, name, policy string, ifMissing any) any {
	r := s.judgeForReleases(name, policy)
	if s.stopIfUnreadable(stage, name) && r.missing {
		return nil
	}
	if r.missing {
		return ifMissing
	}
	a, known := r.answers[s.release]
	switch {
	case !known:
		s.stopUndecided(stage, cmp.Or(r.why, fmt.Sprintf("what this kubelet makes of the %s is not known", name)))
		return nil
	case a.Verdict == kubelet.Refused:
		cause := finding.FileRefused
		if a.OtherPolicy() {
			cause = finding.PolicyChanged
		}
		var faults []Step
		for _, text := range append([]string{a.Error}, a.Others()...) {
			if a.Panics && !strings.HasPrefix(text, "panic: ") {
				text = "panic: " + text
			}
			faults = append(faults, Step{cause: cause, Error: text, Path: name})
		}
		s.failOneOf(stage, faults, false)
		return nil
	case a.Verdict == kubelet.Lossy:
		s.addStep(stage, ignoredPathsStep(finding.StateIgnored, name, a.Lost))
	}
	return a.State()
}

// ignoredPathsStep returns the warning for a file of which the kubelet ignores some paths.
func ignoredPathsStep(cause finding.Row, file string, lost []string) Step {
	const limit = 5
	ignored := strings.Join(lost[:min(limit, len(lost))], ", ")
	if n := len(lost) - limit; n > 0 {
		ignored += fmt.Sprintf(" and %d more", n)
	}
	return Step{OK: true, cause: cause, Path: file, Warning: "the kubelet ignores " + ignored, ignored: ignored}
}

// checkFile fails the start if the kubelet refuses a state file, and otherwise passes the stage. The content is
// not examined.
func (s *start) checkFile(stage, name string) {
	s.restoreFile(stage, name, "", nil)
	s.markPassed(stage)
}

// checkAllocated runs checkFile on each file of pod resource allocations that this release reads.
func (s *start) checkAllocated() {
	for _, name := range []string{PodStatusManager, AllocatedPods, ActuatedPods} {
		if usesFile(s.release, name) {
			s.checkFile(StageAllocated, name)
		}
	}
}

// checkDevices records a warning if the kubelet ignores some or all of the device checkpoint. A bad one never stops a
// kubelet; one that we could not read leaves the start undecided.
func (s *start) checkDevices() {
	if s.stopIfUnreadable(StageDevices, DeviceCheckpoint) {
		return
	}
	r := s.judgeForReleases(DeviceCheckpoint, "")
	a, known := r.answers[s.release]
	warn := func(text string) {
		s.addStep(StageDevices, Step{OK: true, cause: finding.DevicesIgnored, Path: DeviceCheckpoint, Warning: text})
	}
	switch {
	case r.missing:
		s.markPassed(StageDevices)
	case !known:
		warn(cmp.Or(r.why, "what this kubelet makes of the file is not known"))
	case a.Verdict == kubelet.Accepted:
		s.markPassed(StageDevices)
	case a.Verdict == kubelet.Lossy:
		s.addStep(StageDevices, ignoredPathsStep(finding.DevicesIgnored, DeviceCheckpoint, a.Lost))
	case s.input.Directories[DeviceCheckpoint]:
		warn("the kubelet starts, but rejects each pod that asks for devices: " + a.Error)
	default:
		warn("the kubelet starts without knowing which devices are in use: " + a.Error)
	}
}

// usesFile reports whether a release reads a file.
func usesFile(release, name string) bool {
	for _, f := range kubelet.Files() {
		if path.Base(f.Name) == name {
			return f.Span.Has(release)
		}
	}
	return false
}
