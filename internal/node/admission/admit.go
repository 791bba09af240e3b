package admission

import (
	"errors"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// pool is the CPUs, memory and devices that are assigned to no pod. Its maps and slices are replaced, never changed, so
// a copy of it is independent.
type pool struct {
	cpus    freeCPUs
	memory  freeMemory
	devices devicesByResource
}

// assignments is what the containers of one pod are assigned, by name.
type assignments struct {
	cpus    map[string]cpuset.CPUSet
	memory  map[string]blocks
	devices map[string]devicesByResource
}

// withEntry returns a copy of m in which key has the value.
func withEntry[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	out := make(map[K]V, len(m)+1)
	maps.Copy(out, m)
	out[key] = value
	return out
}

// attempt is one simulated admission of one pod. free is what no pod has, and held is what is assigned to this pod. As
// in the kubelet, anything that is assigned before the pod is rejected stays assigned.
type attempt struct {
	*Kubelet
	pod  *Pod
	free pool
	held assignments
	// noPlugins is set if the kubelet has just started, and no device plugin has registered yet.
	noPlugins bool

	tookFromPool bool // the attempt has made a new assignment
	// deviceSources are the NUMA nodes of the devices among which a plugin chooses, by container.
	deviceSources map[string]mask
	// Later containers of the pod may reuse these resources of its init containers.
	reusableCPUs    cpuset.CPUSet
	reusableMemory  map[mask]amounts
	reusableDevices devicesByResource
}

// alignment returns the NUMA affinity that the topology manager has chosen for a new assignment. It is a function so
// that it is computed on demand: most pods need no new assignment after a restart.
type alignment func() affinity

// admit simulates the topology, device, CPU and memory managers for the pod. It moves what they assign from a.free to
// a.held, and returns the first rejection, or nil.
//
// In pod scope, all containers share one NUMA affinity. If the managers also handle the pod's pod-level resources, only
// CPUs and memory are assigned, and to the pod as a whole. The last check is the kubelet's refusal of pod-level
// resources while their feature gate is off.
func (a *attempt) admit() *Rejection {
	var aligned alignment
	var r *Rejection
	if a.podScope {
		aligned, r = a.alignTopology((*attempt).podHints)
		if r != nil {
			a.blameEmptyStatus(r)
			return r
		}
		if a.managesPodLevel() {
			if r := a.assignPodCPUs(aligned); r != nil {
				return r
			}
			return a.assignPodMemory(aligned)
		}
	}
	for _, c := range a.pod.containers {
		if !a.podScope {
			aligned, r = a.alignTopology(func(a *attempt) []hints { return a.containerHints(c) })
		}
		if r == nil {
			r = a.assignResources(c, aligned)
		}
		if r != nil {
			r.Container = c.name
			return r
		}
	}
	if a.pod.podLevel != nil && a.skipsPodLevel && !a.podLevelGate {
		return &Rejection{Cause: PodLevelOff, Reason: "PodLevelResourcesNotSupported", Detail: "feature gate PodLevelResources is off"}
	}
	return nil
}

// assignResources gives a container its devices, CPUs and memory, in the kubelet's order. It returns the first rejection,
// or nil.
func (a *attempt) assignResources(c container, aligned alignment) *Rejection {
	if r := a.assignDevices(c, aligned); r != nil {
		return r
	}
	if r := a.assignCPUs(c, aligned); r != nil {
		return r
	}
	return a.assignMemory(c, aligned)
}

// blameEmptyStatus changes the cause of a pod-scope rejection to EmptyStatus if that is the real reason. Some releases
// read a container's request from the pod's status. If the status has no request, they read zero, even for a container
// that has exclusive CPUs.
func (a *attempt) blameEmptyStatus(r *Rejection) {
	for _, c := range a.pod.containers {
		if c.readsAsZero && !a.held.cpus[c.name].IsEmpty() && a.podCPUCount() > 0 {
			r.Cause = EmptyStatus
			r.Detail = "this kubelet release reads the request of container " + c.name + " as zero, although the container has exclusive CPUs"
			return
		}
	}
}

// leavesUnpinned reports whether an admitted container ends up without the exclusive CPUs or the memory that it
// requests, because the kubelet takes its request from a pod status that has none.
func (a *attempt) leavesUnpinned(c container) bool {
	if !c.readsAsZero || !a.getsExclusive(c) {
		return false
	}
	lacksCPUs := a.staticCPUs && c.requests.wholeCPUs() > 0 && a.held.cpus[c.name].IsEmpty()
	lacksMemory := a.staticMemory && len(a.held.memory[c.name].sizes) == 0
	return lacksCPUs || lacksMemory
}

// containerHints returns the topology hints of the device, CPU and memory managers for one container.
func (a *attempt) containerHints(c container) []hints {
	return slices.Concat(a.deviceHints(c.requests, a.held.devices[c.name]), a.containerCPUHints(c), a.containerMemoryHints(c))
}

// podHints returns the topology hints of the device, CPU and memory managers for the pod as a whole.
func (a *attempt) podHints() []hints {
	return slices.Concat(a.podDeviceHints(), a.podCPUHints(), a.podMemoryHints())
}

// alignTopology simulates how the topology manager chooses NUMA nodes. gather returns the resource managers' hints,
// which say on which nodes each resource fits.
//
// It returns a rejection if the policy accepts no set of nodes. Otherwise it returns a function that yields the chosen
// nodes. That is a function so that the choice can be put off, because most pods need no new assignment after a
// restart.
func (a *attempt) alignTopology(gather func(*attempt) []hints) (alignment, *Rejection) {
	if a.policy == noPolicy {
		return func() affinity { return affinity{} }, nil
	}
	var chosen affinity
	merged := false
	// best-effort admits whatever the hints are, so its merge can wait until an affinity is needed.
	if a.policy != bestEffort {
		all := gather(a)
		var admitted bool
		chosen, admitted = a.mergeHints(all)
		if !admitted {
			return nil, a.rejectMisaligned(all)
		}
		merged = true
	}
	before := *a // hints do not see the assignments that follow
	return func() affinity {
		if a.scoresHints {
			a.giveUp(errors.New("ckpt does not simulate the topology manager option numa-allocation-strategy"))
		}
		if !merged {
			chosen, merged = a.mergeHints(gather(&before)) // best-effort always admits, so merged becomes true
		}
		return chosen
	}, nil
}

// managesPodLevel reports whether the CPU and memory managers take the pod's pod-level resources (spec.resources) into
// account. The pod must have such resources, and feature gate PodLevelResourceManagers must be on.
func (a *attempt) managesPodLevel() bool { return a.pod.podLevel != nil && a.podManagersGate }

// isManaged reports whether the CPU and memory managers assign anything to the pod: it is
// Guaranteed, and they do not skip it for having pod-level resources.
func (a *attempt) isManaged() bool {
	skipped := a.pod.podLevel != nil && a.skipsPodLevel && !a.podManagersGate
	return a.pod.guaranteed && !skipped
}

// getsExclusive reports whether the CPU and memory managers assign exclusive resources to the container.
// Where they manage pod-level resources, the container must also be Guaranteed by its own requests.
func (a *attempt) getsExclusive(c container) bool {
	return a.isManaged() && (c.guaranteed || !a.managesPodLevel())
}

// exhaustsSharedPool reports whether a pod's exclusive containers use up one of its pod-level resources, given in
// total, and so leave nothing for a container that has to share the rest. exclusiveNeed returns what a container gets
// exclusively, and nothing for one that shares.
func (a *attempt) exhaustsSharedPool(total amounts, exclusiveNeed func(container) amounts) bool {
	used := amounts{}
	anyShares := false
	exhausted := func() bool {
		return slices.ContainsFunc(total.sortedNames(), func(name kubelet.ResourceName) bool { return used[name] >= total[name] })
	}
	for _, c := range a.pod.containers {
		need := exclusiveNeed(c)
		shares := len(need) == 0
		switch {
		case c.role != inventory.Init:
			used.add(need)
			anyShares = anyShares || shares
		case shares && exhausted(): // an init container runs beside only the sidecars before it
			return true
		}
	}
	return anyShares && exhausted()
}
