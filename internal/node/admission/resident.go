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

// resident is a pod of the inventory, as the managers of the simulated kubelet see it.
type resident struct {
	*inventory.Pod
	held assignments
	// specs are those that agree with the evidence, the likeliest first. They differ in the
	// order of containers.
	specs []*Pod
	// specUnknown says what is not known of the spec.
	specUnknown string
	// unknownMemory names the ended containers whose memory request nothing shows.
	unknownMemory []string
	// replaced: it is a static pod that comes back under another UID.
	replaced bool
	// lostAssignments: it had some under its old UID.
	lostAssignments bool
}

// certainlyExists reports whether the pod exists by more than a cgroup whose containers cannot be read.
func (r *resident) certainlyExists() bool {
	return r.Presence == inventory.Exists && (r.HasRunningContainer() || r.Spec != nil || r.Observed.Unknown == "")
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

// inferSpecs sets r.specs: the real spec if it is known, or else those that the files and cgroups allow.
// It sets r.specUnknown if they cannot be relied on. fresh is as in readPods.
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
		if r.knowsCreationTimes(pod) {
			r.orderByCreation(pod)
		} else {
			r.guessOrders(pod)
		}
	}
}

// podLevelSpec returns a spec that has the pod's QoS class and pod-level requests, but no containers yet.
// If no pod-level requests are recorded, the pod's own CPU and memory entries stand in for them. fresh is
// as in readPods.
func (r *resident) podLevelSpec(fresh bool) *Pod {
	if r.PodLevel != nil {
		return &Pod{podLevel: amountsOf(r.PodLevel.Requests), guaranteed: isGuaranteed(*r.PodLevel)}
	}
	// A Guaranteed pod that runs without any assignment may have pod-level resources that no file
	// records, so the managers skip it. If it has lost its entries instead, that is a separate finding.
	hasAssignments := len(r.held.cpus)+len(r.held.memory) > 0
	awaitsAssignments := r.InGuaranteedCgroup && (fresh || r.waitsAsGuaranteed())
	pod := &Pod{guaranteed: hasAssignments || awaitsAssignments}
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

// mayHaveCompletedApp reports whether a supposed init container with exclusive CPUs may really be an app
// container that has completed, as in a Job: the pod has no spec, and no other container reuses these CPUs.
func (r *resident) mayHaveCompletedApp() bool {
	return r.Spec == nil && slices.ContainsFunc(r.Containers, func(c inventory.Container) bool {
		reused := slices.ContainsFunc(r.Containers, func(other inventory.Container) bool { return c.SharesCPUs(&other) })
		return c.Role == inventory.Init && !c.Assigned.CPUs.IsEmpty() && !reused
	})
}

func (r *resident) hasUnstartedContainer() bool {
	return slices.ContainsFunc(r.Containers, func(c inventory.Container) bool { return c.State == inventory.NotStarted })
}

// addKnownContainers adds the containers of a pod without a known spec to pod, and notes in r.unknownMemory
// those whose memory request is not known. It leaves out a container without any sign of a request: that
// is taken for a debug container, which is not admitted.
func (k *Kubelet) addKnownContainers(r *resident, pod *Pod) {
	needsMemoryBlocks := k.staticMemory && pod.guaranteed && pod.podLevel == nil
	onlyPodLevelKnown := pod.podLevel != nil && r.Allocated.ContainerResources == nil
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

// needsPodLevelRequests reports whether the pod's admission may depend on pod-level requests
// that its assignments do not settle.
func (k *Kubelet) needsPodLevelRequests(r *resident, pod *Pod) bool {
	managersUseThem := k.podManagersGate && (k.podScope || !k.skipsSharedMemory)
	keepsAssignment := pod.podLevel != nil && k.restoresPodLevel
	mayBeGuaranteed := pod.guaranteed || r.InGuaranteedCgroup
	return managersUseThem && mayBeGuaranteed && !keepsAssignment
}

// containerOf converts a container of the inventory to what the starting kubelet's managers see. Without
// recorded resources it has its inferred requests, and counts as Guaranteed. An init container in an
// unknown state counts as stopped.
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

// knowsCreationTimes reports whether the runtime shows when each container of pod was created.
func (r *resident) knowsCreationTimes(pod *Pod) bool {
	for _, c := range pod.containers {
		if r.Container(c.name).Observed.Created.IsZero() {
			return false
		}
	}
	return true
}

func isInit(c container) bool { return c.role == initContainer }

func mostCPUFirst(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) }

// orderByCreation sorts the containers of a pod without a known spec as they were created. The inventory
// has decided which are init containers; any other that was created before one of them must be a sidecar.
func (r *resident) orderByCreation(pod *Pod) {
	all := pod.containers
	created := func(c container) time.Time { return r.Container(c.name).Observed.Created }
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Or(created(a).Compare(created(b)), mostCPUFirst(a, b)) })
	for i, c := range all {
		if !isInit(c) && slices.ContainsFunc(all[i:], isInit) {
			all[i].role = sidecar
		}
	}
}

// guessOrders gives pod the likeliest order of containers: init containers first, and the largest CPU
// request first. It adds to r.specs the other orders that can change an outcome: the init containers
// reversed, and each other container as a sidecar before them.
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
			return !startsLater && !own.SharesCPUs(other)
		}
		if len(others) > 1 && slices.ContainsFunc(inits, mayPrecede) {
			c.role = sidecar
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

// asReplaced returns a static pod as the new pod that its manifest becomes. What it had under its
// old UID stays taken.
func (r *resident) asReplaced() *resident {
	fresh := r.withContainers(func(c *container) { c.stopped = true })
	fresh.replaced, fresh.held = true, assignments{}
	fresh.lostAssignments = len(r.held.cpus)+len(r.held.memory)+len(r.held.devices) > 0
	return fresh
}
