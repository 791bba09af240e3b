package memorymanager

import (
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

// isBetweenWrites reports whether diff is what a kubelet leaves if it is stopped in the middle of an update. It saves the
// machine state and the entries of the pods in two separate writes. booked is the machine state that the entries imply,
// and diff is how the file's machine state differs from that.
func (s *State) isBetweenWrites(diff imbalance, booked Nodes) bool {
	switch {
	case diff.assignments > 0:
		return s.countsUnlistedContainer(diff, booked)
	case diff.assignments < 0:
		return s.listsUncountedPod(diff)
	}
	return s.listsReusedMemoryTwice(diff)
}

// countsUnlistedContainer reports whether one container explains why the machine state counts too much. Such a container
// is counted in the machine state, but its entry was not yet written or was already removed. diff is the surplus, and
// booked is the machine state that the entries imply.
func (s *State) countsUnlistedContainer(diff imbalance, booked Nodes) bool {
	for _, surplus := range diff.reserved {
		if surplus < 0 {
			return false
		}
	}
	// A container has one block for each resource that it uses, and each block counts as an assignment.
	resourcesOnNode := len(s.MachineState[diff.node].MemoryMap)
	fitsOneContainer := len(diff.reserved) <= diff.assignments && diff.assignments <= resourcesOnNode
	// A container reserves nothing new only if it reuses the memory of another one.
	reservesMemory := len(diff.reserved) > 0
	canReuseMemory := booked[diff.node].NumberOfAssignments > 0
	return fitsOneContainer && (reservesMemory || canReuseMemory)
}

// listsUncountedPod reports whether one pod with pod-level memory explains why the machine state counts too little. Such
// a pod already has its entry, but the kubelet has not yet added its blocks to the machine state. diff is the shortfall.
// Each block counts as one assignment, so the pod must have as many blocks as there are assignments missing.
func (s *State) listsUncountedPod(diff imbalance) bool {
	missingAssignments := -diff.assignments
	for pod, entry := range s.PodEntries {
		hasContainers := len(s.Entries[pod]) > 0
		if hasContainers && len(entry.MemoryBlocks) == missingAssignments && diff.isCoveredBy(entry.MemoryBlocks, 1) {
			return true
		}
	}
	return false
}

// listsReusedMemoryTwice reports whether a container that takes over memory from an init container explains why the
// machine state counts too little. For a moment, both containers list that memory, while the machine state counts it
// once. diff is the shortfall.
func (s *State) listsReusedMemoryTwice(diff imbalance) bool {
	const timesListed = 2
	for _, containers := range s.Entries {
		var blocks []Block
		for _, ofContainer := range containers {
			blocks = append(blocks, ofContainer...)
		}
		if len(containers) > 1 && diff.isCoveredBy(blocks, timesListed) {
			return true
		}
	}
	return false
}

// isCoveredBy reports whether the blocks can account for the memory that the machine state fails to count on diff's group
// of NUMA nodes. For each resource, the blocks on that group must add up to at least factor times the shortfall. It
// returns false if the machine state counts too much of any resource.
func (diff *imbalance) isCoveredBy(blocks []Block, factor int64) bool {
	inBlocks := map[quantity.Resource]int64{}
	for _, b := range blocks {
		if slices.Equal(slices.Sorted(slices.Values(b.NUMAAffinity)), diff.group) {
			inBlocks[b.Type] += int64(b.Size)
		}
	}
	for name, surplus := range diff.reserved {
		shortfall := -surplus
		if surplus > 0 || inBlocks[name] < factor*shortfall {
			return false
		}
	}
	return true
}

// imbalance returns how the file's machine state differs from booked, the machine state that the entries imply. ok is true
// only if one update can explain it: exactly one group of NUMA nodes differs, and the number of assignments is off by the
// same amount on all of its nodes.
func (s *State) imbalance(booked Nodes) (diff imbalance, ok bool) {
	var miscounted []int // the nodes whose number of assignments is off
	compared := map[int]bool{}
	extraAssignments := func(id int) int { return s.MachineState[id].NumberOfAssignments - booked[id].NumberOfAssignments }
	for _, id := range sorted.Keys(s.MachineState) {
		if len(s.MachineState[id].Cells) > maxNodes {
			return diff, false
		}
		group := slices.Sorted(slices.Values(s.MachineState[id].Cells))
		bookedGroup := slices.Sorted(slices.Values(booked[id].Cells))
		extra := extraAssignments(id)
		if extra != 0 {
			miscounted = append(miscounted, id)
		} else if !slices.Equal(group, bookedGroup) { // a group changes only together with its assignments
			return diff, false
		}
		if compared[id] {
			continue
		}
		if extra < 0 { // the machine state does not count the blocks yet, so only they show the group
			group = bookedGroup
		}
		for _, member := range group {
			compared[member] = true
		}
		surplus := s.MachineState.surplusOver(booked, id, group)
		if extra == 0 && len(surplus) == 0 {
			continue
		}
		if diff.group != nil { // a second group differs
			return diff, false
		}
		diff = imbalance{node: id, group: group, assignments: extra, reserved: surplus}
	}
	offByOtherAmount := slices.ContainsFunc(miscounted, func(id int) bool { return extraAssignments(id) != diff.assignments })
	affectsWholeGroup := miscounted == nil || slices.Equal(miscounted, diff.group)
	return diff, diff.group != nil && affectsWholeGroup && !offByOtherAmount
}

// surplusOver compares two machine states, nodes and booked, on one group of NUMA nodes. For each resource of the NUMA
// node id, it returns the bytes reserved in nodes minus the bytes reserved in booked. Resources without a difference are
// left out.
func (nodes Nodes) surplusOver(booked Nodes, id int, group []int) map[quantity.Resource]int64 {
	surplus := map[quantity.Resource]int64{}
	for name := range nodes[id].MemoryMap {
		if bytes := int64(nodes.reservedOn(group, name) - booked.reservedOn(group, name)); bytes != 0 {
			surplus[name] = bytes
		}
	}
	return surplus
}
