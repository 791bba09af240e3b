package startup

import (
	"cmp"
	"maps"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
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

// cachedInventory is an inventory of pods, with the evidence from which it was built.
type cachedInventory struct {
	key   inventoryKey
	specs map[string]*inventory.Spec
	*inventory.Inventory
}

// Inventory lists the node's pods, using all available evidence. The result is cached, so callers must not change it.
func (in *Input) Inventory() *inventory.Inventory {
	withCache := *in // a copy that has a cache even if in has none, so that each file is decoded once
	withCache.Cache = in.cache()
	writer := cmp.Or(withCache.Previous, withCache.newestSelected()) // the release that wrote the files
	key := inventoryKey{running: withCache.Running, specsListed: withCache.Specs.Listed, initUnlisted: !listsInit.Has(writer)}
	for i, name := range []string{AllocatedPods, ActuatedPods, CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		if _, found := withCache.Files[name]; found {
			key.files[i] = withCache.openFile(name)
		}
	}
	for _, cached := range withCache.Cache.inventories {
		if cached.key == key && maps.Equal(cached.specs, withCache.Specs.ByUID) {
			return cached.Inventory
		}
	}
	src := inventory.Sources{Specs: withCache.Specs, Assigned: withCache.assignmentsByPod(), Observed: withCache.Running, InitUnlisted: key.initUnlisted}
	if st := withCache.AllocatedState(); st != nil {
		src.Allocated = st.ByPod()
	}
	if st, ok := withCache.Content(ActuatedPods).(*kubelet.AllocatedState); ok {
		src.Actuated = st.ByPod()
	}
	built := inventory.Build(src)
	withCache.Cache.inventories = append(withCache.Cache.inventories, cachedInventory{key, maps.Clone(withCache.Specs.ByUID), built})
	return built
}

// assignmentsByPod returns what the CPU, memory and device state files assign, by pod UID and container name. A broken
// file adds its pods and containers, but with empty assignments.
func (in *Input) assignmentsByPod() map[string]map[string]inventory.Assignment {
	all := map[string]map[string]inventory.Assignment{}
	for _, file := range []string{CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		v := in.Verdict(file)
		intact := !format.IsCorruptOrDamaged(v.State)
		for e := range holdings.Entries(v.Content) {
			if e.Pod == "" {
				continue
			}
			containers := all[e.Pod]
			if containers == nil {
				containers = map[string]inventory.Assignment{}
				all[e.Pod] = containers
			}
			own := containers[e.Container]
			if intact {
				addAssignment(&own, e)
			}
			containers[e.Container] = own
		}
	}
	return all
}

// addAssignment stores the CPUs, memory or devices of a state file's entry in a container's assignment.
func addAssignment(assignment *inventory.Assignment, e holdings.Entry) {
	if e.CPUs != "" {
		assignment.CPUs = cpulist.Set(e.CPUs)
	}
	if len(e.Memory) > 0 {
		assignment.Memory = inventory.SizesOf(e.Memory)
	}
	if e.Resource != "" {
		if assignment.Devices == nil {
			assignment.Devices = inventory.Amounts{}
			assignment.DeviceIDs = map[string]bool{}
		}
		ids := e.Devices()
		assignment.Devices[kubelet.ResourceName(e.Resource)] = int64(len(ids))
		for _, id := range ids {
			assignment.DeviceIDs[e.Resource+"="+id] = true
		}
	}
}
