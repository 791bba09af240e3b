package startup

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// DeviceComparison is the result of comparing the device manager's file with the requests of the running pods.
type DeviceComparison struct {
	// Unlisted are the pods that use a device for which the file has no entry.
	Unlisted []Holder
	// Undecided are the pods that may use such a device.
	Undecided []Holder
}

// CompareDevices looks for running pods that the device manager's file should list and does not. The result is empty
// unless the file is intact.
//
// The kubelet writes the entries of all containers of a pod before it adds the pod to allocated_pods_state. It removes
// them only after the pod has terminated or was deleted by force, even if the device plugin has gone.
func (in *Input) CompareDevices() (result DeviceComparison) {
	state, _ := in.IntactContent(DeviceCheckpoint).(*kubelet.DeviceState)
	if state == nil {
		return result
	}
	fromPlugins := pluginResources(state)
	// A file that knows none of the node's plugins is older than they are. As for a missing file, any extended resource counts.
	predatesPlugins := len(fromPlugins) == 0 && in.PluginSockets == SocketsFound
	if len(fromPlugins) == 0 && !predatesPlugins {
		return result
	}
	for _, p := range in.Inventory().Pods {
		if !in.IsEstablished(p) {
			// Without allocated_pods_state, a new pod's devices are as unknown as those of any other pod.
			if p.Observed != nil && !p.Observed.Stopped && p.IsUnrecorded() && in.IsMissing(AllocatedPods) && showsNothingAboutDevices(p) {
				result.Undecided = append(result.Undecided, Holder{Pod: p.UID})
			}
			continue
		}
		isDevice := func(name kubelet.ResourceName) bool { return predatesPlugins || fromPlugins[name] }
		lacksDevice := slices.ContainsFunc(resourcesWithoutDevices(p), isDevice)
		switch {
		case lacksDevice && !in.MayBeDeleted(p) && !in.mayHaveExtendedClaim(p):
			result.Unlisted = append(result.Unlisted, Holder{Pod: p.UID})
		case lacksDevice, showsNothingAboutDevices(p):
			result.Undecided = append(result.Undecided, Holder{Pod: p.UID})
		}
	}
	return result
}

// KnowsDeviceResources reports whether the device manager's file is intact, and names a resource of a device plugin.
func (in *Input) KnowsDeviceResources() bool {
	state, _ := in.IntactContent(DeviceCheckpoint).(*kubelet.DeviceState)
	return state != nil && len(pluginResources(state)) > 0
}

// DeviceFileIsBlank reports whether the device manager's file is intact, but names no resource. The kubelet then knows as
// little as without the file.
func (in *Input) DeviceFileIsBlank() bool {
	return in.IntactContent(DeviceCheckpoint) != nil && !in.KnowsDeviceResources()
}

// DeviceFileNamesAPod reports whether the device manager's file, even a damaged one, has the UID of a pod that may be on the node.
func (in *Input) DeviceFileNamesAPod() bool {
	return slices.ContainsFunc(in.Inventory().Pods, func(p *inventory.Pod) bool {
		return p.MayExist() && bytes.Contains(in.Files[DeviceCheckpoint], []byte(p.UID))
	})
}

// RequestedExtendedResources returns the extended resources that the node's pods are known to request, sorted.
func (in *Input) RequestedExtendedResources() (names []kubelet.ResourceName) {
	for _, p := range in.Inventory().Pods {
		for _, c := range p.Containers {
			names = append(names, extendedRequests(c)...)
		}
	}
	return sorted.Unique(names)
}

// pluginResources returns the resources that the kubelet takes for those of device plugins. Other extended resources
// get no entries.
func pluginResources(state *kubelet.DeviceState) map[kubelet.ResourceName]bool {
	names := map[kubelet.ResourceName]bool{}
	for name := range state.RegisteredDevices {
		names[kubelet.ResourceName(name)] = true
	}
	for _, e := range state.PodDeviceEntries {
		names[kubelet.ResourceName(e.ResourceName)] = true
	}
	return names
}

// resourcesWithoutDevices returns the extended resources that a pod's running containers request, and for which they
// have no devices. A stopped container does not count, because the kubelet gives it new devices when it starts.
func resourcesWithoutDevices(p *inventory.Pod) (names []kubelet.ResourceName) {
	for _, c := range p.Containers {
		for _, name := range extendedRequests(c) {
			if !c.State.IsStopped() && c.Assigned.Devices[name] == 0 {
				names = append(names, name)
			}
		}
	}
	return names
}

// showsNothingAboutDevices reports whether a pod has neither known requests nor any device.
func showsNothingAboutDevices(p *inventory.Pod) bool {
	isKnown := func(c inventory.Container) bool { return c.Resources != nil || c.Assigned.Devices != nil }
	return !slices.ContainsFunc(p.Containers, isKnown)
}

// mayHaveExtendedClaim reports whether a DRA claim may provide extended resources to a pod, although no list of pods
// says so. Pods have such claims while a node changes between a device plugin and a DRA driver.
func (in *Input) mayHaveExtendedClaim(p *inventory.Pod) bool {
	if in.Specs.ByUID[p.UID] != nil {
		return false
	}
	for e := range holdings.Entries(in.Content(DRAManagerState)) {
		if e.Pod == p.UID && isExtendedClaim(e.Claim) {
			return true
		}
	}
	return false
}

// isExtendedClaim reports whether the scheduler has made a claim for extended resources. The requests of such a claim
// have names like container-0-request-1.
func isExtendedClaim(claim *kubelet.Claim) bool {
	isGenerated := func(request string) bool {
		return strings.HasPrefix(request, "container-") && strings.Contains(request, "-request-")
	}
	for _, driver := range claim.DriverState {
		for _, device := range driver.Devices {
			if slices.ContainsFunc(device.RequestNames, isGenerated) {
				return true
			}
		}
	}
	return strings.Contains(claim.ClaimName, "-extended-resources-") // a driver need not name the requests
}
