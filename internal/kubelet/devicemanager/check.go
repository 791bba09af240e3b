package devicemanager

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/allocresp"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Check looks for devices that are given to two pods or unknown, and for entries that a kubelet
// would drop. Within a pod a device may recur: a container reuses those of an init container, and
// one on several NUMA nodes is listed under each.
func (Kind) Check(s *State, report func(finding.Finding)) {
	type device struct{ resource, id string }
	registered := map[device]bool{}
	for resource, ids := range s.RegisteredDevices {
		for _, id := range ids {
			registered[device{resource, id}] = true
		}
	}
	lastEntry := make(map[device]int, len(s.PodDeviceEntries)) // 1 + the index of the last entry that lists the device
	for i := range s.PodDeviceEntries {
		e := &s.PodDeviceEntries[i]
		at := func(member string) string { return fmt.Sprintf("Data.PodDeviceEntries[%d].%s", i, member) }
		for _, node := range sorted.Keys(e.DeviceIDs) {
			for _, id := range e.DeviceIDs[node] {
				d := device{e.ResourceName, id}
				if other := lastEntry[d]; other > 0 && s.PodDeviceEntries[other-1].PodUID != e.PodUID {
					report(finding.DeviceHeldTwice.At(at("DeviceIDs"), id, e.ResourceName, s.PodDeviceEntries[other-1].holder(), e.holder()))
				}
				lastEntry[d] = i + 1
				// An empty list proves nothing: a kubelet writes one while it waits for its plugins after a start.
				if len(s.RegisteredDevices[e.ResourceName]) > 0 && !registered[d] {
					report(finding.DeviceNotRegistered.At(at("DeviceIDs"), id, e.holder(), e.ResourceName))
				}
			}
		}
		errSince134 := allocresp.Check(e.AllocResp, allocresp.Google)
		errBefore134 := allocresp.Check(e.AllocResp, allocresp.Gogo)
		switch {
		case errSince134 != nil && errBefore134 != nil:
			report(finding.AllocResp.At(at("AllocResp"), e.holder(), errSince134))
		case errSince134 != nil:
			report(finding.AllocRespLater.At(at("AllocResp"), e.holder(), errSince134))
		case errBefore134 != nil:
			report(finding.AllocRespBefore.At(at("AllocResp"), e.holder(), errBefore134))
		}
	}
}

func (e *Entry) holder() string {
	return fmt.Sprintf("container %s of pod %s", e.ContainerName, e.PodUID)
}

// Without describes the effect on a kubelet that restores only held, a part of full. frees is how many assigned devices
// it forgets, such as "2 devices". stops would say why it does not start, and is always empty for this file.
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
