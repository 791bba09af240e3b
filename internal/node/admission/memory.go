package admission

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// blocks is the memory of one container.
type blocks struct {
	nodes mask
	sizes amounts
}

// memoryTable is bytes by type and NUMA node.
type memoryTable map[kubelet.ResourceName][]int64

// covers reports whether the table has enough of each needed type of memory on these NUMA nodes together. extra is
// memory that may be used as well, such as what init containers leave.
func (t memoryTable) covers(nodes mask, need, extra amounts) bool {
	for name, size := range need {
		if nodes.sum(t[name])+extra[name] < size {
			return false
		}
	}
	return true
}

// freeMemory is the unassigned memory of each NUMA node, and the groups into which assignments have tied the nodes.
type freeMemory struct {
	bytes memoryTable
	// blocks counts the memory blocks on each NUMA node. A node that has any belongs to the group of nodes of its
	// latest block, and can be used only together with that group.
	groups [maskBits]mask
	blocks [maskBits]int32
}

// canCombine reports whether memory may be assigned on this set of NUMA nodes: each of them is unused,
// or already belongs to a group of exactly these nodes.
func (f *freeMemory) canCombine(nodes mask) bool {
	for i := range nodes.each {
		if f.blocks[i] > 0 && f.groups[i] != nodes {
			return false
		}
	}
	return true
}

// reserve subtracts the memory blocks b from the free memory of their NUMA nodes, starting with the lowest node. reused
// is memory that is taken over from init containers, and is not subtracted again. It also ties the nodes into a group,
// which can then only be used together.
func (f *freeMemory) reserve(b blocks, reused amounts) {
	for name, size := range b.sizes {
		size = max(0, size-reused[name])
		left := slices.Clone(f.bytes[name])
		for i := range b.nodes.each {
			f.groups[i] = b.nodes
			f.blocks[i]++
			if size > 0 {
				n := min(size, left[i])
				left[i] -= n
				size -= n
			}
		}
		f.bytes = withEntry(f.bytes, name, left)
	}
}

// release returns b's memory to its NUMA nodes, the lowest first and each up to its allocatable amount.
func (f *freeMemory) release(b blocks, allocatable memoryTable) {
	for name, size := range b.sizes {
		left := slices.Clone(f.bytes[name])
		for i := range b.nodes.each {
			f.blocks[i]--
			if left != nil {
				n := min(size, allocatable[name][i]-left[i])
				left[i] += n
				size -= n
			}
		}
		f.bytes = withEntry(f.bytes, name, left)
	}
}

// memoryNeed returns the memory and hugepages that the Static policy reserves for a container; nil if it gets no
// guaranteed memory.
func (a *attempt) memoryNeed(c container) amounts {
	if !a.staticMemory || !a.getsExclusive(c) || c.readsAsZero {
		return nil
	}
	return c.requests.memoryOnly()
}

// podMemoryNeed returns the memory that the pod needs as a whole. If the memory manager takes pod-level resources into
// account, that is the pod-level request. Otherwise it is the most that the pod's containers need at one time. Releases
// before 1.38 (without exactPodHints) then count only the types of memory that an app container requests.
func (a *attempt) podMemoryNeed() amounts {
	if a.staticMemory && a.isManaged() && a.managesPodLevel() {
		return a.pod.podLevel.memoryOnly()
	}
	need := a.pod.peakNeed(a.memoryNeed)
	if !a.exactPodHints {
		maps.DeleteFunc(need, func(name kubelet.ResourceName, _ int64) bool { return !a.pod.appContainerRequests(name) })
	}
	return need
}

// containerMemoryHints returns the memory manager's topology hints for a container: its assigned NUMA nodes if it
// has any, or else those with room.
func (a *attempt) containerMemoryHints(c container) []hints {
	if own, assigned := a.held.memory[c.name]; assigned {
		return own.hintsFor(a.memoryNeed(c))
	}
	return a.memoryHints(a.memoryNeed(c))
}

// podMemoryHints returns the memory manager's topology hints for the whole pod. If the pod has a pod-level entry that
// this release keeps, the hint is the NUMA nodes of that entry. Otherwise it is those of the first container that has
// an entry. Without entries, the hints are the sets of nodes with enough free memory.
//
// No set fits if the containers with exclusive memory leave none of the pod-level memory for the others.
func (a *attempt) podMemoryHints() []hints {
	need := a.podMemoryNeed()
	if a.managesPodLevel() {
		if a.exhaustsSharedPool(need, a.memoryNeed) {
			return []hints{noHints(memory)}
		}
		if own, assigned := a.held.memory[holdings.WholePod]; assigned && a.restoresPodLevel {
			return own.hintsFor(need)
		}
	}
	for _, c := range a.pod.containers {
		if own, assigned := a.held.memory[c.name]; assigned {
			if a.exactPodHints { // from 1.38 on, the entry is compared with the container's request, not the pod's
				need = a.memoryNeed(c)
			}
			return own.hintsFor(need)
		}
	}
	return a.memoryHints(need)
}

// hintsFor returns the topology hint for a container that has this memory assigned already: exactly its NUMA nodes, as
// preferred. If the assigned sizes differ from need there is no hint, which the topology manager treats as no
// preference.
func (b blocks) hintsFor(need amounts) []hints {
	if len(need) == 0 || !maps.Equal(b.sizes, need) {
		return nil
	}
	same := func(m mask) bool { return m == b.nodes }
	return []hints{{resource: memory, within: b.nodes, possible: same, minimal: same}}
}

// memoryHints returns hints for the sets of NUMA nodes that have room for need, repeated for each type of memory.
// If nothing fits there are none, so it is the memory manager that rejects the pod, not the topology manager.
func (a *attempt) memoryHints(need amounts) []hints {
	if len(need) == 0 {
		return nil
	}
	minNodes := a.narrowestMatch(a.allNodes(), func(m mask) bool { return a.allocatableMemory.covers(m, need, nil) }).count()
	h := hints{
		resource: memory,
		within:   a.allNodes(),
		possible: func(m mask) bool {
			return a.free.memory.canCombine(m) &&
				a.free.memory.bytes.covers(m, need, a.reusableMemory[m]) &&
				a.allocatableMemory.covers(m, need, nil)
		},
		minimal:   func(m mask) bool { return m.count() == minNodes },
		shortfall: func() string { return a.memoryShortfall(need) },
	}
	if a.narrowestMatch(h.within, h.possible) == 0 {
		return nil
	}
	return slices.Repeat([]hints{h}, len(need))
}

// takeMemory assigns memory to the container name on the chosen NUMA nodes, or on a wider set if they
// have too little. It returns a rejection if no set will do, and assigns nothing on a machine that is
// too large to simulate.
//
// Newer releases also refuse a set of several NUMA nodes if one of them is already in another group.
func (a *attempt) takeMemory(name string, need amounts, chosen affinity) *Rejection {
	if a.subsetsOf(a.allNodes()) == nil {
		return nil // the answer is unknown
	}
	nodes := chosen.nodes
	if nodes == 0 || !a.free.memory.bytes.covers(nodes, need, nil) {
		nodes = a.extendForMemory(chosen, need)
		if nodes == 0 {
			return a.rejectForMemory(need, chosen.nodes)
		}
	}
	if a.checksGroups && nodes.count() > 1 && !a.free.memory.canCombine(nodes) {
		return a.rejectForMemory(need, nodes)
	}
	own := blocks{nodes: nodes, sizes: need}
	a.free.memory.reserve(own, a.reusableMemory[nodes])
	a.held.memory = withEntry(a.held.memory, name, own)
	a.tookFromPool = true
	return nil
}

// extendForMemory returns the smallest set of NUMA nodes that contains the nodes which the topology manager has chosen,
// and has enough free memory for need. It returns 0 if there is none.
//
// If the topology manager's choice was a preferred one, the set must be preferred too, or the result is 0. A preferred
// set has as few nodes as an empty machine would need.
func (a *attempt) extendForMemory(chosen affinity, need amounts) mask {
	all := a.memoryHints(need)
	if all == nil {
		return 0
	}
	h := all[0] // they are the same for each type of memory
	nodes := a.narrowestMatch(a.allNodes(), func(m mask) bool { return m.contains(chosen.nodes) && h.possible(m) })
	if chosen.preferred && !h.minimal(nodes) {
		return 0
	}
	return nodes
}

// assignMemory gives a container its memory blocks, unless it has them already or its request is not
// known, and updates what later containers may reuse.
//
// It returns a rejection if the memory does not fit or is not a whole number of bytes, and nil otherwise. Newer
// releases skip a container that gets no exclusive memory. Older ones look for NUMA nodes for it too, and can reject
// it.
func (a *attempt) assignMemory(c container, aligned alignment) *Rejection {
	skipped := !a.getsExclusive(c) && a.skipsSharedMemory
	if !a.staticMemory || !a.isManaged() || skipped {
		return nil
	}
	if _, assigned := a.held.memory[c.name]; !assigned {
		requestUnknown := c.requests[memory] == 0 && a.getsExclusive(c) // a Guaranteed container always has one
		if requestUnknown {
			return nil
		}
		if c.fractionalMemory {
			return &Rejection{Cause: BadRequest, Reason: reasonUnexpected, Detail: "its memory request is not a whole number of bytes"}
		}
		if r := a.takeMemory(c.name, a.memoryNeed(c), aligned()); r != nil {
			if c.readsAsZero {
				r.Cause = EmptyStatus
				r.Detail = "it has no memory assignment, and this kubelet release reads its request as zero"
			}
			return r
		}
	}
	a.updateReusableMemory(c)
	return nil
}

// updateReusableMemory updates the memory that later containers of the pod may reuse, after a container has got its
// own. An init container's memory becomes reusable, and any other container's is subtracted.
func (a *attempt) updateReusableMemory(c container) {
	own := a.held.memory[c.name]
	if c.role != inventory.Init && a.reusableMemory[own.nodes] == nil {
		return
	}
	reusable := amounts{}
	reusable.add(a.reusableMemory[own.nodes])
	for name, size := range own.sizes {
		if c.role == inventory.Init {
			reusable[name] = max(reusable[name], size)
		} else {
			reusable[name] = max(0, reusable[name]-size)
		}
	}
	a.reusableMemory = withEntry(a.reusableMemory, own.nodes, reusable)
}

// assignPodMemory assigns memory to the pod as a whole, and gives all its containers the same NUMA nodes. It returns a
// rejection if the memory cannot be assigned, and nil otherwise.
//
// It does nothing if the pod needs no memory assignment, or if it has one already and this release keeps it after a
// restart.
func (a *attempt) assignPodMemory(aligned alignment) *Rejection {
	need := a.podMemoryNeed()
	_, assigned := a.held.memory[holdings.WholePod]
	if len(need) == 0 || (assigned && a.restoresPodLevel) {
		return nil
	}
	if a.exhaustsSharedPool(need, a.memoryNeed) {
		return rejectEmptySharedPool("memory")
	}
	if r := a.takeMemory(holdings.WholePod, need, aligned()); r != nil {
		return r
	}
	for _, c := range a.pod.containers {
		a.held.memory = withEntry(a.held.memory, c.name, a.held.memory[holdings.WholePod])
	}
	return nil
}
