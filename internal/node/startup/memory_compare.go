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

// The kubelet's errors for a machineState that differs from what it expects, and for one with a null entry.
const (
	textDifferent = string(message.MemoryDiffers)
	textNil       = "panic: runtime error: invalid memory address or nil pointer dereference"
)

// maxDifferences bounds the differences that are reported one by one.
const maxDifferences = 64

// compareWithFile compares the machineState of memory_manager_state with every outcome that the kubelet can compute from
// the assignments. mayEqual is true if at least one outcome matches the file.
//
// It returns several differences, because the kubelet's areMachineStatesEqual iterates over maps and may find any of
// them first. With byGroup, free and reserved memory are compared as sums over each group of NUMA nodes, rather than
// for each node.
func (replay *memoryReplay) compareWithFile(file kubelet.NUMANodes, byGroup bool) (faults []Step, mayEqual bool) {
	if len(file) != len(replay.machine) {
		return []Step{{Cause: finding.MemoryChanged, Error: textDifferent, Path: "machineState",
			File: listKeys(file), Machine: listKeys(replay.machine)}}, false
	}
	for _, id := range sorted.Keys(file) {
		if replay.machine[id] == nil {
			faults = append(faults, Step{Cause: finding.MemoryChanged, Error: textDifferent, Path: nodePath(id),
				File: "a NUMA node", Machine: listKeys(replay.machine)})
		}
	}
	// A round is one choice of the pod that the kubelet restores first. A partition is an independent set of NUMA nodes.
	// The file matches only if all partitions match in the same round.
	hasSameNodes := len(faults) == 0
	roundMatches := slices.Repeat([]bool{hasSameNodes}, replay.rounds)
	for _, part := range replay.partitions {
		differences, partMatches := replay.comparePartition(part, file, byGroup)
		faults = append(faults, differences...)
		for round := range roundMatches {
			roundMatches[round] = roundMatches[round] && partMatches[round]
		}
	}
	return limitFaults(faults), slices.Contains(roundMatches, true)
}

// comparePartition compares the NUMA nodes of the partition p in memory_manager_state with each state that the kubelet
// can compute for them from the assignments (p.outcomes).
//
// byGroup is set for kubelets from 1.32 on. They compare free and reserved memory as sums over each group, which is a
// set of NUMA nodes that one block of memory spans. Older kubelets compare each node by itself.
//
// It returns the differences as faults. mayEqual has an element for each round, that is, for each choice of the pod that
// the kubelet restores first. The element is true if some state of that round matches the file.
func (replay *memoryReplay) comparePartition(p *partition, file kubelet.NUMANodes, byGroup bool) (faults []Step, mayEqual []bool) {
	mayEqual = make([]bool, len(p.outcomes))
	matches := map[string]bool{} // by the key of an outcome; rounds often share outcomes
	for round, outcomes := range p.outcomes {
		for key, outcome := range sorted.All(outcomes) {
			if _, compared := matches[key]; !compared {
				c := comparison{memoryReplay: replay, outcome: outcome, file: file, byGroup: byGroup}
				for _, id := range p.nodes {
					c.compareNode(id)
				}
				matches[key] = len(c.faults) == 0
				faults = mergeFaults(faults, c.faults)
			}
			if matches[key] {
				mayEqual[round] = true
			}
		}
	}
	return faults, mayEqual
}

// mergeFaults adds to faults those members of more that have a new error text. If faults is empty, it returns all of
// more.
//
// The file is compared with each state that the kubelet can compute, and most differences repeat. The differences from
// the first state are enough to explain a failure. Later states only add the other errors that the kubelet may print.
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
		if !slices.ContainsFunc(faults, func(f Step) bool { return f.Cause == cause }) {
			continue
		}
		for i := range faults {
			if faults[i].Cause != finding.StartCrash {
				faults[i].Cause = cause
			}
		}
		return
	}
}

// comparison collects the differences between memory_manager_state and one outcome of replaying a partition.
type comparison struct {
	*memoryReplay
	outcome nodesState        // what the kubelet expects
	file    kubelet.NUMANodes // the machineState of the file
	byGroup bool              // free and reserved memory are compared as sums over each group of NUMA nodes
	faults  []Step
}

// addDifference records a fault for a value at path that differs between the file and what the kubelet expects.
func (c *comparison) addDifference(cause finding.Row, path string, file, machine any) {
	c.faults = append(c.faults, Step{Cause: cause, Error: textDifferent, Path: path, File: fmt.Sprint(file), Machine: fmt.Sprint(machine)})
}

// addCrash records that the kubelet would panic on a nil entry at path.
func (c *comparison) addCrash(path string) {
	c.faults = append(c.faults, Step{Cause: finding.StartCrash, Error: textNil, Path: path})
}

// compareNode compares one NUMA node in memory_manager_state with what the kubelet expects, and records the differences
// as faults. Like the kubelet, it goes on to the memory tables only if the rest of the node matches.
func (c *comparison) compareNode(id int) {
	node, listed := c.file[id]
	if !listed { // the file has another node in its place, which is reported separately
		return
	}
	path := nodePath(id)
	if node == nil {
		c.addCrash(path)
		return
	}
	sortedCells := slices.Sorted(slices.Values(node.Cells))
	wantCells := c.groupIn(c.outcome, id)
	wantTables := c.machine[id].MemoryMap
	switch {
	case node.NumberOfAssignments != c.blocksByNode[id]:
		c.addDifference(finding.SumsDiffer, path+".numberOfAssignments", node.NumberOfAssignments, c.blocksByNode[id])
	case !slices.Equal(sortedCells, wantCells):
		c.addDifference(finding.SumsDiffer, path+".cells", commaList(node.Cells), commaList(wantCells))
	case len(node.MemoryMap) != len(wantTables):
		c.addDifference(finding.MemoryChanged, path+".memoryMap", listKeys(node.MemoryMap), listKeys(wantTables))
	default:
		for _, name := range sorted.Keys(node.MemoryMap) {
			c.compareTable(id, name)
		}
	}
}

// compareTable compares the file's table for one type of memory on one NUMA node with what the kubelet expects. It
// records a fault for each field that differs. A nil table in the file is recorded as a crash of the kubelet.
func (c *comparison) compareTable(id int, memoryType kubelet.ResourceName) {
	path := tablePath(id, memoryType)
	inFile := tableOf(c.file, id, memoryType)
	empty := tableOf(c.machine, id, memoryType) // the machine before any assignment
	if empty == nil {
		// The file lists a type of memory that this node lacks, such as a size of hugepages. The fault names the types that
		// it has.
		c.addDifference(finding.MemoryChanged, path, "listed", listKeys(c.machine[id].MemoryMap))
		return
	}
	if inFile == nil {
		c.addCrash(path)
		return
	}
	earlierFaults := len(c.faults)
	if inFile.TotalMemSize != empty.TotalMemSize {
		change := MemoryChange{Node: id, Type: string(memoryType), Was: inFile.TotalMemSize, Is: empty.TotalMemSize}
		c.addMemoryChange(finding.MemoryChanged, path+".total", change)
	}
	if inFile.SystemReserved != empty.SystemReserved {
		change := MemoryChange{Node: id, Type: string(memoryType), Was: inFile.SystemReserved, Is: empty.SystemReserved, IsReservation: true}
		c.addMemoryChange(finding.ReservedMemory, path+".systemReserved", change)
	}
	c.compareSum(path, "allocatable", inFile.Allocatable, empty.Allocatable)
	if !c.byGroup {
		wantFree := c.freeIn(c.outcome, id, memoryType)
		c.compareSum(path, "free", inFile.Free, wantFree)
		c.compareSum(path, "reserved", inFile.Reserved, empty.Free-wantFree)
		return
	}
	// Newer releases compare free and reserved memory over the node's whole group, but only if all else matches.
	if len(c.faults) == earlierFaults {
		c.compareGroupSums(path, c.file[id].Cells, memoryType)
	}
}

// addMemoryChange records a fault at path for a NUMA node whose total or reserved memory differs from the file. The
// fault keeps the amounts, so that the change can be explained later.
func (c *comparison) addMemoryChange(cause finding.Row, path string, change MemoryChange) {
	c.addDifference(cause, path, change.Was, change.Is)
	c.faults[len(c.faults)-1].Memory = change
}

// compareSum records a fault if a computed field of the memory table at path, such as "free", differs between the file
// and what the kubelet expects.
func (c *comparison) compareSum(path, field string, inFile, want uint64) {
	if inFile != want {
		c.addDifference(finding.SumsDiffer, path+"."+field, inFile, want)
	}
}

// compareGroupSums records a fault at path if the free or reserved memory of one type, summed over a group of NUMA
// nodes, differs from what is expected. If one of the nodes lacks the table, it records a crash instead.
func (c *comparison) compareGroupSums(path string, group []int, memoryType kubelet.ResourceName) {
	var gotFree, gotReserved, wantFree, wantReserved uint64
	for _, id := range group {
		inFile := tableOf(c.file, id, memoryType)
		empty := tableOf(c.machine, id, memoryType) // the machine before any assignment
		if inFile == nil || empty == nil {
			c.addCrash(tablePath(id, memoryType))
			return
		}
		free := c.freeIn(c.outcome, id, memoryType)
		gotFree += inFile.Free
		gotReserved += inFile.Reserved
		wantFree += free
		wantReserved += empty.Free - free
	}
	c.compareSum(path, "free", gotFree, wantFree)
	c.compareSum(path, "reserved", gotReserved, wantReserved)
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
