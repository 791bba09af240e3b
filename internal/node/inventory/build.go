package inventory

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Sources are all that a node records of its pods: state files, cgroups and specs. Any of them may be missing.
type Sources struct {
	// Allocated and Actuated are the contents of these two state files, by UID.
	Allocated, Actuated map[string]kubelet.PodResources
	// InitUnlisted is set if Allocated is from a release that leaves out init containers.
	InitUnlisted bool
	// Assigned is what the managers' files assign, by UID and container.
	Assigned map[string]map[string]Assignment
	// Observed is what runs; nil: that is not known.
	Observed *holdings.Observed
	Specs    Specs
}

// Build merges the sources into one list of pods, sorted by UID, each with its presence and its containers.
func Build(src Sources) *Inventory {
	pods := map[string]*Pod{}
	// pod returns the pod with a UID, and adds it if it is new.
	pod := func(uid string) *Pod {
		if pods[uid] == nil {
			pods[uid] = &Pod{UID: uid, Allocated: src.Allocated[uid], Actuated: src.Actuated[uid], Spec: src.Specs.ByUID[uid]}
			if pods[uid].Spec == nil {
				pods[uid].Spec = RecordedSpec(uid, src.Allocated[uid])
			}
		}
		return pods[uid]
	}
	for uid := range src.Allocated {
		pod(uid)
	}
	for uid := range src.Assigned {
		pod(uid)
	}
	for uid := range src.Specs.ByUID {
		pod(uid)
	}
	inv := &Inventory{Complete: src.Observed.ListsAllPods(), InitUnlisted: src.InitUnlisted}
	byDirectory := map[string]Presence{} // for the pods that have a directory but no cgroup
	if inv.Complete {
		for _, uid := range src.Observed.Finished {
			byDirectory[pod(uid).UID] = Finished
		}
		for _, uid := range src.Observed.Waiting {
			byDirectory[pod(uid).UID] = PresenceUnknown
		}
		for i, observed := range src.Observed.Pods {
			p := pod(observed.UID)
			p.Observed = &src.Observed.Pods[i]
			p.InGuaranteedCgroup = true
		}
		for i, observed := range src.Observed.Shared {
			pod(observed.UID).Observed = &src.Observed.Shared[i]
		}
	}
	for _, uid := range sorted.Keys(pods) {
		p := pods[uid]
		p.Presence = src.presenceOf(p, byDirectory)
		p.AwaitsStart = p.MayExist() && p.Observed == nil && src.Observed != nil
		p.LacksManifest = p.Observed != nil && p.IsStatic() && p.ManifestState() == "" && src.Specs.ManifestDir != DirUnknown
		p.PodLevel = podLevelOf(p)
		for _, name := range src.containerNames(p) {
			p.Containers = append(p.Containers, containerOf(p, name, src.Assigned[uid][name]))
		}
		if p.Spec == nil && len(p.Containers) <= MaxContainers {
			src.markInitContainers(p)
		}
		inv.Pods = append(inv.Pods, p)
	}
	return inv
}

// presenceOf decides whether the next kubelet will see a pod. A pod exists if it has a cgroup or a manifest, or is in a complete
// list from the API server, unless its status says that it has finished.
//
// For the other pods, the directory in the kubelet's root decides. byDirectory has the likely presence of each pod that has a
// directory but no cgroup. Such a pod has certainly finished if its source (the manifests or the list) is complete and lacks it.
func (src *Sources) presenceOf(p *Pod, byDirectory map[string]Presence) Presence {
	isListed := src.Specs.Listed && src.Specs.ByUID[p.UID] != nil && !p.IsStatic()
	sourceIsComplete := src.Specs.Listed
	if p.IsStatic() {
		sourceIsComplete = src.Specs.ManifestDir != DirUnknown
	}
	presence, hasDirectory := byDirectory[p.UID]
	switch {
	case p.Spec != nil && p.Spec.Finished:
		return Finished
	case p.Observed != nil, isListed, p.ManifestState() != "":
		return Exists
	case !src.Observed.ListsAllPods():
		return PresenceUnknown
	case !hasDirectory && !sourceIsComplete && src.Observed.NoNetwork: // the kubelet creates the directory only once the network is ready
		return PresenceUnknown
	case !hasDirectory:
		return Gone
	case sourceIsComplete:
		return Finished
	}
	return presence
}

// podLevelOf returns a pod's pod-level resources, or nil if it has none. It takes them from allocated_pods_state, or else from the
// spec. If allocated_pods_state does not list the pod, actuated_pods_state is the last resort.
func podLevelOf(p *Pod) *kubelet.Requirements {
	candidates := []*kubelet.Requirements{p.Allocated.PodLevelResources}
	if p.Spec != nil {
		candidates = append(candidates, p.Spec.Resources)
	}
	if !p.IsAllocated() {
		candidates = append(candidates, p.Actuated.PodLevelResources)
	}
	for _, r := range candidates {
		if r != nil && len(r.Requests)+len(r.Limits) > 0 {
			return r
		}
	}
	return nil
}

// containerNames returns the names of a pod's containers. If the pod has a spec, they are those of the spec, which has no debug
// containers. Otherwise they are all the names in the state files and on the node, sorted. A name that only the device checkpoint
// has is left out if another file is sure to list all containers.
func (src *Sources) containerNames(p *Pod) (names []string) {
	if p.Spec != nil {
		for _, c := range p.Spec.Containers {
			names = append(names, c.Name)
		}
		return names
	}
	names = slices.Collect(maps.Keys(p.Allocated.ContainerResources))
	allListed := src.listsAllContainers(p)
	for name, assigned := range src.Assigned[p.UID] {
		hasOnlyDevices := assigned.Devices != nil && assigned.Memory == nil && assigned.CPUs.IsEmpty()
		if !allListed || !hasOnlyDevices {
			names = append(names, name)
		}
	}
	names = slices.AppendSeq(names, maps.Keys(p.Actuated.ContainerResources))
	if p.Observed != nil {
		for _, c := range p.Observed.Containers {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == holdings.WholePod })
}

// listsAllContainers reports whether allocated_pods_state or memory_manager_state is sure to name all containers of a
// pod, even those that have not started.
func (src *Sources) listsAllContainers(p *Pod) bool {
	byAllocation := p.IsAllocated() && !src.InitUnlisted
	return byAllocation || src.hasMemoryByContainer(p)
}

// hasMemoryByContainer reports whether memory_manager_state assigns memory to the pod container by container, and the
// pod has no pod-level resources. The memory manager then makes an entry for every container.
func (src *Sources) hasMemoryByContainer(p *Pod) bool {
	assigned := src.Assigned[p.UID]
	if _, hasPodEntry := assigned[holdings.WholePod]; hasPodEntry || p.PodLevel != nil {
		return false
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(assigned)), func(a Assignment) bool { return a.Memory != nil })
}

// containerOf merges what the spec, the runtime and the state files say of one container. Its resources come from the first of
// these that has them: allocated_pods_state (unless the pod's static manifest was edited), the spec, and actuated_pods_state. If
// none has them, the requests are estimated from its assignments and the runtime's record.
func containerOf(p *Pod, name string, assigned Assignment) Container {
	c := Container{Name: name, Assigned: assigned}
	var spec *ContainerSpec
	if p.Spec != nil {
		spec = p.Spec.Container(name)
		c.Role = spec.Role
	}
	if p.Observed != nil {
		if i := slices.IndexFunc(p.Observed.Containers, func(o running.Container) bool { return o.Name == name }); i >= 0 {
			c.Observed = p.Observed.Containers[i]
			c.Starts = max(1, c.Observed.Starts)
		}
	}
	if spec != nil && spec.Restarts > 0 {
		c.Starts = max(c.Starts, spec.Restarts+1)
	}
	c.State = stateOf(p, c.Observed, spec)
	allocated, isAllocated := p.Allocated.ContainerResources[name]
	actuated, isActuated := p.Actuated.ContainerResources[name]
	switch {
	case isAllocated && p.ManifestState() != Edited:
		c.Resources = &allocated
	case spec != nil:
		c.Resources = &spec.Resources
	case isActuated:
		c.Resources = &actuated
	default:
		c.Inferred = inferRequests(p, &c)
	}
	return c
}

// stateOf returns the state of a container of p. observed is what the node shows of the container, and is zero if it shows
// nothing. spec has its status from the API server, and may be nil. The cgroups decide whether the container runs, because a
// status may be out of date. If it does not run, the status says why.
func stateOf(p *Pod, observed running.Container, spec *ContainerSpec) State {
	byStatus := StateUnknown
	if spec != nil {
		byStatus = spec.State
	}
	cgroupsUnknown := p.Observed == nil || p.Observed.Unknown != ""
	hasStarted := observed.Name != ""
	switch {
	case observed.Runs:
		return Running
	case p.AwaitsStart && (byStatus == NotStarted || p.wasNeverActuated()):
		return NotStarted
	case p.AwaitsStart:
		return NotRunning
	case cgroupsUnknown:
		return byStatus
	case hasStarted && (byStatus == Completed || byStatus == BetweenRestarts):
		return byStatus
	case observed.Crashes:
		return BetweenRestarts
	case hasStarted:
		return Completed
	case byStatus.IsStopped():
		return byStatus
	case p.InGuaranteedCgroup || p.Observed.EndedListed: // it would have been observed had it ended
		return NotStarted
	}
	return NotRunning
}

// wasNeverActuated reports whether a pod without a spec was admitted, but no container of it was started.
func (p *Pod) wasNeverActuated() bool {
	return p.Spec == nil && p.IsAllocated() && p.Actuated.ContainerResources == nil
}
