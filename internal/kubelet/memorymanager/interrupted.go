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
	node        int                         // the NUMA node on which the difference was found
	group       []int                       // the NUMA nodes of its group, sorted
	assignments int                         // the difference in the number of blocks
	reserved    map[quantity.Resource]int64 // the difference in bytes, for each resource that differs
}

// isBetweenWrites reports whether the file looks as if the kubelet was killed in the middle of an update. The kubelet
// saves the machine state and the pods' entries in two separate writes. expected is the machine state that the entries
// imply, and diff is how the file's machine state differs from expected.
func (s *State) isBetweenWrites(diff imbalance, expected Nodes) bool {
	switch {
	case diff.assignments > 0: // the machine state counts more blocks than the entries list
		return s.countsUnlistedContainer(diff, expected)
	case diff.assignments < 0: // it counts fewer
		return s.listsUncountedPod(diff)
	}
	return s.listsReusedMemoryTwice(diff) // the number of blocks is right, and only the bytes differ
}

// countsUnlistedContainer reports whether one container explains why the machine state counts too much. For example, a
// kubelet was killed after it had reserved a container's memory in the machine state, but before it wrote the container's
// entry. expected is the machine state that the entries imply, and diff is how much more the file's machine state counts.
func (s *State) countsUnlistedContainer(diff imbalance, expected Nodes) bool {
	// A missing entry cannot explain a shortfall.
	for _, surplus := range diff.reserved {
		if surplus < 0 {
			return false
		}
	}
	// A container has one block for each resource that it uses, such as memory or a size of huge pages. Each block counts
	// as one assignment.
	extraBlocks, resourcesWithSurplus := diff.assignments, len(diff.reserved)
	resourcesOnNode := len(s.MachineState[diff.node].MemoryMap)
	if extraBlocks < resourcesWithSurplus || extraBlocks > resourcesOnNode {
		return false
	}
	// A container normally reserves memory. It reserves none only if it reuses the memory of another container.
	hasOtherContainers := expected[diff.node].NumberOfAssignments > 0
	return resourcesWithSurplus > 0 || hasOtherContainers
}

// listsUncountedPod reports whether one pod with pod-level memory explains why the machine state counts too little. Such
// a pod already has its entry, but the kubelet has not yet added its blocks to the machine state. diff is the shortfall.
// Each block counts as one assignment, so the pod must have as many blocks as there are assignments missing.
func (s *State) listsUncountedPod(diff imbalance) bool {
	const timesListed = 1
	missingAssignments := -diff.assignments
	for pod, entry := range s.PodEntries {
		hasContainers := len(s.Entries[pod]) > 0
		if hasContainers && len(entry.MemoryBlocks) == missingAssignments && diff.isCoveredBy(entry.MemoryBlocks, timesListed) {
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

// isCoveredBy reports whether blocks can explain a shortfall: the machine state counts too little memory as reserved on the
// NUMA nodes diff.group. It returns false if the machine state counts too much of any resource.
//
// The same memory may be listed timesListed times among the blocks. For example, if 1 GiB is not counted and two containers
// both list it, their blocks must add up to at least 2 GiB.
func (diff *imbalance) isCoveredBy(blocks []Block, timesListed int64) bool {
	inBlocks := map[quantity.Resource]int64{}
	for _, b := range blocks {
		if slices.Equal(slices.Sorted(slices.Values(b.NUMAAffinity)), diff.group) {
			inBlocks[b.Type] += int64(b.Size)
		}
	}
	for name, surplus := range diff.reserved {
		shortfall := -surplus
		if surplus > 0 || inBlocks[name] < timesListed*shortfall {
			return false
		}
	}
	return true
}

// imbalance returns how the file's machine state differs from expected, the machine state that the pods' entries imply.
// The kubelet updates one group of NUMA nodes at a time. So ok is true only if exactly one group differs, and its number
// of assignments is off by the same amount on all of its nodes.
func (s *State) imbalance(expected Nodes) (diff imbalance, ok bool) {
	diff, ok = s.MachineState.findDifferingGroup(expected)
	return diff, ok && s.MachineState.isMiscountedEvenly(expected, diff)
}

// findDifferingGroup returns the group of NUMA nodes on which the machine state nodes differs from the machine state
// expected, with the size of the difference. ok is false if no group or several groups differ. It is also false if the
// groups themselves are wrong in a way that an interrupted update cannot explain.
func (nodes Nodes) findDifferingGroup(expected Nodes) (diff imbalance, ok bool) {
	compared := map[int]bool{} // the NUMA nodes whose group has been compared
	for _, id := range sorted.Keys(nodes) {
		if len(nodes[id].Cells) > maxNodes { // Linux has no group this large, and comparing it would take too long
			return diff, false
		}
		group := slices.Sorted(slices.Values(nodes[id].Cells))
		expectedGroup := slices.Sorted(slices.Values(expected[id].Cells))
		extraAssignments := nodes[id].NumberOfAssignments - expected[id].NumberOfAssignments
		if extraAssignments == 0 && !slices.Equal(group, expectedGroup) {
			return diff, false // the kubelet changes a node's group only when it also changes the node's assignments
		}
		if compared[id] {
			continue
		}
		if extraAssignments < 0 { // the machine state does not count the new blocks yet, so it lacks their group too
			group = expectedGroup
		}
		for _, member := range group {
			compared[member] = true
		}
		surplus := nodes.surplusOver(expected, id, group)
		if extraAssignments == 0 && len(surplus) == 0 {
			continue
		}
		if diff.group != nil { // a second group differs
			return diff, false
		}
		diff = imbalance{node: id, group: group, assignments: extraAssignments, reserved: surplus}
	}
	return diff, diff.group != nil
}

// isMiscountedEvenly reports whether the numbers of assignments in the machine state nodes differ from those in expected
// as they do after one update. A block of memory counts on every NUMA node that it spans. So either no node is
// miscounted, or exactly the nodes of diff.group are, each by diff.assignments.
func (nodes Nodes) isMiscountedEvenly(expected Nodes, diff imbalance) bool {
	var miscounted []int
	for _, id := range sorted.Keys(nodes) {
		extraAssignments := nodes[id].NumberOfAssignments - expected[id].NumberOfAssignments
		if extraAssignments == 0 {
			continue
		}
		if extraAssignments != diff.assignments {
			return false
		}
		miscounted = append(miscounted, id)
	}
	return len(miscounted) == 0 || slices.Equal(miscounted, diff.group)
}

// surplusOver returns how many more bytes the machine state nodes reserves on a group of NUMA nodes than the machine state
// expected does. The number is negative if nodes reserves less. The result has each resource of the NUMA node id for which
// the two differ.
func (nodes Nodes) surplusOver(expected Nodes, id int, group []int) map[quantity.Resource]int64 {
	surplus := map[quantity.Resource]int64{}
	for name := range nodes[id].MemoryMap {
		if bytes := int64(nodes.reservedOn(group, name) - expected.reservedOn(group, name)); bytes != 0 {
			surplus[name] = bytes
		}
	}
	return surplus
}
