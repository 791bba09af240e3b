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

// maxNodes is the number of NUMA nodes that Linux can be built for. The
// comparison of groups is not linear in it.
const maxNodes = 1024

// Check looks at the sums of each table, and compares the machine state with the
// one that the assignments lead to.
func (Kind) Check(s *State, report func(finding.Finding)) {
	if s.PolicyName == "" {
		report(finding.NoPolicy.At("policyName"))
	}
	if s.PolicyName == "None" && !s.hasNullTable() {
		// The policy None does not check the content, so its faults are only warnings.
		found := report
		report = func(f finding.Finding) {
			f.Severity, f.Hint = finding.Warning, finding.NotRead
			found(f)
		}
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
		if node := s.MachineState[id]; node != nil {
			node.check(id, report)
		}
	}
	if len(s.MachineState) > maxNodes {
		report(finding.ManyNodes.At("machineState", len(s.MachineState), maxNodes))
		return
	}
	if !s.isConsistent() {
		s.checkAssignments(report)
	}
}

// check looks at the sums within a node's tables. They are taken modulo 2^64, as
// the kubelet takes them.
func (node *Node) check(id int, report func(finding.Finding)) {
	var huge uint64
	for name, t := range node.MemoryMap {
		if strings.HasPrefix(string(name), "hugepages-") {
			huge += t.TotalMemSize
		}
	}
	for _, name := range sorted.Keys(node.MemoryMap) {
		t := node.MemoryMap[name]
		parts, hugePart := t.Allocatable+t.SystemReserved, ""
		if name == "memory" {
			parts += huge
		}
		if t.Free+t.Reserved == t.Allocatable && parts == t.TotalMemSize {
			continue
		}
		at := fmt.Sprintf("machineState.%d.memoryMap.%s", id, name)
		if sum := t.Free + t.Reserved; sum != t.Allocatable {
			by, direction := difference(sum, t.Allocatable)
			size := sizeFormat(t.Free, t.Reserved, sum, by, t.Allocatable)
			report(finding.NotAllocatable.At(at, name, id, size(t.Free), size(t.Reserved), size(sum),
				size(by)+direction, size(t.Allocatable)))
		}
		if parts != t.TotalMemSize {
			by, direction := difference(parts, t.TotalMemSize)
			size := sizeFormat(t.Allocatable, t.SystemReserved, huge, parts, by, t.TotalMemSize)
			if name == "memory" {
				hugePart = " + huge pages " + size(huge)
			}
			report(finding.NotTotal.At(at, name, id, size(t.Allocatable), size(t.SystemReserved), hugePart, size(parts),
				size(by)+direction, size(t.TotalMemSize)))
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

// group is memory of one type on a group of nodes, named by the lowest.
type group struct {
	node int
	name quantity.Resource
}

// isConsistent is a fast test that there is nothing to report. It is true if each block spans exactly one group of
// NUMA nodes, and the blocks of each group add up to the numbers in the machine state.
func (s *State) isConsistent() bool {
	assignments := make(map[int]int, len(s.MachineState))
	reserved := make(map[group]uint64, 2*len(s.MachineState))
	// fits adds blocks to the two tallies above. It fails unless each block lists exactly the group that its nodes are
	// in.
	fits := func(blocks []Block) bool {
		for i := range blocks {
			b := &blocks[i]
			for _, id := range b.NUMAAffinity {
				node := s.MachineState[id]
				if node == nil || node.MemoryMap[b.Type] == nil || !slices.Equal(node.Cells, b.NUMAAffinity) {
					return false
				}
				assignments[id]++
			}
			if len(b.NUMAAffinity) == 0 || !isRising(b.NUMAAffinity) {
				return false
			}
			g := group{b.NUMAAffinity[0], b.Type}
			reserved[g] += b.Size
			if reserved[g] < b.Size {
				return false // the sum overflows
			}
		}
		return true
	}
	for pod, containers := range s.Entries {
		if held := s.PodEntries[pod].MemoryBlocks; len(held) > 0 {
			if !fits(held) {
				return false
			}
			continue // the containers' blocks are parts of the pod's
		}
		for _, blocks := range containers {
			if !fits(blocks) {
				return false
			}
		}
	}
	// Take what each node reserves from the tally of its group. Nothing may be left in the end.
	for id, node := range s.MachineState {
		if node == nil || node.NumberOfAssignments != assignments[id] || len(node.Cells) == 0 || !isRising(node.Cells) {
			return false
		}
		standsAlone := len(node.Cells) == 1 && node.Cells[0] == id
		if assignments[id] == 0 && !standsAlone {
			return false
		}
		for name, t := range node.MemoryMap {
			g := group{node.Cells[0], name}
			if t.Free+t.Reserved != t.Allocatable || t.Reserved > t.Allocatable || t.Reserved > reserved[g] {
				return false
			}
			reserved[g] -= t.Reserved
		}
	}
	for _, more := range reserved {
		if more != 0 {
			return false
		}
	}
	return true
}

func isRising(list []int) bool {
	for i := range list[1:] {
		if list[i] >= list[i+1] {
			return false
		}
	}
	return true
}

// checkAssignments assigns all blocks on an empty machine, as the static policy does when it starts. It then
// reports where the result differs from the file's machine state.
func (s *State) checkAssignments(report func(finding.Finding)) {
	fresh := make(Nodes, len(s.MachineState))
	for id, node := range s.MachineState {
		if node == nil {
			report(finding.NullNode.At(fmt.Sprintf("machineState.%d", id)))
			return
		}
		empty := &Node{MemoryMap: make(map[quantity.Resource]*Table, len(node.MemoryMap)), Cells: []int{id}}
		for name, t := range node.MemoryMap {
			c := *t
			c.Free, c.Reserved = c.Allocatable, 0
			empty.MemoryMap[name] = &c
		}
		fresh[id] = empty
	}
	allAssigned := true
	for _, pod := range sorted.Keys(s.Entries) {
		if held := s.PodEntries[pod].MemoryBlocks; len(held) > 0 {
			if !fresh.assignBlocks(held, format.Join("podEntries", pod), report) {
				allAssigned = false
			}
			continue // the containers' blocks are parts of the pod's
		}
		for _, name := range sorted.Keys(s.Entries[pod]) {
			path := format.Join(format.Join("entries", pod), name)
			if !fresh.assignBlocks(s.Entries[pod][name], path, report) {
				allAssigned = false
			}
		}
	}
	if !allAssigned {
		return
	}
	var differences []finding.Finding
	s.MachineState.compare(fresh, func(f finding.Finding) { differences = append(differences, f) })
	if differences != nil {
		if by, ok := s.imbalance(fresh); ok && s.isBetweenWrites(by, fresh) {
			differences = []finding.Finding{finding.Interrupted.At("machineState", describeNodes(by.group))}
		}
	}
	for _, f := range differences {
		report(f)
	}
}

// assignBlocks reserves the memory of each block on its NUMA nodes, filling one node after the other. It reports a
// finding and returns false if a block names an unknown node or resource, or too many nodes. Memory that does not fit
// is left out without a finding.
func (nodes Nodes) assignBlocks(blocks []Block, path string, report func(finding.Finding)) bool {
	for i, b := range blocks {
		at := fmt.Sprintf("%s[%d]", path, i)
		if len(b.NUMAAffinity) > maxNodes {
			report(finding.ManyNodesOfOne.At(at, len(b.NUMAAffinity), maxNodes))
			return false
		}
		want := b.Size
		for _, id := range b.NUMAAffinity {
			node := nodes[id]
			if node == nil {
				report(finding.UnknownNode.At(at, id))
				return false
			}
			node.NumberOfAssignments++
			node.Cells = b.NUMAAffinity
			t := node.MemoryMap[b.Type]
			if t == nil {
				report(finding.UnknownResource.At(at, id, b.Type))
				return false
			}
			n := min(want, t.Free)
			t.Reserved += n
			t.Free -= n
			want -= n
		}
	}
	return true
}

// compare reports where the file's nodes differ from want, which was computed from the blocks. Within a group of
// NUMA nodes it compares only the sums, as the kubelet does since 1.32. The share of each node depends on the
// order of the pods.
func (nodes Nodes) compare(want Nodes, report func(finding.Finding)) {
	seen := map[int]bool{}
	for _, id := range sorted.Keys(nodes) {
		g, w := nodes[id], want[id]
		path := fmt.Sprintf("machineState.%d", id)
		if g.NumberOfAssignments != w.NumberOfAssignments {
			report(finding.WrongAssignmentCount.At(path+".numberOfAssignments", id, g.NumberOfAssignments, w.NumberOfAssignments))
		}
		group := slices.Sorted(slices.Values(w.Cells))
		if !slices.Equal(slices.Sorted(slices.Values(g.Cells)), group) {
			report(finding.WrongGroup.At(path+".cells", id, describeGroup(id, g.Cells), describeGroup(id, w.Cells)))
			continue
		}
		if seen[id] { // the sums of this group have been compared
			continue
		}
		for _, member := range group {
			seen[member] = true
		}
		for _, name := range sorted.Keys(g.MemoryMap) {
			if got, want := nodes.reserved(group, name), want.reserved(group, name); got != want {
				by, direction := difference(want, got)
				size := sizeFormat(got, want, by)
				report(finding.MachineState.At(path+".memoryMap."+string(name)+".reserved",
					size(got), name, describeNodes(group), size(want), size(by)+direction))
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

func (nodes Nodes) reserved(group []int, name quantity.Resource) (sum uint64) {
	for _, id := range group {
		if node := nodes[id]; node != nil && node.MemoryMap[name] != nil {
			sum += node.MemoryMap[name].Reserved
		}
	}
	return sum
}
