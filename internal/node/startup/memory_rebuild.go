package startup

import (
	"errors"
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// RebuildMemoryState returns the state that the memory manager of the one selected release
// would have written on this machine for the assignments in st. It fails if they do not fit,
// or if the state depends on the order in which the pods were admitted.
func RebuildMemoryState(in Input, st *kubelet.MemoryState) (*kubelet.MemoryState, error) {
	s := newStart(&shared{input: &in, topology: in.topology(), replays: map[replayKey]*memoryReplay{}}, in.Releases[0])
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
	content.MachineState = replay.machine
	for _, p := range replay.partitions {
		outcome, single := p.onlyOutcome()
		if !single {
			return nil, errors.New("what pods hold can be counted in several ways, because their groups of NUMA nodes overlap")
		}
		if err := replay.applyOutcome(&p, outcome); err != nil {
			return nil, err
		}
	}
	if name, short := replay.firstShortfall(); short {
		return nil, fmt.Errorf("the machine has less %s than pods hold", name)
	}
	return &content, nil
}

// applyOutcome writes one outcome of replaying a partition into the replay's machine state: free and reserved memory,
// groups and counts. It fails for a NUMA node that has less memory than is reserved for the system.
func (replay *memoryReplay) applyOutcome(p *partition, outcome nodesState) error {
	c := comparison{memoryReplay: replay, partition: p, outcome: outcome}
	for j, n := range p.nodes {
		node := replay.machine[replay.ids[n]]
		node.NumberOfAssignments = replay.count[n]
		node.Cells = c.groupOf(j)
		for k, name := range replay.kinds {
			t := node.MemoryMap[name]
			if t == nil {
				continue
			}
			if t.Allocatable > t.TotalMemSize { // it has wrapped around
				return fmt.Errorf("NUMA node %d has less %s than is reserved of it", replay.ids[n], name)
			}
			free := outcome.free[replay.freeIndex(j, k)]
			t.Reserved, t.Free = t.Free-free, free
		}
	}
	return nil
}

// firstShortfall returns the first type of memory for which the pods' blocks did not all fit on the machine, and false
// if all fit. Call it after applyOutcome has run for every partition: it compares what was booked with what the blocks
// need.
func (replay *memoryReplay) firstShortfall() (kubelet.ResourceName, bool) {
	needed := make([]uint64, len(replay.kinds))
	for _, p := range replay.partitions {
		for _, pd := range p.pods {
			for _, u := range pd.assignments {
				for _, bl := range u {
					needed[bl.kind] += bl.size
				}
			}
		}
	}
	for k, name := range replay.kinds {
		var booked uint64
		for _, node := range replay.machine {
			if t := node.MemoryMap[name]; t != nil {
				booked += t.Reserved
			}
		}
		if booked != needed[k] {
			return name, true
		}
	}
	return "", false
}
