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

// judgeForReleases returns what each selected release does with a state file that exists, given the manager's policy and
// this start's feature gates. The result is cached for all releases with the same gates, as most of the work is the same.
//
// If a directory is in the place of the file, the verdict is about that directory.
func (s *start) judgeForReleases(name, policy string) kubelet.Verdict {
	o := s.input.optionsFor(name, s.input.Releases)
	o.RootDir = s.input.RootDir
	o.Policy = policy
	o.Gates = map[string]bool{}
	key := name
	for _, gate := range []string{gatePodManagers, gateCPUResize} {
		release := s.release
		if !config.KnowsGate(release, gate) {
			release = config.NewestRelease() // so that this release shares a result with those that have the gate
		}
		o.Gates[gate] = s.config.GateOnIn(release, gate)
		key += " " + strconv.FormatBool(o.Gates[gate])
	}
	return s.judgedFiles.get(key, func() kubelet.Verdict {
		if _, found := s.input.Files[name]; !found {
			return kubelet.JudgeDirectory(o)
		}
		return s.input.openFile(name).judge(o)
	})
}

// answerOn returns what this release does with the existing state file called name. policy is the configured policy of
// the file's manager, or "" to accept any.
//
// If the answer is not known, a is nil. If that is because the file is too damaged to be checked, damage describes the
// damage.
func (s *start) answerOn(name, policy string) (a *kubelet.Answer, damage string) {
	v := s.judgeForReleases(name, policy)
	for i := range v.Kubelets {
		if v.Kubelets[i].Release == s.release {
			return &v.Kubelets[i], ""
		}
	}
	if v.Damage != nil && len(v.Kubelets) == 0 {
		damage = name + ": " + v.Damage.Error
	}
	return nil, damage
}

// restoreFile simulates the kubelet reading a state file, and returns the state that it restores, or ifMissing if there
// is no file. policy is that of the file's manager, or "" to accept any. If the kubelet ignores a part of the file, it
// records a warning. It returns nil if the kubelet refuses the file, which fails the start, or if the answer is
// unknown, which leaves the start undecided.
func (s *start) restoreFile(stage, name, policy string, ifMissing any) any {
	unreadable := s.stopIfUnreadable(stage, name)
	if !s.input.exists(name) {
		if unreadable {
			return nil
		}
		return ifMissing
	}
	a, damage := s.answerOn(name, policy)
	switch {
	case a == nil:
		s.stopUndecided(stage, cmp.Or(damage, fmt.Sprintf("ckpt does not know how this kubelet reads %s", name)))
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
		s.fail(stage, faults...)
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

// checkFiles fails the start if the kubelet refuses a state file that it reads in this stage. The content is not
// examined.
func (s *start) checkFiles(stage string) {
	for _, f := range StateFiles {
		if f.Stage == stage && usesFile(s.release, f.Name) {
			s.restoreFile(stage, f.Name, "", nil)
			s.markPassed(stage)
		}
	}
}

// checkDevices records a warning if the kubelet ignores some or all of the device checkpoint. A bad checkpoint never
// stops a kubelet. If ckpt could not read the file, the start is undecided.
func (s *start) checkDevices() {
	defer s.markPassed(StageDevices)
	if s.stopIfUnreadable(StageDevices, DeviceCheckpoint) || !s.input.exists(DeviceCheckpoint) {
		return
	}
	warn := func(text string) {
		s.addStep(StageDevices, Step{OK: true, cause: finding.DevicesIgnored, Path: DeviceCheckpoint, Warning: text})
	}
	switch a, damage := s.answerOn(DeviceCheckpoint, ""); {
	case a == nil:
		warn(cmp.Or(damage, "ckpt does not know how this kubelet reads the file"))
	case a.Verdict == kubelet.Accepted:
	case a.Verdict == kubelet.Lossy:
		s.addStep(StageDevices, ignoredPathsStep(finding.DevicesIgnored, DeviceCheckpoint, a.Lost))
	case s.input.Directories[DeviceCheckpoint]:
		warn("the kubelet starts, but rejects each pod that asks for devices: " + a.Error)
	default:
		warn("the kubelet cannot use " + DeviceCheckpoint + ", so it starts without knowing which devices are in use: " + a.Error)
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
