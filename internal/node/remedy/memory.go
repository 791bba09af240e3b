package remedy

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// adaptMemory proposes the memory state st with its NUMA tables recomputed for the machine as it is now. Pods keep
// their blocks, and it returns nil if those do not fit.
//
// Normally no pod loses anything, since the file's totals show that it lists all assignments. That is not so if
// the file contradicts itself, as when a kubelet was killed between writing the free memory and the assignments.
func (p *planner) adaptMemory(st *kubelet.MemoryState) *Step {
	rebuilt, err := startup.RebuildMemoryState(p.input, st)
	if err != nil {
		return nil
	}
	step := &Step{Does: Adapt, Basis: "every pod keeps its memory"}
	verdict := p.verdictOf(startup.MemoryManagerState, p.input.Files[startup.MemoryManagerState])
	for _, f := range verdict.Findings {
		switch {
		case f.Code == finding.Interrupted.Code: // this explains the contradiction, so later findings do not matter
			step.Basis = "every pod that the file lists keeps its memory, and only the totals change"
			// These are the pods whose entries may have been lost. There are none if the interrupted write explains the totals.
			step.losers = p.input.PodsUnlistedInMemory(st)
			if step.losers != nil {
				step.Basis = "the file counts memory as used without naming a pod, and pods that it does not list may be using that memory"
			}
			return p.propose(step, rebuilt)
		case f.Severity == kubelet.SeverityError:
			step.Basis, step.lossUnknown = "the file contradicts itself, so a pod may be missing from it", true
		}
	}
	return p.propose(step, rebuilt)
}
