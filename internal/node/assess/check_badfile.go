package assess

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// badFileCheck is for a file that is damaged, or that this kubelet reads only in part.
type badFileCheck struct{ baseCheck }

// describe words the problem of a state file that is a directory, is damaged, or is intact but not of this
// kubelet's release. A kubelet starts in spite of a bad device checkpoint, so for that file the headline is the harm to
// pods, and the fault is its cause.
func (ch badFileCheck) describe(p problem.Problem) Problem {
	d := Problem{}
	switch {
	case p.Cause == problem.FileDirectory:
		d.headline = p.File + " is a directory"
	case p.Cause != problem.FileForeign:
		d.headline, d.cause = p.File+" is "+string(p.Cause), ch.damageCause(p)
		if field := ch.unverifiableField(p.File); field != "" {
			d.headline = p.File + " cannot be verified"
			d.cause = "the checksum does not match, possibly because a newer kubelet wrote the file, which has the unknown field " + field
		}
	case p.Code == finding.FileRefused.Code:
		d.headline = whyRefused(ch.Node, p.File)
	default:
		d.headline = "ignores " + p.Ignored + " in " + p.File
		if ch.lacksPodLevelGate(p) {
			d.cause = "feature gate " + kubelet.GatePodLevelResourceManagers + " was turned off"
		}
	}
	if p.Code == finding.DevicesIgnored.Code { // the kubelet starts, so the headline is the harm
		d.headline, d.cause = "may give devices that are in use to other pods", d.headline
		if p.Cause == problem.FileDirectory {
			d.headline = "will reject pods that ask for devices"
		}
	}
	return d
}

// candidates returns the ways out for a damaged or foreign state file. A directory in the file's place can
// only be moved away. Otherwise they are the standard candidates, preceded by turning the pod-level feature
// gate on again if the file's entries need it.
func (ch badFileCheck) candidates(p problem.Problem) []candidate {
	switch {
	case p.Cause == problem.FileDirectory:
		return []candidate{changing(ch.moveDirectoryAction(p.File), startKubeletAction())}
	case ch.lacksPodLevelGate(p):
		return append([]candidate{changing(ch.edit.enableGates(kubelet.GatePodLevelResourceManagers)...)}, ch.standardCandidates(p)...)
	}
	return ch.standardCandidates(p)
}

// moveDirectoryAction returns the action that moves away a directory which stands in the place of the state file with
// this name.
func (ch badFileCheck) moveDirectoryAction(file string) Action {
	at := ch.command.statePath(file)
	return Action{Kind: Manual, File: file, Text: "stop the kubelet and move the directory away", Run: "sudo mv " + at + " " + at + ".old",
		effect: func(n *node.Snapshot) {
			n.Directories = maps.Clone(n.Directories)
			delete(n.Directories, file)
			delete(n.Files, file)
			n.Cache = new(startup.Cache) // the old cache holds starts that failed on the directory
		}}
}

// lacksPodLevelGate reports whether the problem p is that the kubelet ignores the pod-level entries in a state file,
// because the feature gate PodLevelResourceManagers was turned off.
func (ch badFileCheck) lacksPodLevelGate(p problem.Problem) bool {
	ignoresPart := p.Cause == problem.FileForeign && p.Code != finding.FileRefused.Code
	return ignoresPart && hasPodEntries(ch.Node, p.File) && ch.gateTurnedOff(kubelet.GatePodLevelResourceManagers)
}

// hasPodEntries reports whether a file assigns anything to pods as a whole.
func hasPodEntries(n *node.Snapshot, file string) bool {
	switch st := n.Content(file).(type) {
	case *kubelet.CPUState:
		return len(st.PodEntries) > 0
	case *kubelet.MemoryState:
		return len(st.PodEntries) > 0
	}
	return false
}

// whyRefused returns the headline for a refused file that is not plainly corrupt: it is of another kind, its
// legacy part is damaged, or another release wrote it.
func whyRefused(n *node.Snapshot, file string) string {
	blob := n.Files[file]
	if kind := kubelet.Judge(blob, kubelet.Options{}).Kind; kindNames[kind] != "" && kind != kubelet.KindOfName(file) {
		return file + " contains " + kindNames[kind]
	}
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	if slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.LegacyMismatch.Code }) {
		return "the part of " + file + " for older kubelets is damaged"
	}
	return file + " is from another release"
}

// damageCause returns the cause to print for a damaged file: it was pasted, is of the wrong kind, or has the damage
// that ckpt fix would undo. If none is known, it says so for a wrong checksum, and returns "" for other damage.
func (ch badFileCheck) damageCause(p problem.Problem) string {
	for _, f := range kubelet.Judge(ch.Node.Files[p.File], kubelet.Options{FileName: p.File}).Findings {
		if f.Code == finding.Pasted.Code || f.Code == finding.WrongKind.Code {
			return f.Message
		}
	}
	switch step := ch.restoreStep(p.File); {
	case step == nil && p.Cause == problem.FileCorrupt:
		return "unknown; no single edit explains why the checksum does not match"
	case step == nil:
		return ""
	case step.Undone.Kind == kubelet.KindTrailing:
		return "the file has extra data at its end, possibly left from an older version after a power loss"
	case len(step.Changes) == 1 && step.Edits() != nil:
		e := step.Edits()[0]
		return withPodNames(ch.Node, e.Subject) + " changed from " + e.Original + " to " + e.Damaged
	default:
		return step.Undone.Text
	}
}

// unverifiableField returns the name of a field in the file that ckpt does not know, and that may be why its checksum
// does not match. It returns "" if there is none, or if ckpt fix has found damage that explains the mismatch.
func (ch badFileCheck) unverifiableField(file string) string {
	f := findFirst(ch.Node.Findings(file), func(f kubelet.Finding) bool { return f.Code == finding.Unverifiable.Code })
	if f != nil && ch.restoreStep(file) == nil {
		return f.Path
	}
	return ""
}

// restoreStep returns the step in which ckpt fix undoes the damage to a file; nil if it has found none.
func (ch badFileCheck) restoreStep(file string) *remedy.Step {
	if ch.fixPlan() == nil || ch.Plan.Change(file) == nil {
		return nil
	}
	return findFirst(ch.Plan.Change(file).Steps, func(step remedy.Step) bool { return step.Does == remedy.Restore })
}
