package holdings

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// MemoryPool is a set of NUMA nodes whose free memory one container can get together.
type MemoryPool struct {
	Nodes []int
	Free  uint64 // bytes, without hugepages
	// InUse is set if assignments tie the nodes to exactly this set. Nodes without assignments
	// can be used in any combination.
	InUse bool
}

// MemoryPools divides the NUMA nodes as the memory manager does: a node serves containers either alone or as part of
// one group, never both.
//
// All nodes without assignments form one pool. Nodes without a table for ordinary memory are left out.
func MemoryPools(st *kubelet.MemoryState) (pools []MemoryPool) {
	// A pool is identified by its lowest node. The pool of the nodes without assignments has this ID instead.
	const unusedPool = -1
	indexOfPool := map[int]int{}
	for nodeID, node := range sorted.All(st.MachineState) {
		if node == nil || node.MemoryMap["memory"] == nil {
			continue
		}
		poolID := unusedPool
		if node.NumberOfAssignments > 0 {
			poolID = slices.Min(append([]int{nodeID}, node.Cells...)) // Cells are the nodes of its group
		}
		if _, known := indexOfPool[poolID]; !known {
			indexOfPool[poolID] = len(pools)
			pools = append(pools, MemoryPool{InUse: poolID != unusedPool})
		}
		pool := &pools[indexOfPool[poolID]]
		pool.Nodes = append(pool.Nodes, nodeID)
		pool.Free += node.MemoryMap["memory"].Free
	}
	return pools
}
