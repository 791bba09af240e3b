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

// anyPolicy, in place of a manager's configured policy, accepts a state file with any policy.
const anyPolicy = ""

// noDefaultState is the state for a missing file, for callers of restoreFile that do not use its result.
var noDefaultState any

// judgeForReleases returns what each selected release does with a state file that exists, given the manager's policy and
// this start's feature gates. The result is cached for all releases with the same gates, as most of the work is the same.
//
// If a directory is in the place of the file, the verdict is about that directory.
func (s *start) judgeForReleases(name, policy string) kubelet.Verdict {
	options := s.input.optionsFor(name, s.input.Releases)
	options.RootDir = s.input.RootDir
	options.Policy = policy
	options.Gates = map[string]bool{}
	cacheKey := name + " " + policy
	for _, gate := range []string{gatePodManagers, gateCPUResize} {
		release := s.release
		if !config.KnowsGate(release, gate) {
			// This release ignores the gate, so any value is right for it. Use the newest release's value, so that this
			// release gets the same cache key as the newest one.
			release = config.NewestRelease()
		}
		options.Gates[gate] = s.config.GateOnIn(release, gate)
		cacheKey += " " + strconv.FormatBool(options.Gates[gate])
	}
	return s.judgedFiles.get(cacheKey, func() kubelet.Verdict {
		if _, found := s.input.Files[name]; !found {
			return kubelet.JudgeDirectory(options)
		}
		return s.input.openFile(name).judgeAndRemember(options)
	})
}

// answerOn returns what this release does with the existing state file called name. policy is the configured policy of
// the file's manager, or "" to accept any.
//
// If the answer is not known, a is nil. If that is because the file is too damaged to be checked, damage describes the
// damage.
func (s *start) answerOn(name, policy string) (a *kubelet.Answer, damage string) {
	verdict := s.judgeForReleases(name, policy)
	for i := range verdict.Kubelets {
		if verdict.Kubelets[i].Release == s.release {
			return &verdict.Kubelets[i], ""
		}
	}
	if verdict.Damage != nil && len(verdict.Kubelets) == 0 {
		damage = name + ": " + verdict.Damage.Error
	}
	return nil, damage
}

// restoreFile simulates how the kubelet reads the state file called name, and returns the state that it restores. policy
// is the configured policy of the file's manager, or "" to accept any. If there is no file, it returns ifMissing.
//
// It returns nil if the kubelet refuses the file, which fails the start. It also returns nil if the answer is unknown,
// which leaves the start undecided. If the kubelet ignores a part of the file, it records a warning.
func (s *start) restoreFile(stage, name, policy string, ifMissing any) any {
	unreadable := s.stopIfUnreadable(stage, name)
	if !s.input.exists(name) {
		if unreadable { // a file that ckpt could not read is absent from the input, but need not be missing for the kubelet
			return nil
		}
		return ifMissing
	}
	// A file can have both content and a gap, as with a relative --root-dir. That content is checked, but the start stays undecided.
	answer, damage := s.answerOn(name, policy)
	switch {
	case answer == nil:
		s.stopUndecided(stage, cmp.Or(damage, fmt.Sprintf("ckpt does not know how this kubelet reads %s", name)))
		return nil
	case answer.Verdict == kubelet.Refused:
		s.fail(stage, refusalFaults(name, answer)...)
		return nil
	case answer.Verdict == kubelet.Lossy:
		s.addStep(stage, ignoredPathsStep(finding.StateIgnored, name, answer.Lost))
	}
	return answer.State()
}

// refusalFaults returns a fault for each error that the kubelet may print when it refuses the state file called name.
func refusalFaults(name string, refusal *kubelet.Answer) (faults []Step) {
	cause := finding.FileRefused
	if refusal.OtherPolicy() {
		cause = finding.PolicyChanged
	}
	possibleErrors := append([]string{refusal.Error}, refusal.Others()...)
	for _, text := range possibleErrors {
		if refusal.Panics && !strings.HasPrefix(text, "panic: ") {
			text = "panic: " + text
		}
		faults = append(faults, Step{Cause: cause, Error: text, Path: name})
	}
	return faults
}

// ignoredPathsStep returns the warning for a file of which the kubelet ignores some paths.
func ignoredPathsStep(cause finding.Row, file string, lost []string) Step {
	const limit = 5
	ignored := strings.Join(lost[:min(limit, len(lost))], ", ")
	if n := len(lost) - limit; n > 0 {
		ignored += fmt.Sprintf(" and %d more", n)
	}
	return Step{OK: true, Cause: cause, Path: file, Warning: "the kubelet ignores " + ignored, Ignored: ignored}
}

// checkFiles fails the start if the kubelet refuses a state file that it reads in this stage. The content is not
// examined.
func (s *start) checkFiles(stage string) {
	for _, f := range StateFiles {
		if f.Stage == stage && usesFile(s.release, f.Name) {
			// The restored state is not needed, because restoreFile itself fails the start for a refused file.
			s.restoreFile(stage, f.Name, anyPolicy, noDefaultState)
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
		s.addStep(StageDevices, Step{OK: true, Cause: finding.DevicesIgnored, Path: DeviceCheckpoint, Warning: text})
	}
	answer, damage := s.answerOn(DeviceCheckpoint, anyPolicy)
	switch {
	case answer == nil:
		warn(cmp.Or(damage, "ckpt does not know how this kubelet reads the file"))
	case answer.Verdict == kubelet.Accepted: // nothing to warn of
	case answer.Verdict == kubelet.Lossy:
		s.addStep(StageDevices, ignoredPathsStep(finding.DevicesIgnored, DeviceCheckpoint, answer.Lost))
	case s.input.Directories[DeviceCheckpoint]: // a directory is in the place of the file
		warn("the kubelet will reject each new pod that asks for devices: " + answer.Error)
	default:
		warn("the kubelet cannot read its device file, " + DeviceCheckpoint + ", so it forgets which pods have which devices" +
			" (it logs: " + answer.Error + ")")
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
