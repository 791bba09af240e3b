package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// badFileCheck is about a file that is damaged, or that this kubelet does not read whole.
func badFileCheck() check {
	return check{
		findings: []finding.Row{finding.FileRefused, finding.DevicesIgnored, finding.StateIgnored},
		describe: (*Scenario).describeBadFile,
		hides:    hidesReadmission,
	}
}

// describeBadFile words a file that is not as a kubelet wrote it, or that this kubelet does not
// read whole.
func (s *Scenario) describeBadFile(p problem.Problem) Problem {
	d := Problem{}
	switch p.Cause {
	case problem.FileForeign:
		d.headline = s.whyRefused(p.File)
		if p.Code != finding.FileRefused.Code {
			d.headline = "ignores " + p.Ignored + " in " + p.File
			const gate = kubelet.GatePodLevelResourceManagers
			if s.hasPodEntries(p.File) && s.gateTurnedOff(gate) {
				d.cause = "feature gate " + gate + " was turned off"
				d.Actions = []Action{s.setAction("featureGates."+gate, "true")}
			}
		}
	case problem.FileDirectory:
		d.headline = p.File + " is a directory"
		d.Actions = []Action{{Kind: Manual, Text: "stop the kubelet, move the directory away and start the kubelet"}}
		if _, rebuildable := pinningPolicies[p.File]; rebuildable && s.isStatic(p.File) && s.Node.Running.HasRunningPods() {
			d.Actions = []Action{{Kind: Manual, Text: "stop the kubelet and move the directory away"}, s.fixAction(p)}
		} else if problem.Loss(p.File) != "" {
			d.cost = s.costsOf(&remedy.Change{File: p.File})
		}
	default:
		d.headline = p.File + " is " + string(p.Cause)
		d.cause = s.damageCause(p)
	}
	switch {
	case p.Code != finding.DevicesIgnored.Code:
	case p.Cause == problem.FileDirectory:
		d.headline, d.cause = "will reject pods that ask for devices", d.headline
	default:
		d.headline, d.cause = "may give devices that are in use to other pods", d.headline
	}
	if !p.Stops && d.Actions == nil && !s.fixesWithoutLoss(p) {
		d.Actions = s.evictionActions(p.Pods)
	}
	return d
}

// hasPodEntries reports whether a file assigns anything to pods as a whole.
func (s *Scenario) hasPodEntries(file string) bool {
	switch st := s.Node.Content(file).(type) {
	case *kubelet.CPUState:
		return len(st.PodEntries) > 0
	case *kubelet.MemoryState:
		return len(st.PodEntries) > 0
	}
	return false
}

// whyRefused returns the headline for a refused file that is not plainly corrupt: it is of another kind, its
// legacy part is damaged, or another release wrote it.
func (s *Scenario) whyRefused(file string) string {
	blob := s.Node.Files[file]
	if kind := kubelet.Judge(blob, kubelet.Options{}).Kind; kind != "" && kind != kubelet.KindOfName(file) {
		return file + " holds " + kindNames[kind]
	}
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	if slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.LegacyMismatch.Code }) {
		return "the part of " + file + " for older kubelets is damaged"
	}
	return file + " is from another release"
}

// damageCause says what happened to a file, if that is known.
func (s *Scenario) damageCause(p problem.Problem) string {
	for _, f := range kubelet.Judge(s.Node.Files[p.File], kubelet.Options{FileName: p.File}).Findings {
		if f.Code == finding.Pasted.Code || f.Code == finding.WrongKind.Code {
			return f.Message
		}
	}
	unknown := ""
	if p.Cause == problem.FileCorrupt {
		unknown = "unknown: no single change explains the checksum"
	}
	if s.Plan == nil || s.Plan.Change(p.File) == nil {
		return unknown
	}
	for _, step := range s.Plan.Change(p.File).Steps {
		switch {
		case step.Does != remedy.Restore:
		case step.Undone.Kind == kubelet.KindTrailing:
			return "the end of an older file is still there, as after a power loss"
		case len(step.Changes) == 1 && step.Edits() != nil:
			e := step.Edits()[0]
			return withPodNames(s.Node, e.Subject) + " " + e.Original + " became " + e.Damaged
		default:
			return step.Undone.Text
		}
	}
	return unknown
}
