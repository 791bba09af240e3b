package startup

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// Inventory lists the node's pods by all evidence.
func (in *Input) Inventory() *inventory.Inventory {
	src := inventory.Sources{Specs: in.Specs, Assigned: map[string][]string{}, CgroupsComplete: in.Running.ListsAllPods()}
	if src.CgroupsComplete {
		src.Guaranteed, src.Others, src.Finished = in.Running.Pods, in.Running.Shared, in.Running.Finished
	}
	if st, ok := in.Content(AllocatedPods).(*kubelet.AllocatedState); ok {
		src.Allocated = st.ByPod()
	}
	if st, ok := in.Content(ActuatedPods).(*kubelet.AllocatedState); ok {
		src.Actuated = st.ByPod()
	}
	for _, file := range []string{CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		for e := range holdings.Entries(in.Content(file)) {
			if e.Pod != "" {
				src.Assigned[e.Pod] = append(src.Assigned[e.Pod], e.Container)
			}
		}
	}
	return inventory.Build(src)
}
