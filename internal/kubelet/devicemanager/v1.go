package devicemanager

import (
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v1 lists a container's device IDs without their NUMA nodes. In both versions, the checksum covers only Data,
// dumped as a value rather than through a pointer.
type v1 struct {
	Data     v1Data
	Checksum checksum.Checksum
}

type v1Data struct {
	PodDeviceEntries  []v1Entry
	RegisteredDevices map[string][]string
}

type v1Entry struct {
	PodUID        string
	ContainerName string
	ResourceName  string
	DeviceIDs     []string
	AllocResp     []byte
}

// The kubelet's names for the Go type of the member Data. dataV1 selects the checksum of [v1.OwnDump].
const (
	data   = "checkpoint.checkpointData"
	dataV1 = "checkpoint.checkpointDataV1"
)

var versionV1 = format.Plain(format.About{
	Name:  "v1",
	Title: "devices of each container as lists of ids",
	Shape: `{"Data":{"PodDeviceEntries":[{"PodUID":…,"ContainerName":…,"ResourceName":…,"DeviceIDs":["ID"],` +
		`"AllocResp":BASE64}],"RegisteredDevices":{RESOURCE:["ID"]}},"Checksum":N}`,
	Source: "pkg/kubelet/cm/devicemanager/checkpoint of Kubernetes 1.13 (Data), 1.30 (DataV1)",
}, types, format.Sum{Field: "Checksum", Member: "Data", Names: []string{data}, Own: dataV1}, func() format.Document[State] {
	return &v1{Data: v1Data{PodDeviceEntries: []v1Entry{}, RegisteredDevices: map[string][]string{}}}
})

// OwnDump returns the text over which kubelets 1.20 to 1.30 compute the checksum of a v1 file. The checksum covers the
// names of Go types, and these kubelets have renamed the type PodDevicesEntry to PodDevicesEntryV1. To get the old
// checksum, they replace the new name by the old one in the whole text. That also changes a pod or device name that
// happens to contain "PodDevicesEntryV1", so OwnDump makes the same replacement.
func (d *v1) OwnDump() (string, error) {
	text, err := checksum.Dump(d.Data, types.Names)
	return strings.ReplaceAll(text, "PodDevicesEntryV1", "PodDevicesEntry"), err
}

func (d *v1) Content() *State {
	return &State{
		PodDeviceEntries:  collections.MapSlice(d.Data.PodDeviceEntries, v1Entry.toEntry),
		RegisteredDevices: d.Data.RegisteredDevices,
	}
}

func (d *v1) Write(s *State) error {
	d.Data = v1Data{
		PodDeviceEntries:  collections.MapSlice(s.PodDeviceEntries, Entry.toV1),
		RegisteredDevices: s.RegisteredDevices,
	}
	return nil
}

// toEntry puts all devices on NUMA node 0, as the kubelet does when it reads a v1 file.
func (e v1Entry) toEntry() Entry {
	return Entry{e.PodUID, e.ContainerName, e.ResourceName, PerNUMA{0: e.DeviceIDs}, e.AllocResp}
}

// toV1 drops the NUMA nodes of the devices.
func (e Entry) toV1() v1Entry {
	return v1Entry{e.PodUID, e.ContainerName, e.ResourceName, e.IDs(), e.AllocResp}
}
