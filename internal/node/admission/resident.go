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
	held held
	// specs are those that agree with the evidence, the likeliest first. They differ in the
	// order of containers.
	specs []*Pod
	// missing says what is not known of the spec.
	missing string
	// unrecorded are the ended containers whose memory request nothing shows.
	unrecorded []string
	// rolesUnknown: nothing tells its init containers from the others.
	rolesUnknown bool

	allocated, actuated kubelet.PodResources
	seen                *running.Pod
	guaranteed          bool // by its cgroup
}

type residents map[string]*resident

func (all residents) get(uid string) *resident {
	if all[uid] == nil {
		all[uid] = &resident{uid: uid, held: held{map[string]cpuset.CPUSet{}, map[string]blocks{}, map[string]map[kubelet.ResourceName][]device{}}}
	}
	return all[uid]
}

// maxContainers bounds the work on one pod, which is quadratic.
const maxContainers = 100

// readPods completes the pods that have assignments, and adds the others. If a manager has
// begun a fresh file, pods without assignments are about to get them.
func (k *Kubelet) readPods(q *startup.Input, pods residents, fresh bool) {
	if st, ok := q.Content(startup.AllocatedPods).(*kubelet.AllocatedState); ok {
		for uid, pod := range st.ByPod() {
			pods.get(uid).allocated = pod
		}
	}
	if k.observed = q.Running.Complete(); k.observed {
		for i, pod := range q.Running.Pods {
			r := pods.get(pod.UID)
			r.seen, r.guaranteed = &q.Running.Pods[i], true
		}
		for i, pod := range q.Running.Shared {
			pods.get(pod.UID).seen = &q.Running.Shared[i]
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

// runs reports whether a container of the pod is seen to run.
func (r *resident) runs() bool {
	return r.seen != nil && slices.ContainsFunc(r.seen.Containers, func(c running.Container) bool { return c.Runs })
}

// onlyRunningSeen is true of running pods that are not Guaranteed: their ended containers are not read.
func (r *resident) onlyRunningSeen() bool { return !r.guaranteed && r.runs() }

// observed returns what the runtime shows of a container; its Name is empty if nothing.
func (r *resident) observed(name string) running.Container {
	if r.seen != nil {
		if i := slices.IndexFunc(r.seen.Containers, func(c running.Container) bool { return c.Name == name }); i >= 0 {
			return r.seen.Containers[i]
		}
	}
	return running.Container{}
}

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

func (k *Kubelet) inferSpecs(r *resident, fresh bool) {
	// A Guaranteed pod without any assignment may have pod-level resources that no file
	// records. If it has lost its entries instead, that is a finding of its own.
	pod := &Pod{guaranteed: len(r.held.cpus)+len(r.held.memory) > 0 || fresh && r.guaranteed}
	r.specs = []*Pod{pod}
	level := r.allocated.PodLevelResources
	if r.allocated.ContainerResources == nil {
		level = r.actuated.PodLevelResources
	}
	if level != nil && len(level.Requests)+len(level.Limits) > 0 {
		pod.podLevel, pod.guaranteed = amountsOf(level.Requests), guaranteed(*level)
	} else if assigned := r.assigned(holdings.WholePod); len(assigned) > 0 {
		pod.podLevel = assigned
	}
	names := r.containerNames()
	if len(names) > maxContainers {
		r.missing = fmt.Sprintf("it has more than %d containers", maxContainers)
		return
	}
	if spec := allocation.Spec(r.allocated); spec != nil {
		r.readSpec(pod, spec)
		return
	}
	for _, name := range names {
		c := r.container(name)
		unrecorded := c.unsized && c.ended && r.observed(name).Memory == nil && k.staticMemory && pod.guaranteed && pod.podLevel == nil
		if unrecorded {
			r.unrecorded = append(r.unrecorded, name)
		}
		// What is left out is a debug container, which is not admitted.
		if _, listed := r.allocated.ContainerResources[name]; listed || pod.podLevel != nil && r.allocated.ContainerResources == nil || unrecorded || len(c.requests) > 0 {
			pod.containers = append(pod.containers, c)
		}
	}
	if k.podManagersGate && (k.podScope || !k.skipsSharedMemory) && (pod.guaranteed || r.guaranteed) && r.allocated.ContainerResources == nil && (pod.podLevel == nil || !k.restoresPodLevel) {
		r.missing = "its pod-level requests are not known, as " + startup.AllocatedPods + " does not list it"
	}
	r.rolesUnknown = k.recordsInit && !r.runs() && len(r.held.memory) == 0
	r.findInitContainers(pod.containers)
	r.order(pod)
}

func (r *resident) readSpec(pod *Pod, spec *kubepod.Object) {
	pod.overhead = amountsOf(spec.Amounts("Overhead"))
	first := spec.List("InitContainers")
	for i, object := range slices.Concat(first, spec.List("Containers")) {
		c := r.container(object.Text("Name"))
		if i < len(first) {
			c.role = initRole(object.Text("RestartPolicy"))
		}
		c.ended = c.ended || r.seen == nil && c.role == initContainer
		pod.containers = append(pod.containers, c)
	}
}

func initRole(restartPolicy string) role {
	if restartPolicy == "Always" {
		return sidecar
	}
	return initContainer
}

// assigned is the request that a container's assignments stand for.
func (r *resident) assigned(name string) amounts {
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

// container takes the requests from the best source.
func (r *resident) container(name string) (c container) {
	seen := r.observed(name)
	_, started := r.actuated.ContainerResources[name]
	started = seen.Name != "" || started && r.onlyRunningSeen()
	c = container{name: name, ended: started && !seen.Runs && r.seen.Unknown == ""}
	for _, file := range []kubelet.PodResources{r.allocated, r.actuated} {
		if asked, listed := file.ContainerResources[name]; listed {
			c.requests, c.guaranteed = amountsOf(asked.Requests), guaranteed(asked)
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
			c.requests[kubelet.ResourceName(kind)] = bounded(limit)
		}
	}
	maps.Copy(c.requests, r.assigned(name))
	// After a resize in place, a container may request more or fewer CPUs than it is assigned.
	if seen.Asked > 0 && (seen.Runs || c.requests[cpu] == 0) {
		c.requests[cpu] = int64(seen.Asked) * 1000
	}
	_, sized := c.requests[memory]
	c.unsized = !sized
	return c
}

func (r *resident) sharesCPUs(a, b container) bool {
	return a.name != b.name && !r.held.cpus[a.name].Intersection(r.held.cpus[b.name]).IsEmpty()
}

// findInitContainers goes by what only they show: they have ended for good, their memory
// was released, older kubelets do not list them, or other containers reuse their CPUs.
func (r *resident) findInitContainers(all []container) {
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Compare(b.requests[cpu], a.requests[cpu]) })
	_, podCPUs := r.held.cpus[holdings.WholePod]
	for i, c := range all {
		seen := r.observed(c.name)
		_, hasMemory := r.held.memory[c.name]
		_, listed := r.allocated.ContainerResources[c.name]
		if !seen.Runs && (c.ended && !seen.Crashes || r.onlyRunningSeen() ||
			!hasMemory && len(r.held.memory) > 0 && c.guaranteed && !c.unsized ||
			!listed && r.allocated.ContainerResources != nil && !c.unsized ||
			!podCPUs && slices.ContainsFunc(all, func(o container) bool { return o.role != initContainer && r.sharesCPUs(c, o) })) {
			all[i].role, all[i].ended = initContainer, c.ended || r.seen == nil
		}
	}
}

// order sorts the containers as they were created. Without those times it adds the other
// orders that can change an outcome.
func (r *resident) order(pod *Pod) {
	all := pod.containers
	isInit := func(c container) bool { return c.role == initContainer }
	if !slices.ContainsFunc(all, func(c container) bool { return r.observed(c.name).Created.IsZero() }) {
		slices.SortStableFunc(all, func(a, b container) int { return r.observed(a.name).Created.Compare(r.observed(b.name).Created) })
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
	if slices.Reverse(inits); len(inits) > 1 {
		add(inits, others)
	}
	for i, c := range others {
		if len(others) > 1 && slices.ContainsFunc(inits, func(o container) bool { return !r.sharesCPUs(c, o) }) {
			c.role = sidecar
			add([]container{c}, inits, others[:i], others[i+1:])
		}
	}
}
