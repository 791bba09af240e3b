package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// deletedFileCheck returns the check for state files that the node deletes before its kubelet starts.
func deletedFileCheck() check {
	return check{
		findings:   []finding.Row{finding.FileDeleted},
		find:       (*Scenario).findDeletedFiles,
		describe:   (*Scenario).describeDeletedFile,
		hides:      hidesMissingFile,
		candidates: (*Scenario).candidatesForDeletedFile,
	}
}

// withoutDeletedFiles returns the node as its kubelet will find it. Some nodes delete state files before each start;
// those files are moved from Files to Discarded. If a script may delete a file that the kubelet would refuse, the file
// is removed and a gap is recorded. Files that are discarded already stay so.
func withoutDeletedFiles(snap *node.Snapshot) *node.Snapshot {
	if len(snap.Deleted) == 0 {
		return snap
	}
	then := *snap
	then.Files, then.Discarded, then.Gaps = maps.Clone(snap.Files), startup.Files{}, slices.Clone(snap.Gaps)
	maps.Copy(then.Discarded, snap.Discarded)
	for _, d := range snap.Deleted {
		if _, done := snap.Discarded[d.Name]; done {
			continue
		}
		unfit := d.When == node.IfUnfit && talosDeletionReason(snap, &snap.Input, d.Name) != ""
		policyChanged := d.When == node.OnPolicyChange && refusalCode(snap, d.Name) == finding.PolicyChanged.Code
		switch {
		case d.When == node.Always, unfit, policyChanged:
			then.Discarded[d.Name] = nil
			if blob, exists := snap.Files[d.Name]; exists {
				then.Discarded[d.Name] = append([]byte{}, blob...)
			}
			delete(then.Files, d.Name)
		// Such scripts exist to delete a file that no longer fits.
		case d.When == node.Maybe && !snap.IsBroken(d.Name) && refusalCode(snap, d.Name) != "":
			why := fmt.Errorf("it would refuse %s (%s), but %s may delete that first", d.Name, refusalCode(snap, d.Name), deletedBy(d))
			then.Gaps.Add(gap.StateFile, d.Name, why)
			delete(then.Files, d.Name)
		}
	}
	return &then
}

// refusalCode simulates the start, and returns the code of the first problem for which the kubelet refuses a file; ""
// if it does not. Of several releases, the newest that refuses it counts.
func refusalCode(snap *node.Snapshot, file string) string {
	q := snap.Input
	q.Releases = releasesToSimulate(snap)
	starts, _ := startup.Start(q) // evaluate reports the error
	for _, start := range slices.Backward(starts) {
		for _, p := range problem.Find(q, start) {
			if p.Stops && p.File == file {
				return p.Code
			}
		}
	}
	return ""
}

// deletedBy names what deletes a state file, such as "ExecStartPre in FILE".
func deletedBy(d node.Deletion) string {
	if d.File == "" {
		return d.By
	}
	return d.By + " in " + d.File
}

// deletionOf returns the command or program that deletes a state file before the kubelet starts; the zero value if none
// does. Of several, it prefers one that always deletes the file.
func (s *Scenario) deletionOf(file string) (found node.Deletion) {
	for _, d := range s.Node.Deleted {
		if d.Name == file && found.When != node.Always {
			found = d
		}
	}
	return found
}

// findDeletedFiles returns a problem for each state file that the node deletes before the kubelet starts, if running
// pods lose by that. It returns a warning for one whose deletion can only hurt pods later.
func (s *Scenario) findDeletedFiles() (found []problem.Problem) {
	for _, f := range startup.StateFiles {
		if p, matters := s.deletionProblem(f.Name); matters {
			found = append(found, p)
		}
	}
	return found
}

// hidesMissingFile reports whether the other problem is only a consequence of the deletion of a state file: it says
// that this file is missing, or that pods are rejected for lack of its entries.
func hidesMissingFile(deletion, other problem.Problem) bool {
	isMissing := deletion.Cause == problem.FileDeleted && other.Code == finding.FileMissing.Code && other.File == deletion.File
	return isMissing || hidesReadmission(deletion, other)
}

// deletionProblem returns the problem that the node deletes, or may delete, a state file before the kubelet starts. It
// is only a warning unless running pods lose something. matters is false if there is nothing to report: nothing deletes
// the file, or that hurts no pod now or later.
func (s *Scenario) deletionProblem(file string) (p problem.Problem, matters bool) {
	deletion := s.deletionOf(file)
	_, certain := s.Node.Discarded[file]
	if !certain && deletion.When != node.Maybe {
		return p, false
	}
	p = problem.Problem{Code: finding.FileDeleted.Code, Path: file, File: file}
	verb, startNeedsFile := "may delete", false
	if certain {
		verb, p.Cause = "deletes", problem.FileDeleted
		p.Pods, _ = s.filesBeforeDeletion().Holders(file)
		for _, missing := range s.startProblems() {
			if missing.Code == finding.FileMissing.Code && missing.File == file {
				p.Pods, startNeedsFile = missing.Pods, true
			}
		}
	}
	p.Finding = finding.FileDeleted.At(file, deletedBy(deletion), verb, file)
	mayHidePods := certain && s.filesBeforeDeletion().IsBroken(file) && !s.Node.Running.HasRunningPods() && s.mayAssignIn(file)
	hurtsPods := len(p.Pods) > 0 || mayHidePods
	p.Warning = !hurtsPods || s.Node.Running.Idle()
	canHurtLater := s.mayAssignIn(file) && deletion.When != node.OnPolicyChange && deletion.When != node.IfUnfit
	return p, !p.Warning || canHurtLater || startNeedsFile
}

// possibleDeletionGap returns a gap if a script may delete a file in which pods have entries.
func (s *Scenario) possibleDeletionGap() *gap.Gap {
	for _, d := range s.Node.Deleted {
		held, _ := s.Node.Holders(d.Name)
		askedAbout := s.File == "" || s.File == d.Name
		if d.When == node.Maybe && len(held) > 0 && askedAbout {
			return &gap.Gap{Part: gap.Pods, Path: d.File, Err: fmt.Errorf("%s may delete %s", deletedBy(d), d.Name),
				Next: "check when that command deletes the file"}
		}
	}
	return nil
}

// filesBeforeDeletion returns the input of a start whose only state files are those that the node will delete.
func (s *Scenario) filesBeforeDeletion() *startup.Input {
	q := s.startInput()
	q.Files = maps.Clone(q.Discarded)
	maps.DeleteFunc(q.Files, func(_ string, blob []byte) bool { return blob == nil })
	return &q
}

// mayAssignIn reports whether this kubelet may record assignments in a file. It is false only for the CPU or memory
// file of a manager whose policy is known not to be static.
func (s *Scenario) mayAssignIn(file string) bool {
	_, hasPolicy := pinningPolicies[file]
	return s.Node.FilesOnlyGap() != nil || !hasPolicy || s.isStatic(file)
}

// describeDeletedFile says what pods lose with a state file that the node deletes before the kubelet starts. If the
// deletion has a condition, the cause says why that is met.
func (s *Scenario) describeDeletedFile(p problem.Problem) Problem {
	d := Problem{headline: s.lossClause(p.File, p.Pods), aboutPods: true, cause: p.Finding.Message}
	switch s.deletionOf(p.File).When {
	case node.OnPolicyChange:
		d.cause += ", because the CPU policy has changed"
	case node.IfUnfit:
		if why := talosDeletionReason(s.Node, s.filesBeforeDeletion(), p.File); why != "" {
			d.cause += ", because " + string(why)
		}
	}
	return d
}

// candidatesForDeletedFile returns the remedies for a state file that the node deletes, in order: take back the change
// that triggers a conditional deletion, remove the deleting command if its file is known, evict the pods, or accept the
// loss.
func (s *Scenario) candidatesForDeletedFile(p problem.Problem) (all []candidate) {
	deletion := s.deletionOf(p.File)
	if deletion.When == node.OnPolicyChange || deletion.When == node.IfUnfit {
		all = s.editsPreventingDeletion(p.File)
	}
	if deletion.When == node.IfUnfit {
		all = append(all, s.editsShowingPolicyToTalos(p.File)...)
	}
	if deletion.File != "" {
		remove := Action{Kind: Manual, File: deletion.File, Text: fmt.Sprintf("in %s remove the command that deletes %s", deletion.File, p.File)}
		if s.Node.Service != "" {
			remove.Text += ", and run sudo systemctl daemon-reload"
		}
		remove.effect = func(n *node.Snapshot) {
			n.Deleted = slices.DeleteFunc(slices.Clone(n.Deleted), func(d node.Deletion) bool { return d == deletion })
		}
		all = append(all, changing(remove))
	}
	return slices.Concat(all, s.evictionCandidates(p.Pods), s.lossCandidates(p))
}

// editsPreventingDeletion is for a node that deletes a state file only if that no longer fits. It returns the changes
// that may make the file fit again. It finds them by simulating a start with the file kept, and leaves out those that
// need ckpt fix, an eviction or a loss.
func (s *Scenario) editsPreventingDeletion(file string) (all []candidate) {
	snap := *cmp.Or(s.undeleted, s.Node)
	snap.Source, snap.Config, snap.Machine = s.Node.Source, s.Node.Config, s.Node.Machine
	kept := s.derived(&snap, s.Start).simulateStart()
	if kept == nil {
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
