package startup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/message"
)

const (
	textDifferent = string(message.MemoryDiffers)
	textNil       = "panic: runtime error: invalid memory address or nil pointer dereference"
)

// maxDifferences bounds the differences that are reported one by one.
const maxDifferences = 64

// compareResult is how the comparison may end.
type compareResult struct {
	faults []Step
	equal  bool // it may find no difference
}

// compareWithFile compares the state of a file with every outcome of the replay. The kubelet's
// areMachineStatesEqual stops at the first difference but iterates over maps, so any
// difference may be the first.
// With byGroup, free and reserved memory are compared by group of nodes, not by node.
func (replay *memoryReplay) compareWithFile(file kubelet.NUMANodes, byGroup bool) compareResult {
	if len(file) != len(replay.ids) {
		return compareResult{faults: []Step{{cause: finding.MemoryChanged, Error: textDifferent, Path: "machineState",
			File: nodeIDs(sortedKeys(file)), Machine: nodeIDs(replay.ids)}}}
	}
	v := compareResult{equal: true}
	for _, id := range sortedKeys(file) {
		if _, exists := replay.index[id]; !exists {
			v.equal = false
			v.faults = append(v.faults, Step{cause: finding.MemoryChanged, Error: textDifferent, Path: nodePath(id),
				File: "a NUMA node", Machine: nodeIDs(replay.ids)})
		}
	}
	roundEqual := make([]bool, replay.rounds) // whether all parts so far may match the file in that round
	for r := range roundEqual {
		roundEqual[r] = v.equal
	}
	for i := range replay.parts {
		faults, mayEqual := replay.comparePart(&replay.parts[i], file, byGroup)
		v.faults = append(v.faults, faults...)
		for r := range roundEqual {
			roundEqual[r] = roundEqual[r] && mayEqual[r]
		}
	}
	v.equal = slices.Contains(roundEqual, true)
	v.faults = limitFaults(v.faults)
	return v
}

// comparePart compares the file with each distinct outcome of a part. It returns the differences and, for each round,
// whether one of its outcomes has none.
func (replay *memoryReplay) comparePart(p *part, file kubelet.NUMANodes, byGroup bool) (faults []Step, mayEqual []bool) {
	mayEqual = make([]bool, len(p.outcomes))
	judged := map[string]bool{} // outcome → equal
	for r, outcomes := range p.outcomes {
		for _, outcome := range outcomes {
			key := outcome.key()
			equal, known := judged[key]
			if !known {
				c := comparison{memoryReplay: replay, part: p, outcome: outcome, file: file, byGroup: byGroup}
				for j := range p.nodes {
					c.compareNode(j)
				}
				equal = len(c.faults) == 0
				judged[key] = equal
				faults = mergeFaults(faults, c.faults)
			}
			mayEqual[r] = mayEqual[r] || equal
		}
	}
	return faults, mayEqual
}

// mergeFaults adds the differences of another outcome. Those of one outcome explain enough,
// so it adds only those with which the kubelet would print another error.
func mergeFaults(faults, more []Step) []Step {
	if len(faults) == 0 {
		return more
	}
	for _, f := range more {
		if !slices.ContainsFunc(faults, func(g Step) bool { return g.Error == f.Error }) {
			faults = append(faults, f)
		}
	}
	return faults
}

// limitFaults keeps the first maxDifferences faults, and the first with each error text.
func limitFaults(faults []Step) []Step {
	seen := map[string]bool{}
	n := 0
	return slices.DeleteFunc(faults, func(f Step) bool {
		again := seen[f.Error]
		seen[f.Error] = true
		n++
		return again && n > maxDifferences
	})
}

// unifyCause overwrites the cause of all faults but crashes with the root cause among them: changed memory, or
// else a changed reservation.
func unifyCause(faults []Step) {
	for _, cause := range []finding.Row{finding.MemoryChanged, finding.ReservedMemory} {
		if !slices.ContainsFunc(faults, func(f Step) bool { return f.cause == cause }) {
			continue
		}
		for i := range faults {
			if faults[i].cause != finding.StartCrash {
				faults[i].cause = cause
			}
		}
		return
	}
}

// comparison collects the differences between the file and one outcome of a part.
type comparison struct {
	*memoryReplay
	part    *part
	outcome nodesState
	file    kubelet.NUMANodes
	byGroup bool // as for compareWithFile
	faults  []Step
}

// addDifference records a fault for a value at path that differs between the file and what the kubelet expects.
func (c *comparison) addDifference(cause finding.Row, path string, file, machine any) {
	c.faults = append(c.faults, Step{cause: cause, Error: textDifferent, Path: path, File: fmt.Sprint(file), Machine: fmt.Sprint(machine)})
}

// addCrash records that the kubelet would panic on a nil entry at path.
func (c *comparison) addCrash(path string) {
	c.faults = append(c.faults, Step{cause: finding.StartCrash, Error: textNil, Path: path})
}

// compareNode records faults where the file differs from the expected state of the part's node j, in the order of
// the kubelet's checks.
func (c *comparison) compareNode(j int) {
	n := c.part.nodes[j]
	id := c.ids[n]
	path := nodePath(id)
	node, listed := c.file[id]
	switch group := c.groupOf(j); {
	case !listed: // compareWithFile reports the node that the file has instead
		return
	case node == nil:
		c.addCrash(path)
	case node.NumberOfAssignments != c.count[n]:
		c.addDifference(finding.SumsDiffer, path+".numberOfAssignments", node.NumberOfAssignments, c.count[n])
	case !slices.Equal(slices.Sorted(slices.Values(node.Cells)), group):
		c.addDifference(finding.SumsDiffer, path+".cells", nodeIDs(node.Cells), nodeIDs(group))
	case len(node.MemoryMap) != len(c.fresh[id].MemoryMap):
		c.addDifference(finding.MemoryChanged, path+".memoryMap", joinedNames(node.MemoryMap), joinedNames(c.fresh[id].MemoryMap))
	default:
		for _, name := range sortedKeys(node.MemoryMap) {
			c.compareTable(path, j, node, name)
		}
	}
}

// groupOf returns the IDs of the nodes that are grouped with the part's node j, ascending; only its own if it has no
// assignment.
func (c *comparison) groupOf(j int) []int {
	if g := c.outcome.group[j]; g != noGroup {
		return c.groups[int(g)]
	}
	return []int{c.ids[c.part.nodes[j]]}
}

// compareTable records a fault for each field in which the file's table for one type of memory on the part's node j
// differs from the expected one. With c.byGroup, free and reserved memory are left to compareGroupSums.
func (c *comparison) compareTable(path string, j int, node *kubelet.NUMANode, name kubelet.ResourceName) {
	path += ".memoryMap." + string(name)
	id := c.ids[c.part.nodes[j]]
	got, want := node.MemoryMap[name], c.fresh[id].MemoryMap[name]
	switch {
	case want == nil:
		c.addDifference(finding.MemoryChanged, path, "listed", joinedNames(c.fresh[id].MemoryMap))
		return
	case got == nil:
		c.addCrash(path)
		return
	}
	before := len(c.faults)
	compareField := func(cause finding.Row, field string, got, want uint64) {
		if got != want {
			c.addDifference(cause, path+"."+field, got, want)
			if cause != finding.SumsDiffer {
				c.faults[len(c.faults)-1].memory = MemoryChange{Node: id, Type: string(name), Was: got, Is: want,
					IsReservation: cause == finding.ReservedMemory}
			}
		}
	}
	compareField(finding.MemoryChanged, "total", got.TotalMemSize, want.TotalMemSize)
	compareField(finding.ReservedMemory, "systemReserved", got.SystemReserved, want.SystemReserved)
	compareField(finding.SumsDiffer, "allocatable", got.Allocatable, want.Allocatable)
	if !c.byGroup {
		free := c.outcome.free[c.freeIndex(j, c.kindOf[name])]
		compareField(finding.SumsDiffer, "free", got.Free, free)
		compareField(finding.SumsDiffer, "reserved", got.Reserved, want.Free-free)
		return
	}
	if len(c.faults) == before { // else the kubelet stops before the sums
		c.compareGroupSums(path, node.Cells, name)
	}
}

// compareGroupSums records a fault at path if the free or reserved memory of one type, summed over a group of NUMA
// nodes, differs from what is expected. If one of the nodes lacks the table, it records a crash instead.
func (c *comparison) compareGroupSums(path string, group []int, name kubelet.ResourceName) {
	var gotFree, gotReserved, wantFree, wantReserved uint64
	for _, id := range group {
		n, exists := c.index[id]
		other := c.file[id]
		if !exists || other == nil || other.MemoryMap[name] == nil || c.fresh[id].MemoryMap[name] == nil {
			c.addCrash(fmt.Sprintf("%s.memoryMap.%s", nodePath(id), name))
			return
		}
		free := c.outcome.free[c.freeIndex(c.local[n], c.kindOf[name])]
		gotFree += other.MemoryMap[name].Free
		gotReserved += other.MemoryMap[name].Reserved
		wantFree += free
		wantReserved += c.fresh[id].MemoryMap[name].Free - free
	}
	if gotFree != wantFree {
		c.addDifference(finding.SumsDiffer, path+".free", gotFree, wantFree)
	}
	if gotReserved != wantReserved {
		c.addDifference(finding.SumsDiffer, path+".reserved", gotReserved, wantReserved)
	}
}

// nodePath returns where memory_manager_state has a NUMA node, such as "machineState.0".
func nodePath(id int) string { return fmt.Sprintf("machineState.%d", id) }

// nodeIDs formats NUMA node IDs as "0, 1".
func nodeIDs(ids []int) string {
	var texts []string
	for _, id := range ids {
		texts = append(texts, fmt.Sprint(id))
	}
	return strings.Join(texts, ", ")
}

// joinedNames lists the types of memory in tables, sorted and separated by commas.
func joinedNames(tables map[kubelet.ResourceName]*kubelet.MemoryTable) string {
	var names []string
	for _, name := range sortedKeys(tables) {
		names = append(names, string(name))
	}
	return strings.Join(names, ", ")
}
