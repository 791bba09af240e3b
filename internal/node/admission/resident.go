package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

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
	// specs are the candidate specs that agree with the evidence, the likeliest first. They differ in the order of
	// containers.
	specs []*Pod
	// specUnknown says what is not known of the spec.
	specUnknown string
	// unknownMemory names the ended containers whose memory request is not recorded anywhere.
	unknownMemory []string
	// replaced is set for a static pod that comes back under a new UID. mayStay is set if it may keep its UID after
	// all.
	replaced, mayStay bool
	// lostAssignments is set if the pod had assignments under its old UID.
	lostAssignments bool
}

// isKnownToExist reports whether the pod is certainly still on the node. A cgroup whose containers could not be read is
// not enough, since it may be a leftover; the pod then also needs a running container or a known spec.
func (r *resident) isKnownToExist() bool {
	if r.Presence != inventory.Exists {
		return false
	}
	return r.HasRunningContainer() || r.Spec != nil || r.Observed.Unknown == ""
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
	k.podsKnown = inv.Complete || in.Specs.Listed
	k.initListed = !inv.InitUnlisted
	for _, p := range inv.Pods {
		r := &resident{Pod: p, held: held[p.UID]}
		k.inferSpecs(r)
		k.residents = append(k.residents, r)
	}
}

// inferSpecs sets a pod's candidate specs. If the real spec is known, it is the only one. Otherwise the candidates are
// derived from the state files and cgroups, and r.specUnknown says why if they are not reliable.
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
		if pod.podLevel == nil {
			pod.guaranteed = pod.hasOnlyGuaranteedContainers()
		}
	default:
		k.addKnownContainers(r, pod)
		if k.needsUnrecordedHugePages(r, pod) {
			r.specUnknown = "the node does not record how many hugepages each container has"
		}
		if !r.IsAllocated() && k.needsPodLevelRequests(r, pod) {
			r.specUnknown = "its pod-level requests are not known, because " + startup.AllocatedPods + " does not list the pod"
		}
		if r.knowsCreationTimes(pod) {
			r.orderByCreation(pod)
		} else {
			r.guessOrders(pod)
		}
	}
}

// specWithoutContainers returns a spec for pod r that says only whether it is Guaranteed, and what it requests at pod
// level. The caller adds the containers.
//
// If no pod-level requests are recorded, the pod's pod-level CPU and memory assignments are used in their place. The
// pod then counts as Guaranteed if it has any CPU or memory assignment. It also does if it is in that QoS class, and
// the managers do not seem to have skipped it.
func (k *Kubelet) specWithoutContainers(r *resident) *Pod {
	if r.PodLevel != nil {
		return &Pod{podLevel: amountsOf(r.PodLevel.Requests), guaranteed: isGuaranteed(*r.PodLevel)}
	}
	hasAssignments := len(r.held.cpus)+len(r.held.memory) > 0
	pod := &Pod{guaranteed: hasAssignments || (r.IsGuaranteed() && !k.seemsSkipped(r))}
	assigned := amounts{}
	assigned.add(r.held.memory[holdings.WholePod].sizes)
	if set, ok := r.held.cpus[holdings.WholePod]; ok {
		assigned[cpu] = int64(set.Size()) * 1000
	}
	if len(assigned) > 0 {
		pod.podLevel = assigned
	}
	return pod
}

// seemsSkipped reports whether the managers seem to have skipped a Guaranteed pod because of pod-level resources that
// no file records. The sign is that the pod runs without assignments while other pods have some. A pod that has lost
// its entries looks the same, but a separate finding reports that case.
func (k *Kubelet) seemsSkipped(r *resident) bool {
	// If its recorded resources do not make the pod Guaranteed, unrecorded pod-level resources must.
	if r.IsAllocated() && !holdings.IsGuaranteed(r.Allocated) {
		return k.mayBeSkipped(r)
	}
	// Missing assignments prove nothing if the pod is still starting, or if a manager has no entries at all.
	isStarting := r.AwaitsStart || (r.IsAllocated() && r.hasUnstartedContainer())
	return k.mayBeSkipped(r) && !isStarting && !k.hasEmptyManager
}

// mayBeSkipped reports whether the CPU and memory managers may have skipped the pod because it has pod-level resources.
// That is possible if this release skips such pods, feature gate PodLevelResources is on, and the pod has no CPU or
// memory assignment.
func (k *Kubelet) mayBeSkipped(r *resident) bool {
	return k.skipsPodLevel && k.podLevelGate && len(r.held.cpus)+len(r.held.memory) == 0
}

// mayHaveCompletedApp reports whether a supposed init container with exclusive CPUs may really be an app
// container that has completed, as in a Job: the pod has no spec, and no other container reuses these CPUs.
func (r *resident) mayHaveCompletedApp() bool {
	return r.Spec == nil && slices.ContainsFunc(r.Containers, func(c inventory.Container) bool {
		reused := slices.ContainsFunc(r.Containers, func(other inventory.Container) bool { return c.SharesAssignment(&other) })
		return c.Role == inventory.Init && !c.Assigned.CPUs.IsEmpty() && !reused
	})
}

func (r *resident) hasUnstartedContainer() bool {
	return slices.ContainsFunc(r.Containers, func(c inventory.Container) bool { return c.State == inventory.NotStarted })
}

// addKnownContainers adds to pod, a candidate spec for r, the containers that the state files and cgroups show. It
// notes in r which ended containers have an unknown memory request. A container without any sign of a request is taken
// for a debug container, which needs no admission, and is left out.
func (k *Kubelet) addKnownContainers(r *resident, pod *Pod) {
	needsMemoryBlocks := k.staticMemory && pod.guaranteed && pod.podLevel == nil
	onlyPodLevelKnown := pod.podLevel != nil && !r.IsAllocated()
	for i := range r.Containers {
		known := &r.Containers[i]
		c := k.containerOf(r, known)
		hasEnded := known.State == inventory.Completed || known.State == inventory.BetweenRestarts
		memoryUnknown := needsMemoryBlocks && hasEnded && !known.MemoryKnown() && known.Observed.Memory == nil
		if memoryUnknown {
			r.unknownMemory = append(r.unknownMemory, c.name)
		}
		_, listed := r.Allocated.ContainerResources[c.name]
		if listed || onlyPodLevelKnown || memoryUnknown || len(c.requests) > 0 {
			pod.containers = append(pod.containers, c)
		}
	}
}

// needsPodLevelRequests reports whether the admission of r cannot be simulated without knowing its pod-level requests.
// pod is a possible spec of r.
//
// The requests are needed if the managers use them and the pod may be Guaranteed. They are not needed if the pod has a
// pod-level assignment that this release keeps after a restart.
func (k *Kubelet) needsPodLevelRequests(r *resident, pod *Pod) bool {
	managersUseThem := k.podManagersGate && (k.podScope || !k.skipsSharedMemory)
	keepsAssignment := pod.podLevel != nil && k.restoresPodLevel
	mayBeGuaranteed := pod.guaranteed || r.InGuaranteedCgroup
	return managersUseThem && mayBeGuaranteed && !keepsAssignment
}

// needsUnrecordedHugePages reports whether r still needs a memory assignment, and one of its containers may request an
// unknown amount of hugepages. By default, containerd does not record hugepages. pod is a candidate spec of r.
func (k *Kubelet) needsUnrecordedHugePages(r *resident, pod *Pod) bool {
	if !k.staticMemory || !pod.guaranteed || len(r.held.memory) > 0 || r.Observed == nil {
		return false
	}
	for name, allocatable := range k.allocatableMemory {
		limit, isLimited := r.Observed.HugePages[string(name)]
		mayHaveSome := name != memory && slices.Max(allocatable) > 0 && (limit > 0 || !isLimited)
		showsOnlyMemory := func(c inventory.Container) bool { return c.Inferred[memory] > 0 && c.Inferred[name] == 0 }
		if mayHaveSome && slices.ContainsFunc(r.Containers, showsOnlyMemory) {
			return true
		}
	}
	return false
}

// containerOf converts known, a container of pod r in the inventory, to the form in which the starting kubelet's
// managers see it.
//
// If the container's resources are not recorded, it gets the requests that the inventory has inferred, and counts as
// Guaranteed. An init container in an unknown state counts as stopped.
func (k *Kubelet) containerOf(r *resident, known *inventory.Container) container {
	c := container{name: known.Name, role: cmp.Or(known.Role, inventory.App), requests: amounts(known.Inferred), guaranteed: true}
	c.stopped = known.State.IsStopped() || (known.State == inventory.StateUnknown && c.role == inventory.Init)
	c.mayLookStopped = known.Starts > 1 && !k.findsRunningAttempt                // older releases may look at an earlier, stopped instance
	c.readsAsZero = known.State == inventory.NotStarted && k.readsStatusOf(r, c) // its status has no requests yet
	if resources := k.admittedResources(r, known); resources != nil {
		c.requests = amountsOf(resources.Requests)
		c.guaranteed = isGuaranteed(*resources)
		maps.Copy(c.requests, known.Assigned.Devices) // it requests as many devices as it has
		// A starting kubelet gives no devices to a running container that has lost its entry.
		maps.DeleteFunc(c.requests, func(name kubelet.ResourceName, _ int64) bool {
			return inventory.IsExtended(name) && !c.stopped && r.held.devices[c.name][name] == nil
		})
	}
	// The managers see the requests in the status, which differ from the spec during a resize. The totals still use the
	// spec.
	if r.Spec != nil && !r.IsAllocated() && k.readsStatusOf(r, c) {
		if status := amountsOf(r.Spec.Container(c.name).Allocated); status[memory] > 0 {
			c.desired = maps.Clone(c.requests)
			c.requests[cpu], c.requests[memory] = status[cpu], status[memory]
		}
	}
	return c
}

// admittedResources returns the resources with which the kubelet admits a container, or nil if they are not known. A
// kubelet that ignores allocated_pods_state uses the spec, and so grants any pending resize.
func (k *Kubelet) admittedResources(r *resident, c *inventory.Container) *kubelet.Requirements {
	if r.Spec != nil && !k.usesAllocations {
		return &r.Spec.Container(c.Name).Resources
	}
	return c.Resources
}

// readsStatusOf reports whether the CPU and memory managers take a container's requests from the
// pod's status. A static pod has none when it is admitted.
func (k *Kubelet) readsStatusOf(r *resident, c container) bool {
	inStatus := c.role == inventory.App || (c.role == inventory.Sidecar && k.readsSidecarStatus)
	return k.readsStatus && k.inPlaceGate && inStatus && !r.IsStatic()
}

// knowsCreationTimes reports whether the runtime shows when each container of pod was created.
func (r *resident) knowsCreationTimes(pod *Pod) bool {
	for _, c := range pod.containers {
		if r.Container(c.name).Observed.Created.IsZero() {
			return false
		}
	}
	return true
}

func isInit(c container) bool { return c.role == inventory.Init }

// mostCPUFirst compares containers so that sorting puts the largest CPU request first.
func mostCPUFirst(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) }

// orderByCreation sorts the containers of a pod without a known spec as they were created. The inventory
// has decided which are init containers; any other that was created before one of them must be a sidecar.
func (r *resident) orderByCreation(pod *Pod) {
	all := pod.containers
	created := func(c container) time.Time { return r.Container(c.name).Observed.Created }
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Or(created(a).Compare(created(b)), mostCPUFirst(a, b)) })
	for i, c := range all {
		if !isInit(c) && slices.ContainsFunc(all[i:], isInit) {
			all[i].role = inventory.Sidecar
		}
	}
}

// guessOrders orders the containers of pod, the first candidate spec, when their real order is not known. Init
// containers come first, and within each group the largest CPU request.
//
// It also adds a candidate spec for each other order that can change the outcome: one with the init containers
// reversed, and one for each remaining container as a sidecar before the init containers.
//
// A container is not tried as a sidecar if it is the only one that could be the app container. Nor is it if it must
// come after every init container, because it shares an assignment with that container or has not started although that
// one has.
func (r *resident) guessOrders(pod *Pod) {
	all := pod.containers
	slices.SortStableFunc(all, mostCPUFirst)
	inits := slices.DeleteFunc(slices.Clone(all), func(c container) bool { return !isInit(c) })
	others := slices.DeleteFunc(all, isInit)
	pod.containers = slices.Concat(inits, others)
	add := func(parts ...[]container) {
		other := *pod
		other.containers = slices.Concat(parts...)
		r.specs = append(r.specs, &other)
	}
	slices.Reverse(inits)
	if len(inits) > 1 {
		add(inits, others)
	}
	for i, c := range others {
		mayPrecede := func(init container) bool {
			own, other := r.Container(c.name), r.Container(init.name)
			startsLater := own.State == inventory.NotStarted && other.State != inventory.NotStarted
			return !startsLater && !own.SharesAssignment(other)
		}
		if len(others) > 1 && slices.ContainsFunc(inits, mayPrecede) {
			c.role = inventory.Sidecar
			add([]container{c}, inits, others[:i], others[i+1:])
		}
	}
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

// asReplaced returns a static pod as it comes back under a new UID, without assignments and without running containers.
// The assignments of its old UID are not freed.
//
// If its manifest was edited, the new manifest is its only spec. A pod that still waits to start is not marked as
// replaced.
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
