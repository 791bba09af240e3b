package startup

import (
	"errors"
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
)

// RebuildMemoryState returns the state that the memory manager of the one selected release
// would have written on this machine for the assignments in st. It fails if they do not fit,
// or if the state depends on the order in which the pods were admitted.
func RebuildMemoryState(in Input, st *kubelet.MemoryState) (*kubelet.MemoryState, error) {
	s := newStart(&shared{input: &in, topology: cpualloc.NewTopology(&in.Machine), replays: map[replayKey]*memoryReplay{}}, in.Releases[0])
	s.checkReservation()
	s.newMemoryManager()
	if s.systemReserved == nil {
		return nil, errors.New("what is reserved is not known")
	}
	replay := s.replayMemory(st, s.gateOn(gatePodManagers))
	if len(replay.faults) > 0 {
		return nil, errors.New(replay.faults[0].Error)
	}
	content := *st
	content.MachineState = replay.fresh
	for _, p := range replay.parts {
		outcome, single := p.onlyOutcome()
		if !single {
			return nil, errors.New("what pods hold can be counted in several ways, because their groups of NUMA nodes overlap")
		}
		c := comparison{memoryReplay: replay, part: &p, outcome: outcome}
		for j, n := range p.nodes {
			node := replay.fresh[replay.ids[n]]
			node.NumberOfAssignments = replay.count[n]
			node.Cells = c.groupOf(j)
			for k, name := range replay.kinds {
				if t := node.MemoryMap[name]; t != nil {
					if t.Allocatable > t.TotalMemSize {
						return nil, fmt.Errorf("NUMA node %d has less %s than is reserved of it", replay.ids[n], name)
					}
					free := outcome.free[j*len(replay.kinds)+k]
					t.Reserved, t.Free = t.Free-free, free
				}
			}
		}
	}
	if name, short := replay.firstShortfall(); short {
		return nil, fmt.Errorf("the machine has less %s than pods hold", name)
	}
	return &content, nil
}

// firstShortfall returns the first type of memory of which the machine has less than the blocks need.
func (replay *memoryReplay) firstShortfall() (kubelet.ResourceName, bool) {
	want := make([]uint64, len(replay.kinds))
	for _, p := range replay.parts {
		for _, pd := range p.pods {
			for _, u := range pd.assignments {
				for _, bl := range u {
					want[bl.kind] += bl.size
				}
			}
		}
	}
	for k, name := range replay.kinds {
		var got uint64
		for _, node := range replay.fresh {
			if t := node.MemoryMap[name]; t != nil {
				got += t.Reserved
			}
		}
		if got != want[k] {
			return name, true
		}
	}
	return "", false
}
