// Package devicemanager knows the kubelet_internal_checkpoint: its versions, how
// each kubelet restores it, and what can be wrong in it.
package devicemanager

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocresp"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Kind implements [format.Kind] for kubelet_internal_checkpoint.
type Kind struct{ format.Common[State] }

// Name returns the name of this kind of file, which is the first part of its format IDs.
func (Kind) Name() string { return "device" }

// Files returns where kubelets keep the file. The path is the same in all releases, and --root-dir does not move it.
func (Kind) Files() []format.FileName {
	return []format.FileName{{Name: "device-plugins/kubelet_internal_checkpoint", Span: release.Span{From: 10}, Fixed: true}}
}

// Versions returns the on-disk versions of the file, the likeliest first.
func (Kind) Versions() []*format.Version[State] {
	return []*format.Version[State]{versionV2, versionV1}
}

// Marks returns sets of JSON member names. A file that has all members of one set is likely of this kind.
func (Kind) Marks() [][]string { return [][]string{{"PodDeviceEntries"}, {"RegisteredDevices"}} }

// Signs returns texts of which every file of this kind contains at least one.
func (Kind) Signs() []string { return []string{"PodDeviceEntries", "RegisteredDevices"} }

// Generations returns the ranges of releases that read the file with the same code, the oldest first. They follow the
// kubelet's pkg/kubelet/cm/devicemanager. New ranges start at 1.28 and 1.34, which decode the responses of device
// plugins differently.
func (Kind) Generations() []format.Generation[State] { return generations }

// document is the kubelet's name for the Go type of the whole file.
const document = "checkpoint.Data"

var (
	asV1 = format.Attempt[State]{Version: versionV1, Type: document, Sums: []string{data}}
	asV2 = format.Attempt[State]{Version: versionV2, Type: document, Sums: []string{data}}
	// oldV1 is v1 with the checksum that kubelets 1.20 to 1.30 compute.
	oldV1 = format.Attempt[State]{Version: versionV1, Type: document, Sums: []string{dataV1}}
)

type attempts = []format.Attempt[State]

var generations = []format.Generation[State]{
	{Since: 10, Writes: versionV1, Attempts: attempts{asV1}},
	{Since: 20, Writes: versionV2, Attempts: attempts{asV2, oldV1}, FirstError: true},
	{Since: 28, Writes: versionV2, Attempts: attempts{asV2, oldV1}, FirstError: true},
	{Since: 31, Writes: versionV2, Attempts: attempts{asV2}},
	{Since: 34, Writes: versionV2, Attempts: attempts{asV2}},
}

// dialectOf returns the protobuf decoder with which kubelet k reads the stored responses of device plugins.
func dialectOf(k release.Kubelet) allocresp.Dialect {
	switch {
	case k.Release < 28:
		return allocresp.GogoNoCDI
	case k.Release < 34:
		return allocresp.Gogo
	}
	return allocresp.Google
}

// types describes the Go types of all versions, with the names that they have in the kubelet.
var types = &format.Types{Names: checksum.Merge(
	checksum.Name[v1Data](data),
	checksum.Name[v1Entry]("checkpoint.PodDevicesEntry"),
	checksum.Name[v2Data](data),
	checksum.Name[Entry]("checkpoint.PodDevicesEntry"),
	checksum.Name[PerNUMA]("checkpoint.DevicesPerNUMA"),
)}

// Refusal returns the message that the kubelet logs when it refuses the file because of err.
func (Kind) Refusal(err error, _ release.Kubelet, _ string) string { return err.Error() }

// Dispensable is true: the kubelet logs an error and starts without the file.
func (Kind) Dispensable() bool { return true }

// Restore returns the state that kubelet k has after reading s. It lacks the entries whose plugin response (AllocResp)
// does not decode: the device manager logs an error for each and goes on.
func (Kind) Restore(s *State, _ bool, k release.Kubelet, _ *format.Node) (*State, error) {
	var kept []Entry
	for i, e := range s.PodDeviceEntries {
		if allocresp.Check(e.AllocResp, dialectOf(k)) != nil {
			continue
		}
		if noneDropped := len(kept) == i; noneDropped {
			// Normally all entries are kept, so share the list of s instead of copying it. Clip ensures that a later
			// append does not overwrite an entry of s.
			kept = slices.Clip(s.PodDeviceEntries[:i+1])
		} else {
			kept = append(kept, e)
		}
	}
	return &State{PodDeviceEntries: kept, RegisteredDevices: s.RegisteredDevices}, nil
}

// ToWrite returns the content to write to a new file, which is all of it. It includes the entries that the kubelet
// drops when it reads the file, because another release may be able to decode them.
func (Kind) ToWrite(content, _ *State) *State { return content }

// Lost returns the paths of the data in full that is missing from held, the state that a kubelet restores. It names each
// dropped entry by its index. Each path starts with "Data.", because the file has the state in its member Data.
func (Kind) Lost(full, held *State) (paths []string) {
	for _, path := range format.Lost(full, held) {
		if path == "PodDeviceEntries" { // format.Lost names only the whole list
			paths = appendDroppedPaths(paths, full.PodDeviceEntries, held.PodDeviceEntries)
		} else {
			paths = append(paths, "Data."+path)
		}
	}
	return paths
}

// appendDroppedPaths appends the path of each entry of all that is not in kept. Both lists must have the same order.
func appendDroppedPaths(paths []string, all, kept []Entry) []string {
	for i, e := range all {
		if len(kept) > 0 && e.isSameEntry(kept[0]) {
			kept = kept[1:]
		} else {
			paths = append(paths, fmt.Sprintf("Data.PodDeviceEntries[%d]", i))
		}
	}
	return paths
}

// isSameEntry reports whether e, an entry in the file, is the same as other, an entry that a kubelet has kept after reading
// that file. A kubelet keeps or drops an entry as a whole, so the device IDs need not be compared one by one.
func (e Entry) isSameEntry(other Entry) bool {
	return e.PodUID == other.PodUID && e.ContainerName == other.ContainerName && e.ResourceName == other.ResourceName &&
		bytes.Equal(e.AllocResp, other.AllocResp) && len(e.DeviceIDs) == len(other.DeviceIDs)
}

// Example returns a sample state with two registered devices, of which one is assigned to a container.
func (Kind) Example(release.Kubelet) *State {
	return &State{
		PodDeviceEntries: []Entry{{
			PodUID: format.ExamplePod, ContainerName: "app", ResourceName: "example.com/gpu",
			DeviceIDs: PerNUMA{1: {"gpu-0"}}, AllocResp: []byte{},
		}},
		RegisteredDevices: map[string][]string{
			"example.com/gpu": {"gpu-0", "gpu-1"},
		},
	}
}

// Convert returns s for the version to. v1 does not record NUMA nodes, so for v1 it moves all device IDs to node 0, as
// a kubelet does when it reads such a file.
func (Kind) Convert(s *State, _, to *format.Version[State], _ *format.Node) (*State, error) {
	if to != versionV1 {
		return s, nil
	}
	out := *s
	out.PodDeviceEntries = collections.MapSlice(s.PodDeviceEntries, func(e Entry) Entry {
		e.DeviceIDs = PerNUMA{0: e.IDs()}
		return e
	})
	return &out, nil
}
