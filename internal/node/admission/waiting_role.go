package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// provenRole returns the role of a container, such as init or app, if the pod's spec, the state files or the
// container's state prove it. Otherwise it returns RoleUnknown.
//
// It is stricter than the inventory's guess, because the role decides the entries that ckpt writes for waiting containers.
// Those may reuse the CPUs and memory of an init container, so a wrong guess would give two running containers the same CPUs.
func (f *waitingFinder) provenRole(p *inventory.Pod, c inventory.Container) inventory.Role {
	_, listed := p.Allocated.ContainerResources[c.Name]
	switch {
	case p.Spec != nil:
		return c.Role
	case !listed && p.IsAllocated():
		// Older releases leave init containers out of allocated_pods_state. Newer ones leave out only debug containers, which
		// have no CPUs or memory to reuse, so the release does not matter.
		return inventory.Init
	case listed && !f.listsInitContainers: // such a release lists only containers that are not init containers
		return inventory.App
	case c.State == inventory.Completed:
		// It may also be an app container, as in a Job. That does not run again either, so reusing its CPUs does no harm.
		return inventory.Init
	case f.isMemoryReused(p, c): // a later container has taken over its memory
		return inventory.Init
	case isActive(c) && mustRunInTurn(p): // the pod's other container has to wait for it
		return inventory.Init
	}
	return inventory.RoleUnknown
}

// isMemoryReused reports whether a container's memory entry has zero bytes, which shows that it is an init container
// whose memory a later one has taken over.
func (f *waitingFinder) isMemoryReused(p *inventory.Pod, c inventory.Container) bool {
	return slices.ContainsFunc(f.memoryEntries[p.UID][c.Name], func(b kubelet.Block) bool {
		return b.Type == memory && b.Size == 0
	})
}

// mustRunInTurn reports whether a pod has exactly two containers that have not completed, and these cannot run together.
// At least one of the two must be unstarted. If the other is running, it is therefore an init container.
//
// The evidence is the CPU weight of the pod's cgroup, which shows the most CPU that the containers request at one time.
// For example, two containers that request 2 CPUs each cannot run together in a pod whose weight stands for 2 CPUs.
func mustRunInTurn(p *inventory.Pod) bool {
	remaining := slices.DeleteFunc(slices.Clone(p.Containers), func(c inventory.Container) bool { return c.State == inventory.Completed })
	if len(remaining) != 2 || !slices.ContainsFunc(remaining, isUnstarted) {
		return false
	}
	first, second := remaining[0].Resources, remaining[1].Resources
	weightKnown := p.Observed != nil && p.Observed.MaxMilliCPU > 0
	if first == nil || second == nil || !weightKnown {
		return false
	}
	together := amountsOf(first.Requests)[cpu] + amountsOf(second.Requests)[cpu]
	return together > p.Observed.MaxMilliCPU
}
