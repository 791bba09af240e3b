package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

const repairIsNotEnough = "a repair alone is not enough: "

// reasonsAgainstRepair says why the plan t evicts the pods of a lost or damaged file, which ckpt fix can normally rebuild. Other
// problems need no such reason, because their causes name the pods that are in the way.
func (t *trial) reasonsAgainstRepair() (reasons []string) {
	if t.search.node.plansLoss {
		return nil
	}
	namesRejections := slices.ContainsFunc(t.met, func(o obstacle) bool { return isReadmission(o.Problem) })
	explained := map[string]bool{} // a file can have two steps: a drain, and the stop of the pods that remain
	for _, st := range t.steps {
		lacksEntries := isOneOf(st.Problem, finding.FileMissing, finding.EntryMissing) || st.at.Node.IsBroken(st.File)
		if st.proof() == byEviction && lacksEntries && !explained[st.File] {
			explained[st.File] = true
			reasons = addOnce(reasons, st.harmsOfRepair(!namesRejections)...)
		}
	}
	return reasons
}

// harmsOfRepair returns a sentence for each way in which ckpt fix falls short of solving the step's problem.
func (st step) harmsOfRepair(withRejections bool) []string {
	ch, p := st.at, st.Problem
	change := ch.repairOf(p)
	switch {
	case change == nil && ch.fixLacksEvidence():
		return []string{"ckpt lacks the evidence to tell whether a repair of " + p.File + " would be enough"}
	case change == nil:
		return []string{repairIsNotEnough + "ckpt fix cannot rebuild the entries of " + p.File}
	}
	var harms []string
	if change.Lossy() {
		harms = ch.costsOf(change)
	}
	if withRejections {
		repaired := newChecker(ch.afterFix(ch.Plan))
		for _, loss := range repaired.readmissionLosses() {
			harms = append(harms, rejectionMessages(repaired.Node, loss)...)
		}
	}
	return collections.MapSlice(harms, func(harm string) string { return repairIsNotEnough + "afterwards, " + harm })
}
