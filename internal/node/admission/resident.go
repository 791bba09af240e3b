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

// resident is a pod of the inventory, as the managers of the simulated kubelet see it.
type resident struct {
	*inventory.Pod
	held assignments
	// specs are those that agree with the evidence, the likeliest first. They differ in the
	// order of containers.
	specs []*Pod
	// specUnknown says what is not known of the spec.
	specUnknown string
	// unrecorded are the ended containers whose memory request nothing shows.
	unrecorded []string
	// replaced: it is a static pod that comes back under another UID.
	replaced bool
	// lostAssignments: it had some under its old UID.
	lostAssignments bool
}

// mayExist reports whether a starting kubelet may admit the pod.
func (r *resident) mayExist() bool {
	return r.Presence == inventory.Exists || r.Presence == inventory.PresenceUnknown
}

// heldByPod is what the managers have restored, by UID.
type heldByPod map[string]assignments

func (all heldByPod) getOrAdd(uid string) assignments {
	if _, found := all[uid]; !found {
		all[uid] = assignments{
			cpus:    map[string]cpuset.CPUSet{},
			memory:  map[string]blocks{},
			devices: map[string]map[kubelet.ResourceName][]device{},
		}
	}
	return all[uid]
}

// readPods fills k.residents with the pods of the inventory and their assignments. fresh says that a
// manager has begun an empty file, so that pods without assignments are about to get them.
func (k *Kubelet) readPods(q *startup.Input, held heldByPod, fresh bool) {
	inv := q.Inventory()
	k.podsKnown, k.initListed = inv.Complete || q.Specs.Listed, !inv.InitUnlisted
	for _, p := range inv.Pods {
		r := &resident{Pod: p, held: held[p.UID]}
		k.inferSpecs(r, fresh)
		k.residents = append(k.residents, r)
	}
}

// inferSpecs sets the specs that a pod may have.
func (k *Kubelet) inferSpecs(r *resident, fresh bool) {
	pod := r.podLevelSpec(fresh)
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
		if r.Allocated.ContainerResources == nil && k.needsPodLevelRequests(r, pod) {
			r.specUnknown = "its pod-level requests are not known, as " + startup.AllocatedPods + " does not list it"
		}
		r.orderContainers(pod)
	}
}

// podLevelSpec returns a spec that has the pod's QoS class and pod-level requests, but no containers yet.
func (r *resident) podLevelSpec(fresh bool) *Pod {
	if r.PodLevel != nil {
		return &Pod{podLevel: amountsOf(r.PodLevel.Requests), guaranteed: isGuaranteed(*r.PodLevel)}
	}
	// A Guaranteed pod that runs without any assignment may have pod-level resources that no file
	// records. If it has lost its entries instead, that is a separate finding.
	hasAssignments := len(r.held.cpus)+len(r.held.memory) > 0
	pod := &Pod{guaranteed: hasAssignments || (r.Guaranteed && (fresh || r.waitsAsGuaranteed()))}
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

// waitsAsGuaranteed reports whether a container has yet to start in a pod that its containers'
// own resources make Guaranteed.
func (r *resident) waitsAsGuaranteed() bool {
	return r.hasUnstartedContainer() && r.Allocated.ContainerResources != nil && holdings.IsGuaranteed(r.Allocated)
}

// mayHaveCompletedApp reports whether a container with exclusive CPUs counts as an init container
// only because it has completed, as one of a Job's app containers may have.
func (r *resident) mayHaveCompletedApp() bool {
	return r.Spec == nil && slices.ContainsFunc(r.Containers, func(c inventory.Container) bool {
		reused := slices.ContainsFunc(r.Containers, func(other inventory.Container) bool { return c.SharesCPUs(&other) })
		return c.Role == inventory.Init && !c.Assigned.CPUs.IsEmpty() && !reused
	})
}

func (r *resident) hasUnstartedContainer() bool {
	return slices.ContainsFunc(r.Containers, func(c inventory.Container) bool { return c.State == inventory.NotStarted })
}

// addKnownContainers adds the pod's containers to the spec, except debug containers, which are not admitted.
func (k *Kubelet) addKnownContainers(r *resident, pod *Pod) {
	needsMemoryBlocks := k.staticMemory && pod.guaranteed && pod.podLevel == nil
	onlyPodLevelKnown := pod.podLevel != nil && r.Allocated.ContainerResources == nil
	for i := range r.Containers {
		known := &r.Containers[i]
		c := k.containerOf(r, known)
		hasEnded := known.State == inventory.Completed || known.State == inventory.BetweenRestarts
		unrecorded := needsMemoryBlocks && !known.MemoryKnown() && hasEnded && known.Observed.Memory == nil
		if unrecorded {
			r.unrecorded = append(r.unrecorded, c.name)
		}
		_, listed := r.Allocated.ContainerResources[c.name]
		if listed || onlyPodLevelKnown || unrecorded || len(c.requests) > 0 {
			pod.containers = append(pod.containers, c)
		}
	}
}

// needsPodLevelRequests reports whether the pod's admission may depend on pod-level requests
// that its assignments do not settle.
func (k *Kubelet) needsPodLevelRequests(r *resident, pod *Pod) bool {
	managersUseThem := k.podManagersGate && (k.podScope || !k.skipsSharedMemory)
	keepsAssignment := pod.podLevel != nil && k.restoresPodLevel
	return managersUseThem && (pod.guaranteed || r.Guaranteed) && !keepsAssignment
}

func (k *Kubelet) containerOf(r *resident, known *inventory.Container) container {
	c := container{name: known.Name, role: roleOf(known.Role), requests: amounts(known.Inferred), guaranteed: true}
	c.stopped = known.State.IsStopped() || (known.State == inventory.StateUnknown && c.role == initContainer)
	c.mayLookStopped = known.Starts > 1 && !k.findsRunningAttempt
	c.readsAsZero = known.State == inventory.NotStarted && k.readsStatusOf(r, c)
	if known.Resources != nil {
		c.requests, c.guaranteed = amountsOf(known.Resources.Requests), isGuaranteed(*known.Resources)
		maps.Copy(c.requests, known.Assigned.Devices)
		// A starting kubelet gives no devices to a running container that has lost its entry.
		maps.DeleteFunc(c.requests, func(name kubelet.ResourceName, _ int64) bool {
			return inventory.IsExtended(name) && !c.stopped && r.held.devices[c.name][name] == nil
		})
	}
	return c
}

// readsStatusOf reports whether the CPU and memory managers take a container's requests from the
// pod's status. A static pod has none when it is admitted.
func (k *Kubelet) readsStatusOf(r *resident, c container) bool {
	inStatus := c.role == appContainer || (c.role == sidecar && k.readsSidecarStatus)
	return k.readsStatus && k.inPlaceGate && inStatus && !r.IsStatic()
}

// orderContainers sorts the containers as they were created. Without those times it adds the other
// orders that can change an outcome.
func (r *resident) orderContainers(pod *Pod) {
	all := pod.containers
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) })
	isInit := func(c container) bool { return c.role == initContainer }
	if !slices.ContainsFunc(all, func(c container) bool { return r.Container(c.name).Observed.Created.IsZero() }) {
		slices.SortStableFunc(all, func(a, b container) int {
			return r.Container(a.name).Observed.Created.Compare(r.Container(b.name).Observed.Created)
		})
		for i, c := range all {
			if !isInit(c) && slices.ContainsFunc(all[i:], isInit) {
				all[i].role = sidecar
			}
		}
		return
	}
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
			return !startsLater && !own.SharesCPUs(other)
		}
		if len(others) > 1 && slices.ContainsFunc(inits, mayPrecede) {
			c.role = sidecar
			add([]container{c}, inits, others[:i], others[i+1:])
		}
	}
}

// withContainers returns a copy of the pod in whose specs each container is edited.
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

// asReplaced returns a static pod as the new pod that its manifest becomes. What it had under its
// old UID stays taken.
func (r *resident) asReplaced() *resident {
	fresh := r.withContainers(func(c *container) { c.stopped = true })
	fresh.replaced, fresh.held = true, assignments{}
	fresh.lostAssignments = len(r.held.cpus)+len(r.held.memory)+len(r.held.devices) > 0
	return fresh
}
