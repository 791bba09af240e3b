package startup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	textDifferent = string(message.MemoryDiffers)
	textNil       = "panic: runtime error: invalid memory address or nil pointer dereference"
)

// maxDifferences bounds the differences that are reported one by one.
const maxDifferences = 64

// compareWithFile compares the machineState of memory_manager_state with every outcome of the replay. mayEqual is true
// if at least one outcome matches the file.
//
// It returns several differences, because the kubelet's areMachineStatesEqual iterates over maps and may find any of
// them first. With byGroup, free and reserved memory are compared as sums over each group of NUMA nodes, rather than
// for each node.
func (replay *memoryReplay) compareWithFile(file kubelet.NUMANodes, byGroup bool) (faults []Step, mayEqual bool) {
	if len(file) != len(replay.machine) {
		return []Step{{cause: finding.MemoryChanged, Error: textDifferent, Path: "machineState",
			File: listKeys(file), Machine: listKeys(replay.machine)}}, false
	}
	for _, id := range sorted.Keys(file) {
		if replay.machine[id] == nil {
			faults = append(faults, Step{cause: finding.MemoryChanged, Error: textDifferent, Path: nodePath(id),
				File: "a NUMA node", Machine: listKeys(replay.machine)})
		}
	}
	roundEqual := slices.Repeat([]bool{faults == nil}, replay.rounds) // whether all partitions so far may match the file in that round
	for _, p := range replay.partitions {
		more, partitionEqual := replay.comparePartition(p, file, byGroup)
		faults = append(faults, more...)
		for r := range roundEqual {
			roundEqual[r] = roundEqual[r] && partitionEqual[r]
		}
	}
	return limitFaults(faults), slices.Contains(roundEqual, true)
}

// comparePartition compares the NUMA nodes of one partition in the file with each state in which the replay can leave
// them. With byGroup, free and reserved memory are compared as sums over each group of nodes.
//
// It returns the differences as faults. mayEqual has an element for each round of the replay, that is, for each choice
// of the pod that the kubelet restores first. The element is true if some state of that round matches the file.
func (replay *memoryReplay) comparePartition(p *partition, file kubelet.NUMANodes, byGroup bool) (faults []Step, mayEqual []bool) {
	mayEqual = make([]bool, len(p.outcomes))
	judged := map[string]bool{} // whether an outcome matches the file, by its key; rounds often share outcomes
	for r, outcomes := range p.outcomes {
		for key, outcome := range sorted.All(outcomes) {
			equal, known := judged[key]
			if !known {
				c := comparison{memoryReplay: replay, outcome: outcome, file: file, byGroup: byGroup}
				for _, id := range p.nodes {
					c.compareNode(id)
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

// mergeFaults adds to faults those members of more that have a new error text. If faults is empty, it returns all of
// more. The differences of one outcome are enough to explain a failure, so further outcomes contribute only new errors.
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

// limitFaults shortens a list of faults. It keeps the first maxDifferences, and after those only the faults with an
// error text that has not occurred yet.
func limitFaults(faults []Step) []Step {
	seen := map[string]bool{}
	var kept []Step
	for i, f := range faults {
		if i < maxDifferences || !seen[f.Error] {
			kept = append(kept, f)
		}
		seen[f.Error] = true
	}
	return kept
}

// unifyCause gives all faults of a memory comparison the same cause if one of them is a root cause: a change in the
// machine's memory, or else in the reservation. The other differences only follow from that. Crashes keep their cause.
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

// comparison collects the differences between memory_manager_state and one outcome of replaying a partition.
type comparison struct {
	*memoryReplay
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

// compareNode records a fault where the file differs from the expected state of one NUMA node, in the order of the
// kubelet's checks.
// Like the kubelet, it goes on to the memory tables only if the rest of the node matches.
func (c *comparison) compareNode(id int) {
	path := nodePath(id)
	node, listed := c.file[id]
	switch group := c.groupIn(c.outcome, id); {
	case !listed: // compareWithFile reports the node that the file has instead
		return
	case node == nil:
		c.addCrash(path)
	case node.NumberOfAssignments != c.count[id]:
		c.addDifference(finding.SumsDiffer, path+".numberOfAssignments", node.NumberOfAssignments, c.count[id])
	case !slices.Equal(slices.Sorted(slices.Values(node.Cells)), group):
		c.addDifference(finding.SumsDiffer, path+".cells", commaList(node.Cells), commaList(group))
	case len(node.MemoryMap) != len(c.machine[id].MemoryMap):
		c.addDifference(finding.MemoryChanged, path+".memoryMap", listKeys(node.MemoryMap), listKeys(c.machine[id].MemoryMap))
	default:
		for _, name := range sorted.Keys(node.MemoryMap) {
			c.compareTable(id, name)
		}
	}
}

// compareTable records a fault for each field of one memory table of a NUMA node that differs from the expected value.
// In releases that compare by group, free and reserved memory are left to compareGroupSums.
//
// got is the table in the file, and want is that of the machine before any assignment. If the file has a nil table, it
// records that the kubelet crashes.
func (c *comparison) compareTable(id int, memoryType kubelet.ResourceName) {
	path := tablePath(id, memoryType)
	got, want := tableOf(c.file, id, memoryType), tableOf(c.machine, id, memoryType)
	switch {
	case want == nil:
		c.addDifference(finding.MemoryChanged, path, "listed", listKeys(c.machine[id].MemoryMap))
		return
	case got == nil:
		c.addCrash(path)
		return
	}
	before := len(c.faults)
	compareField := func(cause finding.Row, field string, got, want uint64) {
		if got != want {
			c.addDifference(cause, path+"."+field, got, want)
			// The total or the reservation has changed, so keep the amounts with the fault.
			if cause != finding.SumsDiffer {
				c.faults[len(c.faults)-1].memory = MemoryChange{Node: id, Type: string(memoryType), Was: got, Is: want,
					IsReservation: cause == finding.ReservedMemory}
			}
		}
	}
	compareField(finding.MemoryChanged, "total", got.TotalMemSize, want.TotalMemSize)
	compareField(finding.ReservedMemory, "systemReserved", got.SystemReserved, want.SystemReserved)
	compareField(finding.SumsDiffer, "allocatable", got.Allocatable, want.Allocatable)
	if !c.byGroup {
		free := c.freeIn(c.outcome, id, memoryType)
		compareField(finding.SumsDiffer, "free", got.Free, free)
		compareField(finding.SumsDiffer, "reserved", got.Reserved, want.Free-free)
		return
	}
	if len(c.faults) == before { // else the kubelet stops before the sums
		c.compareGroupSums(path, c.file[id].Cells, memoryType)
	}
}

// compareGroupSums records a fault at path if the free or reserved memory of one type, summed over a group of NUMA
// nodes, differs from what is expected. If one of the nodes lacks the table, it records a crash instead.
func (c *comparison) compareGroupSums(path string, group []int, memoryType kubelet.ResourceName) {
	var gotFree, gotReserved, wantFree, wantReserved uint64
	for _, id := range group {
		got, want := tableOf(c.file, id, memoryType), tableOf(c.machine, id, memoryType)
		if got == nil || want == nil {
			c.addCrash(tablePath(id, memoryType))
			return
		}
		free := c.freeIn(c.outcome, id, memoryType)
		gotFree += got.Free
		gotReserved += got.Reserved
		wantFree += free
		wantReserved += want.Free - free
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

// tablePath returns where memory_manager_state has the table of a NUMA node for a type of memory.
func tablePath(id int, memoryType kubelet.ResourceName) string {
	return nodePath(id) + ".memoryMap." + string(memoryType)
}

// tableOf returns the table of a NUMA node for a type of memory, or nil if either is missing.
func tableOf(nodes kubelet.NUMANodes, id int, memoryType kubelet.ResourceName) *kubelet.MemoryTable {
	if nodes[id] == nil {
		return nil
	}
	return nodes[id].MemoryMap[memoryType]
}

// commaList formats values as "0, 1".
func commaList[T any](values []T) string {
	var texts []string
	for _, v := range values {
		texts = append(texts, fmt.Sprint(v))
	}
	return strings.Join(texts, ", ")
}

// listKeys formats the sorted keys of m as a list, such as "0, 1".
func listKeys[K cmp.Ordered, V any](m map[K]V) string { return commaList(sorted.Keys(m)) }
