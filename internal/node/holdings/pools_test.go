package holdings

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestMemoryPools(t *testing.T) {
	numa := func(assignments int, free uint64, cells ...int) *kubelet.NUMANode {
		return &kubelet.NUMANode{NumberOfAssignments: assignments, Cells: cells, MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": {Free: free}}}
	}
	st := &kubelet.MemoryState{MachineState: kubelet.NUMANodes{0: numa(0, 1, 0), 1: numa(1, 2, 1, 3), 2: numa(2, 4, 2), 3: numa(1, 8, 1, 3), 4: numa(0, 16, 4), 5: nil}}
	want := []MemoryPool{{Nodes: []int{0, 4}, Free: 17}, {Nodes: []int{1, 3}, Free: 10, InUse: true}, {Nodes: []int{2}, Free: 4, InUse: true}}
	if diff := cmp.Diff(want, MemoryPools(st)); diff != "" {
		t.Error(diff)
	}
}
