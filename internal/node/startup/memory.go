package startup

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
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
		if !knowsBestEffort.Has(s.release) {
			text = message.UnknownPolicy.With(message.Verbatim(policy))
		}
		s.fail(StageMemoryNew, Step{Path: "memoryManagerPolicy", File: policy, Error: text})
	}
}

// checkReservedMemory fails the start if reservedMemory names an absent NUMA node, or does not add up to the node's
// total reservation. It keeps the amounts by NUMA node even if the sums differ, so that the state file can still be
// checked against them.
func (s *start) checkReservedMemory() {
	nodes := map[int]bool{}
	for _, n := range s.input.Machine.Nodes {
		nodes[n.ID] = true
	}
	totals := amounts{}
	for i, r := range s.config.ReservedMemory {
		if !nodes[int(r.NUMANode)] {
			s.fail(StageMemoryNew, Step{Path: fmt.Sprintf("reservedMemory[%d].numaNode", i),
				File: fmt.Sprint(r.NUMANode), Machine: fmt.Sprintf("%d NUMA nodes", len(nodes)), capacity: words.Count(len(nodes), "NUMA node", "NUMA nodes"),
				Error: message.ReservedNUMANodeGone.With(r.NUMANode)})
			return
		}
		for name, text := range r.Limits {
			q, err := quantity.Parse(text)
			if err != nil {
				s.stopUndecided(StageMemoryNew, fmt.Sprintf("reservedMemory[%d].limits.%s: %v", i, name, err))
				return
			}
			totals[name] = q.Add(totals[name]) // the kubelet prints the sum in the notation of its last part
		}
	}
	if !s.memoryKnown {
		s.markNotReached(StageMemoryNew)
	}
	faults := s.reservedSumFaults(totals)
	s.fail(StageMemoryNew, faults...)
	reserved, fault := s.convertReserved()
	if fault == nil {
		s.systemReserved = reserved
	} else if len(faults) == 0 { // a wrong sum has ended the start already
		s.fail(StageMemoryNew, *fault)
	}
}

// reservedSumFaults returns a fault for each type of memory whose total in reservedMemory differs from what
// kubeReserved, systemReserved and evictionHard reserve together. Ordinary memory is skipped if that sum is unknown. It
// may add keys to totals, and delete some.
func (s *start) reservedSumFaults(totals amounts) (faults []Step) {
	for name := range s.reservation {
		if _, listed := totals[name]; !listed && name != resourceCPU {
			totals[name] = quantity.Quantity{}
		}
	}
	if !s.memoryKnown {
		delete(totals, resourceMemory)
	}
	for name, total := range sorted.All(totals) {
		if want := s.reservation[name]; !total.Equal(want) {
			faults = append(faults, Step{cause: finding.ReservedSum, resource: name, Path: "reservedMemory",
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
	var memory uint64
	for i, r := range s.config.ReservedMemory {
		for name, limit := range sorted.All(r.Limits) {
			q, _ := quantity.Parse(limit)
			n, ok := q.Plain()
			if !ok {
				return nil, &Step{Path: fmt.Sprintf("reservedMemory[%d].limits.%s", i, name), File: limit,
					Error: message.ReservedMemoryInexact.With()}
			}
			node := int(r.NUMANode)
			if reserved[node] == nil {
				reserved[node] = map[string]uint64{}
			}
			reserved[node][name] = uint64(n)
		}
	}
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
	for _, n := range sh.input.Machine.Nodes {
		tables := map[kubelet.ResourceName]*kubelet.MemoryTable{}
		var huge uint64
		for _, h := range n.Hugepages {
			name := pageName(h.PageSizeKiB)
			t := newMemoryTable(h.NumPages*h.PageSizeKiB*1024, reserved[n.ID][name], 0)
			tables[kubelet.ResourceName(name)] = t
			huge += t.TotalMemSize
		}
		tables[resourceMemory] = newMemoryTable(n.Memory, reserved[n.ID][resourceMemory], huge)
		nodes[n.ID] = &kubelet.NUMANode{MemoryMap: tables, Cells: []int{n.ID}}
	}
	return nodes
}

// pageName returns the resource name for a page size in KiB, such as hugepages-2Mi for 2048.
func pageName(kib uint64) string {
	return hugepagesPrefix + quantity.New(int64(kib)*1024, false, quantity.BinarySI).String()
}

// newMemoryTable returns a table without assignments: all that is neither reserved nor in hugepages is allocatable
// and free.
func newMemoryTable(total, reserved, huge uint64) *kubelet.MemoryTable {
	left := total - reserved - huge
	return &kubelet.MemoryTable{TotalMemSize: total, SystemReserved: reserved, Allocatable: left, Free: left}
}

// startMemoryManager simulates the memory manager loading and validating memory_manager_state, or filling in an empty
// one. It records failures as steps. An accepted Static state goes into the result only if the manager's configuration
// was valid too.
func (s *start) startMemoryManager() {
	policy := s.config.MemoryManagerPolicy
	if policy != config.MemoryPolicyNone && policy != config.MemoryPolicyStatic {
		s.markNotReached(StageMemoryStart)
		return
	}
	managerCreated := s.stageSucceeded(StageMemoryNew)
	empty := &kubelet.MemoryState{PolicyName: policy, MachineState: kubelet.NUMANodes{}, Entries: kubelet.ContainerMemory{}}
	st, _ := s.restoreFile(StageMemoryStart, MemoryManagerState, policy, empty).(*kubelet.MemoryState)
	switch {
	case st == nil:
		return
	case policy == config.MemoryPolicyNone:
		s.result.Memory = st
		s.result.AllocatableMemory = []kubelet.Block{}
		return
	case s.systemReserved == nil:
		s.markNotReached(StageMemoryStart)
		return
	}
	if len(st.MachineState) == 0 {
		if len(st.Entries) > 0 {
			s.fail(StageMemoryStart, Step{cause: finding.SumsDiffer, Path: "machineState",
				Error: message.MachineStateEmpty.With()})
			return
		}
		filled := *st
		filled.MachineState = s.emptyMachineState(s.systemReserved)
		st = &filled
		s.result.MemoryWritten = managerCreated
	} else if !s.checkMemoryState(st) {
		return
	}
	if !managerCreated {
		return
	}
	s.result.Memory = st
	s.result.AllocatableMemory = allocatableBlocks(st.MachineState)
}

// checkMemoryState replays the file's assignments on an empty machine, and compares the outcome with the file. It
// reports whether the kubelet accepts the state in at least one order of the replay.
//
// Differences from the file are recorded as possible failures. They end the start only if no order matches the file.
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
