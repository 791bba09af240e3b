package inventory

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// inferRoles sets the role of each container that shows a sign of an init container, in a pod
// without a spec. Nothing tells a sidecar from an app container, so the others keep RoleUnknown.
func (src *Sources) inferRoles(p *Pod) {
	// A container reuses the CPUs of the init containers before it, so of two that share CPUs,
	// the one that has started is the init container. Otherwise the larger one is.
	order := make([]*Container, len(p.Containers))
	for i := range p.Containers {
		order[i] = &p.Containers[i]
	}
	slices.SortStableFunc(order, func(a, b *Container) int {
		switch {
		case a.State == b.State || (a.State != NotStarted && b.State != NotStarted):
			return b.Assigned.CPUs.Size() - a.Assigned.CPUs.Size()
		case a.State == NotStarted:
			return 1
		}
		return -1
	})
	for _, c := range order {
		if src.showsInit(p, c) {
			c.Role = Init
		}
	}
}

func (src *Sources) showsInit(p *Pod, c *Container) bool {
	_, listed := p.Allocated.ContainerResources[c.Name]
	unlisted := !listed && p.Allocated.ContainerResources != nil && c.MemoryKnown()
	_, hasPodCPUs := src.Assigned[p.UID][holdings.WholePod]
	reusesItsCPUs := func(o Container) bool {
		comesLater := c.State != Running || o.State == NotStarted
		return !hasPodCPUs && comesLater && o.Role != Init && c.SharesCPUs(&o)
	}
	switch {
	case slices.ContainsFunc(p.Containers, reusesItsCPUs):
		return true
	case c.State == Running:
		return unlisted && p.hasContainer(func(o Container) bool { return o.State.IsStopped() })
	case unlisted:
		return true
	case c.State == NotStarted, listed && src.InitUnlisted && c.State != StateUnknown:
		return false
	}
	othersHaveMemory := p.hasContainer(func(o Container) bool { return o.Assigned.Memory != nil })
	memoryReleased := c.Assigned.Memory == nil && othersHaveMemory && c.MemoryKnown() && c.mayBeGuaranteed()
	outlived := c.State == NotRunning && p.HasRunningContainer()
	return c.State == Completed || outlived || memoryReleased
}

func (p *Pod) hasContainer(match func(Container) bool) bool {
	return slices.ContainsFunc(p.Containers, match)
}

// SharesCPUs reports whether another container of the pod is assigned some of the same CPUs.
func (c *Container) SharesCPUs(other *Container) bool {
	if c.Name == other.Name || c.Assigned.CPUs.IsEmpty() {
		return false
	}
	return !c.Assigned.CPUs.Intersection(other.Assigned.CPUs).IsEmpty()
}

// MemoryKnown reports whether anything shows the container's memory request.
func (c *Container) MemoryKnown() bool {
	_, inferred := c.Inferred["memory"]
	return c.Resources != nil || inferred
}

func (c *Container) mayBeGuaranteed() bool {
	return c.Resources == nil || c.Resources.Requests["memory"].Equal(c.Resources.Limits["memory"])
}

// inferRequests returns the requests that a container's assignments and its runtime record stand for.
func inferRequests(p *Pod, c *Container) Amounts {
	requests := Amounts{}
	for kind, limit := range c.Observed.Memory {
		if limit > 0 && p.Guaranteed {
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
