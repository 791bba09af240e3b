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

// MemoryPools divides the NUMA nodes as the memory manager does: a node serves containers either
// alone or as part of one group, never both.
//
// All nodes without assignments form one pool. Nodes without a table for ordinary memory are left out.
func MemoryPools(st *kubelet.MemoryState) (pools []MemoryPool) {
	const unused = -1
	index := map[int]int{} // of the pool, by its lowest node
	for id, n := range sorted.All(st.MachineState) {
		key := unused
		if n == nil || n.MemoryMap["memory"] == nil {
			continue
		}
		if n.NumberOfAssignments > 0 {
			key = slices.Min(append([]int{id}, n.Cells...))
		}
		if _, known := index[key]; !known {
			index[key] = len(pools)
			pools = append(pools, MemoryPool{InUse: key != unused})
		}
		pool := &pools[index[key]]
		pool.Nodes = append(pool.Nodes, id)
		pool.Free += n.MemoryMap["memory"].Free
	}
	return pools
}
