package holdings

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// findShared notes the cpusets of the running containers that cannot have exclusive CPUs. They
// show where the shared pool is.
func (c *Inferred) findShared(guaranteed, others []running.Pod) {
	for i, pod := range slices.Concat(guaranteed, others) {
		for _, ctr := range pod.Containers {
			if ctr.Runs && (ctr.Asked == 0 || i >= len(guaranteed)) && !c.isShared(ctr.CPUs) {
				c.shared = append(c.shared, ctr.CPUs)
			}
		}
	}
}

// isShared reports whether cpus equals the cpuset of a container that is known to run in the shared pool.
func (c *Inferred) isShared(cpus cpuset.CPUSet) bool {
	return slices.ContainsFunc(c.shared, cpus.Equals)
}

// isAssignable reports whether a kubelet could have assigned cpus for a request.
func (c *Inferred) isAssignable(cpus cpuset.CPUSet, asked int) bool {
	return cpus.Size() == asked && cpus.IsSubsetOf(c.CPUs) && cpus.Intersection(c.Reserved).IsEmpty()
}

// addRunning adds the assignments of running containers. One that asks for whole CPUs may run
// in the shared pool all the same.
func (c *Inferred) addRunning(pods []running.Pod, inFlux func(pod string, ctr running.Container) bool) {
	unclear := map[int]running.Container{} // by index in c.All
	owner := map[int]Assignment{}
	strict := !c.Reserved.IsSubsetOf(c.CPUs) // then the shared pool cannot be recognized by its reserved CPUs
	for _, pod := range pods {
		for _, ctr := range pod.Containers {
			if !ctr.Runs {
				continue
			}
			a := Assignment{Pod: pod.UID, Container: ctr.Name, Runs: true, Memory: Blocks(ctr), InFlux: inFlux(pod.UID, ctr), Source: "cgroup"}
			switch {
			case ctr.Asked == 0:
			case !c.isAssignable(ctr.CPUs, ctr.Asked):
				unclear[len(c.Assignments)] = ctr
			case strict && !ctr.NoQuota && c.isShared(ctr.CPUs):
				c.addCPUAmbiguity(a, mayBePool, ctr.CPUs)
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

const mayBePool = "runs on CPUs %s, which may be its own or the shared pool"

// resolveUnassignable handles a container that asks for whole CPUs, but whose cpuset no kubelet would assign to it
// now. It sets a.CPUs if they are still its own, leaves them empty if they are shared, or records an ambiguity.
func (c *Inferred) resolveUnassignable(a *Assignment, ctr running.Container) {
	const otherSize = "runs on CPUs %s, but asked for %d"
	sized := ctr.CPUs.Size() == ctr.Asked
	switch {
	case c.CPUs.IsEmpty() && !sized: // policy none
	case ctr.CPUs.IsEmpty() && (!c.isShared(ctr.CPUs) || !ctr.InitialCPUs.IsEmpty()):
		c.addCPUAmbiguity(*a, "has no cpuset in its cgroup")
	case !sized && c.isAssignable(ctr.InitialCPUs, ctr.Asked): // it was pinned
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	case ctr.CPUs.Equals(c.pool), c.isShared(ctr.CPUs):
	case sized && !c.Reserved.IsEmpty() && c.Reserved.IsSubsetOf(ctr.CPUs) && len(c.shared) == 0 && !ctr.NoQuota:
		c.addCPUAmbiguity(*a, mayBePool, ctr.CPUs)
	case sized: // some of its CPUs have been reserved, or have gone offline, since
		a.CPUs = ctr.CPUs
	case ctr.CPUs.Intersection(c.Reserved).IsEmpty(), ctr.InitialCPUs.IsEmpty() && !ctr.CPUs.IsSubsetOf(c.pool):
		c.addCPUAmbiguity(*a, otherSize, ctr.CPUs, ctr.Asked)
	}
}

// addCPUAmbiguity records why a container's CPUs are unknown. Its memory is not affected.
func (c *Inferred) addCPUAmbiguity(of Assignment, format string, args ...any) {
	why := "container " + of.Container + " " + fmt.Sprintf(format, args...)
	c.Ambiguities = append(c.Ambiguities, Ambiguity{of.Pod, of.Container, why, kubelet.CPU})
}

// certainlyShared returns the CPUs that are certainly in the shared pool. A cpuset that overlaps exclusive
// CPUs is out of date, and proves nothing.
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

// Stranded returns the CPUs that are not in the shared pool, although no known container has them.
func (c *Inferred) Stranded() cpuset.CPUSet {
	shared := c.certainlyShared()
	if shared.IsEmpty() {
		return shared
	}
	return c.pool.Difference(shared).Difference(c.Reserved)
}

// addEnded gives containers that have ended the CPUs that they had, and their memory if they
// will run again. Without an entry a kubelet would take others for them, and stop the pod if
// there are none.
func (c *Inferred) addEnded(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	inUse, ofPod := c.certainlyShared(), map[string]cpuset.CPUSet{}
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
			if why := c.placeEndedCPUs(&a, own, inUse); why != "" {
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

// inferEnded returns what an ended container had; false: nothing, or it is ambiguous.
// Own are the CPUs that the other containers of its pod have.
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

// placeEndedCPUs checks the CPUs in the record of an ended container, which is out of date if the
// kubelet has assigned its pod new ones since. It may replace them by CPUs of the pod, or else says
// why they cannot be used.
func (c *Inferred) placeEndedCPUs(a *Assignment, own, inUse cpuset.CPUSet) (why string) {
	beyond := a.CPUs.Difference(own)
	switch {
	case !beyond.IsSubsetOf(c.CPUs) && c.CPUs.IsEmpty():
		return "the policy assigns no CPUs now"
	case !beyond.IsSubsetOf(c.CPUs):
		return fmt.Sprintf("its CPU %d is offline", beyond.Difference(c.CPUs).List()[0])
	case !beyond.IsSubsetOf(c.pool):
		return "another pod has its CPUs now"
	case beyond.Intersection(inUse).IsEmpty():
		return ""
	case a.Restarts || own.Size() < a.CPUs.Size():
		return "its CPUs are in the shared pool now"
	}
	// The topology manager wants an entry of the requested size.
	a.CPUs, a.Source = cpuset.New(own.List()[:a.CPUs.Size()]...), "container of the same pod"
	return ""
}
