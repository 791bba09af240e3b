package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// PluginSockets says whether device plugins have sockets in the kubelet's directory for them.
// Archives store these values.
type PluginSockets string

// The answers. Copies of a directory often lack its sockets.
const (
	SocketsUnknown PluginSockets = ""
	SocketsNone    PluginSockets = "none"
	SocketsFound   PluginSockets = "found"
)

// IsMissing reports whether it is known that the kubelet finds no such file.
func (in *Input) IsMissing(file string) bool {
	_, there := in.Files[file]
	return !there && !in.Directories[file] && in.Gaps.File(file) == nil
}

// PodsRequestingDevices returns the pods on the node that request an extended resource, which a
// device plugin may provide. allKnown is false if the requests of some pod are not known.
func (in *Input) PodsRequestingDevices() (pods []Holder, allKnown bool) {
	allKnown = true
	for _, p := range in.Inventory().Pods {
		if p.Presence != inventory.Exists || p.Observed == nil {
			continue
		}
		allKnown = allKnown && (p.Spec != nil || p.Allocated.ContainerResources != nil)
		if slices.ContainsFunc(p.Containers, requestsExtendedResource) {
			pods = append(pods, Holder{Pod: p.UID})
		}
	}
	return pods, allKnown
}

func requestsExtendedResource(c inventory.Container) bool {
	if c.Resources != nil {
		for name, amount := range c.Resources.Requests {
			if inventory.IsExtended(name) && amount.Sign() > 0 {
				return true
			}
		}
	}
	return false
}

// UsesAllocatedPods reports whether the one selected release admits pods by allocated_pods_state.
func (in *Input) UsesAllocatedPods() bool {
	return usesFile(in.Releases[0], AllocatedPods) && in.RecordsAllocations()
}

// PodsAwaitingResize returns the pods that may ask for other CPUs or memory than they were given.
// Without allocated_pods_state, a kubelet admits them with what they ask for.
func (in *Input) PodsAwaitingResize() (pods []Holder) {
	for _, p := range in.Inventory().Pods {
		if MayAwaitResize(p) {
			pods = append(pods, Holder{Pod: p.UID})
		}
	}
	return pods
}

// MayAwaitResize reports whether a pod is on the node, and no spec shows that it has what it asks for.
func MayAwaitResize(p *inventory.Pod) bool {
	if p.Presence != inventory.Exists || p.Observed == nil || p.IsStatic() {
		return false
	}
	if p.Spec == nil {
		return true
	}
	if given := p.Actuated.PodLevelResources; given != nil && p.Spec.Resources != nil && requestsDiffer(*given, *p.Spec.Resources) {
		return true
	}
	return slices.ContainsFunc(p.Spec.Containers, func(c inventory.ContainerSpec) bool {
		given, started := p.Actuated.ContainerResources[c.Name]
		return started && requestsDiffer(given, c.Resources)
	})
}

// Resizable are the resources that a resize can change.
var Resizable = []kubelet.ResourceName{"cpu", resourceMemory}

func requestsDiffer(a, b kubelet.Requirements) bool {
	return slices.ContainsFunc(Resizable, func(name kubelet.ResourceName) bool { return !a.Requests[name].Equal(b.Requests[name]) })
}
