package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// resident is a pod that is or was on the node, with the assignments that the simulated kubelet has restored for it. If
// its spec is not known, it has several candidate specs that fit the evidence.
type resident struct {
	*inventory.Pod
	held assignments
	// statusFileSizes are the pod's containers in pod_status_manager_state, if the kubelet admits them at those sizes.
	statusFileSizes map[string]kubelet.Requirements
	// specs are the candidate specs that agree with the evidence, the likeliest first. They differ in the order of
	// containers.
	specs []*Pod
	// specUnknown says why too little is known of the spec to rely on the simulation. It is "" if enough is known.
	specUnknown string
	// unknownMemory names the ended containers whose memory request is not recorded anywhere.
	unknownMemory []string
	// replaced is set for a static pod that comes back under a new UID. mayKeepUID is set if it may keep its UID after
	// all.
	replaced, mayKeepUID bool
	// lostAssignments is set if the pod had assignments under its old UID.
	lostAssignments bool
}

// isKnownToExist reports whether the pod is certainly still on the node. A cgroup alone may be a leftover. So the pod
// must also have a running container, a known spec, or containers that ckpt could read.
func (r *resident) isKnownToExist() bool {
	if r.Presence != inventory.Exists {
		return false
	}
	if r.HasRunningContainer() || r.Spec != nil {
		return true
	}
	return r.Observed.Unknown == "" // Observed is not nil, because without a spec only a cgroup gives the presence Exists
}

// heldByPod is the assignments that the managers have restored from their state files, by pod UID.
type heldByPod map[string]assignments

// getOrAdd returns the assignments of the pod with this UID, and first adds empty ones if it has none. The caller can
// fill in their maps.
func (all heldByPod) getOrAdd(uid string) assignments {
	if _, found := all[uid]; !found {
		all[uid] = assignments{
			cpus:    map[string]cpuset.CPUSet{},
			memory:  map[string]blocks{},
			devices: map[string]devicesByResource{},
		}
	}
	return all[uid]
}

// readPods adds each pod of the node's inventory to the kubelet, with its assignments.
func (k *Kubelet) readPods(in *startup.Input, held heldByPod) {
	inv := in.Inventory()
	// It is known which pods exist if the inventory has all of them, or if ckpt has the API server's full list for the node.
	k.podsKnown = inv.Complete || in.Specs.Listed
	k.podsRun = in.Running.HasRunningPods()
	k.listsInitContainers = !inv.InitUnlisted
	statusFileSizes := in.SizesInPodStatusFile()
	startsAfresh := (k.staticCPUs && in.IsMissing(startup.CPUManagerState)) || (k.staticMemory && in.IsMissing(startup.MemoryManagerState))
	for _, p := range inv.Pods {
		r := &resident{Pod: p, held: held[p.UID], statusFileSizes: statusFileSizes[p.UID].ContainerResources}
		k.inferSpecs(r)
		if startsAfresh && p.IsUnrecorded() && k.mayAssignToUnseen(p) {
			r.specUnknown = "it may have containers that have not started yet, and no file on the node lists them"
		}
		k.residents = append(k.residents, r)
	}
}

// inferSpecs sets r.specs, the specs that the pod may have. If the real spec is known, it is the only candidate.
// Otherwise the candidates are derived from the state files and cgroups. If too little is known to rely on them,
// r.specUnknown says what is missing.
func (k *Kubelet) inferSpecs(r *resident) {
	pod := k.specWithoutContainers(r)
	r.specs = []*Pod{pod}
	switch {
	case len(r.Containers) > inventory.MaxContainers:
		r.specUnknown = fmt.Sprintf("it has more than %d containers", inventory.MaxContainers)
	case r.Spec != nil:
		for i := range r.Containers {
			pod.containers = append(pod.containers, k.containerOf(r, &r.Containers[i]))
		}
		pod.overhead = amountsOf(r.Spec.Overhead)
		if pod.podLevel == nil { // otherwise the pod-level resources have decided the QoS class
			pod.guaranteed = pod.hasOnlyGuaranteedContainers()
		}
	default:
		k.addKnownContainers(r, pod)
		r.specUnknown = k.describeMissingRequests(r, pod)
		if r.knowsCreationTimes(pod) {
			r.orderByCreation(pod)
		} else {
			r.guessOrders(pod)
		}
	}
}

// describeMissingRequests says which requests of pod r are needed to simulate its admission, but are recorded nowhere. It
// returns "" if there are none. pod is a candidate spec of r.
func (k *Kubelet) describeMissingRequests(r *resident, pod *Pod) string {
	if !r.IsAllocated() && k.needsPodLevelRequests(r, pod) {
		return "its pod-level requests are not known, because " + startup.AllocatedPods + " does not list the pod"
	}
	if k.needsUnrecordedHugePages(r, pod) {
		return "the node does not record how many hugepages each container has"
	}
	return ""
}

// specWithoutContainers returns a spec for pod r that says only whether it is Guaranteed, and what it requests at pod
// level. The caller adds the containers.
func (k *Kubelet) specWithoutContainers(r *resident) *Pod {
	if r.PodLevel != nil {
		return &Pod{podLevel: amountsOf(r.PodLevel.Requests), guaranteed: isGuaranteed(*r.PodLevel)}
	}
	// Only a Guaranteed pod gets assignments. A Guaranteed pod that the managers seem to have skipped counts as not Guaranteed.
	hasAssignments := len(r.held.cpus)+len(r.held.memory) > 0
	pod := &Pod{guaranteed: hasAssignments || (r.IsGuaranteed() && !k.seemsSkipped(r))}

	// No pod-level requests are recorded, so use the sizes of the pod-level assignments in their place.
	assigned := amounts{}
	assigned.add(r.held.memory[holdings.WholePod].sizes)
	if cpus, ok := r.held.cpus[holdings.WholePod]; ok {
		assigned[cpu] = int64(cpus.Size()) * 1000
	}
	if len(assigned) > 0 {
		pod.podLevel = assigned
	}
	return pod
}

// seemsSkipped reports whether the CPU and memory managers seem to have assigned nothing to a pod on purpose. They do that
// for a pod with pod-level resources (spec.resources), which the state files do not always record. The caller must have
// found that r is Guaranteed, normally from its cgroup.
func (k *Kubelet) seemsSkipped(r *resident) bool {
	if !k.mayBeSkipped(r) {
		return false
	}
	// If the resources of its containers do not make the pod Guaranteed, pod-level resources must have done so.
	if r.IsAllocated() && !holdings.IsGuaranteed(r.Allocated) {
		return true
	}
	// Otherwise the sign is that the pod has started without assignments, while other pods have some. A pod that has lost
	// its entries looks the same, but a separate finding reports that case.
	isStarting := r.AwaitsStart || (r.IsAllocated() && r.hasUnstartedContainer())
	othersHaveAssignments := !k.hasEmptyManager
	return !isStarting && othersHaveAssignments
}

// mayBeSkipped reports whether the CPU and memory managers may have skipped the pod because it has pod-level resources.
// That is possible if this release skips such pods, feature gate PodLevelResources is on, and the pod has no CPU or
// memory assignment.
func (k *Kubelet) mayBeSkipped(r *resident) bool {
	return k.skipsPodLevel && k.podLevelGate && len(r.held.cpus)+len(r.held.memory) == 0
}

// mayHaveCompletedApp reports whether a container that ckpt takes for an init container may really be an app container
// that has completed, as in a Job. Only the pod's spec settles the question. Without the spec, the sign is that the
// container has exclusive CPUs, and shares neither CPUs nor devices with another container. Later containers would have
// reused those of a real init container.
func (r *resident) mayHaveCompletedApp() bool {
	if r.Spec != nil {
		return false
	}
	for _, c := range r.Containers {
		if c.Role != inventory.Init || c.Assigned.CPUs.IsEmpty() {
			continue
		}
		reusesIt := func(other inventory.Container) bool { return c.SharesAssignment(&other) }
		if !slices.ContainsFunc(r.Containers, reusesIt) {
			return true
		}
	}
	return false
}

func (r *resident) hasUnstartedContainer() bool {
	return slices.ContainsFunc(r.Containers, func(c inventory.Container) bool { return c.State == inventory.NotStarted })
}

// addKnownContainers adds to pod, a candidate spec for r, the containers that the state files and cgroups show. It adds
// to r.unknownMemory the ended containers that need a memory assignment of unknown size.
//
// A container without any sign of a request is left out. It is taken for a debug container, which needs no admission.
func (k *Kubelet) addKnownContainers(r *resident, pod *Pod) {
	needsMemoryBlocks := k.staticMemory && pod.guaranteed && pod.podLevel == nil
	// In a pod with pod-level resources, an ordinary container may request nothing, so it looks like a debug container.
	onlyPodLevelKnown := pod.podLevel != nil && !r.IsAllocated()
	for i := range r.Containers {
		known := &r.Containers[i]
		c := k.containerOf(r, known)
		hasEnded := known.State == inventory.Completed || known.State == inventory.BetweenRestarts
		memoryRecorded := known.MemoryKnown() || known.Observed.Memory != nil
		needsUnknownMemory := needsMemoryBlocks && hasEnded && !memoryRecorded
		if needsUnknownMemory {
			r.unknownMemory = append(r.unknownMemory, c.name)
		}
		_, inAllocatedPodsState := r.Allocated.ContainerResources[c.name]
		mayHaveRequests := len(c.requests) > 0 || inAllocatedPodsState || onlyPodLevelKnown || needsUnknownMemory
		if mayHaveRequests {
			pod.containers = append(pod.containers, c)
		}
	}
}

// needsPodLevelRequests reports whether the pod-level requests of r must be known to simulate its admission. pod is the
// spec that was inferred for r without a record of those requests.
//
// The requests are needed if the managers use them and the pod may be Guaranteed. They are not needed if the pod has a
// pod-level assignment that this release keeps after a restart.
func (k *Kubelet) needsPodLevelRequests(r *resident, pod *Pod) bool {
	// In pod scope, the managers assign to the pod as a whole, according to its pod-level requests. Before 1.37, these requests
	// matter in container scope too, because the memory manager also handles containers that share the pod's memory.
	usedInContainerScope := !k.skipsSharedMemory
	managersUseThem := k.podManagersGate && (k.podScope || usedInContainerScope)
	// Where no pod-level requests are recorded, podLevel has the sizes of the pod-level assignments, if there are any.
	keepsAssignment := pod.podLevel != nil && k.restoresPodLevel
	mayBeGuaranteed := pod.guaranteed || r.InGuaranteedCgroup
	return managersUseThem && mayBeGuaranteed && !keepsAssignment
}

// needsUnrecordedHugePages reports whether r still needs a memory assignment, and one of its containers may request an
// unknown amount of hugepages. By default, containerd does not record hugepages. pod is a candidate spec of r.
func (k *Kubelet) needsUnrecordedHugePages(r *resident, pod *Pod) bool {
	needsMemoryAssignment := k.staticMemory && pod.guaranteed && len(r.held.memory) == 0
	if !needsMemoryAssignment || r.Observed == nil {
		return false
	}
	for pageType, bytesByNode := range k.allocatableMemory {
		if pageType == memory || slices.Max(bytesByNode) <= 0 {
			continue // not a type of hugepages that the machine has
		}
		if limit, isLimited := r.Observed.HugePages[string(pageType)]; isLimited && limit <= 0 {
			continue // the pod's cgroup allows none
		}
		// If the runtime's record of a container has its memory but no such hugepages, they may just have been left out.
		mayOmitHugePages := func(c inventory.Container) bool { return c.Inferred[memory] > 0 && c.Inferred[pageType] == 0 }
		if slices.ContainsFunc(r.Containers, mayOmitHugePages) {
			return true
		}
	}
	return false
}

// containerOf converts known, a container of pod r in the inventory, to the form in which the starting kubelet's
// managers see it. If the container's resources are not recorded, it gets the requests that the inventory has inferred.
// It then counts as Guaranteed, so that the QoS class of its pod alone decides whether it gets exclusive CPUs and memory.
func (k *Kubelet) containerOf(r *resident, known *inventory.Container) container {
	c := container{name: known.Name, role: cmp.Or(known.Role, inventory.App), requests: amounts(known.Inferred), guaranteed: true}
	isInitInUnknownState := c.role == inventory.Init && known.State == inventory.StateUnknown // it has probably completed
	c.stopped = known.State.IsStopped() || isInitInUnknownState
	// Older releases may look at an earlier, stopped instance of a restarted container.
	c.mayLookStopped = known.Starts > 1 && !k.findsRunningAttempt
	// Some releases take the requests from the pod's status, which has none for a container that has not started.
	readsStatus := k.readsStatusOf(r, c)
	c.requestsReadAsZero = readsStatus && known.State == inventory.NotStarted
	if resources := k.admittedResources(r, known); resources != nil {
		c.requests = amountsOf(resources.Requests)
		c.guaranteed = isGuaranteed(*resources)
		if recorded, found := r.statusFileSizes[c.name]; found { // the spec has other amounts while a resize is pending
			sizes := amountsOf(recorded.Requests)
			c.requests[cpu], c.requests[memory] = sizes[cpu], sizes[memory]
		}
		for _, name := range known.Claimed {
			delete(c.requests, name)
		}
		c.matchDeviceRequests(known.Assigned.Devices, r.held.devices[c.name])
	}
	// If allocated_pods_state does not list the pod, c.requests came from the spec, and the status may have other requests.
	if readsStatus && r.Spec != nil && !r.IsAllocated() {
		statusRequests := r.Spec.Container(c.name).Allocated // r.Spec also carries the pod's status
		c.useStatusRequests(amountsOf(statusRequests))
	}
	return c
}

// matchDeviceRequests adjusts a container's device requests to its devices in the device checkpoint. Both arguments describe
// those devices, by resource. counts is empty unless the file is intact, while restored is read even if the checksum is wrong.
//
// The numbers in counts replace the recorded requests. A running container also loses its request for any extended resource
// that restored lacks, because a starting kubelet gives a running container no new devices.
func (c *container) matchDeviceRequests(counts inventory.Amounts, restored devicesByResource) {
	maps.Copy(c.requests, counts)
	if c.stopped {
		return
	}
	for name := range c.requests {
		if inventory.IsExtended(name) && restored[name] == nil {
			delete(c.requests, name)
		}
	}
}

// useStatusRequests replaces a container's CPU and memory requests with those in the pod's status, which differ from the
// spec during a resize. The spec's requests are kept in c.desired, because the node's totals still use them. It does
// nothing if the status has no memory request.
func (c *container) useStatusRequests(status amounts) {
	if status[memory] > 0 {
		c.desired = maps.Clone(c.requests)
		c.requests[cpu], c.requests[memory] = status[cpu], status[memory]
	}
}

// admittedResources returns the resources with which the kubelet admits a container, or nil if they are not known. A
// kubelet that ignores allocated_pods_state uses the spec, and so grants any pending resize.
func (k *Kubelet) admittedResources(r *resident, c *inventory.Container) *kubelet.Requirements {
	if r.Spec != nil && !k.usesAllocations {
		return &r.Spec.Container(c.Name).Resources
	}
	return c.Resources
}

// readsStatusOf reports whether the CPU and memory managers take a container's requests from the pod's status instead of
// its spec. Some releases do that while feature gate InPlacePodVerticalScaling is on. A static pod has no status when it
// is admitted.
func (k *Kubelet) readsStatusOf(r *resident, c container) bool {
	inStatus := c.role == inventory.App || (c.role == inventory.Sidecar && k.readsSidecarStatus)
	return k.readsStatus && k.inPlaceGate && inStatus && !r.IsStatic()
}

// withContainers returns a copy of the pod, with edit applied to each container of each of its specs.
func (r *resident) withContainers(edit func(*container)) *resident {
	edited := *r
	edited.specs = nil
	for _, spec := range r.specs {
		pod := *spec
		pod.containers = slices.Clone(spec.containers)
		for i := range pod.containers {
			edit(&pod.containers[i])
		}
		edited.specs = append(edited.specs, &pod)
	}
	return &edited
}

// asReplaced returns a copy of a static pod as it comes back under a new UID, without assignments and without running
// containers. The assignments of its old UID are not freed.
//
// If the pod's manifest was edited, the new manifest is the copy's only spec. The field replaced stays false for a pod
// that still waits to start, because such a pod has no containers that would be restarted.
func (r *resident) asReplaced() *resident {
	fresh := *r
	if r.ManifestState() == inventory.Edited {
		fresh.specs = []*Pod{NewPod(r.Spec)}
	}
	replacement := fresh.withContainers(func(c *container) { c.stopped = true })
	replacement.replaced = !r.AwaitsStart
	replacement.held = assignments{}
	replacement.lostAssignments = len(r.held.cpus)+len(r.held.memory)+len(r.held.devices) > 0
	return replacement
}
