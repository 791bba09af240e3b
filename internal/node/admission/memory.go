package admission

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// blocks is the memory that is assigned to one container, or to a pod as a whole. memory_manager_state has one block for each
// type of memory, and all blocks of an entry have the same NUMA nodes.
type blocks struct {
	nodes mask
	sizes amounts // bytes by type, such as "memory" or "hugepages-2Mi"
}

// memoryTable has a number of bytes for each type of memory and each NUMA node. The slices are indexed like Machine.Nodes.
type memoryTable map[kubelet.ResourceName][]int64

// covers reports whether the table has enough of each needed type of memory on these NUMA nodes together.
func (t memoryTable) covers(nodes mask, need amounts) bool {
	var noExtra amounts
	return t.coversWith(nodes, need, noExtra)
}

// coversWith reports whether the table has enough of each needed type of memory on these NUMA nodes together, if extra
// may be used as well. extra is memory such as that which init containers leave.
func (t memoryTable) coversWith(nodes mask, need, extra amounts) bool {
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
	// groups has, for each NUMA node, the nodes of the latest block that was assigned on it. While a node has any block, it
	// can be used only together with exactly these nodes.
	groups [maskBits]mask
	// blockCounts has the number of memory blocks on each NUMA node. If it is 0, the node's element of groups has no meaning.
	blockCounts [maskBits]int32
}

// canCombine reports whether memory may be assigned on this set of NUMA nodes: each of them is unused,
// or already belongs to a group of exactly these nodes.
func (f *freeMemory) canCombine(nodes mask) bool {
	for i := range nodes.each {
		if f.blockCounts[i] > 0 && f.groups[i] != nodes {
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
		freeByNode := slices.Clone(f.bytes[name])
		for i := range b.nodes.each {
			f.groups[i] = b.nodes
			f.blockCounts[i]++
			if size > 0 {
				taken := min(size, freeByNode[i])
				freeByNode[i] -= taken
				size -= taken
			}
		}
		f.bytes = withEntry(f.bytes, name, freeByNode)
	}
}

// release gives the memory blocks b back to their NUMA nodes. The blocks do not record how much came from each node, so
// the lowest node is refilled first, up to its allocatable amount.
//
// Copies of f share the map f.bytes and its slices, so these are replaced. f.blockCounts is an array, which is not shared.
func (f *freeMemory) release(b blocks, allocatable memoryTable) {
	for name, size := range b.sizes {
		freeByNode := slices.Clone(f.bytes[name]) // nil if the machine has no memory of this type
		for i := range b.nodes.each {
			f.blockCounts[i]--
			if freeByNode != nil {
				returned := min(size, allocatable[name][i]-freeByNode[i])
				freeByNode[i] += returned
				size -= returned
			}
		}
		f.bytes = withEntry(f.bytes, name, freeByNode)
	}
}

// memoryNeed returns the memory and hugepages that the Static policy reserves for a container; nil if it gets no
// guaranteed memory.
func (a *attempt) memoryNeed(c container) amounts {
	if !a.staticMemory || !a.getsExclusive(c) || c.requestsReadAsZero {
		return nil
	}
	return c.requests.memoryOnly()
}

// podMemoryNeed returns the memory that the pod needs as a whole. If the memory manager takes pod-level resources into
// account, that is the pod-level request. Otherwise it is the most that the pod's containers need at one time.
func (a *attempt) podMemoryNeed() amounts {
	getsMemory := a.staticMemory && a.isManaged()
	if getsMemory && a.managesPodLevel() {
		return a.pod.podLevel.memoryOnly()
	}
	need := a.pod.peakNeed(a.memoryNeed)
	// Releases before 1.38 overlook a type of memory, such as hugepages, that no app container requests.
	if !a.exactPodHints {
		maps.DeleteFunc(need, func(name kubelet.ResourceName, _ int64) bool { return !a.pod.appContainerRequests(name) })
	}
	return need
}

// containerMemoryHints returns the memory manager's topology hints for a container. If the container has memory already,
// the hint is the NUMA nodes of that memory. Otherwise the hints are the sets of nodes with enough free memory.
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
	podNeed := a.podMemoryNeed()
	if a.managesPodLevel() {
		if a.exhaustsSharedPool(podNeed, a.memoryNeed) {
			return []hints{noHints(memory)}
		}
		if own, assigned := a.held.memory[holdings.WholePod]; assigned && a.restoresPodLevel {
			return own.hintsFor(podNeed)
		}
	}
	for _, c := range a.pod.containers {
		if own, assigned := a.held.memory[c.name]; assigned {
			if a.exactPodHints { // from 1.38 on, the entry is compared with the container's request, not the pod's
				return own.hintsFor(a.memoryNeed(c))
			}
			return own.hintsFor(podNeed)
		}
	}
	return a.memoryHints(podNeed)
}

// hintsFor returns the topology hint for a container that already has the memory blocks b, and requests need. The hint
// allows exactly the NUMA nodes of the blocks, and marks them as preferred. If the sizes of the blocks differ from need,
// there is no hint, which the topology manager treats as no preference.
func (b blocks) hintsFor(need amounts) []hints {
	if len(need) == 0 || !maps.Equal(b.sizes, need) {
		return nil
	}
	same := func(m mask) bool { return m == b.nodes }
	return []hints{{resource: memory, within: b.nodes, fitsOn: same, hasMinimalSize: same}}
}

// memoryHints returns the memory manager's topology hints for a new assignment: the sets of NUMA nodes that have enough
// free memory for need. Like the kubelet, it repeats the same hints for each type of memory.
//
// It returns nil if no set fits. The topology manager takes that for no preference, and the memory manager rejects the
// pod later.
func (a *attempt) memoryHints(need amounts) []hints {
	if len(need) == 0 {
		return nil
	}
	fitsIfEmpty := func(nodes mask) bool { return a.allocatableMemory.covers(nodes, need) }
	minNodes := a.narrowestMatch(a.allNodes(), fitsIfEmpty).count()
	h := hints{
		resource: memory,
		within:   a.allNodes(),
		fitsOn: func(nodes mask) bool {
			return a.free.memory.canCombine(nodes) &&
				a.free.memory.bytes.coversWith(nodes, need, a.reusableMemory[nodes]) &&
				fitsIfEmpty(nodes)
		},
		hasMinimalSize: func(nodes mask) bool { return nodes.count() == minNodes },
		shortfall:      func() string { return a.memoryShortfall(need) },
	}
	if a.narrowestMatch(h.within, h.fitsOn) == 0 {
		return nil
	}
	return slices.Repeat([]hints{h}, len(need))
}

// takeMemory assigns memory to the container called name. It uses the NUMA nodes that the topology manager has chosen,
// or more nodes if those have too little. If none were chosen, it uses the smallest set that has enough. It returns a
// rejection if no set of nodes will do, and nil otherwise.
func (a *attempt) takeMemory(name string, need amounts, chosen affinity) *Rejection {
	if a.subsetsOf(a.allNodes()) == nil {
		return nil // the machine has too many NUMA nodes, so the simulation has given up
	}
	nodes := a.nodesForMemory(chosen, need)
	if nodes == 0 {
		return a.rejectForMemory(need, chosen.nodes)
	}
	// From 1.32 on, several NUMA nodes are refused if one of them already shares memory with a different set of nodes.
	if a.checksGroups && nodes.count() > 1 && !a.free.memory.canCombine(nodes) {
		return a.rejectForMemory(need, nodes)
	}
	own := blocks{nodes: nodes, sizes: need}
	a.free.memory.reserve(own, a.reusableMemory[nodes])
	a.held.memory = withEntry(a.held.memory, name, own)
	a.madeNewAssignment = true
	return nil
}

// nodesForMemory returns the NUMA nodes that the topology manager has chosen, if they have enough free memory for need.
// Otherwise it returns the result of extendForMemory, which is 0 if no set of nodes will do.
func (a *attempt) nodesForMemory(chosen affinity, need amounts) mask {
	// As in the kubelet, reusable memory does not count here.
	if chosen.nodes != 0 && a.free.memory.bytes.covers(chosen.nodes, need) {
		return chosen.nodes
	}
	return a.extendForMemory(chosen, need)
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
	nodes := a.narrowestMatch(a.allNodes(), func(m mask) bool { return m.contains(chosen.nodes) && h.fitsOn(m) })
	if chosen.preferred && !h.hasMinimalSize(nodes) {
		return 0
	}
	return nodes
}

// assignMemory gives a container its memory blocks, unless it has them already, and updates which memory later
// containers of the pod may reuse. It returns a rejection if the memory does not fit or is not a whole number of bytes,
// and nil otherwise.
func (a *attempt) assignMemory(c container, aligned alignment) *Rejection {
	if !a.staticMemory || !a.isManaged() {
		return nil
	}
	// Releases before 1.37 look for NUMA nodes even for a container without exclusive memory, and can reject it.
	if a.skipsSharedMemory && !a.getsExclusive(c) {
		return nil
	}
	if _, assigned := a.held.memory[c.name]; !assigned {
		// A container with exclusive memory always requests some, so zero means that ckpt does not know the request.
		if c.requests[memory] == 0 && a.getsExclusive(c) {
			return nil
		}
		if c.fractionalMemory {
			return &Rejection{Cause: BadRequest, Reason: reasonUnexpected, Detail: "its memory request is not a whole number of bytes"}
		}
		if r := a.takeMemory(c.name, a.memoryNeed(c), aligned()); r != nil {
			if c.requestsReadAsZero {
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
		return // there is nothing to subtract from
	}
	reusable := amounts{}
	reusable.add(a.reusableMemory[own.nodes])
	for name, size := range own.sizes {
		if c.role == inventory.Init {
			reusable[name] = max(reusable[name], size) // not the sum, because init containers reuse each other's memory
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
