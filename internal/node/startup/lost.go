package startup

import (
	"bytes"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// PluginSockets says whether device plugins have sockets in the kubelet's directories for plugins.
// Archives store these values.
type PluginSockets string

// The values of PluginSockets. A copy of a directory often lacks its sockets, and a socket in the
// registry may not say what kind of plugin it belongs to. The presence of a device plugin is then unknown.
const (
	SocketsUnknown PluginSockets = ""
	SocketsNone    PluginSockets = "none"
	SocketsFound   PluginSockets = "found"
	// SocketsSilent means that a socket does not answer beside a running kubelet. It may be a leftover, or a device plugin has crashed.
	SocketsSilent PluginSockets = "silent"
)

// IsInDoubt reports whether the node may or may not have a device plugin.
func (s PluginSockets) IsInDoubt() bool { return s == SocketsUnknown || s == SocketsSilent }

// DRADrivers is what a node shows of its DRA drivers, apart from the claims in dra_manager_state.
type DRADrivers int

// The values of DRADrivers.
const (
	DriversUnknown    DRADrivers = iota
	DriversAbsent                // no driver has left a socket or a directory
	DriversHaveClaims            // the checkpoint of a driver lists a claim
)

// IsMissing reports whether a state file is known not to exist. A file that could not be read is not missing, nor is a
// directory in its place.
func (in *Input) IsMissing(file string) bool { return !in.exists(file) && in.Gaps.File(file) == nil }

// exists reports whether the input has a state file, or a directory in its place.
func (in *Input) exists(file string) bool {
	_, found := in.Files[file]
	return found || in.Directories[file]
}

// PodsRequestingDevices returns the pods that request an extended resource, which a device plugin may provide. unknown are
// the pods that may request one, because neither a spec nor allocated_pods_state says what they request.
//
// Only pods that can have devices now are considered. Normally these are the pods that were observed on the node. A pod
// that waits to start is considered only while other pods are running, because the kubelet may then have admitted it.
func (in *Input) PodsRequestingDevices() (pods, unknown []Holder) {
	for _, p := range in.Inventory().Pods {
		isObserved := p.Presence == inventory.Exists && p.Observed != nil
		waitsBesideOthers := p.AwaitsStart && in.Running.HasRunningPods() // for example, it has its devices and waits for the network
		switch {
		case !isObserved && !waitsBesideOthers: // the pod does not count
		case slices.ContainsFunc(p.Containers, requestsExtendedResource):
			pods = append(pods, Holder{Pod: p.UID})
		case p.IsUnrecorded():
			unknown = append(unknown, Holder{Pod: p.UID})
		}
	}
	return pods, unknown
}

// ReturningPodsWithDevices is like [Input.PodsRequestingDevices], for a node on which no pod runs, as after a boot. It
// considers all pods that may start again. A pod also counts if a damaged device file still has its UID.
func (in *Input) ReturningPodsWithDevices() (pods, unknown []Holder) {
	for _, p := range in.Inventory().Pods {
		switch {
		case !p.MayExist():
		case bytes.Contains(in.Files[DeviceCheckpoint], []byte(p.UID)), slices.ContainsFunc(p.Containers, requestsExtendedResource):
			pods = append(pods, Holder{Pod: p.UID})
		case p.IsUnrecorded():
			unknown = append(unknown, Holder{Pod: p.UID})
		}
	}
	return pods, unknown
}

// RunsWithoutDevices reports whether pods run, and none of them can have a device from a device plugin.
func (in *Input) RunsWithoutDevices() bool {
	// The file keeps the entries of a pod that has ended until the kubelet next allocates a device.
	holders, _ := in.Holders(DeviceCheckpoint)
	listsPod := slices.ContainsFunc(holders, func(h Holder) bool { return in.Inventory().MayRun(h.Pod) })
	requesting, unknown := in.PodsRequestingDevices()
	return in.Running.HasRunningPods() && !listsPod && len(requesting)+len(unknown) == 0
}

func requestsExtendedResource(c inventory.Container) bool { return len(extendedRequests(c)) > 0 }

// extendedRequests returns the extended resources, such as nvidia.com/gpu, that a container is known to request. It
// leaves out those that a DRA claim is known to provide.
func extendedRequests(c inventory.Container) (names []kubelet.ResourceName) {
	if c.Resources == nil {
		return nil
	}
	for name, amount := range c.Resources.Requests {
		if inventory.MayBeDevice(name) && amount.Sign() > 0 && !slices.Contains(c.Claimed, name) {
			names = append(names, name)
		}
	}
	return names
}

// IsEstablished reports whether a pod runs, and is neither ending nor so new that the state files may have been read
// before the kubelet admitted it.
func (in *Input) IsEstablished(p *inventory.Pod) bool {
	hasProcesses := p.Presence == inventory.Exists && p.Observed != nil && !p.Observed.Stopped
	isTerminating := p.Spec != nil && p.Spec.Terminating
	isReplaced := p.LacksManifest || p.ManifestState() == inventory.Edited
	if !hasProcesses || isTerminating || isReplaced {
		return false
	}
	if p.IsAllocated() || !in.Running.KubeletRuns {
		return true
	}
	// The list of pods is read first. So a pod that runs according to the list was admitted before the state files were read.
	if in.IsMissing(AllocatedPods) && p.Spec != nil && p.Spec.ListsRunningContainer() {
		return true
	}
	isOld := func(c running.Container) bool { return !in.Running.IsJustStarting(c.Created) }
	return slices.ContainsFunc(p.Observed.Containers, isOld)
}

// MayBeDeleted reports whether a pod may have been deleted by force. A running kubelet drops such a pod from its files
// before the containers have ended.
func (in *Input) MayBeDeleted(p *inventory.Pod) bool {
	return in.Running.KubeletRuns && !p.IsAllocated() && in.Specs.ByUID[p.UID] == nil
}

// PodsWithClaims returns the pods that are known to use a DRA claim, and may still be on the node.
func (in *Input) PodsWithClaims() (pods []Holder) {
	for _, p := range in.Inventory().Pods {
		if p.MayExist() && p.ClaimCount() > 0 {
			pods = append(pods, Holder{Pod: p.UID})
		}
	}
	return pods
}

// UsesAllocatedPods reports whether the kubelet admits pods with the requests that allocated_pods_state records, rather
// than with those in their specs. The input must select exactly one release.
func (in *Input) UsesAllocatedPods() bool {
	return usesFile(in.Releases[0], AllocatedPods) && in.RecordsAllocations()
}

// PodsAwaitingResize returns the pods that may have a pending resize, so that their spec requests other CPU or memory
// than they have. If allocated_pods_state is lost, the kubelet admits them with the requests in their spec.
func (in *Input) PodsAwaitingResize() (pods []Holder) {
	for _, p := range in.Inventory().Pods {
		if MayAwaitResize(p) {
			pods = append(pods, Holder{Pod: p.UID})
		}
	}
	return pods
}

// PodsMissingAllocation returns the running pods that may have a pending resize, and that an intact allocated_pods_state
// does not list. Their entries in actuated_pods_state show that the kubelet has recorded them before.
func (in *Input) PodsMissingAllocation() (pods []Holder) {
	if in.IntactAllocatedState() == nil || !in.UsesAllocatedPods() {
		return nil
	}
	for _, p := range in.Inventory().Pods {
		hasLostEntry := !p.IsAllocated() && len(p.Actuated.ContainerResources) > 0
		if !hasLostEntry || !in.IsEstablished(p) || !MayAwaitResize(p) {
			continue
		}
		// The kubelet does not write the file when a pod is deleted. The entry normally stays until another pod is admitted.
		isDroppedByKubelet := in.MayBeDeleted(p) && (in.Specs.Listed || in.mayHaveAdmittedAfter(p))
		if !isDroppedByKubelet {
			pods = append(pods, Holder{Pod: p.UID})
		}
	}
	return pods
}

// mayHaveAdmittedAfter reports whether allocated_pods_state lists a pod that may be newer than all containers of the running pod p.
func (in *Input) mayHaveAdmittedAfter(p *inventory.Pod) bool {
	lastStart := p.LastContainerCreated()
	startedEarlier := func(c running.Container) bool { return !c.Created.IsZero() && c.Created.Before(lastStart) }
	return slices.ContainsFunc(in.Inventory().Pods, func(other *inventory.Pod) bool {
		isOlder := other.Observed != nil && slices.ContainsFunc(other.Observed.Containers, startedEarlier)
		return other.IsAllocated() && !isOlder
	})
}

// MayAwaitResize reports whether a pod that is observed on the node may have a pending resize: its spec is unknown, or
// requests other CPU or memory than was actuated. Static pods cannot be resized.
func MayAwaitResize(p *inventory.Pod) bool {
	return p.Presence == inventory.Exists && p.Observed != nil && MayDifferFromActuated(p)
}

// MayDifferFromActuated is like [MayAwaitResize], but also for a pod that waits to start again, as after a reboot.
func MayDifferFromActuated(p *inventory.Pod) bool {
	if p.IsStatic() {
		return false
	}
	if p.Spec == nil {
		return true
	}
	actuatedForPod, desiredForPod := p.Actuated.PodLevelResources, p.Spec.Resources
	if actuatedForPod != nil && desiredForPod != nil && requestsDiffer(*actuatedForPod, *desiredForPod) {
		return true
	}
	return slices.ContainsFunc(p.Spec.Containers, func(c inventory.ContainerSpec) bool {
		current, isKnown := currentResources(p, c)
		return isKnown && requestsDiffer(current, c.Resources)
	})
}

// currentResources returns the resources that a container has now: those in actuated_pods_state, or else the requests in
// the pod's status.
func currentResources(p *inventory.Pod, c inventory.ContainerSpec) (current kubelet.Requirements, isKnown bool) {
	if actuated, isActuated := p.Actuated.ContainerResources[c.Name]; isActuated {
		return actuated, true
	}
	return kubelet.Requirements{Requests: c.Allocated}, c.Allocated != nil
}

// HasRequestsOfSpec reports whether a pod, whose spec must be known, is shown to have no pending resize. That needs the
// current requests of the pod, and of each container that has started and may still run.
func HasRequestsOfSpec(p *inventory.Pod) bool {
	isPodLevelUnknown := p.Spec.Resources != nil && p.Actuated.PodLevelResources == nil
	if isPodLevelUnknown || MayDifferFromActuated(p) {
		return false
	}
	return !slices.ContainsFunc(p.Spec.Containers, func(c inventory.ContainerSpec) bool {
		current, _ := currentResources(p, c) // a status leaves out empty requests
		state := p.Container(c.Name).State
		mayRun := !p.AwaitsStart && state != inventory.NotStarted && state != inventory.Completed
		return mayRun && requestsDiffer(current, c.Resources)
	})
}

// Resizable are the resources that a resize can change.
var Resizable = []kubelet.ResourceName{"cpu", resourceMemory}

// requestsDiffer reports whether a and b request different amounts of a resource that can be resized.
func requestsDiffer(a, b kubelet.Requirements) bool {
	return slices.ContainsFunc(Resizable, func(name kubelet.ResourceName) bool { return !a.Requests[name].Equal(b.Requests[name]) })
}

// FindFormerCPUs returns some CPUs that cpu_manager_state or one of its backups lists, and that are not online. The result is
// empty if nothing shows that the machine has lost CPUs.
func (in *Input) FindFormerCPUs() cpulist.List {
	online := in.Machine.Online()
	files := Files{CPUManagerState: in.Files[CPUManagerState]}
	maps.Copy(files, in.Backups)
	for _, file := range sorted.All(files) {
		st, _ := in.ContentOf(CPUManagerState, file).(*kubelet.CPUState)
		if st == nil {
			continue
		}
		lists := []string{st.DefaultCPUSet}
		for e := range holdings.Entries(st) {
			lists = append(lists, e.CPUs)
		}
		for _, list := range lists {
			if former := cpulist.Of(list).Minus(online); len(former) > 0 {
				return former
			}
		}
	}
	return nil
}
