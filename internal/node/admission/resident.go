package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// resident is a pod that is on the node or in its files. Before 1.38 the node does not keep
// its spec, so that is put together from the files and the containers.
type resident struct {
	uid  string
	held assignments
	// specs are those that agree with the evidence, the likeliest first. They differ in the
	// order of containers.
	specs []*Pod
	// specUnknown says what is not known of the spec.
	specUnknown string
	// unrecorded are the ended containers whose memory request nothing shows.
	unrecorded []string
	// rolesUnknown: nothing tells its init containers from the others.
	rolesUnknown bool

	allocated, actuated kubelet.PodResources
	seen                *running.Pod
	guaranteed          bool // by its cgroup
}

type residents map[string]*resident

func (all residents) getOrAdd(uid string) *resident {
	if all[uid] == nil {
		all[uid] = &resident{uid: uid, held: assignments{
			cpus:    map[string]cpuset.CPUSet{},
			memory:  map[string]blocks{},
			devices: map[string]map[kubelet.ResourceName][]device{},
		}}
	}
	return all[uid]
}

// maxContainers bounds the work on one pod, which is quadratic.
const maxContainers = 100

// readPods fills k.residents with the pods that have assignments, allocations or cgroups, and infers their specs.
// fresh says that a manager has begun an empty file, so that pods without assignments are about to get them.
func (k *Kubelet) readPods(q *startup.Input, pods residents, fresh bool) {
	if st, ok := q.Content(startup.AllocatedPods).(*kubelet.AllocatedState); ok {
		for uid, pod := range st.ByPod() {
			pods.getOrAdd(uid).allocated = pod
		}
	}
	k.podsKnown = q.Running.ListsAllPods()
	if k.podsKnown {
		for i, pod := range q.Running.Pods {
			r := pods.getOrAdd(pod.UID)
			r.seen, r.guaranteed = &q.Running.Pods[i], true
		}
		for i, pod := range q.Running.Shared {
			pods.getOrAdd(pod.UID).seen = &q.Running.Shared[i]
		}
	}
	// Up to 1.35 only this file has init containers.
	if st, ok := q.Content(startup.ActuatedPods).(*kubelet.AllocatedState); ok {
		for uid, pod := range st.ByPod() {
			if r := pods[uid]; r != nil {
				r.actuated = pod
			}
		}
	}
	for _, uid := range slices.Sorted(maps.Keys(pods)) {
		k.inferSpecs(pods[uid], fresh)
		k.residents = append(k.residents, pods[uid])
	}
}

// isRunning reports whether a container of the pod is seen to run.
func (r *resident) isRunning() bool {
	return r.seen != nil && slices.ContainsFunc(r.seen.Containers, func(c running.Container) bool { return c.Runs })
}

// onlyRunningSeen reports whether a pod runs and is not Guaranteed, so that only its running containers are known
// in full.
func (r *resident) onlyRunningSeen() bool { return !r.guaranteed && r.isRunning() }

// observedContainer returns what the runtime shows of a container; its Name is empty if nothing.
func (r *resident) observedContainer(name string) running.Container {
	if r.seen != nil {
		if i := slices.IndexFunc(r.seen.Containers, func(c running.Container) bool { return c.Name == name }); i >= 0 {
			return r.seen.Containers[i]
		}
	}
	return running.Container{}
}

// containerNames returns the sorted names of the pod's containers in all state files and cgroups.
func (r *resident) containerNames() []string {
	names := slices.Collect(maps.Keys(r.allocated.ContainerResources))
	names = slices.AppendSeq(names, maps.Keys(r.actuated.ContainerResources))
	names = slices.AppendSeq(names, maps.Keys(r.held.cpus))
	names = slices.AppendSeq(names, maps.Keys(r.held.memory))
	names = slices.AppendSeq(names, maps.Keys(r.held.devices))
	if r.seen != nil {
		for _, c := range r.seen.Containers {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == holdings.WholePod })
}

// inferSpecs sets the specs that a pod may have, by the state files and its containers.
// Fresh: a manager has started with an empty file.
func (k *Kubelet) inferSpecs(r *resident, fresh bool) {
	pod := r.inferPodLevel(fresh)
	r.specs = []*Pod{pod}
	names := r.containerNames()
	if len(names) > maxContainers {
		r.specUnknown = fmt.Sprintf("it has more than %d containers", maxContainers)
		return
	}
	if spec := allocation.Spec(r.allocated); spec != nil {
		r.readSpec(pod, spec)
		return
	}
	k.inferContainers(r, pod, names)
	if r.allocated.ContainerResources == nil && k.needsPodLevelRequests(r, pod) {
		r.specUnknown = "its pod-level requests are not known, as " + startup.AllocatedPods + " does not list it"
	}
	r.rolesUnknown = k.recordsInit && !r.isRunning() && len(r.held.memory) == 0
	r.findInitContainers(pod.containers)
	r.orderContainers(pod)
}

// inferPodLevel returns a spec that has the pod's QoS class and pod-level requests, but no containers yet.
func (r *resident) inferPodLevel(fresh bool) *Pod {
	// A Guaranteed pod without any assignment may have pod-level resources that no file
	// records. If it has lost its entries instead, that is a separate finding.
	hasAssignments := len(r.held.cpus)+len(r.held.memory) > 0
	pod := &Pod{guaranteed: hasAssignments || (fresh && r.guaranteed)}
	level := r.allocated.PodLevelResources
	if r.allocated.ContainerResources == nil {
		level = r.actuated.PodLevelResources
	}
	if level != nil && len(level.Requests)+len(level.Limits) > 0 {
		pod.podLevel, pod.guaranteed = amountsOf(level.Requests), isGuaranteed(*level)
	} else if assigned := r.requestsFromAssignments(holdings.WholePod); len(assigned) > 0 {
		pod.podLevel = assigned
	}
	return pod
}

// inferContainers adds the named containers to the spec, except debug containers, which are not admitted.
func (k *Kubelet) inferContainers(r *resident, pod *Pod, names []string) {
	needsMemoryBlocks := k.staticMemory && pod.guaranteed && pod.podLevel == nil
	onlyPodLevelKnown := pod.podLevel != nil && r.allocated.ContainerResources == nil
	for _, name := range names {
		c := r.inferContainer(name)
		unrecorded := needsMemoryBlocks && c.memoryUnknown && c.ended && r.observedContainer(name).Memory == nil
		if unrecorded {
			r.unrecorded = append(r.unrecorded, name)
		}
		_, listed := r.allocated.ContainerResources[name]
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
	return managersUseThem && (pod.guaranteed || r.guaranteed) && !keepsAssignment
}

// readSpec fills in pod's overhead and containers, with their order and roles, from the spec that
// allocated_pods_state records.
func (r *resident) readSpec(pod *Pod, spec *kubepod.Object) {
	pod.overhead = amountsOf(spec.Amounts("Overhead"))
	first := spec.List("InitContainers")
	for i, object := range slices.Concat(first, spec.List("Containers")) {
		c := r.inferContainer(object.Text("Name"))
		if i < len(first) {
			c.role = initRole(object.Text("RestartPolicy"))
		}
		c.ended = c.ended || (r.seen == nil && c.role == initContainer)
		pod.containers = append(pod.containers, c)
	}
}

// initRole returns the role of an init container: sidecar if its restartPolicy is Always.
func initRole(restartPolicy string) role {
	if restartPolicy == "Always" {
		return sidecar
	}
	return initContainer
}

// requestsFromAssignments is the request that a container's assignments stand for.
func (r *resident) requestsFromAssignments(name string) amounts {
	all := amounts{}
	all.add(r.held.memory[name].sizes)
	if set, ok := r.held.cpus[name]; ok {
		all[cpu] = int64(set.Size()) * 1000
	}
	for resource, devices := range r.held.devices[name] {
		all[resource] = int64(len(devices))
	}
	return all
}

// inferContainer takes a container's requests from the best source: the files that record
// requests, or else its assignments and its runtime record.
func (r *resident) inferContainer(name string) (c container) {
	seen := r.observedContainer(name)
	_, started := r.actuated.ContainerResources[name]
	started = seen.Name != "" || (started && r.onlyRunningSeen())
	c = container{name: name, ended: started && !seen.Runs && r.seen.Unknown == ""}
	for _, file := range []kubelet.PodResources{r.allocated, r.actuated} {
		if asked, listed := file.ContainerResources[name]; listed {
			c.requests, c.guaranteed = amountsOf(asked.Requests), isGuaranteed(asked)
			// A starting kubelet gives no devices to a running container that has lost its entry.
			maps.DeleteFunc(c.requests, func(resource kubelet.ResourceName, _ int64) bool {
				return resource != cpu && !isMemory(resource) && r.held.devices[name][resource] == nil
			})
			return c
		}
	}
	c.requests, c.guaranteed = amounts{}, true
	for kind, limit := range seen.Memory {
		if limit > 0 && r.guaranteed {
			c.requests[kubelet.ResourceName(kind)] = clampAmount(limit)
		}
	}
	maps.Copy(c.requests, r.requestsFromAssignments(name))
	// After a resize in place, a container may request more or fewer CPUs than it is assigned.
	if seen.Asked > 0 && (seen.Runs || c.requests[cpu] == 0) {
		c.requests[cpu] = int64(seen.Asked) * 1000
	}
	_, sized := c.requests[memory]
	c.memoryUnknown = !sized
	return c
}

// sharesCPUs reports whether two different containers of the pod are assigned overlapping CPUs.
func (r *resident) sharesCPUs(a, b container) bool {
	return a.name != b.name && !r.held.cpus[a.name].Intersection(r.held.cpus[b.name]).IsEmpty()
}

// findInitContainers marks as init containers those that do not run and have completed, lost their memory entry,
// are unlisted, or share CPUs with another. It also sorts all by CPU request, the largest first.
func (r *resident) findInitContainers(all []container) {
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) })
	_, podCPUs := r.held.cpus[holdings.WholePod]
	for i, c := range all {
		seen := r.observedContainer(c.name)
		_, hasMemory := r.held.memory[c.name]
		_, listed := r.allocated.ContainerResources[c.name]
		if seen.Runs {
			continue
		}
		completed := (c.ended && !seen.Crashes) || r.onlyRunningSeen()
		memoryReleased := !hasMemory && len(r.held.memory) > 0 && c.guaranteed && !c.memoryUnknown
		unlisted := !listed && r.allocated.ContainerResources != nil && !c.memoryUnknown // older kubelets do not list them
		reusesItsCPUs := func(o container) bool { return o.role != initContainer && r.sharesCPUs(c, o) }
		if completed || memoryReleased || unlisted || (!podCPUs && slices.ContainsFunc(all, reusesItsCPUs)) {
			all[i].role, all[i].ended = initContainer, c.ended || r.seen == nil
		}
	}
}

// orderContainers sorts the containers as they were created. Without those times it adds the other
// orders that can change an outcome.
func (r *resident) orderContainers(pod *Pod) {
	all := pod.containers
	isInit := func(c container) bool { return c.role == initContainer }
	if !slices.ContainsFunc(all, func(c container) bool { return r.observedContainer(c.name).Created.IsZero() }) {
		slices.SortStableFunc(all, func(a, b container) int {
			return r.observedContainer(a.name).Created.Compare(r.observedContainer(b.name).Created)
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
		if len(others) > 1 && slices.ContainsFunc(inits, func(o container) bool { return !r.sharesCPUs(c, o) }) {
			c.role = sidecar
			add([]container{c}, inits, others[:i], others[i+1:])
		}
	}
}
