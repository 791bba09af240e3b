package startup

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// MemoryParts are NUMA nodes and sizes of hugepages that only one of memory_manager_state and the machine has.
type MemoryParts struct {
	Nodes []int
	// PageSizes has the NUMA nodes for each resource, such as hugepages-1Gi. It covers only nodes that both sides have.
	PageSizes map[string][]int
}

// ChangedMemoryParts returns the parts that only the machine has, and those that only an intact memory_manager_state has.
// It leaves out what is not known of the machine.
func (in *Input) ChangedMemoryParts() (added, gone MemoryParts) {
	state := in.IntactMemoryState()
	if state == nil || in.Gaps.Has(gap.Machine) {
		return added, gone
	}
	onMachine := (&shared{input: in}).emptyMachineState(nil /* reserved */)
	added, gone = partsOnlyIn(onMachine, state.MachineState), partsOnlyIn(state.MachineState, onMachine)
	if in.Gaps.Has(gap.Memory) {
		added.PageSizes, gone.PageSizes = nil, nil
	}
	return added, gone
}

func partsOnlyIn(nodes, others kubelet.NUMANodes) MemoryParts {
	only := MemoryParts{PageSizes: map[string][]int{}}
	for id, node := range sorted.All(nodes) {
		other, found := others[id]
		if !found {
			only.Nodes = append(only.Nodes, id)
		}
		if node == nil || other == nil {
			continue
		}
		for name := range node.MemoryMap {
			if _, found := other.MemoryMap[name]; !found && inventory.IsHugePages(name) {
				only.PageSizes[string(name)] = append(only.PageSizes[string(name)], id)
			}
		}
	}
	return only
}
