package memorymanager

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// State is the content of a memory_manager_state. Sizes are in bytes.
type State struct {
	PolicyName   string     `json:"policyName"`
	MachineState Nodes      `json:"machineState"`
	Entries      Containers `json:"entries"`
	PodEntries   Pods       `json:"podEntries,omitempty"`
}

// Containers has the memory blocks of each container, by pod UID and container name.
type Containers map[string]map[string][]Block

// Pods has the pod-level memory of each pod, by pod UID.
type Pods map[string]Pod

// Pod is the memory that is assigned to a pod, for its containers to share.
type Pod struct {
	MemoryBlocks []Block `json:"memoryBlocks,omitempty"`
}

// Nodes is the machine as the memory manager sees it, by NUMA node id.
type Nodes map[int]*Node

// Node is the state of one NUMA node.
type Node struct {
	NumberOfAssignments int                          `json:"numberOfAssignments"` // how many blocks use this node
	MemoryMap           map[quantity.Resource]*Table `json:"memoryMap"`
	Cells               []int                        `json:"cells"` // the NUMA nodes of its group, including itself
}

// Table has the amounts of one resource on one NUMA node, in bytes.
type Table struct {
	TotalMemSize   uint64 `json:"total"`
	SystemReserved uint64 `json:"systemReserved"` // not available to pods
	Allocatable    uint64 `json:"allocatable"`    // Reserved plus Free
	Reserved       uint64 `json:"reserved"`       // assigned to pods and containers
	Free           uint64 `json:"free"`
}

// Block is memory of one type given to a container, from one NUMA node or from a
// group of them.
type Block struct {
	NUMAAffinity []int             `json:"numaAffinity"`
	Type         quantity.Resource `json:"type"` // "memory" or "hugepages-2Mi"
	Size         uint64            `json:"size"`
}

// Holders yields the pods and containers in the file.
func (s *State) Holders(yield func(pod, container string)) { format.Holders(s.Entries, yield) }

// Identity returns a key that is unique among the blocks of one container.
func (b Block) Identity() string {
	return string(b.Type) + fmt.Sprint(slices.Sorted(slices.Values(b.NUMAAffinity)))
}
