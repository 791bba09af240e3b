package startup

import (
	"cmp"
	"maps"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// listsInit are the releases whose allocated_pods_state lists init containers like all others.
var listsInit = kubelet.Span{From: "1.36"}

// inventoryKey is what an inventory is built from, apart from the specs.
type inventoryKey struct {
	files                     [5]*openedFile
	running                   *Running
	specsListed, initUnlisted bool
}

type cachedInventory struct {
	key   inventoryKey
	specs map[string]*inventory.Spec
	*inventory.Inventory
}

// Inventory lists the node's pods by all evidence. It is built once for the same evidence, so
// callers must not change it.
func (in *Input) Inventory() *inventory.Inventory {
	q := *in
	q.Cache = cmp.Or(in.Cache, new(Cache))
	writer := cmp.Or(q.Previous, q.newestSelected())
	key := inventoryKey{running: q.Running, specsListed: q.Specs.Listed, initUnlisted: !listsInit.Has(writer)}
	for i, name := range []string{AllocatedPods, ActuatedPods, CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		if _, found := q.Files[name]; found {
			key.files[i] = q.openFile(name)
		}
	}
	for _, cached := range q.Cache.inventories {
		if cached.key == key && maps.Equal(cached.specs, q.Specs.ByUID) {
			return cached.Inventory
		}
	}
	src := inventory.Sources{Specs: q.Specs, Assigned: q.assignmentsByPod(), CgroupsComplete: q.Running.ListsAllPods(), InitUnlisted: key.initUnlisted}
	if src.CgroupsComplete {
		src.Guaranteed, src.Others, src.Finished = q.Running.Pods, q.Running.Shared, q.Running.Finished
	}
	if st, ok := q.Content(AllocatedPods).(*kubelet.AllocatedState); ok {
		src.Allocated = st.ByPod()
	}
	if st, ok := q.Content(ActuatedPods).(*kubelet.AllocatedState); ok {
		src.Actuated = st.ByPod()
	}
	built := inventory.Build(src)
	q.Cache.inventories = append(q.Cache.inventories, cachedInventory{key, maps.Clone(q.Specs.ByUID), built})
	return built
}

// assignmentsByPod returns what the managers' files assign, by UID and container. Of a broken file,
// only the names count.
func (in *Input) assignmentsByPod() map[string]map[string]inventory.Assignment {
	all := map[string]map[string]inventory.Assignment{}
	for _, file := range []string{CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		v := in.Verdict(file)
		for e := range holdings.Entries(v.Content) {
			if e.Pod == "" {
				continue
			}
			if all[e.Pod] == nil {
				all[e.Pod] = map[string]inventory.Assignment{}
			}
			own := all[e.Pod][e.Container]
			if !isCorruptOrDamaged(v) {
				addAssignment(&own, e)
			}
			all[e.Pod][e.Container] = own
		}
	}
	return all
}

// addAssignment stores the CPUs, memory or device count of a state file's entry in a container's assignment.
func addAssignment(own *inventory.Assignment, e holdings.Entry) {
	if e.CPUs != "" {
		own.CPUs = cpulist.Set(e.CPUs)
	}
	if len(e.Memory) > 0 {
		own.Memory = inventory.Amounts{}
		for _, block := range e.Memory {
			own.Memory[block.Type] = inventory.ClampAmount(block.Size)
		}
	}
	if e.Resource != "" {
		if own.Devices == nil {
			own.Devices = inventory.Amounts{}
		}
		own.Devices[kubelet.ResourceName(e.Resource)] = int64(e.DeviceCount())
	}
}
