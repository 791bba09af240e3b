package memorymanager

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxNodes is the most NUMA nodes that Linux can be built for. Files with more are not checked in full, because the time to
// compare groups grows faster than the number of nodes.
const maxNodes = 1024

// Check reports what is wrong with the content of s. It tests that the numbers in each memory table add up, and that the
// machine state agrees with the blocks that are assigned to containers.
func (Kind) Check(s *State, report func(finding.Finding)) {
	if s.PolicyName == "" {
		report(finding.NoPolicy.At("policyName"))
	}
	if s.PolicyName == "None" && !s.hasNullTable() {
		// A kubelet with the policy None does not check the content, so its faults are only warnings. A null memory table
		// remains an error, because it crashes a kubelet with any policy.
		report = asWarnings(report)
	}
	switch {
	case len(s.MachineState) == 0:
		if len(s.Entries) > 0 {
			report(finding.NoMachine.At("machineState"))
		}
		return
	case s.hasNullTable():
		report(finding.NullTable.At("machineState"))
		return
	}
	for _, id := range sorted.Keys(s.MachineState) {
		if node := s.MachineState[id]; node != nil { // checkAssignments reports a null node
			node.check(id, report)
		}
	}
	// With too many NUMA nodes, the blocks are not compared with the machine state.
	if len(s.MachineState) > maxNodes {
		report(finding.ManyNodes.At("machineState", len(s.MachineState), maxNodes))
		return
	}
	if !s.isConsistent() {
		s.checkAssignments(report)
	}
}

// asWarnings wraps report, so that each finding becomes a warning whose hint says that the kubelet still starts.
func asWarnings(report func(finding.Finding)) func(finding.Finding) {
	return func(f finding.Finding) {
		f.Severity, f.Hint = finding.Warning, finding.NotRead
		report(f)
	}
}

// check reports the memory tables of the NUMA node id whose numbers do not add up. In each table, allocatable must equal
// free plus reserved, and the total must equal allocatable plus systemReserved. The total of regular memory also includes
// the node's huge pages. The sums may overflow, as they do in the kubelet.
func (node *Node) check(id int, report func(finding.Finding)) {
	var hugePages uint64
	for name, t := range node.MemoryMap {
		if strings.HasPrefix(string(name), "hugepages-") {
			hugePages += t.TotalMemSize
		}
	}
	for _, name := range sorted.Keys(node.MemoryMap) {
		t := node.MemoryMap[name]
		allocatableSum := t.Free + t.Reserved
		totalSum := t.Allocatable + t.SystemReserved
		if name == "memory" {
			totalSum += hugePages
		}
		if allocatableSum == t.Allocatable && totalSum == t.TotalMemSize {
			continue
		}
		path := fmt.Sprintf("machineState.%d.memoryMap.%s", id, name)
		if allocatableSum != t.Allocatable {
			gap, moreOrLess := difference(allocatableSum, t.Allocatable)
			show := sizeFormat(t.Free, t.Reserved, allocatableSum, gap, t.Allocatable)
			report(finding.NotAllocatable.At(path, name, id, show(t.Free), show(t.Reserved), show(allocatableSum),
				show(gap)+moreOrLess, show(t.Allocatable)))
		}
		if totalSum != t.TotalMemSize {
			gap, moreOrLess := difference(totalSum, t.TotalMemSize)
			show := sizeFormat(t.Allocatable, t.SystemReserved, hugePages, totalSum, gap, t.TotalMemSize)
			plusHugePages := ""
			if name == "memory" {
				plusHugePages = " + huge pages " + show(hugePages)
			}
			report(finding.NotTotal.At(path, name, id, show(t.Allocatable), show(t.SystemReserved), plusHugePages, show(totalSum),
				show(gap)+moreOrLess, show(t.TotalMemSize)))
		}
	}
}

// difference returns by how much got differs from want, and " more" or " less".
func difference(got, want uint64) (by uint64, direction string) {
	if got > want {
		return got - want, " more"
	}
	return want - got, " less"
}

// sizeFormat returns the function that prints the amounts of one sentence. It rounds them, as in "8 GiB". If two
// different amounts would then look the same, it prints all of them in bytes.
func sizeFormat(amounts ...uint64) func(uint64) string {
	for i, a := range amounts {
		for _, b := range amounts[:i] {
			if a != b && words.Size(a) == words.Size(b) {
				return func(bytes uint64) string { return fmt.Sprintf("%d B", bytes) }
			}
		}
	}
	return words.Size
}

// group identifies one resource on one group of NUMA nodes.
type group struct {
	node int // the lowest ID in the group
	name quantity.Resource
}

// tally adds up blocks of memory: how many use each NUMA node, and how many bytes they take from each group of nodes.
type tally struct {
	assignments map[int]int
	reserved    map[group]uint64
}

// isConsistent is a fast test that lets [Kind.Check] skip the full check of a healthy file. False only means that the
// full check is needed.
//
// NUMA nodes form a group when a block of memory spans them. isConsistent adds up the blocks of all pods for each group,
// and then subtracts what the machine state records as reserved there. It returns true only if nothing is left over.
func (s *State) isConsistent() bool {
	machine := s.MachineState
	sums := tally{assignments: make(map[int]int, len(machine)), reserved: make(map[group]uint64, 2*len(machine))}
	for pod, containers := range s.Entries {
		if podBlocks := s.PodEntries[pod].MemoryBlocks; len(podBlocks) > 0 {
			if !sums.add(podBlocks, machine) {
				return false
			}
			continue // the containers' blocks are parts of the pod's
		}
		for _, blocks := range containers {
			if !sums.add(blocks, machine) {
				return false
			}
		}
	}
	for id, node := range machine {
		if node == nil || !sums.matchesNode(id, node) || !sums.subtractReserved(node) {
			return false
		}
	}
	for _, unaccounted := range sums.reserved {
		if unaccounted != 0 {
			return false
		}
	}
	return true
}

// add counts the blocks in t: one assignment on each NUMA node that a block uses, and the block's size on that group of
// nodes. A group is identified by its first node. add returns false unless each block lists, in ascending order, exactly
// the nodes that form a group in machine. It also returns false for an unknown resource, or if a sum overflows.
func (t *tally) add(blocks []Block, machine Nodes) bool {
	for i := range blocks {
		b := &blocks[i]
		if len(b.NUMAAffinity) == 0 || !isStrictlyAscending(b.NUMAAffinity) {
			return false
		}
		for _, id := range b.NUMAAffinity {
			node := machine[id]
			if node == nil || node.MemoryMap[b.Type] == nil || !slices.Equal(node.Cells, b.NUMAAffinity) {
				return false
			}
			t.assignments[id]++
		}
		g := group{node: b.NUMAAffinity[0], name: b.Type}
		t.reserved[g] += b.Size
		if t.reserved[g] < b.Size {
			return false // the sum overflows
		}
	}
	return true
}

// matchesNode reports whether node, the NUMA node id, has as many assignments as t has counted for it, and a plausible group.
// The group must be in ascending order, because t identifies a group by its first node.
func (t *tally) matchesNode(id int, node *Node) bool {
	if node.NumberOfAssignments != t.assignments[id] {
		return false
	}
	members := node.Cells // the NUMA nodes in this node's group
	if len(members) == 0 || !isStrictlyAscending(members) {
		return false
	}
	standsAlone := len(members) == 1 && members[0] == id
	return standsAlone || t.assignments[id] > 0 // only a block can join nodes into a group
}

// subtractReserved subtracts the memory that is reserved on node from the bytes that t has counted for the node's group. It
// returns false if t has too few bytes left, or if the node's free and reserved memory do not add up. node.Cells must not be empty.
func (t *tally) subtractReserved(node *Node) bool {
	for name, table := range node.MemoryMap {
		g := group{node: node.Cells[0], name: name}
		// The first comparison rules out a sum that equals Allocatable only because it overflows.
		addsUp := table.Reserved <= table.Allocatable && table.Free+table.Reserved == table.Allocatable
		if !addsUp || table.Reserved > t.reserved[g] {
			return false
		}
		t.reserved[g] -= table.Reserved
	}
	return true
}

func isStrictlyAscending(list []int) bool {
	for i := 1; i < len(list); i++ {
		if list[i-1] >= list[i] {
			return false
		}
	}
	return true
}

// checkAssignments assigns all blocks on an empty machine, as the static policy does when it starts. It then
// reports where the result differs from the file's machine state.
func (s *State) checkAssignments(report func(finding.Finding)) {
	expected := make(Nodes, len(s.MachineState))
	for id, node := range s.MachineState {
		if node == nil {
			report(finding.NullNode.At(fmt.Sprintf("machineState.%d", id)))
			return
		}
		expected[id] = node.withoutAssignments(id)
	}
	if !expected.assignAll(s, report) {
		return
	}
	var differences []finding.Finding
	s.MachineState.compare(expected, func(f finding.Finding) { differences = append(differences, f) })
	if len(differences) == 0 {
		return
	}
	// If the differences show that the kubelet was stopped in the middle of an update, report only that.
	if diff, ok := s.imbalance(expected); ok && s.isBetweenWrites(diff, expected) {
		report(finding.Interrupted.At("machineState", describeNodes(diff.group)))
		return
	}
	for _, f := range differences {
		report(f)
	}
}

// withoutAssignments returns a copy of the NUMA node id in which all allocatable memory is free, and which is in a group
// of its own.
func (node *Node) withoutAssignments(id int) *Node {
	empty := &Node{MemoryMap: make(map[quantity.Resource]*Table, len(node.MemoryMap)), Cells: []int{id}}
	for name, table := range node.MemoryMap {
		unused := *table
		unused.Free, unused.Reserved = table.Allocatable, 0
		empty.MemoryMap[name] = &unused
	}
	return empty
}

// assignAll reserves the blocks of every pod in s.Entries on the NUMA nodes. A pod that is only in s.PodEntries is left out.
// If the blocks of a pod or container cannot be assigned, assignAll reports why, goes on with the others, and returns false.
func (nodes Nodes) assignAll(s *State, report func(finding.Finding)) bool {
	allAssigned := true
	for _, pod := range sorted.Keys(s.Entries) {
		if podBlocks := s.PodEntries[pod].MemoryBlocks; len(podBlocks) > 0 {
			if !nodes.assignBlocks(podBlocks, format.Join("podEntries", pod), report) {
				allAssigned = false
			}
			continue // the containers' blocks are parts of the pod's
		}
		for _, name := range sorted.Keys(s.Entries[pod]) {
			path := format.Join(format.Join("entries", pod), name)
			if !nodes.assignBlocks(s.Entries[pod][name], path, report) {
				allAssigned = false
			}
		}
	}
	return allAssigned
}

// assignBlocks reserves the memory of each block on its NUMA nodes, filling one node after the other. Memory that does
// not fit is left out without a finding. On each of those nodes, it also counts one assignment and records the group.
//
// It reports a finding and returns false at the first block that names an unknown node or resource, or too many nodes.
func (nodes Nodes) assignBlocks(blocks []Block, path string, report func(finding.Finding)) bool {
	for i, block := range blocks {
		at := fmt.Sprintf("%s[%d]", path, i)
		if len(block.NUMAAffinity) > maxNodes {
			report(finding.ManyNodesOfOne.At(at, len(block.NUMAAffinity), maxNodes))
			return false
		}
		remaining := block.Size
		for _, id := range block.NUMAAffinity {
			node := nodes[id]
			if node == nil {
				report(finding.UnknownNode.At(at, id))
				return false
			}
			node.NumberOfAssignments++
			// Cells lists the NUMA nodes of the node's group, which are those that the block spans.
			node.Cells = block.NUMAAffinity
			table := node.MemoryMap[block.Type]
			if table == nil {
				report(finding.UnknownResource.At(at, id, block.Type))
				return false
			}
			taken := min(remaining, table.Free)
			table.Reserved += taken
			table.Free -= taken
			remaining -= taken
		}
	}
	return true
}

// compare reports where nodes, the file's machine state, differs from want, the machine state that the pods' memory
// blocks imply. A block can span a group of NUMA nodes, and how much of it lies on each node depends on the order in which
// the pods were admitted. So compare checks only the total reserved memory of each group, as kubelets do since 1.32.
func (nodes Nodes) compare(want Nodes, report func(finding.Finding)) {
	seen := map[int]bool{}
	for _, id := range sorted.Keys(nodes) {
		actual, expected := nodes[id], want[id]
		path := fmt.Sprintf("machineState.%d", id)
		if actual.NumberOfAssignments != expected.NumberOfAssignments {
			report(finding.WrongAssignmentCount.At(path+".numberOfAssignments",
				id, actual.NumberOfAssignments, expected.NumberOfAssignments))
		}
		group := slices.Sorted(slices.Values(expected.Cells))
		if !slices.Equal(slices.Sorted(slices.Values(actual.Cells)), group) {
			report(finding.WrongGroup.At(path+".cells", id, describeGroup(id, actual.Cells), describeGroup(id, expected.Cells)))
			continue
		}
		if seen[id] { // the sums of this group have been compared
			continue
		}
		for _, member := range group {
			seen[member] = true
		}
		for _, name := range sorted.Keys(actual.MemoryMap) {
			recorded, assigned := nodes.reservedOn(group, name), want.reservedOn(group, name)
			if recorded != assigned {
				gap, moreOrLess := difference(assigned, recorded)
				show := sizeFormat(recorded, assigned, gap)
				report(finding.MachineState.At(path+".memoryMap."+string(name)+".reserved",
					show(recorded), name, describeNodes(group), show(assigned), show(gap)+moreOrLess))
			}
		}
	}
}

// describeGroup says in words which group the NUMA node id is in, given the group's members.
func describeGroup(id int, members []int) string {
	switch {
	case len(members) == 0:
		return "in no group"
	case slices.Equal(members, []int{id}):
		return "in a group of its own"
	}
	return "in the group of " + describeNodes(members)
}

// describeNodes returns "NUMA node 0" or "NUMA nodes 0 and 1".
func describeNodes(ids []int) string {
	names := collections.MapSlice(ids, strconv.Itoa)
	return words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + words.And(names...)
}

// reservedOn returns how many bytes of the resource name are reserved on the NUMA nodes in group, in total.
func (nodes Nodes) reservedOn(group []int, name quantity.Resource) (sum uint64) {
	for _, id := range group {
		if node := nodes[id]; node != nil && node.MemoryMap[name] != nil {
			sum += node.MemoryMap[name].Reserved
		}
	}
	return sum
}
