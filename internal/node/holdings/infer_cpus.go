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
func (c *Inferred) findSharedSets(guaranteed, others []running.Pod) {
	for i, pod := range slices.Concat(guaranteed, others) {
		for _, ctr := range pod.Containers {
			mayBeExclusive := i < len(guaranteed) && ctr.Asked != 0
			if ctr.Runs && !mayBeExclusive && !c.isKnownSharedSet(ctr.CPUs) {
				c.shared = append(c.shared, ctr.CPUs)
			}
		}
	}
}

// isKnownSharedSet reports whether cpus equals the cpuset of a container that is known to run in the shared pool.
func (c *Inferred) isKnownSharedSet(cpus cpuset.CPUSet) bool {
	return slices.ContainsFunc(c.shared, cpus.Equals)
}

// isAssignable reports whether a kubelet could assign cpus exclusively to a container that requests asked CPUs. The
// number must match, and all of them must be online and not reserved.
func (c *Inferred) isAssignable(cpus cpuset.CPUSet, asked int) bool {
	return cpus.Size() == asked && cpus.IsSubsetOf(c.CPUs) && cpus.Intersection(c.Reserved).IsEmpty()
}

// addRunning adds an assignment for each running container of the Guaranteed pods, with the exclusive CPUs that its
// cgroup shows. inFlux tells whether a kubelet may be starting or removing a container.
//
// It records an ambiguity if a cpuset may be either exclusive or the shared pool. Containers that claim the same CPU
// get an ambiguity and no assignment.
func (c *Inferred) addRunning(pods []running.Pod, inFlux func(pod string, ctr running.Container) bool) {
	unclear := map[int]running.Container{} // by index in c.Assignments; decided once all clear assignments are known
	owner := map[int]Assignment{}
	// With strict-cpu-reservation the shared pool lacks the reserved CPUs, so it can look like an assignment.
	strict := !c.Reserved.IsSubsetOf(c.CPUs)
	for _, pod := range pods {
		for _, ctr := range pod.Containers {
			if !ctr.Runs {
				continue
			}
			a := Assignment{Pod: pod.UID, Container: ctr.Name, Runs: true, Memory: Blocks(ctr), InFlux: inFlux(pod.UID, ctr), Source: "cgroup"}
			switch {
			case ctr.Asked == 0: // it runs in the shared pool
			case !c.isAssignable(ctr.CPUs, ctr.Asked):
				unclear[len(c.Assignments)] = ctr
			case strict && !ctr.NoQuota && c.isKnownSharedSet(ctr.CPUs): // NoQuota would show that the CPUs are exclusive
				c.addCPUAmbiguity(a, mayBePoolFormat, ctr.CPUs)
			default:
				a.CPUs = ctr.CPUs
			}
			for _, cpu := range a.CPUs.List() {
				if other, taken := owner[cpu]; taken {
					why := fmt.Sprintf("CPU %d belongs to two containers", cpu)
					c.addAmbiguity(pod.UID, ctr.Name, why)
					c.addAmbiguity(other.Pod, other.Container, why)
				}
				owner[cpu] = a
			}
			c.Assignments = append(c.Assignments, a)
		}
	}
	c.pool = c.pool.Difference(cpuset.New(sorted.Keys(owner)...))
	for i, ctr := range sorted.All(unclear) {
		c.resolveUnassignable(&c.Assignments[i], ctr)
	}
	// Drop the containers that have an ambiguity about both their CPUs and their memory.
	c.Assignments = slices.DeleteFunc(c.Assignments, func(a Assignment) bool {
		return slices.ContainsFunc(c.Ambiguities, func(d Ambiguity) bool { return d.only == "" && d.Pod == a.Pod && d.Container == a.Container })
	})
}

const mayBePoolFormat = "runs on CPUs %s, which may be its exclusive CPUs or the shared pool"

// resolveUnassignable handles a running container that requests whole CPUs, but has a cpuset that no kubelet would
// assign to it now. If the CPUs are still exclusively the container's, it puts them in the assignment. If they are the
// shared pool, it does nothing. If that is unclear, it records an ambiguity.
func (c *Inferred) resolveUnassignable(a *Assignment, ctr running.Container) {
	const otherSize = "runs on CPUs %s, but its CPU request is %d"
	hasRequestedSize := ctr.CPUs.Size() == ctr.Asked
	hasAllReserved := !c.Reserved.IsEmpty() && c.Reserved.IsSubsetOf(ctr.CPUs) // as the shared pool does
	switch {
	case c.CPUs.IsEmpty() && !hasRequestedSize: // policy none
	case ctr.CPUs.IsEmpty() && (!c.isKnownSharedSet(ctr.CPUs) || !ctr.InitialCPUs.IsEmpty()):
		// No cpuset means the shared pool only if a shared container has none either, and this one was created without one.
		c.addCPUAmbiguity(*a, "has no cpuset in its cgroup")
	case !hasRequestedSize && c.isAssignable(ctr.InitialCPUs, ctr.Asked): // it was created with exclusive CPUs
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	case ctr.CPUs.Equals(c.pool), c.isKnownSharedSet(ctr.CPUs): // it runs in the shared pool
	case hasRequestedSize && hasAllReserved && len(c.shared) == 0 && !ctr.NoQuota: // no other container shows the pool
		c.addCPUAmbiguity(*a, mayBePoolFormat, ctr.CPUs)
	case hasRequestedSize: // some of its CPUs have been reserved, or have gone offline, since
		a.CPUs = ctr.CPUs
	case ctr.CPUs.Intersection(c.Reserved).IsEmpty(), ctr.InitialCPUs.IsEmpty() && !ctr.CPUs.IsSubsetOf(c.pool):
		// This does not look like a shared pool: it has no reserved CPU, or it reaches outside the pool and the container's
		// first cpuset is not known. Any cpuset that matches no case counts as an outdated shared pool.
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	}
}

// addCPUAmbiguity records why a container's CPUs are unknown. Its memory is not affected.
func (c *Inferred) addCPUAmbiguity(of Assignment, format string, args ...any) {
	why := "container " + of.Container + " " + fmt.Sprintf(format, args...)
	c.Ambiguities = append(c.Ambiguities, Ambiguity{Pod: of.Pod, Container: of.Container, Why: why, only: kubelet.CPU})
}

// certainlyShared returns the CPUs that are certainly in the shared pool: those that the cpusets of all containers
// without exclusive CPUs have in common. It ignores a cpuset that is empty, or that overlaps exclusive CPUs and so is
// out of date. If no cpuset remains, the result is empty.
func (c *Inferred) certainlyShared() (cpus cpuset.CPUSet) {
	for _, set := range c.shared {
		switch {
		case set.IsEmpty(), !set.IsSubsetOf(c.pool):
		case cpus.IsEmpty():
			cpus = set
		default:
			cpus = cpus.Intersection(set)
		}
	}
	return cpus
}

// Stranded returns the unreserved CPUs that are neither in the shared pool nor assigned to a known container. It
// returns an empty set if no container shows where the shared pool is.
func (c *Inferred) Stranded() cpuset.CPUSet {
	shared := c.certainlyShared()
	if shared.IsEmpty() {
		return shared
	}
	return c.pool.Difference(shared).Difference(c.Reserved)
}

// addEnded adds assignments for the ended containers of Guaranteed pods: the CPUs that they had and, if they will run
// again, their memory. Without an entry, a kubelet would allocate anew for such a container, and reject its pod if
// nothing is free. CPUs that can no longer be used become an ambiguity. admitted is the content of
// allocated_pods_state.
func (c *Inferred) addEnded(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	shared := c.certainlyShared()
	ofPod := map[string]cpuset.CPUSet{}
	for _, a := range c.Assignments {
		ofPod[a.Pod] = ofPod[a.Pod].Union(a.CPUs)
	}
	for _, pod := range pods {
		podCPUs := ofPod[pod.UID]
		for _, ctr := range pod.Containers {
			if ctr.Runs {
				continue
			}
			a, ok := c.inferEnded(pod, ctr, admitted[pod.UID], podCPUs)
			if !ok {
				continue
			}
			if why := c.placeEndedCPUs(&a, podCPUs, shared); why != "" {
				c.addCPUAmbiguity(a, "has ended, and %s", why)
				a.CPUs = cpuset.New()
			}
			if !a.CPUs.IsSubsetOf(podCPUs) {
				c.pool = c.pool.Difference(a.CPUs)
				podCPUs = podCPUs.Union(a.CPUs)
			}
			if !a.CPUs.IsEmpty() || a.Memory != nil {
				c.Assignments = append(c.Assignments, a)
			}
		}
	}
}

// inferEnded returns the assignment that an ended container had, from the runtime's record. Without a record, a
// container that must have shared its CPUs with a later one, such as an init container, gets podCPUs. Those are the
// CPUs of the pod's other containers.
//
// The result is false if the container had no assignment, or if its assignment is unknown. In the second case, it
// records an ambiguity.
func (c *Inferred) inferEnded(pod running.Pod, ctr running.Container, admitted kubelet.PodResources, podCPUs cpuset.CPUSet) (Assignment, bool) {
	const needsLimit = true // a request counts only if it has an equal limit
	asked, listed := admitted.ContainerResources[ctr.Name]
	isInit := admitted.ContainerResources != nil && !listed // up to 1.35, allocated_pods_state omits init containers
	initCompleted := isInit && slices.ContainsFunc(pod.Containers, func(c running.Container) bool { return c.Runs })
	a := Assignment{Pod: pod.UID, Container: ctr.Name, Source: "runtime record", Restarts: ctr.Crashes && !initCompleted}
	switch {
	case ctr.Memory != nil: // the runtime still has a record of the container
		if ctr.CPUs.Size() == ctr.Asked && ctr.CPUs.Intersection(c.Reserved).IsEmpty() {
			a.CPUs = ctr.CPUs
		}
		if a.Restarts {
			a.Memory = Blocks(ctr)
		}
	case a.Restarts:
		c.addAmbiguity(pod.UID, ctr.Name, "container "+ctr.Name+" is waiting to restart, and the runtime has no record of its CPUs and memory")
		return a, false
	case listed && WholeCPUs(asked, needsLimit) == 0: // it ran in the shared pool
		return a, false
	case isInit, !podCPUs.IsEmpty() && WholeCPUs(asked, needsLimit) > c.pool.Difference(c.Reserved).Size():
		// A container that requests more CPUs than are unassigned must be an init container too: the CPUs of any other
		// container would not have been reused, and would still be unassigned.
		a.CPUs = podCPUs // any CPUs will do
		a.Source = "container of the same pod"
	default:
		c.addCPUAmbiguity(a, "has ended, and the runtime has no record of its CPUs")
		return a, false
	}
	return a, true
}

// placeEndedCPUs checks whether an ended container can keep the CPUs in its assignment, which may have been given away
// since. It returns the reason if not, and "" otherwise. podCPUs are the exclusive CPUs of its pod, and shared are CPUs
// that are known to be in the shared pool.
//
// If the container's CPUs are shared now and it will not run again, it gets the same number of podCPUs instead.
func (c *Inferred) placeEndedCPUs(a *Assignment, podCPUs, shared cpuset.CPUSet) (why string) {
	outsidePod := a.CPUs.Difference(podCPUs)
	switch {
	case !outsidePod.IsSubsetOf(c.CPUs) && c.CPUs.IsEmpty():
		return "the current CPU manager policy assigns no exclusive CPUs"
	case !outsidePod.IsSubsetOf(c.CPUs):
		return fmt.Sprintf("its CPU %d is offline", outsidePod.Difference(c.CPUs).List()[0])
	case !outsidePod.IsSubsetOf(c.pool):
		return "another pod has its CPUs now"
	case outsidePod.Intersection(shared).IsEmpty():
		return ""
	case a.Restarts || podCPUs.Size() < a.CPUs.Size():
		return "its CPUs are in the shared pool now"
	}
	// The topology manager wants an entry of the requested size.
	a.CPUs = cpuset.New(podCPUs.List()[:a.CPUs.Size()]...)
	a.Source = "container of the same pod"
	return ""
}
