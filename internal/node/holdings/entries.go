package holdings

import (
	"iter"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// WholePod is the container name of a pod-level entry.
const WholePod = ""

// Entry is one record of a state file: a container or a pod, and what is assigned to it. Only the fields for that kind
// of file are set.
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

// Devices returns the IDs of the entry's devices, without duplicates. The file lists a device once for each of its NUMA
// nodes.
func (e Entry) Devices() (ids []string) {
	for _, onNode := range e.DeviceIDs {
		ids = append(ids, onNode...)
	}
	return sorted.Unique(ids)
}

// Entries yields the entries in the decoded content of a state file of any kind, such as a *kubelet.CPUState, in no
// fixed order. A container can have several entries for devices.
func Entries(content any) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		wanted := true // visitEntries cannot be stopped, so skip the remaining entries once the caller breaks its loop
		visitEntries(content, func(e Entry) {
			if wanted {
				wanted = yield(e)
			}
		})
	}
}

// visitEntries calls visit for each entry in the decoded content of a state file of any kind, in no fixed order. It
// does nothing for content of another type.
func visitEntries(content any, visit func(Entry)) {
	switch st := content.(type) {
	case *kubelet.CPUState:
		for pod, containers := range st.Entries {
			for name, cpus := range containers {
				visit(Entry{Pod: pod, Container: name, CPUs: cpus})
			}
		}
		for pod, cpus := range st.PodEntries {
			visit(Entry{Pod: pod, Container: WholePod, CPUs: cpus})
		}
		// The oldest format lists CPUs by container ID, and does not name the pod.
		for id, cpus := range st.Containers {
			visit(Entry{Container: id, CPUs: cpus})
		}
	case *kubelet.MemoryState:
		for pod, containers := range st.Entries {
			for name, blocks := range containers {
				visit(Entry{Pod: pod, Container: name, Memory: blocks})
			}
		}
		for pod, held := range st.PodEntries {
			visit(Entry{Pod: pod, Container: WholePod, Memory: held.MemoryBlocks})
		}
	case *kubelet.DeviceState:
		for _, e := range st.PodDeviceEntries {
			visit(Entry{Pod: e.PodUID, Container: e.ContainerName, Resource: e.ResourceName, DeviceIDs: e.DeviceIDs})
		}
	case *kubelet.DRAState:
		for _, claim := range st.List() {
			for pod := range claim.PodUIDs {
				visit(Entry{Pod: pod, Container: WholePod, Claim: &claim})
			}
		}
	case *kubelet.AllocatedState:
		for pod, resources := range st.ByPod() {
			for name, admitted := range resources.ContainerResources {
				visit(Entry{Pod: pod, Container: name, Admitted: &admitted})
			}
			if resources.PodLevelResources != nil {
				visit(Entry{Pod: pod, Container: WholePod, Admitted: resources.PodLevelResources})
			}
		}
	}
}
