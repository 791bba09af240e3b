package startup

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// newMemoryManager simulates NewManager in pkg/kubelet/cm/memorymanager. It fails the start if the policy is unknown,
// or exists only on Windows. With the Static policy, it also checks reservedMemory, and that the release can read the
// machine's topology.
func (s *start) newMemoryManager() {
	switch policy := s.config.MemoryManagerPolicy; {
	case policy == config.MemoryPolicyNone: // has nothing to check
	case policy == config.MemoryPolicyStatic:
		s.checkSystemZ(StageMemoryNew, "memoryManagerPolicy", policy)
		s.checkReservedMemory()
	case policy == config.MemoryPolicyBestEffort && knowsBestEffort.Has(s.release):
		s.fail(StageMemoryNew, Step{Path: "memoryManagerPolicy", File: policy, Error: message.PolicyForWindows.With()})
	default:
		text := message.UnknownPolicy.With(policy)
		if !knowsBestEffort.Has(s.release) { // these older releases also do not escape the name in their error
			text = message.UnknownPolicy.With(message.Verbatim(policy))
		}
		s.fail(StageMemoryNew, Step{Path: "memoryManagerPolicy", File: policy, Error: text})
	}
}

// checkReservedMemory fails the start if reservedMemory names a NUMA node that the machine lacks, or if the amounts do not
// add up to what kubeReserved, systemReserved and evictionHard reserve together. It also fails the start if an amount does
// not convert to bytes, or if no ordinary memory is reserved. An amount that does not parse leaves the start undecided.
//
// It stores the amounts in s.reservedByNode even if the sums differ, so that the state file can still be checked against
// them.
func (s *start) checkReservedMemory() {
	totals := amounts{}
	for i, reservation := range s.config.ReservedMemory {
		if fault := absentNodeFault(&s.input.Machine, i, reservation); fault != nil {
			s.fail(StageMemoryNew, *fault)
			return
		}
		for name, text := range reservation.Limits {
			limit, err := quantity.Parse(text)
			if err != nil {
				s.stopUndecided(StageMemoryNew, fmt.Sprintf("reservedMemory[%d].limits.%s: %v", i, name, err))
				return
			}
			totals[name] = limit.Add(totals[name]) // the kubelet prints the sum in the notation of its last part
		}
	}
	if !s.memoryReservationKnown {
		// Only the sum of ordinary memory is skipped. The sums of hugepages are still checked below.
		s.markNotReached(StageMemoryNew)
	}
	sumFaults := s.reservedSumFaults(totals)
	s.fail(StageMemoryNew, sumFaults...)
	reserved, fault := s.convertReserved()
	if fault == nil {
		s.reservedByNode = reserved
	} else if len(sumFaults) == 0 { // a wrong sum would have ended the start already
		s.fail(StageMemoryNew, *fault)
	}
}

// absentNodeFault returns a fault if an entry of reservedMemory names a NUMA node that the machine lacks, and nil
// otherwise. index is the entry's position in that list.
func absentNodeFault(m *machine.Machine, index int, reservation MemoryReservation) *Step {
	nodes := map[int]bool{}
	for _, node := range m.Nodes {
		nodes[node.ID] = true
	}
	if nodes[int(reservation.NUMANode)] {
		return nil
	}
	return &Step{
		Path:     fmt.Sprintf("reservedMemory[%d].numaNode", index),
		File:     fmt.Sprint(reservation.NUMANode),                   // the value in the configuration
		Machine:  fmt.Sprintf("%d NUMA nodes", len(nodes)),           // for the JSON output
		capacity: words.Count(len(nodes), "NUMA node", "NUMA nodes"), // for the sentence of Step.Because, which needs the singular too
		Error:    message.ReservedNUMANodeGone.With(reservation.NUMANode),
	}
}

// reservedSumFaults returns a fault for each type of memory whose total in reservedMemory differs from what
// kubeReserved, systemReserved and evictionHard reserve together. totals are the sums of reservedMemory by type, and the
// map is modified. Ordinary memory is skipped if its reservation is unknown.
func (s *start) reservedSumFaults(totals amounts) (faults []Step) {
	// A type of memory that reservedMemory does not list counts as zero there.
	for name := range s.reservation {
		if _, listed := totals[name]; !listed && name != resourceCPU {
			totals[name] = quantity.Quantity{}
		}
	}
	if !s.memoryReservationKnown {
		delete(totals, resourceMemory)
	}
	for name, total := range sorted.All(totals) {
		if want := s.reservation[name]; !total.Equal(want) {
			faults = append(faults, Step{Cause: finding.ReservedSum, Resource: name, Path: "reservedMemory",
				File: total.String(), Machine: want.String(),
				Error: message.ReservedMemorySum.With(total, name, want)})
		}
	}
	return faults
}

// convertReserved returns reservedMemory in bytes, by NUMA node and type. It returns a fault instead if an amount
// does not convert or no ordinary memory is reserved.
func (s *start) convertReserved() (map[int]map[string]uint64, *Step) {
	reserved := map[int]map[string]uint64{}
	for i, r := range s.config.ReservedMemory {
		for name, limit := range sorted.All(r.Limits) {
			amount, _ := quantity.Parse(limit) // the caller has checked the syntax
			bytes, ok := amount.Plain()        // like the kubelet, this refuses even an amount such as 1.5Gi
			if !ok {
				return nil, &Step{Path: fmt.Sprintf("reservedMemory[%d].limits.%s", i, name), File: limit,
					Error: message.ReservedMemoryInexact.With()}
			}
			node := int(r.NUMANode)
			if reserved[node] == nil {
				reserved[node] = map[string]uint64{}
			}
			reserved[node][name] = uint64(bytes)
		}
	}
	var memory uint64
	for _, ofNode := range reserved {
		memory += ofNode[resourceMemory]
	}
	if memory == 0 {
		return nil, &Step{Path: "reservedMemory", Error: message.NoMemoryReserved.With()}
	}
	return reserved, nil
}

// emptyMachineState returns the machineState of this machine before any assignment, given the reserved bytes by NUMA node and
// type. A reservation larger than its node is not refused: the subtraction wraps around, as the kubelet's does.
func (sh *shared) emptyMachineState(reserved map[int]map[string]uint64) kubelet.NUMANodes {
	nodes := kubelet.NUMANodes{}
	for _, node := range sh.input.Machine.Nodes {
		tables := map[kubelet.ResourceName]*kubelet.MemoryTable{}
		var inHugepages uint64
		for _, pages := range node.Hugepages {
			name := pageName(pages.PageSizeKiB)
			bytes := pages.NumPages * pages.PageSizeKiB * 1024
			tables[kubelet.ResourceName(name)] = newMemoryTable(bytes, reserved[node.ID][name], 0)
			inHugepages += bytes
		}
		tables[resourceMemory] = newMemoryTable(node.Memory, reserved[node.ID][resourceMemory], inHugepages)
		nodes[node.ID] = &kubelet.NUMANode{MemoryMap: tables, Cells: []int{node.ID}}
	}
	return nodes
}

// pageName returns the resource name for a page size in KiB, such as hugepages-2Mi for 2048.
func pageName(kib uint64) string {
	return hugepagesPrefix + byteQuantity(int64(kib)*1024).String()
}

// newMemoryTable returns a table without assignments: all that is neither reserved nor in hugepages is allocatable
// and free.
func newMemoryTable(total, reserved, inHugepages uint64) *kubelet.MemoryTable {
	allocatable := total - reserved - inHugepages
	return &kubelet.MemoryTable{TotalMemSize: total, SystemReserved: reserved, Allocatable: allocatable, Free: allocatable}
}

// startMemoryManager simulates the memory manager loading and validating memory_manager_state, or filling in an empty
// one. It records failures as steps. An accepted Static state goes into the result only if the manager's configuration
// was valid too.
func (s *start) startMemoryManager() {
	policy := s.config.MemoryManagerPolicy
	if policy != config.MemoryPolicyNone && policy != config.MemoryPolicyStatic { // an earlier stage has refused the policy
		s.markNotReached(StageMemoryStart)
		return
	}
	managerCreated := s.stageSucceeded(StageMemoryNew)
	empty := &kubelet.MemoryState{PolicyName: policy, MachineState: kubelet.NUMANodes{}, Entries: kubelet.ContainerMemory{}}
	st, _ := s.restoreFile(StageMemoryStart, MemoryManagerState, policy, empty).(*kubelet.MemoryState)
	switch {
	case st == nil: // the kubelet refuses the file, or the answer is unknown
		return
	case policy == config.MemoryPolicyNone:
		s.result.Memory = st
		s.result.AllocatableMemory = []kubelet.Block{}
		return
	case s.reservedByNode == nil: // reservedMemory is invalid, so there is nothing to compare the file with
		s.markNotReached(StageMemoryStart)
		return
	}
	switch {
	case len(st.MachineState) > 0:
		if accepted := s.checkMemoryState(st); !accepted {
			return
		}
	case len(st.Entries) > 0: // assignments without any NUMA node
		s.fail(StageMemoryStart, Step{Cause: finding.SumsDiffer, Path: "machineState", Error: message.MachineStateEmpty.With()})
		return
	default: // the kubelet fills in an empty state, and writes the file
		filled := *st
		filled.MachineState = s.emptyMachineState(s.reservedByNode)
		st = &filled
		s.result.MemoryWritten = managerCreated
	}
	if !managerCreated {
		return
	}
	s.result.Memory = st
	s.result.AllocatableMemory = allocatableBlocks(st.MachineState)
}

// checkMemoryState simulates how the kubelet validates memory_manager_state: it subtracts the assignments in st from an
// empty machine, and compares the outcome with the file. The kubelet does that in random order. The result is true if
// at least one order matches the file.
//
// Differences from the file are recorded as possible failures. They end the start only if no order matches.
func (s *start) checkMemoryState(st *kubelet.MemoryState) bool {
	replay := s.replayMemory(st)
	if len(replay.faults) > 0 {
		s.fail(StageMemoryStart, replay.faults...)
		return false
	}
	faults, mayEqual := replay.compareWithFile(st.MachineState, sumsGroups.Has(s.release))
	if replay.incomplete {
		s.addStep(StageMemoryStart, Step{OK: true,
			Warning: "the kubelet restores the containers' memory in random order, and ckpt checked only some of the possible orders"})
	}
	unifyCause(faults)
	s.mayFail(StageMemoryStart, faults)
	// If no order matches, the kubelet certainly exits here.
	s.ended = s.ended || !mayEqual
	return mayEqual
}

// allocatableBlocks returns a block for each NUMA node and type of memory that has any allocatable, sorted by node
// and type.
func allocatableBlocks(nodes kubelet.NUMANodes) []kubelet.Block {
	out := []kubelet.Block{}
	for id, node := range sorted.All(nodes) {
		for name, t := range sorted.All(node.MemoryMap) {
			if t != nil && t.Allocatable != 0 {
				out = append(out, kubelet.Block{NUMAAffinity: []int{id}, Type: name, Size: t.Allocatable})
			}
		}
	}
	return out
}
