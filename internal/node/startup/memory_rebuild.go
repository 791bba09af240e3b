package startup

import (
	"errors"
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// RebuildMemoryState returns the state that the memory manager of the one selected release
// would have written on this machine for the assignments in st. It fails if they do not fit,
// or if the state may depend on the order in which the pods were admitted. It also fails if the
// amount of reserved memory is not known.
func RebuildMemoryState(in Input, st *kubelet.MemoryState) (*kubelet.MemoryState, error) {
	s := newStart(newShared(&in), in.Releases[0])
	// These two stages of the start work out how much memory is reserved on each NUMA node.
	s.checkReservation()
	s.newMemoryManager()
	if s.reservedByNode == nil {
		return nil, errors.New("the amount of reserved memory is not known")
	}
	replay := s.replayMemory(st)
	if len(replay.faults) > 0 {
		return nil, errors.New(replay.faults[0].Error)
	}
	if replay.incomplete { // an order that was not tried may have another outcome
		return nil, errors.New("the free memory of each NUMA node is not known, because too many containers use overlapping groups of NUMA nodes")
	}
	for _, p := range replay.partitions {
		outcome, isOnlyOutcome := p.onlyOutcome()
		if !isOnlyOutcome {
			return nil, errors.New("the free memory of each NUMA node is ambiguous, because pods use overlapping groups of NUMA nodes")
		}
		if err := replay.applyOutcome(p, outcome); err != nil {
			return nil, err
		}
	}
	for name, unplacedBytes := range sorted.All(replay.needed) {
		if unplacedBytes != 0 {
			return nil, fmt.Errorf("the machine has less %s than is assigned to pods", name)
		}
	}
	rebuilt := *st
	rebuilt.MachineState = replay.machine // applyOutcome has filled it in
	return &rebuilt, nil
}

// applyOutcome writes outcome, a simulated final state of the NUMA nodes of p, into replay.machine. It sets each node's
// free and reserved memory, its group and its number of assignments.
//
// It subtracts the assigned memory from replay.needed, the total of all blocks, so that the caller can see whether all
// of it fitted. It fails if a NUMA node has less memory than is reserved for the system.
func (replay *memoryReplay) applyOutcome(p *partition, outcome nodesState) error {
	for _, id := range p.nodes {
		node := replay.machine[id]
		node.NumberOfAssignments = replay.blocksByNode[id]
		node.Cells = replay.groupIn(outcome, id)
		for name, table := range sorted.All(node.MemoryMap) {
			if table.Allocatable > table.TotalMemSize { // subtracting the reservation has wrapped around
				return fmt.Errorf("NUMA node %d has less %s than is reserved on that node", id, name)
			}
			free := replay.freeIn(outcome, id, name)
			table.Reserved = table.Free - free // so far, Free is the amount before any assignment
			table.Free = free
			replay.needed[name] -= table.Reserved
		}
	}
	return nil
}
