package holdings

import (
	"iter"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// WholePod stands in place of a container's name for what a pod holds as a whole.
const WholePod = ""

// Entry is one record of a state file: a container or a pod, and what it holds. Only the
// fields of that kind of file are set.
type Entry struct {
	// Pod is a UID. Files from before 1.18 have none, and name the container by its ID.
	Pod, Container string

	CPUs   string // in list format; a damaged file may name millions
	Memory []kubelet.Block
	// Resource is that of a device plugin, and DeviceIDs are its devices by NUMA node.
	Resource  string
	DeviceIDs map[int64][]string
	Claim     *kubelet.Claim
	// Admitted are the requests and limits with which the kubelet admitted it.
	Admitted *kubelet.Requirements
}

// DeviceCount returns how many devices the entry has. One on several NUMA nodes is listed for each, and counts once.
func (e Entry) DeviceCount() int {
	var ids []string
	for _, onNode := range e.DeviceIDs {
		ids = append(ids, onNode...)
	}
	slices.Sort(ids)
	return len(slices.Compact(ids))
}

// Entries yields the entries in the decoded content of a state file of any kind, such as a *kubelet.CPUState, in no
// fixed order. A container can have several entries for devices.
func Entries(content any) iter.Seq[Entry] {
	switch st := content.(type) {
	case *kubelet.CPUState:
		return cpuEntries(st)
	case *kubelet.MemoryState:
		return memoryEntries(st)
	case *kubelet.DeviceState:
		return deviceEntries(st)
	case *kubelet.DRAState:
		return claimEntries(st)
	case *kubelet.AllocatedState:
		return allocatedEntries(st)
	}
	return func(func(Entry) bool) {}
}

// cpuEntries yields the CPU assignments of containers and of whole pods, and those by container ID from before
// 1.18.
func cpuEntries(st *kubelet.CPUState) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for pod, containers := range st.Entries {
			for name, cpus := range containers {
				if !yield(Entry{Pod: pod, Container: name, CPUs: cpus}) {
					return
				}
			}
		}
		for pod, cpus := range st.PodEntries {
			if !yield(Entry{Pod: pod, Container: WholePod, CPUs: cpus}) {
				return
			}
		}
		for id, cpus := range st.Containers {
			if !yield(Entry{Container: id, CPUs: cpus}) {
				return
			}
		}
	}
}

// memoryEntries yields the memory blocks of each container and of each whole pod.
func memoryEntries(st *kubelet.MemoryState) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for pod, containers := range st.Entries {
			for name, blocks := range containers {
				if !yield(Entry{Pod: pod, Container: name, Memory: blocks}) {
					return
				}
			}
		}
		for pod, held := range st.PodEntries {
			if !yield(Entry{Pod: pod, Container: WholePod, Memory: held.MemoryBlocks}) {
				return
			}
		}
	}
}

func deviceEntries(st *kubelet.DeviceState) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, e := range st.PodDeviceEntries {
			if !yield(Entry{Pod: e.PodUID, Container: e.ContainerName, Resource: e.ResourceName, DeviceIDs: e.DeviceIDs}) {
				return
			}
		}
	}
}

// claimEntries yields an entry for each resource claim and each pod that uses it.
func claimEntries(st *kubelet.DRAState) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		claims := st.List()
		for i := range claims {
			for pod := range claims[i].PodUIDs {
				if !yield(Entry{Pod: pod, Container: WholePod, Claim: &claims[i]}) {
					return
				}
			}
		}
	}
}

// allocatedEntries yields the admitted resources of each container, and the pod-level ones of each pod that has
// any.
func allocatedEntries(st *kubelet.AllocatedState) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for pod, resources := range st.ByPod() {
			for name, admitted := range resources.ContainerResources {
				if !yield(Entry{Pod: pod, Container: name, Admitted: &admitted}) {
					return
				}
			}
			podLevel := resources.PodLevelResources
			if podLevel != nil && !yield(Entry{Pod: pod, Container: WholePod, Admitted: podLevel}) {
				return
			}
		}
	}
}
