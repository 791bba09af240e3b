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

// restored is what each release makes of a file.
type restored struct {
	missing bool
	answers map[string]kubelet.Answer
	why     string // there are no answers
}

// restore asks what the kubelets make of a file. All releases whose gates are
// set alike are answered for at once, as most of the work is the same.
func (s *start) restore(name, policy string) restored {
	gates := map[string]bool{}
	key := name
	for _, gate := range []string{gatePodManagers, gateCPUResize} {
		like := s.release
		if !config.KnowsGate(like, gate) {
			like = newestRelease()
		}
		gates[gate] = s.config.GateOnIn(like, gate)
		key += " " + strconv.FormatBool(gates[gate])
	}
	if r, known := s.restored[key]; known {
		return r
	}
	r := restored{answers: map[string]kubelet.Answer{}}
	_, found := s.q.Files[name]
	if r.missing = !found && !s.q.Directories[name]; !r.missing {
		opts := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Releases: s.q.Releases, RootDir: s.q.RootDir, Gates: gates, Policy: policy, Containers: s.q.Containers}
		var v kubelet.Verdict
		if found {
			v = s.q.open(name).judge(opts)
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
	s.restored[key] = r
	return r
}

func newestRelease() string {
	releases := kubelet.Releases()
	return releases[len(releases)-1].Name
}

// restoreFile returns what this kubelet holds after it restored a file: nil,
// and a step, if it refuses. fresh is what it holds without a file.
func (s *start) restoreFile(stage, name, policy string, fresh any) any {
	r := s.restore(name, policy)
	if s.unreadable(stage, name) && r.missing {
		return nil
	}
	if r.missing {
		return fresh
	}
	a, known := r.answers[s.release]
	switch {
	case !known:
		s.undecided(stage, cmp.Or(r.why, fmt.Sprintf("what this kubelet makes of the %s is not known", name)))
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
		s.step(stage, lossy(finding.StateIgnored, name, a.Lost))
	}
	return a.State()
}

// lossy is the reading of a file of which the kubelet ignores some paths.
func lossy(cause finding.Row, file string, lost []string) Step {
	const limit = 5
	ignored := strings.Join(lost[:min(limit, len(lost))], ", ")
	if n := len(lost) - limit; n > 0 {
		ignored += fmt.Sprintf(" and %d more", n)
	}
	return Step{OK: true, cause: cause, Path: file, Warning: "the kubelet forgets " + ignored, ignored: ignored}
}

// checkFile is the reading of a file whose content is not looked at any further.
func (s *start) checkFile(stage, name string) {
	s.restoreFile(stage, name, "", nil)
	s.passed(stage)
}

// checkAllocated reads the files of allocated pods that the release has.
func (s *start) checkAllocated() {
	for _, name := range []string{PodStatusManager, AllocatedPods, ActuatedPods} {
		if usesFile(s.release, name) {
			s.checkFile(StageAllocated, name)
		}
	}
}

// checkDevices reads the device manager's file, which stops no kubelet.
func (s *start) checkDevices() {
	if s.unreadable(StageDevices, DeviceCheckpoint) {
		return
	}
	r := s.restore(DeviceCheckpoint, "")
	a, known := r.answers[s.release]
	switch {
	case r.missing || known && a.Verdict == kubelet.Accepted:
		s.passed(StageDevices)
	case known && a.Verdict == kubelet.Lossy:
		s.step(StageDevices, lossy(finding.DevicesIgnored, DeviceCheckpoint, a.Lost))
	case known && s.q.Directories[DeviceCheckpoint]:
		s.step(StageDevices, Step{OK: true, cause: finding.DevicesIgnored, Path: DeviceCheckpoint, Warning: "the kubelet starts, but rejects each pod that asks for devices: " + a.Error})
	case known:
		s.step(StageDevices, Step{OK: true, cause: finding.DevicesIgnored, Path: DeviceCheckpoint,
			Warning: "the kubelet starts without knowing which devices are in use: " + a.Error})
	default:
		s.step(StageDevices, Step{OK: true, cause: finding.DevicesIgnored, Path: DeviceCheckpoint, Warning: cmp.Or(r.why, "what this kubelet makes of the file is not known")})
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
