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
	case isActive(c) && p.MustRunInTurn(): // the pod's other container has to wait for it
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
