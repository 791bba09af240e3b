package assess

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// deletedFileCheck is for state files that the node deletes before its kubelet starts.
type deletedFileCheck struct{ baseCheck }

// deletionOf returns the command or program that deletes a state file before the kubelet starts; the zero value if none
// does. Of several, it prefers one that always deletes the file.
func deletionOf(n *node.Snapshot, file string) (found node.Deletion) {
	for _, d := range n.Deleted {
		if d.Name == file && found.When != node.Always {
			found = d
		}
	}
	return found
}

// find returns a problem for each state file that the node deletes before the kubelet starts, if running
// pods lose by that. It returns a warning for one whose deletion can only hurt pods later.
func (ch deletedFileCheck) find() (found []problem.Problem) {
	for _, f := range startup.StateFiles {
		if p, matters := ch.deletionProblem(f.Name); matters {
			found = append(found, p)
		}
	}
	return found
}

// deletionProblem returns the problem that the node deletes, or may delete, a state file before the kubelet starts. It
// is only a warning unless running pods lose something. matters is false if there is nothing to report: nothing deletes
// the file, or that hurts no pod now or later.
func (ch deletedFileCheck) deletionProblem(file string) (p problem.Problem, matters bool) {
	deletion := deletionOf(ch.Node, file)
	_, certain := ch.Node.Discarded[file]
	if !certain && deletion.When != node.Maybe {
		return p, false
	}
	p.File = file
	verb, startNeedsFile := "may delete", false
	if certain {
		verb, p.Cause = "deletes", problem.FileDeleted
		p.Pods, _ = ch.filesBeforeDeletion().Holders(file)
		// If the simulated start misses the file, that problem names the pods. findProblems drops it in favour of this
		// one.
		for _, missing := range ch.startProblems() {
			if missing.Code == finding.FileMissing.Code && missing.File == file {
				p.Pods, startNeedsFile = missing.Pods, true
			}
		}
	}
	p.Finding = finding.FileDeleted.At(file, deletedBy(deletion), verb, file)
	// A broken file may have entries that cannot be read, and no running pods are seen that would show them.
	mayHidePods := certain && ch.filesBeforeDeletion().IsBroken(file) && !ch.Node.Running.HasRunningPods() && ch.mayAssignIn(file)
	hurtsPods := len(p.Pods) > 0 || mayHidePods
	hurtsNow := hurtsPods && !ch.Node.Running.Idle()
	p.Warning = !hurtsNow
	// A deletion that waits for a file which no longer fits does not hurt at an ordinary restart.
	canHurtLater := ch.mayAssignIn(file) && deletion.When != node.OnPolicyChange && deletion.When != node.IfUnfit
	return p, hurtsNow || canHurtLater || startNeedsFile
}

// filesBeforeDeletion returns the input of a start whose only state files are those that the node will delete.
func (ch deletedFileCheck) filesBeforeDeletion() *startup.Input {
	q := ch.startInput()
	q.Files = maps.Clone(q.Discarded)
	maps.DeleteFunc(q.Files, func(_ string, blob []byte) bool { return blob == nil })
	return &q
}

// mayAssignIn reports whether this kubelet may record assignments in a file. It is false only for the CPU or memory
// file of a manager whose policy is known not to be static.
func (ch deletedFileCheck) mayAssignIn(file string) bool {
	_, hasPolicy := pinningPolicies[file]
	return ch.Node.FilesOnlyGap() != nil || !hasPolicy || ch.isStatic(file)
}

// describe says what pods lose with a state file that the node deletes before the kubelet starts. If the
// deletion has a condition, the cause says why that is met.
func (ch deletedFileCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: lossClause(ch.Node, p.File, p.Pods), aboutPods: true, cause: p.Finding.Message}
	switch deletionOf(ch.Node, p.File).When {
	case node.OnPolicyChange:
		d.cause += ", because the CPU policy has changed"
	case node.IfUnfit:
		if why := talosDeletionReason(ch.Node, ch.filesBeforeDeletion(), p.File); why != "" {
			d.cause += ", because " + string(why)
		}
	}
	return d
}

// candidates returns the remedies for a state file that the node deletes, in order: take back the change
// that triggers a conditional deletion, remove the deleting command if its file is known, evict the pods, or accept the
// loss.
func (ch deletedFileCheck) candidates(p problem.Problem) (all []candidate) {
	deletion := deletionOf(ch.Node, p.File)
	if deletion.When == node.OnPolicyChange || deletion.When == node.IfUnfit {
		all = ch.editsPreventingDeletion(p.File)
	}
	if deletion.When == node.IfUnfit {
		all = append(all, ch.editsShowingPolicyToTalos(p.File)...)
	}
	if deletion.File != "" {
		remove := Action{Kind: Manual, File: deletion.File, Text: fmt.Sprintf("in %s remove the command that deletes %s", deletion.File, p.File)}
		if ch.Node.Service != "" {
			remove.Text += ", and run sudo systemctl daemon-reload"
		}
		remove.effect = func(n *node.Snapshot) {
			n.Deleted = filter(n.Deleted, func(d node.Deletion) bool { return d != deletion })
		}
		all = append(all, changing(remove))
	}
	return slices.Concat(all, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
}

// editsPreventingDeletion is for a node that deletes a state file only if that no longer fits. It returns the changes
// that may make the file fit again. It finds them by simulating a start with the file kept, and leaves out those that
// need ckpt fix, an eviction or a loss.
func (ch deletedFileCheck) editsPreventingDeletion(file string) (all []candidate) {
	snap := *ch.beforeDeletion()
	snap.Source, snap.Config, snap.Machine = ch.Node.Source, ch.Node.Config, ch.Node.Machine
	kept := newChecker(ch.derived(&snap))
	if kept.simulateStart() == nil {
		return nil
	}
	kept.Plan = nil
	for _, p := range decisiveProblems(kept.startProblems()) {
		if p.File == file {
			all = append(all, kept.candidatesFor(p)...)
		}
	}
	return slices.DeleteFunc(all, func(c candidate) bool { return c.proof() != byChange || c.loses })
}

// editsShowingPolicyToTalos returns a candidate that also writes the static policy into the configuration file, if only
// a flag sets it now. Otherwise it returns nil. file is the state file of the CPU or memory manager. Talos ignores
// flags when it compares that file with the configuration, and so would delete the file at every start.
func (ch deletedFileCheck) editsShowingPolicyToTalos(file string) []candidate {
	withoutFlags := *ch.Node
	withoutFlags.Source.Line = config.Line{}
	withoutFlags.Config = withoutFlags.Source.Config()
	seenByTalos := editor{ch.derived(&withoutFlags)}
	if !ch.isStatic(file) || seenByTalos.isStatic(file) {
		return nil
	}
	policy := pinningPolicies[file]
	return []candidate{changing(seenByTalos.set(policy.field, policy.on))}
}
