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
	s := &Step{Does: Adapt, Basis: "every pod keeps its memory"}
	for _, f := range p.verdictOf(startup.MemoryManagerState, p.input.Files[startup.MemoryManagerState]).Findings {
		switch {
		case f.Code == finding.Interrupted.Code:
			s.Basis = "the kubelet was probably killed while it was assigning or releasing a pod's memory"
			s.loses = p.input.PodsUnlistedInMemory(st)
			if s.loses != nil {
				s.Basis = "the node has traces of pods that may have the memory which the file does not account for"
			}
			return p.propose(s, rebuilt)
		case f.Severity == kubelet.SeverityError:
			s.Basis, s.lossUnknown = "the file contradicts itself, so a pod may be missing from it", true
		}
	}
	return p.propose(s, rebuilt)
}
