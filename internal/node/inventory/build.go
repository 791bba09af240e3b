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
	// Assigned is what the CPU, memory and device managers' state files assign, by pod UID and container name.
	Assigned map[string]map[string]Assignment
	// Observed is what runs; nil: that is not known.
	Observed *holdings.Observed
	Specs    Specs
}

// Build merges the sources into one list of pods, sorted by UID, each with its presence and its containers. The pods'
// cgroups and directories add pods to the list only if src.Observed lists all pods of the node.
func Build(src Sources) *Inventory {
	inv := &Inventory{Complete: src.Observed.ListsAllPods(), InitUnlisted: src.InitUnlisted}
	pods := map[string]*Pod{}
	for uid := range src.Allocated {
		src.addPod(pods, uid)
	}
	for uid := range src.Assigned {
		src.addPod(pods, uid)
	}
	for uid := range src.Specs.ByUID {
		src.addPod(pods, uid)
	}
	var byDirectory map[string]Presence
	if inv.Complete {
		byDirectory = src.addObservedPods(pods)
	}
	for _, p := range sorted.All(pods) {
		p.Presence = src.presenceOf(p, byDirectory)
		src.completePod(p)
		inv.Pods = append(inv.Pods, p)
	}
	return inv
}

// addPod returns the pod with a UID from pods. If it is new, it first adds it with its spec and its entries in the
// state files.
func (src *Sources) addPod(pods map[string]*Pod, uid string) *Pod {
	if pods[uid] == nil {
		spec := src.Specs.ByUID[uid]
		if spec == nil {
			spec = RecordedSpec(uid, src.Allocated[uid])
		}
		pods[uid] = &Pod{UID: uid, Allocated: src.Allocated[uid], Actuated: src.Actuated[uid], Spec: spec}
	}
	return pods[uid]
}

// addObservedPods adds every pod that has a cgroup or a directory on the node to pods, and links each to its cgroup. It
// returns the likely presence of the pods that have only a directory, by UID.
func (src *Sources) addObservedPods(pods map[string]*Pod) (byDirectory map[string]Presence) {
	byDirectory = map[string]Presence{}
	for _, uid := range src.Observed.Finished {
		src.addPod(pods, uid)
		byDirectory[uid] = Finished
	}
	for _, uid := range src.Observed.Waiting {
		src.addPod(pods, uid)
		byDirectory[uid] = PresenceUnknown
	}
	for i, guaranteed := range src.Observed.Pods {
		p := src.addPod(pods, guaranteed.UID)
		p.Observed = &src.Observed.Pods[i]
		p.InGuaranteedCgroup = true
	}
	for i, other := range src.Observed.Shared {
		p := src.addPod(pods, other.UID)
		p.Observed = &src.Observed.Shared[i]
	}
	return byDirectory
}

// completePod derives the remaining fields of a pod, including its containers, once its presence and cgroup are set.
func (src *Sources) completePod(p *Pod) {
	hasCgroup := p.Observed != nil
	cgroupsAreKnown := src.Observed != nil
	p.AwaitsStart = p.MayExist() && cgroupsAreKnown && !hasCgroup
	manifestsAreKnown := src.Specs.ManifestDir != DirUnknown
	p.LacksManifest = hasCgroup && p.IsStatic() && manifestsAreKnown && p.ManifestState() == ""
	p.PodLevel = podLevelOf(p)
	for _, name := range src.containerNames(p) {
		p.Containers = append(p.Containers, containerOf(p, name, src.Assigned[p.UID][name]))
	}
	// Without a spec, the roles have to be guessed. That takes quadratic time, so it is skipped for huge pods.
	if p.Spec == nil && len(p.Containers) <= MaxContainers {
		src.markInitContainers(p)
	}
}

// presenceOf decides whether the next kubelet will admit a pod, or the pod has finished or left the node. byDirectory
// has the likely presence of each pod that has a directory in the kubelet's root but no cgroup.
func (src *Sources) presenceOf(p *Pod, byDirectory map[string]Presence) Presence {
	if p.Spec != nil && p.Spec.Finished {
		return Finished
	}
	hasCgroup := p.Observed != nil
	hasManifest := p.ManifestState() != ""
	isInAPIServer := src.Specs.Listed && src.Specs.ByUID[p.UID] != nil && !p.IsStatic()
	if hasCgroup || hasManifest || isInAPIServer {
		return Exists
	}
	if !src.Observed.ListsAllPods() {
		return PresenceUnknown
	}
	// The pod is neither in the list of pods nor in a manifest. That proves a deletion only if ckpt could read the source
	// in which this kind of pod would be.
	isDeleted := src.Specs.includeAllPodsLike(p)
	likely, hasDirectory := byDirectory[p.UID]
	switch {
	case hasDirectory && isDeleted: // the kubelet has yet to clean up after the pod
		return Finished
	case hasDirectory:
		return likely
	case !isDeleted && src.Observed.NoNetwork: // the kubelet creates the directory only once the network is ready
		return PresenceUnknown
	}
	return Gone
}

// includeAllPodsLike reports whether the specs are complete for the source from which a kubelet gets p. That source is the
// manifests for a static pod, and the API server for any other pod.
func (s *Specs) includeAllPodsLike(p *Pod) bool {
	if p.IsStatic() {
		return s.ManifestDir != DirUnknown
	}
	return s.Listed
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

// containerNames returns the names of a pod's containers. If the pod has a spec, they are those of the spec, which has no
// debug containers. Otherwise they are all the names in the state files and on the node, sorted.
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
		// If another file is sure to list all containers, a name that only the device checkpoint has is not one of them.
		hasOnlyDevices := assigned.Devices != nil && assigned.Memory == nil && assigned.CPUs.IsEmpty()
		if allListed && hasOnlyDevices {
			continue
		}
		names = append(names, name)
	}
	names = slices.AppendSeq(names, maps.Keys(p.Actuated.ContainerResources))
	if p.Observed != nil {
		for _, c := range p.Observed.Containers {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	isPodLevelEntry := func(name string) bool { return name == holdings.WholePod }
	return slices.DeleteFunc(slices.Compact(names), isPodLevelEntry)
}

// listsAllContainers reports whether allocated_pods_state or memory_manager_state is sure to name all containers of a
// pod, even those that have not started.
func (src *Sources) listsAllContainers(p *Pod) bool {
	allocatedListsAll := p.IsAllocated() && !src.InitUnlisted // older releases leave out init containers
	return allocatedListsAll || src.hasMemoryByContainer(p)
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
		spec = p.Spec.Container(name) // never nil, because containerNames takes the names from the spec if there is one
		c.Role, c.Claimed = spec.Role, spec.Claimed
	}
	if p.Observed != nil {
		hasName := func(observed running.Container) bool { return observed.Name == name }
		if i := slices.IndexFunc(p.Observed.Containers, hasName); i >= 0 {
			c.Observed = p.Observed.Containers[i]
			c.Starts = max(1, c.Observed.Starts) // the runtime knows it, so it has started at least once
		}
	}
	if spec != nil && spec.Restarts > 0 { // without restarts, it may not have started at all
		c.Starts = max(c.Starts, spec.Restarts+1)
	}
	c.State = stateOf(p, c.Observed, spec)
	allocated, isAllocated := p.Allocated.ContainerResources[name]
	actuated, isActuated := p.Actuated.ContainerResources[name]
	switch {
	case isAllocated && p.ManifestState() != Edited: // after an edit, the kubelet admits what the manifest says now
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

// stateOf returns the state of a container of p. observed is what the node shows of the container, and is zero if it
// shows nothing. spec has its status from the API server, and may be nil. The cgroups decide whether the container
// runs, because a status may be out of date. If it does not run, the status says why.
func stateOf(p *Pod, observed running.Container, spec *ContainerSpec) State {
	if observed.Runs {
		return Running
	}
	byStatus := StateUnknown
	if spec != nil {
		byStatus = spec.State
	}
	if p.AwaitsStart { // the pod has no cgroup, so none of its containers runs
		wasNeverActuated := p.Spec == nil && p.IsAllocated() && p.Actuated.ContainerResources == nil
		if byStatus == NotStarted || wasNeverActuated {
			return NotStarted
		}
		return NotRunning
	}
	if cgroupsUnknown := p.Observed == nil || p.Observed.Unknown != ""; cgroupsUnknown {
		return byStatus
	}
	hasEnded := observed.Name != "" // the runtime knows the container, but it does not run
	statusSaysIfItRestarts := byStatus == Completed || byStatus == BetweenRestarts
	seesAllEndedContainers := p.InGuaranteedCgroup || p.Observed.EndedListed
	switch {
	case hasEnded && statusSaysIfItRestarts:
		return byStatus
	case observed.Crashes: // it has ended, and seems due to run again
		return BetweenRestarts
	case hasEnded:
		return Completed
	case byStatus.IsStopped():
		return byStatus
	case seesAllEndedContainers: // this container is not among them, so it has never started
		return NotStarted
	}
	return NotRunning
}
