package inventory

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// markInitContainers sets Role to Init for each container that looks like an init container, in a pod without a spec. That is the
// likeliest role, not a proven one. The state files and cgroups do not distinguish a sidecar from an app container, so all other
// containers keep RoleUnknown.
func (src *Sources) markInitContainers(p *Pod) {
	// Of two containers that share CPUs, the one that is examined first becomes the init container.
	// That should be the one that has started, or else the larger one.
	order := make([]*Container, len(p.Containers))
	for i := range p.Containers {
		order[i] = &p.Containers[i]
	}
	slices.SortStableFunc(order, func(a, b *Container) int {
		startedFirst := sorted.TrueFirst(a.State != NotStarted, b.State != NotStarted)
		return cmp.Or(startedFirst, b.Assigned.CPUs.Size()-a.Assigned.CPUs.Size())
	})
	for _, c := range order {
		if src.looksLikeInit(p, c) {
			c.Role = Init
		}
	}
}

// looksLikeInit reports whether a container shows any sign of being an init container:
//   - A later container reuses its CPUs or devices.
//   - The pod's entry in allocated_pods_state omits it.
//   - It has ended, and will not restart.
//   - Its memory was released.
func (src *Sources) looksLikeInit(p *Pod, c *Container) bool {
	_, listed := p.Allocated.ContainerResources[c.Name]
	leftOut := !listed && p.IsAllocated() && c.MemoryKnown()
	_, hasPodCPUs := src.Assigned[p.UID][holdings.WholePod] // then containers share CPUs anyway
	reusesItsAssignment := func(o Container) bool {
		comesLater := c.State != Running || o.State == NotStarted
		return !hasPodCPUs && comesLater && o.Role != Init && c.SharesAssignment(&o)
	}
	switch {
	case slices.ContainsFunc(p.Containers, reusesItsAssignment):
		return true
	case c.State == Running: // while an init container runs, the app containers do not
		return leftOut && p.hasContainer(func(o Container) bool { return o.State.IsStopped() })
	case leftOut:
		return true
	case c.State == NotStarted:
		return false
	case listed && src.InitUnlisted && c.State != StateUnknown: // this release lists no init containers
		return false
	}
	othersHaveMemory := p.hasContainer(func(o Container) bool { return o.Assigned.Memory != nil })
	// A kubelet releases the memory of init containers only.
	memoryReleased := c.Assigned.Memory == nil && othersHaveMemory && c.MemoryKnown() && c.mayHaveGuaranteedMemory()
	stoppedWhileOthersRun := c.State == NotRunning && p.HasRunningContainer()
	return c.State == Completed || stoppedWhileOthersRun || memoryReleased
}

func (p *Pod) hasContainer(match func(Container) bool) bool {
	return slices.ContainsFunc(p.Containers, match)
}

// SharesAssignment reports whether c and other are different containers that are assigned some of the same CPUs or devices.
func (c *Container) SharesAssignment(other *Container) bool {
	if c.Name == other.Name {
		return false
	}
	for id := range c.Assigned.DeviceIDs {
		if other.Assigned.DeviceIDs[id] {
			return true
		}
	}
	return !c.Assigned.CPUs.IsEmpty() && !c.Assigned.CPUs.Intersection(other.Assigned.CPUs).IsEmpty()
}

// MemoryKnown reports whether anything shows the container's memory request.
func (c *Container) MemoryKnown() bool {
	_, inferred := c.Inferred["memory"]
	return c.Resources != nil || inferred
}

// mayHaveGuaranteedMemory reports whether the container's memory request equals its limit, or is not recorded.
func (c *Container) mayHaveGuaranteedMemory() bool {
	return c.Resources == nil || c.Resources.Requests["memory"].Equal(c.Resources.Limits["memory"])
}

// inferRequests estimates the requests of a container for which no spec or file records any, from its assignments and
// its runtime's record. The record has memory limits, which equal the requests only in a Guaranteed pod.
func inferRequests(p *Pod, c *Container) Amounts {
	requests := Amounts{}
	for kind, limit := range c.Observed.Memory {
		if limit > 0 && p.InGuaranteedCgroup {
			requests[kubelet.ResourceName(kind)] = ClampAmount(limit)
		}
	}
	maps.Copy(requests, c.Assigned.Memory)
	maps.Copy(requests, c.Assigned.Devices)
	cpus := c.Assigned.CPUs.Size()
	// After a resize in place, a container may request more or fewer CPUs than it is assigned.
	if c.Observed.Asked > 0 && (c.Observed.Runs || cpus == 0) {
		cpus = c.Observed.Asked
	}
	if cpus > 0 {
		requests["cpu"] = int64(cpus) * 1000
	}
	return requests
}
