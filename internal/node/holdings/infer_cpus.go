package holdings

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// findShared records in c.shared the distinct cpusets of running containers that cannot have exclusive CPUs, because
// their pod is not Guaranteed or they ask for no whole CPUs. They show where the shared pool is.
func (c *Inferred) findShared(guaranteed, others []running.Pod) {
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

// isAssignable reports whether a kubelet could assign cpus to a container that asks for so many: the number is right,
// and all are online and not reserved.
func (c *Inferred) isAssignable(cpus cpuset.CPUSet, asked int) bool {
	return cpus.Size() == asked && cpus.IsSubsetOf(c.CPUs) && cpus.Intersection(c.Reserved).IsEmpty()
}

// addRunning adds an assignment for each running container, from its cgroup, and takes its exclusive CPUs out of
// c.pool. A container that asks for whole CPUs may run in the shared pool all the same; where that cannot be told, it
// records an ambiguity. Containers that claim the same CPU get an ambiguity and no assignment.
func (c *Inferred) addRunning(pods []running.Pod, inFlux func(pod string, ctr running.Container) bool) {
	unclear := map[int]running.Container{} // by index in c.Assignments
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
			case strict && !ctr.NoQuota && c.isKnownSharedSet(ctr.CPUs):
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
	c.pool = c.pool.Difference(cpuset.New(sortedKeys(owner)...))
	for _, i := range sortedKeys(unclear) {
		c.resolveUnassignable(&c.Assignments[i], unclear[i])
	}
	c.Assignments = slices.DeleteFunc(c.Assignments, func(a Assignment) bool {
		return slices.ContainsFunc(c.Ambiguities, func(d Ambiguity) bool { return d.only == "" && d.Pod == a.Pod && d.Container == a.Container })
	})
}

const mayBePoolFormat = "runs on CPUs %s, which may be its own or the shared pool"

// resolveUnassignable handles a container that asks for whole CPUs, but whose cpuset no kubelet would assign to it
// now. It sets a.CPUs if they are still its own, leaves them empty if they are shared, or records an ambiguity.
func (c *Inferred) resolveUnassignable(a *Assignment, ctr running.Container) {
	const otherSize = "runs on CPUs %s, but asked for %d"
	sized := ctr.CPUs.Size() == ctr.Asked
	hasAllReserved := !c.Reserved.IsEmpty() && c.Reserved.IsSubsetOf(ctr.CPUs) // as the shared pool does
	switch {
	case c.CPUs.IsEmpty() && !sized: // policy none
	case ctr.CPUs.IsEmpty() && (!c.isKnownSharedSet(ctr.CPUs) || !ctr.InitialCPUs.IsEmpty()):
		c.addCPUAmbiguity(*a, "has no cpuset in its cgroup")
	case !sized && c.isAssignable(ctr.InitialCPUs, ctr.Asked): // it was pinned
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	case ctr.CPUs.Equals(c.pool), c.isKnownSharedSet(ctr.CPUs): // it runs in the shared pool
	case sized && hasAllReserved && len(c.shared) == 0 && !ctr.NoQuota: // no other container shows the pool
		c.addCPUAmbiguity(*a, mayBePoolFormat, ctr.CPUs)
	case sized: // some of its CPUs have been reserved, or have gone offline, since
		a.CPUs = ctr.CPUs
	case ctr.CPUs.Intersection(c.Reserved).IsEmpty(), ctr.InitialCPUs.IsEmpty() && !ctr.CPUs.IsSubsetOf(c.pool):
		// Any other cpuset has reserved CPUs, and passes for an outdated shared pool.
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	}
}

// addCPUAmbiguity records why a container's CPUs are unknown. Its memory is not affected.
func (c *Inferred) addCPUAmbiguity(of Assignment, format string, args ...any) {
	why := "container " + of.Container + " " + fmt.Sprintf(format, args...)
	c.Ambiguities = append(c.Ambiguities, Ambiguity{of.Pod, of.Container, why, kubelet.CPU})
}

// certainlyShared returns the CPUs that all known shared cpusets have in common; none if there is no such cpuset. One
// that overlaps exclusive CPUs is out of date, and is ignored.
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

// Stranded returns the unreserved CPUs that are not in the shared pool, although no known container has them. It
// returns none if no container shows where the shared pool is.
func (c *Inferred) Stranded() cpuset.CPUSet {
	shared := c.certainlyShared()
	if shared.IsEmpty() {
		return shared
	}
	return c.pool.Difference(shared).Difference(c.Reserved)
}

// addEnded adds assignments for containers that have ended: the CPUs that they had, which leave c.pool, and their
// memory if they will run again. CPUs that can no longer be used become an ambiguity. Without an entry, a kubelet
// would allocate other CPUs for such a container, and stop its pod if there are none.
func (c *Inferred) addEnded(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	shared, ofPod := c.certainlyShared(), map[string]cpuset.CPUSet{}
	for _, a := range c.Assignments {
		ofPod[a.Pod] = ofPod[a.Pod].Union(a.CPUs)
	}
	for _, pod := range pods {
		own := ofPod[pod.UID]
		for _, ctr := range pod.Containers {
			if ctr.Runs {
				continue
			}
			a, ok := c.inferEnded(pod, ctr, admitted[pod.UID], own)
			if !ok {
				continue
			}
			if why := c.placeEndedCPUs(&a, own, shared); why != "" {
				c.addCPUAmbiguity(a, "has ended, and %s", why)
				a.CPUs = cpuset.New()
			}
			if !a.CPUs.IsSubsetOf(own) {
				c.pool, own = c.pool.Difference(a.CPUs), own.Union(a.CPUs)
			}
			if !a.CPUs.IsEmpty() || a.Memory != nil {
				c.Assignments = append(c.Assignments, a)
			}
		}
	}
}

// inferEnded returns what an ended container had, by its runtime's record. Without a record, a container that can only
// have reused them gets own, the CPUs of its pod's other containers. It returns false if the container had nothing, or
// if that cannot be told, for which it records an ambiguity.
func (c *Inferred) inferEnded(pod running.Pod, ctr running.Container, admitted kubelet.PodResources, own cpuset.CPUSet) (Assignment, bool) {
	asked, listed := admitted.ContainerResources[ctr.Name]
	isInit := admitted.ContainerResources != nil && !listed // up to 1.35, they are not listed
	initCompleted := isInit && slices.ContainsFunc(pod.Containers, func(c running.Container) bool { return c.Runs })
	a := Assignment{Pod: pod.UID, Container: ctr.Name, Source: "runtime record", Restarts: ctr.Crashes && !initCompleted}
	switch {
	case ctr.Memory != nil: // its runtime knows it
		if ctr.CPUs.Size() == ctr.Asked && ctr.CPUs.Intersection(c.Reserved).IsEmpty() {
			a.CPUs = ctr.CPUs
		}
		if a.Restarts {
			a.Memory = Blocks(ctr)
		}
	case a.Restarts:
		c.addAmbiguity(pod.UID, ctr.Name, "container "+ctr.Name+" is between two starts, and no runtime record says what it had")
		return a, false
	case listed && WholeCPUs(asked, true) == 0:
		return a, false
	case isInit, !own.IsEmpty() && WholeCPUs(asked, true) > c.pool.Difference(c.Reserved).Size():
		// Any but an init container would have left its CPUs free.
		a.CPUs, a.Source = own, "container of the same pod" // any CPUs will do
	default:
		c.addCPUAmbiguity(a, "has ended, and its runtime does not say which CPUs it had")
		return a, false
	}
	return a, true
}

// placeEndedCPUs checks the recorded CPUs of an ended container, a.CPUs, which may be out of date, and returns why
// they cannot be used, or "". Own are the CPUs of its pod, and shared those known to be in the shared pool. If the
// record overlaps the shared pool and the container will not run again, it replaces a.CPUs by as many of own.
func (c *Inferred) placeEndedCPUs(a *Assignment, own, shared cpuset.CPUSet) (why string) {
	beyond := a.CPUs.Difference(own)
	switch {
	case !beyond.IsSubsetOf(c.CPUs) && c.CPUs.IsEmpty():
		return "the policy assigns no CPUs now"
	case !beyond.IsSubsetOf(c.CPUs):
		return fmt.Sprintf("its CPU %d is offline", beyond.Difference(c.CPUs).List()[0])
	case !beyond.IsSubsetOf(c.pool):
		return "another pod has its CPUs now"
	case beyond.Intersection(shared).IsEmpty():
		return ""
	case a.Restarts || own.Size() < a.CPUs.Size():
		return "its CPUs are in the shared pool now"
	}
	// The topology manager wants an entry of the requested size.
	a.CPUs, a.Source = cpuset.New(own.List()[:a.CPUs.Size()]...), "container of the same pod"
	return ""
}
