package holdings

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// findSharedSets records the distinct cpusets of the running containers that cannot have exclusive CPUs, because their
// pod is not Guaranteed or they request no whole CPUs. These cpusets show where the shared pool is.
func (inf *Inferred) findSharedSets(guaranteed, others []running.Pod) {
	for i, pod := range slices.Concat(guaranteed, others) {
		isGuaranteed := i < len(guaranteed)
		for _, ctr := range pod.Containers {
			// Asked is the container's CPU request if that is a whole number, and 0 otherwise.
			mayBeExclusive := isGuaranteed && ctr.Asked != 0
			if ctr.Runs && !ctr.Sandboxed && !mayBeExclusive && !inf.isKnownSharedSet(ctr.CPUs) {
				inf.sharedSets = append(inf.sharedSets, ctr.CPUs)
			}
		}
	}
}

// isKnownSharedSet reports whether cpus equals the cpuset of a container that is known to run in the shared pool.
func (inf *Inferred) isKnownSharedSet(cpus cpuset.CPUSet) bool {
	return slices.ContainsFunc(inf.sharedSets, cpus.Equals)
}

// isAssignable reports whether a kubelet could assign cpus exclusively to a container that requests asked CPUs. The
// number must match, and all of them must be online and not reserved.
func (inf *Inferred) isAssignable(cpus cpuset.CPUSet, asked int) bool {
	// inf.CPUs is the shared pool of a node without pods, so it has no offline CPUs.
	return cpus.Size() == asked && cpus.IsSubsetOf(inf.CPUs) && cpus.Intersection(inf.Reserved).IsEmpty()
}

// addRunning adds an assignment for each running container of the Guaranteed pods, with its memory and the exclusive CPUs
// that its cgroup shows. admitted is the content of allocated_pods_state. inFlux tells whether a kubelet may be starting or
// removing a container.
//
// If a cpuset may be either exclusive or the shared pool, the container gets an ambiguity about its CPUs, and an assignment
// with only its memory. Containers that claim the same CPU get an ambiguity about both, and no assignment.
func (inf *Inferred) addRunning(pods []running.Pod, admitted map[string]kubelet.PodResources, inFlux func(string, running.Container) bool) {
	unassignable := map[int]running.Container{} // by index in inf.Assignments
	owners := map[int]Assignment{}              // by CPU
	for _, pod := range pods {
		for _, ctr := range pod.Containers {
			if !ctr.Runs {
				continue
			}
			a := Assignment{Pod: pod.UID, Container: ctr.Name, Runs: true, Source: "cgroup"}
			if ctr.Sandboxed {
				a.Source = "runtime record"
			}
			a.Memory = Blocks(ctr)
			a.InFlux = inFlux(pod.UID, ctr)
			switch {
			case ctr.Asked == 0: // it requests no whole CPUs, so it runs in the shared pool
			case !inf.isAssignable(ctr.CPUs, ctr.Asked), inf.seemsSkippedForPodLevel(ctr, admitted[pod.UID]):
				indexOnceAppended := len(inf.Assignments)
				unassignable[indexOnceAppended] = ctr
			case inf.mayBeStrictSharedPool(ctr):
				inf.addCPUAmbiguity(a, mayBePoolFormat, ctr.CPUs)
			default:
				a.CPUs = ctr.CPUs
			}
			inf.claimCPUs(a, owners)
			inf.Assignments = append(inf.Assignments, a)
		}
	}
	inf.unassigned = inf.unassigned.Difference(cpuset.New(sorted.Keys(owners)...))
	// These cpusets may be the shared pool, which can be recognised only now that the unassigned CPUs are known.
	for i, ctr := range sorted.All(unassignable) {
		inf.resolveUnassignable(&inf.Assignments[i], ctr)
	}
	inf.Assignments = slices.DeleteFunc(inf.Assignments, inf.isWhollyAmbiguous) // those that claim the same CPU
}

// mayBeStrictSharedPool reports whether a cpuset that looks like an exclusive assignment may be the shared pool
// instead. For example, a container that requests 2 CPUs runs on CPUs 2-3, and so does a BestEffort container.
//
// That can happen only with strict-cpu-reservation. Without that option the shared pool includes the reserved CPUs, so
// it never looks like an exclusive assignment.
func (inf *Inferred) mayBeStrictSharedPool(ctr running.Container) bool {
	isProvenExclusive := ctr.NoQuota // a kubelet removes the CPU quota of a container with exclusive CPUs
	return inf.isStrict() && !isProvenExclusive && inf.isKnownSharedSet(ctr.CPUs)
}

// isStrict reports whether strict-cpu-reservation keeps the reserved CPUs out of the shared pool.
func (inf *Inferred) isStrict() bool { return !inf.Reserved.IsSubsetOf(inf.CPUs) }

// seemsSkippedForPodLevel reports whether a container's cpuset may be a strict shared pool, because the static policy
// skips the container for its pod's pod-level resources. admitted is the pod's entry in allocated_pods_state.
//
// Such a container can seem to request whole CPUs even if it has no request, because it gets the CPU shares of its pod.
func (inf *Inferred) seemsSkippedForPodLevel(ctr running.Container, admitted kubelet.PodResources) bool {
	own, isListed := admitted.ContainerResources[ctr.Name]
	qualifies := inf.podLevelCPUs && (!isListed || FirstNonGuaranteedResource(own) == "")
	poolIsElsewhere := len(inf.sharedSets) > 0 && !inf.isKnownSharedSet(ctr.CPUs)
	return inf.isStrict() && showsPodLevel(admitted) && !qualifies && !ctr.NoQuota && !poolIsElsewhere
}

// claimCPUs records a as the owner of each of its CPUs. If a CPU has an owner already, both containers get an ambiguity.
func (inf *Inferred) claimCPUs(a Assignment, owners map[int]Assignment) {
	for _, cpu := range a.CPUs.List() {
		if other, taken := owners[cpu]; taken {
			why := fmt.Sprintf("CPU %d belongs to two containers", cpu)
			inf.addAmbiguity(a.Pod, a.Container, why)
			inf.addAmbiguity(other.Pod, other.Container, why)
		}
		owners[cpu] = a
	}
}

// isWhollyAmbiguous reports whether the container of an assignment has an ambiguity about both its CPUs and its memory.
func (inf *Inferred) isWhollyAmbiguous(a Assignment) bool {
	return slices.ContainsFunc(inf.Ambiguities, func(doubt Ambiguity) bool {
		concernsBothFiles := doubt.onlyFile == ""
		return concernsBothFiles && doubt.Pod == a.Pod && doubt.Container == a.Container
	})
}

const mayBePoolFormat = "runs on CPUs %s, which may be its exclusive CPUs or the shared pool"

// resolveUnassignable handles a running container that requests whole CPUs, but has a cpuset that no kubelet would
// assign to it now. The size is wrong, a CPU is reserved or offline, or the policy skips the container. There are three outcomes:
//   - The CPUs are still exclusively the container's, for example after a change of the reservation. They are stored in a.
//   - The CPUs are the shared pool, perhaps an outdated one, for example because the CPU manager skipped the pod.
//     Nothing is recorded.
//   - The evidence does not decide between these two. An ambiguity is recorded.
func (inf *Inferred) resolveUnassignable(a *Assignment, ctr running.Container) {
	const otherSize = "runs on CPUs %s, but its CPU request is %d"
	hasRequestedSize := ctr.CPUs.Size() == ctr.Asked
	// Under the policy none, no container gets exclusive CPUs, so a cpuset of another size is the shared pool.
	policyIsNone := inf.CPUs.IsEmpty() // only the static policy has CPUs to assign
	if policyIsNone && !hasRequestedSize {
		return
	}
	if ctr.CPUs.IsEmpty() {
		// An empty cpuset stands for all CPUs. It counts as the shared pool only if a container that is known to be shared
		// has an empty cpuset too, and this container was created with an empty one.
		isSharedPool := inf.isKnownSharedSet(ctr.CPUs) && ctr.InitialCPUs.IsEmpty()
		if !isSharedPool {
			inf.addCPUAmbiguity(*a, "has no cpuset in its cgroup")
		}
		return
	}
	isSharedPool := inf.runsInSharedPool(ctr)
	createdExclusive := inf.isAssignable(ctr.InitialCPUs, ctr.Asked)
	switch {
	case !hasRequestedSize && !isSharedPool: // for example, a plugin of the runtime has added a CPU to the assignment
		inf.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
		inf.Ambiguities[len(inf.Ambiguities)-1].OutsidePool = !a.InFlux
	case !hasRequestedSize && createdExclusive: // it has been moved to the shared pool, but may still have its assignment
		inf.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	case !hasRequestedSize, ctr.CPUs.Equals(inf.unassigned), inf.isKnownSharedSet(ctr.CPUs): // it runs in the shared pool
	case inf.mayBeUnseenSharedPool(ctr):
		inf.addCPUAmbiguity(*a, mayBePoolFormat, ctr.CPUs)
	default: // some of its CPUs have been reserved, or have gone offline, since it got them
		a.CPUs = ctr.CPUs
	}
}

// runsInSharedPool reports whether a container's cpuset is the shared pool. The set may include the exclusive CPUs of other
// containers, because the kubelet takes some seconds to move a container off those.
func (inf *Inferred) runsInSharedPool(ctr running.Container) bool {
	notExclusive := ctr.CPUs.Intersection(inf.unassigned)
	if inf.isKnownSharedSet(ctr.CPUs) {
		return true
	}
	if pool := inf.certainlyShared(); !pool.IsEmpty() {
		return notExclusive.Equals(pool)
	}
	// No other container shows the pool, which can lack CPUs that ended init containers keep. A reserved CPU is a sign of the
	// pool, unless the other CPUs are just as many as the container requests.
	unreserved := ctr.CPUs.Difference(inf.Reserved)
	hasReservedCPU := unreserved.Size() < ctr.CPUs.Size()
	return notExclusive.Equals(inf.unassigned) || (hasReservedCPU && unreserved.Size() != ctr.Asked)
}

// mayBeUnseenSharedPool reports whether a container's cpuset may be the shared pool, when no other container shows
// where that pool is. The sign is that it includes all reserved CPUs. With strict-cpu-reservation, it includes none.
func (inf *Inferred) mayBeUnseenSharedPool(ctr running.Container) bool {
	hasAllReserved := !inf.Reserved.IsEmpty() && inf.Reserved.IsSubsetOf(ctr.CPUs)
	isProvenExclusive := ctr.NoQuota // a kubelet removes the CPU quota of a container with exclusive CPUs
	mayBeStrictPool := inf.isStrict() && ctr.CPUs.IsSubsetOf(inf.unassigned)
	return (hasAllReserved || mayBeStrictPool) && len(inf.sharedSets) == 0 && !isProvenExclusive
}

// addCPUAmbiguity records why the CPUs of the container of an assignment are unknown. The formatted text continues the
// sentence "container NAME …". The container's memory is not affected.
func (inf *Inferred) addCPUAmbiguity(a Assignment, format string, args ...any) {
	why := fmt.Sprintf("container %q ", a.Container) + fmt.Sprintf(format, args...)
	inf.Ambiguities = append(inf.Ambiguities, Ambiguity{Pod: a.Pod, Container: a.Container, Why: why, onlyFile: kubelet.CPU})
}

// certainlyShared returns the CPUs that are certainly in the shared pool: those that all containers without exclusive
// CPUs have in common. Their cpusets can differ, because the kubelet updates them one by one when the pool changes.
//
// A cpuset is skipped if it is empty, which stands for all CPUs, or if it is outdated. The result is empty if no cpuset
// remains, or if the remaining ones have no CPU in common.
func (inf *Inferred) certainlyShared() (common cpuset.CPUSet) {
	isFirst := true
	for _, set := range inf.sharedSets {
		isOutdated := !set.IsSubsetOf(inf.unassigned) // it overlaps the exclusive CPUs of a container
		if set.IsEmpty() || isOutdated {
			continue
		}
		if isFirst {
			common, isFirst = set, false
		} else {
			common = common.Intersection(set)
		}
	}
	return common
}

// Stranded returns the unreserved CPUs that are neither in the shared pool nor assigned to a known container. It
// returns an empty set if no container shows where the shared pool is.
func (inf *Inferred) Stranded() cpuset.CPUSet {
	shared := inf.certainlyShared()
	if shared.IsEmpty() {
		return shared
	}
	return inf.unassigned.Difference(shared).Difference(inf.Reserved)
}

// addEnded adds assignments for the ended containers of Guaranteed pods, such as completed init containers. Without an
// entry, a kubelet would allocate anew for such a container, and reject its pod if nothing is free. admitted is the
// content of allocated_pods_state.
//
// Each container gets the CPUs that it had and, if it will run again, its memory. If it can have neither those CPUs
// nor a substitute, an ambiguity is recorded instead.
func (inf *Inferred) addEnded(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	shared := inf.certainlyShared()
	cpusByPod := map[string]cpuset.CPUSet{}
	for _, a := range inf.Assignments {
		cpusByPod[a.Pod] = cpusByPod[a.Pod].Union(a.CPUs)
	}
	for _, pod := range pods {
		podCPUs := cpusByPod[pod.UID]
		for _, ctr := range pod.Containers {
			if ctr.Runs {
				continue
			}
			a := inf.inferEnded(pod, ctr, admitted[pod.UID], podCPUs)
			if whyNot := inf.keepOrMoveEndedCPUs(&a, podCPUs, shared); whyNot != "" {
				inf.addCPUAmbiguity(a, "has ended, and %s", whyNot)
				a.CPUs = cpuset.New()
			}
			if !a.CPUs.IsSubsetOf(podCPUs) { // the pod gains CPUs, which no later pod can have
				inf.unassigned = inf.unassigned.Difference(a.CPUs)
				podCPUs = podCPUs.Union(a.CPUs)
			}
			if !a.CPUs.IsEmpty() || a.Memory != nil {
				inf.Assignments = append(inf.Assignments, a)
			}
		}
	}
}

// inferEnded returns the assignment that an ended container had, normally from the runtime's record of it. admitted is
// the pod's entry in allocated_pods_state, and podCPUs are the exclusive CPUs of the pod's other containers.
//
// The assignment is empty if the container needs no entry. It is also empty if it is unknown, and then an ambiguity is
// recorded.
func (inf *Inferred) inferEnded(pod running.Pod, ctr running.Container, admitted kubelet.PodResources, podCPUs cpuset.CPUSet) Assignment {
	// If another container of the pod runs, an init container is taken to have completed, and will not run again.
	anotherRuns := slices.ContainsFunc(pod.Containers, func(other running.Container) bool { return other.Runs })
	initCompleted := isUnlistedInit(ctr.Name, admitted) && anotherRuns
	a := Assignment{Pod: pod.UID, Container: ctr.Name, Source: "runtime record", Restarts: ctr.Crashes && !initCompleted}
	if runtimeHasRecord := ctr.Memory != nil; !runtimeHasRecord { // only the container's name is known
		return inf.inferEndedWithoutRecord(a, admitted, podCPUs)
	}
	wasExclusive := ctr.CPUs.Size() == ctr.Asked && ctr.CPUs.Intersection(inf.Reserved).IsEmpty() && !inf.seemsSkippedForPodLevel(ctr, admitted)
	mayHaveAssignment := ctr.Asked > 0 && !ctr.CPUs.IsEmpty() && !inf.CPUs.IsEmpty()
	if wasExclusive {
		a.CPUs = ctr.CPUs
	} else if a.Restarts && mayHaveAssignment && !inf.runsInSharedPool(ctr) {
		inf.addCPUAmbiguity(a, "is waiting to restart, and ran on CPUs %s, which are neither an assignment nor the shared pool", ctr.CPUs)
	}
	if a.Restarts { // otherwise it is normally a completed init container, whose memory has been reused or released
		a.Memory = Blocks(ctr)
	}
	return a
}

// isUnlistedInit reports whether a container is an init container, judging by its absence from admitted, its pod's entry in
// allocated_pods_state. Up to 1.35, that file omits init containers.
func isUnlistedInit(container string, admitted kubelet.PodResources) bool {
	_, listed := admitted.ContainerResources[container]
	return admitted.ContainerResources != nil && !listed
}

// inferEndedWithoutRecord fills in the CPUs of an ended container that the runtime has forgotten, and returns the result. a is
// the container's empty assignment, and admitted is the pod's entry in allocated_pods_state.
//
// The CPUs that the container had are unknown. For a completed init container that does not matter: it will not run again, and
// needs an entry only so that the kubelet assigns it no new CPUs. It gets podCPUs, the exclusive CPUs of the pod's other containers.
// Any other container gets no CPUs. An ambiguity is recorded if it is waiting to restart, or may have had exclusive CPUs.
func (inf *Inferred) inferEndedWithoutRecord(a Assignment, admitted kubelet.PodResources, podCPUs cpuset.CPUSet) Assignment {
	resources, listed := admitted.ContainerResources[a.Container]
	const needsLimit = true // a request counts only if it has an equal limit
	requested := WholeCPUs(resources, needsLimit)
	ranInSharedPool := listed && requested == 0
	if a.Restarts {
		doubt := Ambiguity{Pod: a.Pod, Container: a.Container}
		doubt.Why = fmt.Sprintf("container %q is waiting to restart, and the runtime has no record of its CPUs and memory", a.Container)
		if ranInSharedPool {
			doubt.onlyFile = kubelet.Memory
		}
		inf.Ambiguities = append(inf.Ambiguities, doubt)
		return a
	}
	if ranInSharedPool {
		return a
	}
	wasInitContainer := isUnlistedInit(a.Container, admitted) || inf.wereReusedByPod(requested, podCPUs)
	if wasInitContainer {
		a.CPUs, a.Source = podCPUs, "container of the same pod"
	} else {
		inf.addCPUAmbiguity(a, "has ended, and the runtime has no record of its CPUs")
	}
	return a
}

// wereReusedByPod reports whether later containers of a pod must have reused the CPUs of an ended container. The kubelet
// reuses only the CPUs of an init container. count is the number of CPUs that the ended container had, and podCPUs are the
// exclusive CPUs of the pod's other containers.
//
// CPUs that were not reused are unassigned now. So they must have been reused if fewer than count CPUs are unassigned.
func (inf *Inferred) wereReusedByPod(count int, podCPUs cpuset.CPUSet) bool {
	unassigned := inf.unassigned.Difference(inf.Reserved).Size()
	return count > unassigned && !podCPUs.IsEmpty()
}

// keepOrMoveEndedCPUs checks that a rebuilt state file can still give an ended container the CPUs that it had, a.CPUs.
// It returns "" if the container can have an entry, and otherwise the reason why not.
//
// The container keeps its CPUs if they are online and nothing outside its pod uses them. Otherwise, if the container
// will not run again, a.CPUs is replaced with some CPUs of its own pod.
//
// podCPUs are the exclusive CPUs of the pod's other containers, and shared are CPUs that are known to be in the shared
// pool.
func (inf *Inferred) keepOrMoveEndedCPUs(a *Assignment, podCPUs, shared cpuset.CPUSet) (whyNot string) {
	outsidePod := a.CPUs.Difference(podCPUs) // containers of one pod may have the same CPUs
	whyNot = inf.whyUnavailable(outsidePod, shared)
	if whyNot == "" {
		return "" // the container keeps its CPUs
	}
	// A container that will not run again needs no particular CPUs. The topology manager only wants an entry of the
	// requested size, so take that many from the pod's own.
	count := a.CPUs.Size()
	if a.Restarts || podCPUs.Size() < count {
		return whyNot
	}
	a.CPUs = cpuset.New(podCPUs.List()[:count]...)
	a.Source = "container of the same pod"
	return ""
}

// whyUnavailable returns the reason why an ended container cannot get its former CPUs back. It returns "" if all of
// them are online, and no container uses them.
func (inf *Inferred) whyUnavailable(cpus, shared cpuset.CPUSet) string {
	policyIsNone := inf.CPUs.IsEmpty()
	missing := cpus.Difference(inf.CPUs)
	switch {
	case !missing.IsEmpty() && policyIsNone:
		return "the current CPU manager policy assigns no exclusive CPUs"
	case !missing.IsEmpty():
		return fmt.Sprintf("its CPU %d is offline", missing.List()[0])
	case !cpus.IsSubsetOf(inf.unassigned):
		return "another pod has its CPUs now"
	case !cpus.Intersection(shared).IsEmpty():
		return "its CPUs are in the shared pool now"
	}
	return ""
}
