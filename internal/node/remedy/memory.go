package remedy

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// adaptMemory proposes a memory state whose NUMA tables are recomputed for the pods' blocks on the machine as it
// is now; nil if they do not fit. The file's own totals show that pods hold no more than it lists, unless the
// kubelet was killed: it writes the free memory before it writes the assignments.
func (p *planner) adaptMemory(st *kubelet.MemoryState) *Step {
	rebuilt, err := startup.RebuildMemoryState(p.q, st)
	if err != nil {
		return nil
	}
	blob, err := kubelet.Encode(rebuilt, p.q.Releases[0], p.formatGates())
	if err != nil {
		return nil
	}
	s := &Step{Does: Adapt, Basis: "all that pods hold fits", blob: blob}
	for _, f := range p.verdictOf(startup.MemoryManagerState, p.q.Files[startup.MemoryManagerState]).Findings {
		switch {
		case f.Code == finding.Interrupted.Code:
			s.loses = p.q.PodsUnlistedInMemory(st)
			if s.loses != nil {
				s.Basis = "other files of the node name pods that may have this memory"
				return s
			}
			s.Basis = "the kubelet was killed while it gave memory to a pod or took it back"
			return s
		case f.Severity == kubelet.SeverityError:
			s.Basis, s.lossUnknown = "the file contradicts itself, so a pod may be missing in it", true
		}
	}
	return s
}
