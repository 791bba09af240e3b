package holdings

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocresp"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// DeviceNodes maps the resource name and ID of each healthy device to its NUMA nodes, as a running kubelet reports
// them. No file has that for free devices. It is nil if no kubelet was asked.
type DeviceNodes map[string]map[string][]int

// IsUnhealthy reports whether a device is missing from the running kubelet's list of healthy devices. It is false if no
// kubelet was asked.
func (n DeviceNodes) IsUnhealthy(resource, id string) bool {
	_, listed := n[resource][id]
	return n != nil && !listed
}

// DeviceFiles returns the host's files under /dev that response names, sorted. response is the protobuf
// AllocateResponse of a device plugin, as the device checkpoint stores it. The kubelet passes these files to the
// runtime at each start of the container.
func DeviceFiles(response []byte) (files []string) {
	r, err := allocresp.Decode(response, allocresp.Google)
	if err != nil { // the file's own check reports it
		return nil
	}
	for _, d := range r.Devices {
		if file := path.Clean(d.HostPath); strings.HasPrefix(file, "/dev/") {
			files = append(files, file)
		}
	}
	return sorted.Unique(files)
}

// missingDevices returns a mismatch for each assigned device file that the node lacks. It skips pods without a cgroup,
// because the kubelet keeps the entries of a pod that has ended until it next allocates a device.
func missingDevices(st *kubelet.DeviceState, o *Observed) (found []Mismatch) {
	if st == nil || len(o.MissingDevices) == 0 {
		return nil
	}
	hasCgroup := map[string]bool{}
	for _, p := range o.AllPods() {
		hasCgroup[p.UID] = true
	}
	for _, e := range st.PodDeviceEntries {
		for _, file := range DeviceFiles(e.AllocResp) {
			if _, missing := slices.BinarySearch(o.MissingDevices, file); missing && hasCgroup[e.PodUID] {
				found = append(found, Mismatch{Kind: NoDeviceFile, Pod: e.PodUID, Container: e.ContainerName, DeviceFile: file})
			}
		}
	}
	return found
}
