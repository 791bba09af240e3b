package startup

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Holder is a pod with the CPUs, memory and devices that a state file assigns to it.
type Holder struct {
	Pod     string            `json:"pod"` // the UID, or a container's ID in files from before 1.18
	CPUs    string            `json:"cpus,omitempty"`
	Memory  map[string]uint64 `json:"memory,omitempty"`  // by type, in bytes
	Devices map[string]int    `json:"devices,omitempty"` // by resource
	// Allocated are the requests with which the pod was admitted, by resource. Each is the pod-level request if there is
	// one, and otherwise the sum over the containers.
	Allocated map[string]string `json:"allocated,omitempty"`
	// Why says why the pod may lose its assignments. It is "" if the fault of the file is explanation enough.
	Why string `json:"why,omitempty"`
}

// Holders returns the pods that a state file lists, each with what the file assigns to it. readable is false if the file is
// corrupt, does not decode or has no checksum, so that the list may be incomplete.
//
// A missing file lists no pods and counts as readable. So does any other file that is not in in.Files, as when a directory
// is in its place.
func (in *Input) Holders(file string) (held []Holder, readable bool) {
	if _, found := in.Files[file]; !found {
		return nil, true
	}
	v := in.Verdict(file)
	if v.Content == nil {
		return nil, false
	}
	held = holdersOf(v.Content)
	// On StarlingX, platform pods have an entry with the reserved CPUs. Those are shared, so such pods are left out.
	if platform := in.PlatformCPUs(); !platform.IsEmpty() && file == CPUManagerState {
		held = slices.DeleteFunc(held, func(h Holder) bool { return cpulist.Set(h.CPUs).IsSubsetOf(platform) })
	}
	return held, !format.IsCorruptOrDamaged(v.State) && !format.LacksChecksum(v.Checksums)
}

// holdersOf adds up the entries in the decoded content of a state file by pod, and returns the pods in the order of
// their UIDs.
func holdersOf(content any) (held []Holder) {
	if allocated, ok := content.(*kubelet.AllocatedState); ok {
		for uid, pod := range sorted.All(allocated.ByPod()) {
			held = append(held, Holder{Pod: uid, Allocated: sumRequests(pod)})
		}
		return held
	}
	memory, _ := content.(*kubelet.MemoryState)
	byPod := map[string]Holder{}
	counted := map[heldDevice]bool{}
	for e := range holdings.Entries(content) {
		hasPodLevelMemory := memory != nil && len(memory.PodEntries[e.Pod].MemoryBlocks) > 0
		if hasPodLevelMemory && e.Container != holdings.WholePod {
			continue // the pod's own entry includes the memory of this container
		}
		uid := holderID(e)
		byPod[uid] = addEntryToHolder(byPod[uid], e, counted)
	}
	for _, h := range sorted.All(byPod) {
		held = append(held, h)
	}
	return held
}

// holderID returns the UID of the pod that a state file's entry belongs to. If the file is too old to name pods, it
// returns the container's ID.
func holderID(e holdings.Entry) string { return cmp.Or(e.Pod, e.Container) }

// heldDevice is a device of a pod. A file lists it for each of its NUMA nodes, and again if a
// container reuses it from an init container.
type heldDevice struct{ pod, resource, id string }

// addEntryToHolder adds the CPUs, memory and devices of a state file's entry to h, the totals of the entry's pod, and
// returns the new totals. h's maps are updated in place. counted records the devices seen so far, so that one that the
// file lists several times counts once.
func addEntryToHolder(h Holder, e holdings.Entry, counted map[heldDevice]bool) Holder {
	h.Pod = holderID(e)
	if e.CPUs != "" {
		both := slices.Concat(cpulist.Of(h.CPUs), cpulist.Of(e.CPUs))
		h.CPUs = cpulist.New(both).String()
	}
	for _, b := range e.Memory {
		if h.Memory == nil {
			h.Memory = map[string]uint64{}
		}
		h.Memory[string(b.Type)] += b.Size
	}
	for _, ids := range e.DeviceIDs {
		if h.Devices == nil {
			h.Devices = map[string]int{}
		}
		for _, id := range ids {
			device := heldDevice{pod: e.Pod, resource: e.Resource, id: id}
			if !counted[device] {
				counted[device] = true
				h.Devices[e.Resource]++
			}
		}
	}
	return h
}

// AssignedPods returns the pods to which a file assigns CPUs, memory, devices or claims, in no order and perhaps
// repeated. Entries that only record admitted requests do not count. It is several times faster than Holders.
func (in *Input) AssignedPods(name string) (pods []string) {
	for e := range holdings.Entries(in.Content(name)) {
		// Admitted is set only in an entry that records requests and limits instead of an assignment.
		if e.Admitted == nil {
			pods = append(pods, holderID(e))
		}
	}
	return pods
}

// sumRequests adds up the requests of a pod's containers by resource, and formats each sum in the notation of its first
// term, such as Gi or G. A pod-level request replaces the sum for its resource.
func sumRequests(pod kubelet.PodResources) map[string]string {
	sums := map[kubelet.ResourceName]quantity.Quantity{}
	for _, container := range sorted.All(pod.ContainerResources) {
		for name, q := range container.Requests {
			sums[name] = sums[name].Add(q)
		}
	}
	if pod.PodLevelResources != nil {
		maps.Copy(sums, pod.PodLevelResources.Requests)
	}
	texts := map[string]string{}
	for name, q := range sums {
		texts[string(name)] = q.String()
	}
	return texts
}
