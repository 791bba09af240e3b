package devicemanager

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/allocresp"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Check reports devices that are assigned to two pods or are not registered, and entries that a kubelet would drop.
// Within one pod, a device may be listed several times: a container reuses the devices of an init container, and a device
// on several NUMA nodes is listed under each.
func (Kind) Check(s *State, report func(finding.Finding)) {
	type device struct{ resource, id string }
	registered := map[device]bool{}
	for resource, ids := range s.RegisteredDevices {
		for _, id := range ids {
			registered[device{resource, id}] = true
		}
	}
	lastHolder := make(map[device]*Entry, len(s.PodDeviceEntries))
	for i := range s.PodDeviceEntries {
		entry := &s.PodDeviceEntries[i]
		// An empty list proves nothing: a kubelet writes one while it waits for its plugins after a start.
		knowsDevices := len(s.RegisteredDevices[entry.ResourceName]) > 0
		for _, numaNode := range sorted.Keys(entry.DeviceIDs) {
			for _, id := range entry.DeviceIDs[numaNode] {
				d := device{entry.ResourceName, id}
				if other := lastHolder[d]; other != nil && other.PodUID != entry.PodUID {
					report(finding.DeviceHeldTwice.At(entryPath(i, "DeviceIDs"), id, entry.ResourceName, other.holder(), entry.holder()))
				}
				lastHolder[d] = entry
				if knowsDevices && !registered[d] {
					report(finding.DeviceNotRegistered.At(entryPath(i, "DeviceIDs"), id, entry.holder(), entry.ResourceName))
				}
			}
		}
		entry.checkResponse(i, report)
	}
}

// checkResponse reports a finding if some kubelets cannot decode the device plugin's response in e, and so drop the entry.
// Kubelet 1.34 changed the protobuf library, so both are tried. index is the position of e in the file.
func (e *Entry) checkResponse(index int, report func(finding.Finding)) {
	errSince134 := allocresp.Check(e.AllocResp, allocresp.Google)
	errBefore134 := allocresp.Check(e.AllocResp, allocresp.Gogo)
	switch {
	case errSince134 != nil && errBefore134 != nil:
		report(finding.AllocResp.At(entryPath(index, "AllocResp"), e.holder(), errSince134))
	case errSince134 != nil:
		report(finding.AllocRespLater.At(entryPath(index, "AllocResp"), e.holder(), errSince134))
	case errBefore134 != nil:
		report(finding.AllocRespBefore.At(entryPath(index, "AllocResp"), e.holder(), errBefore134))
	}
}

// entryPath returns the path in the file of a member of the entry with the given index.
func entryPath(index int, member string) string {
	return fmt.Sprintf("Data.PodDeviceEntries[%d].%s", index, member)
}

func (e *Entry) holder() string {
	return fmt.Sprintf("container %s of pod %s", e.ContainerName, e.PodUID)
}

// Without describes what happens if a kubelet ignores a part of the file. full is the file's content, and held is the
// part that the kubelet keeps. frees says how many assigned devices the kubelet forgets, such as "2 devices". stops is
// always empty, because this file never keeps a kubelet from starting.
func (Kind) Without(full, held *State) (stops, frees string) {
	n := full.countDevices() - held.countDevices()
	switch n {
	case 0:
		return "", ""
	case 1:
		return "", "1 device"
	}
	return "", fmt.Sprintf("%d devices", n)
}

func (s *State) countDevices() (n int) {
	for i := range s.PodDeviceEntries {
		n += len(s.PodDeviceEntries[i].IDs())
	}
	return n
}
