package admission

import (
	"errors"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// pool is the CPUs, memory and devices that are assigned to no pod. Its maps and slices are replaced, never changed, so
// a copy of it is independent.
type pool struct {
	cpus    freeCPUs
	memory  freeMemory
	devices devicesByResource
}

// assignments is the CPUs, memory and devices of one pod, by container name. A pod-level assignment has the key
// [holdings.WholePod].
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
	pod     *Pod
	free    pool
	held    assignments
	plugins pluginCase

	madeNewAssignment bool // the attempt has made a new assignment
	// possibleDeviceNodes are the NUMA nodes of the devices among which a plugin chooses, by container.
	possibleDeviceNodes map[string]mask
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
// CPUs and memory are assigned, and to the pod as a whole. The kubelet's device manager assigns nothing to a whole pod.
func (a *attempt) admit() *Rejection {
	var podAlignment alignment // set only in pod scope
	if a.podScope {
		var rejection *Rejection
		podAlignment, rejection = a.alignTopology((*attempt).podHints)
		if rejection != nil {
			a.blameEmptyStatus(rejection)
			return rejection
		}
		if a.managesPodLevel() {
			if rejection := a.assignPodCPUs(podAlignment); rejection != nil {
				return rejection
			}
			return a.assignPodMemory(podAlignment)
		}
	}
	for _, c := range a.pod.containers {
		if rejection := a.admitContainer(c, podAlignment); rejection != nil {
			rejection.Container = c.name
			return rejection
		}
	}
	// After the managers have run, the kubelet refuses a pod with pod-level resources if feature gate PodLevelResources is off.
	if a.pod.podLevel != nil && a.checksPodLevelGate && !a.podLevelGate {
		return &Rejection{Cause: PodLevelOff, Reason: "PodLevelResourcesNotSupported", Detail: "feature gate PodLevelResources is off"}
	}
	return nil
}

// admitContainer gives a container its devices, CPUs and memory, in the kubelet's order. It returns the first rejection,
// or nil. In pod scope, podAlignment yields the NUMA nodes to use. In container scope, they are chosen here.
func (a *attempt) admitContainer(c container, podAlignment alignment) *Rejection {
	aligned := podAlignment
	if !a.podScope {
		var r *Rejection
		aligned, r = a.alignTopology(func(a *attempt) []hints { return a.containerHints(c) })
		if r != nil {
			return r
		}
	}
	if r := a.assignDevices(c, aligned); r != nil {
		return r
	}
	if r := a.assignCPUs(c, aligned); r != nil {
		return r
	}
	return a.assignMemory(c, aligned)
}

// blameEmptyStatus changes the cause of a pod-scope rejection to EmptyStatus if that is the real reason.
//
// Some releases read a container's request from the pod's status, and read zero if the status has none. If the container
// has exclusive CPUs, their number then differs from its request. The CPU manager therefore offers no topology hint for
// the pod, and the rejection looks like a failure to align resources.
func (a *attempt) blameEmptyStatus(r *Rejection) {
	for _, c := range a.pod.containers {
		hasExclusiveCPUs := !a.held.cpus[c.name].IsEmpty()
		// The CPU manager compares the numbers only if the pod as a whole still needs exclusive CPUs.
		if c.requestsReadAsZero && hasExclusiveCPUs && a.podCPUCount() > 0 {
			r.Cause = EmptyStatus
			r.Detail = "this kubelet release reads the request of container " + c.name +
				" as zero, although the container has exclusive CPUs"
			return
		}
	}
}

// leavesUnpinned reports whether an admitted container ends up without the exclusive CPUs or the memory that it
// requests, because the kubelet takes its request from a pod status that has none.
func (a *attempt) leavesUnpinned(c container) bool {
	if !c.requestsReadAsZero || !a.getsExclusive(c) {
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

// alignTopology simulates how the topology manager chooses NUMA nodes. gatherHints returns the resource managers' hints,
// which say on which nodes each resource fits.
//
// It returns a rejection if the policy accepts no set of nodes. Otherwise it returns a function that yields the chosen
// nodes. Most pods need no new assignment after a restart, and never call that function.
func (a *attempt) alignTopology(gatherHints func(*attempt) []hints) (alignment, *Rejection) {
	switch a.policy {
	case noPolicy:
		return func() affinity { return affinity{} }, nil
	case bestEffort:
		return a.alignLater(gatherHints), nil
	}
	all := gatherHints(a)
	chosen, admitted := a.mergeHints(all)
	if !admitted {
		return nil, a.rejectMisaligned(all)
	}
	return func() affinity {
		a.giveUpIfStrategyChooses()
		return chosen
	}, nil
}

// alignLater returns a function that chooses NUMA nodes for the best-effort policy when it is first called. That policy
// admits a pod whatever its topology hints are, so the expensive choice can wait until a new assignment needs it.
func (a *attempt) alignLater(gatherHints func(*attempt) []hints) alignment {
	// The choice must not see the assignments that are made in the meantime. A shallow copy is enough, because an attempt
	// replaces its maps and slices with new ones, and never changes them in place.
	snapshot := *a
	var chosen affinity
	isChosen := false
	return func() affinity {
		a.giveUpIfStrategyChooses()
		if !isChosen {
			chosen, _ = a.mergeHints(gatherHints(&snapshot))
			isChosen = true
		}
		return chosen
	}
}

// giveUpIfStrategyChooses makes the answer unknown if the topology manager option numa-allocation-strategy is in use. The
// option affects which NUMA nodes are chosen, so call this whenever an assignment depends on that choice.
func (k *Kubelet) giveUpIfStrategyChooses() {
	if k.hasAllocationStrategy {
		k.giveUp(errors.New("ckpt does not simulate the topology manager option numa-allocation-strategy"))
	}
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

// getsExclusive reports whether the CPU and memory managers assign exclusive resources to the container. Normally they do
// so for every container of a Guaranteed pod that they do not skip. If they manage the pod's pod-level resources, the
// container's own requests and limits must also qualify as Guaranteed.
func (a *attempt) getsExclusive(c container) bool {
	return a.isManaged() && (c.guaranteed || !a.managesPodLevel())
}

// exhaustsSharedPool reports whether a container that shares its pod's resources would get nothing, because the pod's
// exclusive containers use up one of the pod-level resources in total. exclusiveNeed returns what a container gets
// exclusively, which is empty for a container that shares.
func (a *attempt) exhaustsSharedPool(total amounts, exclusiveNeed func(container) amounts) bool {
	used := amounts{} // by the sidecars and app containers so far
	anyShares := false
	for _, c := range a.pod.containers {
		need := exclusiveNeed(c)
		shares := len(need) == 0
		if c.role == inventory.Init {
			// An init container runs beside only the sidecars before it.
			if shares && used.usesUpAnyOf(total) {
				return true
			}
			continue
		}
		used.add(need)
		anyShares = anyShares || shares
	}
	return anyShares && used.usesUpAnyOf(total)
}
