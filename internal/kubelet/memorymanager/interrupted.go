package memorymanager

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// The kubelet writes the file twice when it assigns or releases the memory of a container: once for the machine state,
// and once for the entries. Between the two writes, the file contradicts itself. A kubelet that is killed at that
// moment does not start again.

// imbalance is the difference between the machine state and the blocks of all pods, on one group of NUMA nodes.
// Its numbers are positive if the machine state counts more.
type imbalance struct {
	node        int // the first of the group
	group       []int
	assignments int
	reserved    map[quantity.Resource]int64
}

// isBetweenWrites reports whether the imbalance is one that occurs between the two writes.
// booked is the machine state computed from the blocks of all pods.
func (s *State) isBetweenWrites(by imbalance, booked Nodes) bool {
	switch {
	case by.assignments > 0: // a container is counted, but is not listed yet or no longer listed
		for _, size := range by.reserved {
			if size < 0 {
				return false
			}
		}
		// A container has one block for each resource. It reserves nothing new only if it reuses another's memory.
		fitsOneContainer := len(by.reserved) <= by.assignments && by.assignments <= len(s.MachineState[by.node].MemoryMap)
		reservesMemory := len(by.reserved) > 0
		canReuseMemory := booked[by.node].NumberOfAssignments > 0
		return fitsOneContainer && (reservesMemory || canReuseMemory)
	case by.assignments == 0: // a container is taking over the memory of an init container
		for _, containers := range s.Entries {
			// Both containers list the memory, so the blocks hold the missing amount at least twice.
			if len(containers) > 1 && by.isCoveredBy(slices.Concat(slices.Collect(maps.Values(containers))...), 2) {
				return true
			}
		}
		return false
	}
	for pod, held := range s.PodEntries { // a pod is listed, but not counted yet
		if len(s.Entries[pod]) > 0 && len(held.MemoryBlocks) == -by.assignments && by.isCoveredBy(held.MemoryBlocks, 1) {
			return true
		}
	}
	return false
}

// isCoveredBy reports whether the machine state counts too little, and the blocks on the group add up to at least
// times the missing amount.
func (by *imbalance) isCoveredBy(blocks []Block, times int64) bool {
	held := map[quantity.Resource]int64{}
	for _, b := range blocks {
		if slices.Equal(slices.Sorted(slices.Values(b.NUMAAffinity)), by.group) {
			held[b.Type] += int64(b.Size)
		}
	}
	for name, size := range by.reserved {
		if size > 0 || held[name] < -size*times {
			return false
		}
	}
	return true
}

// imbalance returns the difference between the machine state and booked. ok is true only if exactly one group of NUMA
// nodes differs, and the number of assignments is off by the same amount on all of its nodes.
func (s *State) imbalance(booked Nodes) (by imbalance, ok bool) {
	var miscounted []int
	seen := map[int]bool{}
	for _, id := range sorted.Keys(s.MachineState) {
		got, want := s.MachineState[id], booked[id]
		if len(got.Cells) > maxNodes {
			return by, false
		}
		group, bookedGroup := slices.Sorted(slices.Values(got.Cells)), slices.Sorted(slices.Values(want.Cells))
		extraAssignments := got.NumberOfAssignments - want.NumberOfAssignments
		switch {
		case extraAssignments != 0:
			miscounted = append(miscounted, id)
		case !slices.Equal(group, bookedGroup):
			return by, false
		}
		if seen[id] {
			continue
		}
		if extraAssignments < 0 { // the machine state does not count the blocks yet, so only they show the group
			group = bookedGroup
		}
		for _, member := range group {
			seen[member] = true
		}
		reserved := map[quantity.Resource]int64{}
		for name := range got.MemoryMap {
			if d := int64(s.MachineState.reserved(group, name) - booked.reserved(group, name)); d != 0 {
				reserved[name] = d
			}
		}
		if extraAssignments == 0 && len(reserved) == 0 {
			continue
		}
		if by.group != nil { // a second group differs
			return by, false
		}
		by = imbalance{id, group, extraAssignments, reserved}
	}
	for _, id := range miscounted {
		if s.MachineState[id].NumberOfAssignments-booked[id].NumberOfAssignments != by.assignments {
			return by, false
		}
	}
	return by, by.group != nil && (miscounted == nil || slices.Equal(miscounted, by.group))
}
