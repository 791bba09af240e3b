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
	files        [5]*openedFile // in the order of keyOfInventory; nil for a missing file
	running      *Running
	specsListed  bool // Input.Specs.Listed
	initUnlisted bool // allocated_pods_state was written by a release that leaves init containers out of it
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
	key := withCache.keyOfInventory()
	for _, cached := range withCache.Cache.inventories {
		if cached.key == key && maps.Equal(cached.specs, in.Specs.ByUID) {
			return cached.Inventory
		}
	}
	built := withCache.buildInventory(key.initUnlisted)
	entry := cachedInventory{key: key, specs: maps.Clone(in.Specs.ByUID), Inventory: built}
	withCache.Cache.inventories = append(withCache.Cache.inventories, entry)
	return built
}

// keyOfInventory returns the key under which the inventory of the node's pods is cached. It identifies all evidence
// except the pods' specs, which are a map and have to be compared separately.
func (in *Input) keyOfInventory() inventoryKey {
	releaseThatWroteFiles := cmp.Or(in.Previous, in.newestSelected())
	// Older releases leave init containers out of allocated_pods_state, which changes what the same bytes mean.
	omitsInitContainers := !listsInit.Has(releaseThatWroteFiles)
	key := inventoryKey{running: in.Running, specsListed: in.Specs.Listed, initUnlisted: omitsInitContainers}
	for i, name := range []string{AllocatedPods, ActuatedPods, CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		if _, found := in.Files[name]; found {
			key.files[i] = in.openFile(name)
		}
	}
	return key
}

// buildInventory lists the node's pods from their specs, the state files and the running containers. initUnlisted says
// that allocated_pods_state was written by a release that leaves init containers out of it.
func (in *Input) buildInventory(initUnlisted bool) *inventory.Inventory {
	sources := inventory.Sources{Specs: in.Specs, Assigned: in.assignmentsByPod(), Observed: in.Running, InitUnlisted: initUnlisted}
	if st := in.AllocatedState(); st != nil {
		sources.Allocated = st.ByPod()
	}
	if st, ok := in.Content(ActuatedPods).(*kubelet.AllocatedState); ok {
		sources.Actuated = st.ByPod()
	}
	return inventory.Build(sources)
}

// assignmentsByPod returns what the CPU, memory and device state files assign, by pod UID and container name. A corrupt or
// damaged file that still decodes adds its pods and containers, but not their assignments, which cannot be trusted.
func (in *Input) assignmentsByPod() map[string]map[string]inventory.Assignment {
	all := map[string]map[string]inventory.Assignment{}
	for _, file := range []string{CPUManagerState, MemoryManagerState, DeviceCheckpoint} {
		v := in.Verdict(file)
		intact := !format.IsCorruptOrDamaged(v.State)
		for e := range holdings.Entries(v.Content) {
			if e.Pod == "" { // very old files name only the container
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
