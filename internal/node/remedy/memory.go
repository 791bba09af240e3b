package remedy

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// adaptMemory books what pods hold on the machine as it is now. That pods hold no
// more than the file lists is what its own books say, but for a kubelet that was
// killed: it writes what is free before it writes who has what.
func (p *planner) adaptMemory(st *kubelet.MemoryState) *Step {
	booked, err := startup.RebuildMemoryState(p.q, st)
	if err != nil {
		return nil
	}
	blob, err := kubelet.Encode(booked, p.q.Releases[0], p.gates())
	if err != nil {
		return nil
	}
	s := &Step{Does: Adapt, Basis: "all that pods hold fits", blob: blob}
	for _, f := range p.judge(startup.MemoryManagerState, p.q.Files[startup.MemoryManagerState]).Findings {
		switch {
		case f.Code == "interrupted-change":
			if s.loses = p.q.PodsUnlistedInMemory(st); s.loses != nil {
				s.Basis = "other files of the node name pods that may have this memory"
				return s
			}
			s.Basis = "the kubelet was killed while it gave memory to a pod or took it back"
			return s
		case f.Severity == kubelet.SeverityError:
			s.Basis, s.unread = "the file contradicts itself, so a pod may be missing in it", true
		}
	}
	return s
}
