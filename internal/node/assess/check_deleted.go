package assess

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// deletedFileCheck is for state files that the node deletes before its kubelet starts.
type deletedFileCheck struct{ baseCheck }

// deletionOf returns the command or program that deletes a state file before the kubelet starts; the zero value if none
// does. Of several, it returns the first that always deletes the file, or else the last.
func deletionOf(n *node.Snapshot, file string) node.Deletion {
	var last node.Deletion
	for _, d := range n.Deleted {
		if d.Name != file {
			continue
		}
		if d.When == node.Always {
			return d
		}
		last = d
	}
	return last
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

// deletionProblem returns the problem that the node deletes, or may delete, a state file before the kubelet starts.
// matters is false if there is nothing to report.
func (ch deletedFileCheck) deletionProblem(file string) (p problem.Problem, matters bool) {
	deletion := deletionOf(ch.Node, file)
	if _, isCertain := ch.Node.Discarded[file]; isCertain {
		return ch.certainDeletionProblem(file, deletion)
	}
	if deletion.When != node.Maybe {
		return p, false
	}
	// The warning has no Cause. With problem.FileDeleted, makesRedundant would drop the problem that the file is missing,
	// and a deletion that is only possible must not hide that problem.
	warning := finding.FileDeleted.At(file, deletedBy(deletion), "may delete", file)
	warning.Hint += reloadAfterEditOf(deletion.File)
	return problem.Problem{File: file, Warning: true, Finding: warning}, ch.mayAssignIn(file)
}

// certainDeletionProblem returns the problem that the node will delete a state file before the kubelet starts. It is only
// a warning unless running pods lose something.
//
// matters tells the caller to report p. It is true if the deletion hurts pods now or later. It is also true if the
// simulated start reports the file as missing. p then replaces that report, because p says why the file is missing.
func (ch deletedFileCheck) certainDeletionProblem(file string, deletion node.Deletion) (p problem.Problem, matters bool) {
	// Even if the file is unused now, pods may get entries in it and lose them at a later restart. But an ordinary restart
	// is safe if the node deletes only a file that no longer fits the configuration or the machine.
	canHurtLater := ch.mayAssignIn(file) && !deletion.IsByTalos()

	pods, startNeedsFile := ch.podsLosingEntries(file)
	// A broken file may have entries that cannot be read. Unless running pods were observed, nothing else shows which
	// pods have such entries, so the deletion is assumed to hurt some.
	mayHidePods := ch.filesBeforeDeletion().IsBroken(file) && !ch.Node.Running.HasRunningPods() && ch.mayAssignIn(file)
	hurtsNow := (len(pods) > 0 || mayHidePods) && !ch.Node.Running.Idle()
	p = problem.Problem{File: file, Cause: problem.FileDeleted, Pods: pods, Warning: !hurtsNow,
		Finding: finding.FileDeleted.At(file, deletedBy(deletion), "deletes", file)}
	p.Finding.Hint += reloadAfterEditOf(deletion.File)
	if deletion.IsByTalos() {
		p.Finding.Hint = "the kubelet then writes a new file"
	}
	return p, hurtsNow || canHurtLater || startNeedsFile
}

// podsLosingEntries returns the pods that lose their entries when the node deletes a state file. Those are normally the
// pods that the file lists. The simulated start, which runs without the file, may itself report that pods need it. The
// result is then the pods of that problem, and startNeedsFile is true.
func (ch deletedFileCheck) podsLosingEntries(file string) (pods []startup.Holder, startNeedsFile bool) {
	listed, _ := ch.filesBeforeDeletion().Holders(file)
	for _, p := range slices.Backward(ch.startProblems()) {
		if p.Code == finding.FileMissing.Code && p.File == file {
			return p.Pods, true
		}
	}
	return listed, false
}

// filesBeforeDeletion returns the input of a start whose only state files are those that the node will delete.
func (ch deletedFileCheck) filesBeforeDeletion() *startup.Input {
	q := ch.startInput()
	q.Files = maps.Clone(q.Discarded)
	maps.DeleteFunc(q.Files, func(_ string, blob []byte) bool { return blob == nil }) // nil: the file does not exist
	return &q
}

// mayAssignIn reports whether this kubelet may record assignments in a file. It is false only for the CPU or memory
// file of a manager whose policy is known not to be static.
func (ch deletedFileCheck) mayAssignIn(file string) bool {
	_, hasPolicy := pinningPolicies[file]
	isPolicyUnknown := ch.Node.FilesOnlyGap() != nil
	return !hasPolicy || isPolicyUnknown || ch.isStatic(file)
}

// describe says what pods lose with a state file that the node deletes before the kubelet starts. If the
// deletion has a condition, the cause says why that is met.
func (ch deletedFileCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: ch.lossClause(p.File, p.Pods), aboutPods: true, cause: p.Finding.Message}
	if why := talosDeletionReason(ch.Node, ch.filesBeforeDeletion(), deletionOf(ch.Node, p.File)); why != "" {
		d.cause += ", because " + string(why)
	}
	return d
}

// candidates returns the remedies for a state file that the node deletes, in order: take back the change
// that triggers a conditional deletion, remove the deleting command if its file is known, evict the pods, or accept the
// loss.
func (ch deletedFileCheck) candidates(p problem.Problem) (all []candidate) {
	deletion := deletionOf(ch.Node, p.File)
	if deletion.IsByTalos() {
		all = append(ch.editsPreventingDeletion(p.File), ch.editsShowingFlagsToTalos(p.File)...)
	}
	if deletion.IsByTalos() && ch.Planned && ch.failsAsInstalled() {
		// Bring the kubelet up first. That repairs the file, so Talos keeps it at the planned change.
		all = append(all, candidate{needsKubelet: true})
	}
	if deletion.File != "" {
		text := fmt.Sprintf("in %s remove the command that deletes %s", deletion.File, p.File)
		remove := Action{Kind: Manual, File: deletion.File, Text: text, isManualEdit: true}
		remove.effect = func(n *node.Snapshot) {
			n.Deleted = filter(n.Deleted, func(d node.Deletion) bool { return d != deletion })
		}
		all = append(all, changing(remove))
	}
	return slices.Concat(all, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
}

// failsAsInstalled reports whether the kubelet is down, and cannot start even without the planned change.
func (ch deletedFileCheck) failsAsInstalled() bool {
	if ch.Node.Kubelet.Running {
		return false
	}
	installed := ch.installedScenario()
	return installed != nil && installed.Start.Error != ""
}

// editsPreventingDeletion is for a node that deletes a state file only if the file no longer fits its configuration or
// machine. It returns the changes that may make the file fit again, without ckpt fix, an eviction or a loss.
func (ch deletedFileCheck) editsPreventingDeletion(file string) (all []candidate) {
	// Simulate a start with the file kept. A change that solves the kubelet's problems with it also prevents its deletion.
	snap := *ch.beforeDeletion()
	// That snapshot still has the file, but lacks the changes that the search has simulated since.
	snap.Source, snap.Config, snap.Machine = ch.Node.Source, ch.Node.Config, ch.Node.Machine
	withFile := newChecker(ch.derived(&snap))
	withFile.simulateStart() // it cannot fail, because this release and machine have been simulated already
	withFile.Plan = nil      // ckpt fix has to be planned again for the changed node
	for _, p := range decisiveProblems(withFile.startProblems()) {
		if p.File == file {
			all = append(all, withFile.candidatesFor(p)...)
		}
	}
	return filter(all, candidate.isHarmlessChange)
}

// editsShowingFlagsToTalos returns the candidates that copy the values of flags into the configuration file. Talos ignores
// flags, and so deletes a state file that was written for their values.
func (ch deletedFileCheck) editsShowingFlagsToTalos(file string) []candidate {
	// An editor normally changes a field where it is set, which is the flag. One that sees no flags edits the file instead.
	withoutFlags := *ch.Node
	withoutFlags.Source = ch.Node.Source.MainOnly()
	withoutFlags.Config = withoutFlags.Source.Config()
	seenByTalos := editor{ch.derived(&withoutFlags)}
	var edits []Action
	if policy := pinningPolicies[file]; ch.isStatic(file) && !seenByTalos.isStatic(file) {
		edits = append(edits, seenByTalos.set(policy.field, policy.on))
	}
	all := beforeOrAfterFix(edits)
	used, seen := ch.settings(), seenByTalos.settings()
	switch {
	case file == startup.CPUManagerState && used.ReservedSystemCPUs != seen.ReservedSystemCPUs:
		edits = append(edits, seenByTalos.setText("reservedSystemCPUs", used.ReservedSystemCPUs))
	case file == startup.MemoryManagerState && ch.edit.placeOf("reservedMemory").Flag != "":
		edits = append(edits, seenByTalos.set("reservedMemory", recordedReservations(ch.beforeDeletion()).yaml()))
	default:
		return all
	}
	return append(all, beforeOrAfterFix(edits)...)
}

// beforeOrAfterFix returns a candidate for each order of some edits and ckpt fix. An edit makes Talos check the state files,
// so a damaged file may have to be repaired first.
func beforeOrAfterFix(edits []Action) []candidate {
	if edits == nil {
		return nil
	}
	late := slices.Clone(edits)
	for i := range late {
		late[i].when = reconfiguring
	}
	return []candidate{changing(edits...), changing(late...)}
}

// waitsForTalos reports whether Talos deletes the file of p only at a later boot or change. A failing kubelet that starts after a
// repair still finds the file.
func waitsForTalos(s *Scenario, p problem.Problem) bool {
	if p.Cause != problem.FileDeleted || !deletionOf(s.Node, p.File).IsByTalos() || s.Node.AwaitsTalos[p.File] {
		return false
	}
	return refusalOf(node.WithFiles(s.Node, s.Node.Discarded), p.File) == nil
}

// filesInUse returns the state files of the simulated start, and those that the kubelet reads until Talos deletes them.
func (ch checker) filesInUse() startup.Files {
	kept := startup.Files{}
	for _, p := range ch.problems() {
		if waitsForTalos(ch.Scenario, p) {
			kept[p.File] = ch.Node.Discarded[p.File]
		}
	}
	return node.WithFiles(ch.Node, kept).Files
}
