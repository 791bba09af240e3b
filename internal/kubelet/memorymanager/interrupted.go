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

// listsUncountedPod reports whether one pod with pod-level memory explains diff, by which the machine state counts too little.
// For such a pod, the kubelet writes the pod's entry, then its containers' entries, and the machine state last.
//
// Each block counts as one assignment, so the pod must have as many blocks as there are assignments missing.
func (s *State) listsUncountedPod(diff imbalance) bool {
	const timesListed = 1
	missingAssignments := -diff.assignments
	for pod, entry := range s.PodEntries {
		hasContainers := len(s.Entries[pod]) > 0 // until then, the pod's blocks are not expected in the machine state
		if hasContainers && len(entry.MemoryBlocks) == missingAssignments && diff.isCoveredBy(entry.MemoryBlocks, timesListed) {
			return true
		}
	}
	return false
}

// listsReusedMemoryTwice reports whether reused memory can explain diff, by which the machine state counts too little.
//
// A container can take over the memory of an init container. For a moment both list that memory, while the machine state counts
// it once. The file does not say which containers are init containers. So the test is only whether a pod with several containers
// lists at least twice the missing amount.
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

// isCoveredBy reports whether a pod's blocks are large enough to contain the memory that the machine state fails to count on the
// NUMA nodes diff.group. It returns false if the machine state counts too much of any resource.
//
// timesListed is how often that memory is expected in blocks. It is 2 if a container has taken over the memory of an init
// container, and both still list it. For 1 GiB that is not counted, the blocks must then have at least 2 GiB.
func (diff *imbalance) isCoveredBy(blocks []Block, timesListed int64) bool {
	inBlocks := map[quantity.Resource]int64{}
	for _, b := range blocks {
		if slices.Equal(slices.Sorted(slices.Values(b.NUMAAffinity)), diff.group) {
			inBlocks[b.Type] += int64(b.Size)
		}
	}
	for name, surplus := range diff.reserved {
		if surplus > 0 {
			return false
		}
		if uncounted := -surplus; inBlocks[name] < timesListed*uncounted {
			return false
		}
	}
	return true
}

// imbalance returns how the file's machine state differs from expected, the machine state that the pods' entries imply.
// The kubelet updates one group of NUMA nodes at a time. So ok is true only if exactly one group differs, and its number
// of assignments is off by the same amount on all of its nodes.
func (s *State) imbalance(expected Nodes) (diff imbalance, ok bool) {
	diff, ok = findDifferingGroup(s.MachineState, expected)
	return diff, ok && isMiscountedEvenly(s.MachineState, expected, diff)
}

// findDifferingGroup compares two machine states, and returns the one group of NUMA nodes on which they differ, and by how much.
// recorded is the machine state in the file, and expected is the one that the pods' entries imply.
//
// ok is false if no group or several groups differ. It is also false if a node's group differs but its number of assignments
// does not, or if a group has more than maxNodes nodes.
func findDifferingGroup(recorded, expected Nodes) (diff imbalance, ok bool) {
	compared := map[int]bool{} // the NUMA nodes whose group has been compared
	for _, id := range sorted.Keys(recorded) {
		if len(recorded[id].Cells) > maxNodes { // Linux has no group this large, and comparing it would take too long
			return diff, false
		}
		recordedGroup := slices.Sorted(slices.Values(recorded[id].Cells))
		expectedGroup := slices.Sorted(slices.Values(expected[id].Cells))
		extraAssignments := recorded[id].NumberOfAssignments - expected[id].NumberOfAssignments
		if extraAssignments == 0 && !slices.Equal(recordedGroup, expectedGroup) {
			return diff, false // the kubelet changes a node's group only when it also changes the node's assignments
		}
		if compared[id] {
			continue
		}
		// If the kubelet has written a pod's blocks but not yet the machine state, the group that the blocks form may be
		// missing from recorded.
		var group []int
		if extraAssignments < 0 {
			group = expectedGroup
		} else {
			group = recordedGroup
		}
		for _, member := range group {
			compared[member] = true
		}
		surplus := surplusBytes(recorded, expected, id, group)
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

// isMiscountedEvenly reports whether NumberOfAssignments is off in the way that one interrupted allocation or release leaves it.
// recorded is the machine state in the file, and expected is the one that the pods' entries imply.
//
// A block of memory counts on every NUMA node that it spans. So either no node is miscounted, or exactly the nodes of diff.group
// are, each by diff.assignments.
func isMiscountedEvenly(recorded, expected Nodes, diff imbalance) bool {
	var miscounted []int
	for _, id := range sorted.Keys(recorded) {
		extraAssignments := recorded[id].NumberOfAssignments - expected[id].NumberOfAssignments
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

// surplusBytes compares two machine states on a group of NUMA nodes. For each resource, it returns the recorded number of reserved
// bytes minus the expected number, unless that is 0. The resources are those of the NUMA node id, for which the group was looked up.
func surplusBytes(recorded, expected Nodes, id int, group []int) map[quantity.Resource]int64 {
	surplus := map[quantity.Resource]int64{}
	for name := range recorded[id].MemoryMap {
		if bytes := int64(recorded.reservedOn(group, name) - expected.reservedOn(group, name)); bytes != 0 {
			surplus[name] = bytes
		}
	}
	return surplus
}
