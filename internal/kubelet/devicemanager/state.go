package devicemanager

import "github.com/kubeckpt/ckpt/internal/sorted"

// State is the content of a kubelet_internal_checkpoint.
type State struct {
	PodDeviceEntries  []Entry             `json:"PodDeviceEntries"`
	RegisteredDevices map[string][]string `json:"RegisteredDevices"` // resource → device ids
}

// Entry lists the devices of one resource that are assigned to one container.
type Entry struct {
	PodUID        string
	ContainerName string
	ResourceName  string
	DeviceIDs     PerNUMA
	AllocResp     []byte // protobuf v1beta1.ContainerAllocateResponse
}

// PerNUMA has device IDs by NUMA node. Devices without a NUMA affinity are listed under -1.
type PerNUMA map[int64][]string

// IDs returns the IDs of all devices of the entry, in the order of their NUMA nodes. The result is nil only if the entry
// has no list of IDs at all. Empty lists give an empty result.
func (e Entry) IDs() (all []string) {
	for _, node := range sorted.Keys(e.DeviceIDs) {
		if all == nil && e.DeviceIDs[node] != nil {
			all = []string{} // null and an empty list have different checksums
		}
		all = append(all, e.DeviceIDs[node]...)
	}
	return all
}

// Holders yields the pods and containers in the file.
func (s *State) Holders(yield func(pod, container string)) {
	for i := range s.PodDeviceEntries {
		yield(s.PodDeviceEntries[i].PodUID, s.PodDeviceEntries[i].ContainerName)
	}
}

// Identity returns a key that is unique among the entries of a file.
func (e Entry) Identity() string { return e.PodUID + "/" + e.ContainerName + "/" + e.ResourceName }
