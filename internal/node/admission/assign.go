package admission

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// NewEntries are the CPU and memory entries that a kubelet would create for each [WaitingPod], and the pods for which
// it cannot create them.
type NewEntries struct {
	// CPUs and Memory are by pod and container. Memory includes the entries of init containers
	// that shrink, because a later container reuses their memory.
	CPUs   map[string]map[string]cpuset.CPUSet
	Memory kubelet.ContainerMemory
	// Failed maps the UID of each pod that gets no entries to the reason.
	Failed map[string]string
	// Cramped are the UIDs of the pods that the kubelet may reject, because they may have an init container that no file
	// lists and too little is left for that container. The key is the kind of the lost state file, CPU or memory.
	Cramped map[kubelet.Kind][]string
}

// assignRounds bounds how often the pods are tried in another order.
const assignRounds = 8

// AssignWaiting chooses CPUs and memory for the containers that need entries but are not running.
//
// The kubelet once admitted all these pods, but the order is not known. AssignWaiting tries the largest pod first. If
// some pods do not fit, it moves them to the front and tries again. It tries at most assignRounds orders in all, and
// returns the result in which the fewest pods failed.
func (k *Kubelet) AssignWaiting(pods []WaitingPod) NewEntries {
	held := map[string]assignments{}
	for _, r := range k.residents {
		held[r.UID] = r.held
	}
	order := slices.Clone(pods)
	slices.SortStableFunc(order, largestFirst)
	best := k.assignInOrder(order, held)
	last := best
	for round := 1; round < assignRounds && len(best.Failed) > 0; round++ {
		order = failedFirst(order, last.Failed)
		last = k.assignInOrder(order, held)
		if len(last.Failed) < len(best.Failed) {
			best = last
		}
	}
	return best
}

// largestFirst compares pods so that sorting puts the largest request for exclusive CPUs first. Among equal requests,
// the largest memory request comes first.
func largestFirst(a, b WaitingPod) int {
	peakA, peakB := a.peakRequests(), b.peakRequests()
	if peakA[cpu] != peakB[cpu] {
		return cmp.Compare(peakB[cpu], peakA[cpu])
	}
	return cmp.Compare(peakB[memory], peakA[memory])
}

// failedFirst returns the pods with those that have failed at the front, and otherwise in the same order. failures maps
// the UID of each failed pod to the reason.
func failedFirst(pods []WaitingPod, failures map[string]string) []WaitingPod {
	var failed, fitted []WaitingPod
	for _, w := range pods {
		if failures[w.UID] != "" {
			failed = append(failed, w)
		} else {
			fitted = append(fitted, w)
		}
	}
	return slices.Concat(failed, fitted)
}

// assignInOrder chooses the missing CPUs and memory for the pods, in the given order. held is what each pod has
// already, by UID. A pod that does not fit takes nothing.
func (k *Kubelet) assignInOrder(pods []WaitingPod, held map[string]assignments) NewEntries {
	out := NewEntries{CPUs: map[string]map[string]cpuset.CPUSet{}, Memory: kubelet.ContainerMemory{}, Failed: map[string]string{}}
	k.resetSimulation()
	free := k.freeAtStart
	for _, waiting := range pods {
		before := held[waiting.UID]
		a := attempt{Kubelet: k, pod: waiting.toPod(before), free: free, held: before}
		rejection := a.assignMissing(&waiting)
		switch {
		case k.err != nil:
			out.Failed[waiting.UID] = k.err.Error()
		case rejection != nil:
			out.Failed[waiting.UID] = "no room is left for the pod's containers that are not running"
		default:
			free = a.free
			a.recordChanges(&out, waiting.UID, before)
		}
	}
	out.Cramped = k.findCramped(pods, free)
	return out
}

// findCramped returns the UIDs of the pods that the kubelet may reject because of an init container that no file lists.
// They are grouped by the kind of state file, CPU or memory, and only the kinds whose file is lost are checked.
//
// A rebuilt state file cannot have an entry for such a container. So the kubelet gives it a new assignment, and rejects
// the pod if too little is left. The container's request is not recorded, so it is assumed to be as large as that of its pod.
//
// free is what the rebuilt files leave unassigned. What one such container takes from it is not available to the later pods.
func (k *Kubelet) findCramped(pods []WaitingPod, free pool) map[kubelet.Kind][]string {
	cramped := map[kubelet.Kind][]string{}
	for _, w := range pods {
		if !w.mayHaveUnlistedInit {
			continue
		}
		peak := w.peakRequests()
		if w.cpuFileLost {
			// The weight of the pod's cgroup may show a larger request than the known containers do.
			wholeCPUsByWeight := w.minMilliCPU / 1000
			requests := amounts{cpu: max(peak[cpu], wholeCPUsByWeight*1000)}
			if !k.admitLoneInitContainer(requests, &free) {
				cramped[kubelet.CPU] = append(cramped[kubelet.CPU], w.UID)
			}
		}
		if w.memoryFileLost && !k.admitLoneInitContainer(peak.memoryOnly(), &free) {
			cramped[kubelet.Memory] = append(cramped[kubelet.Memory], w.UID)
		}
	}
	return cramped
}

// admitLoneInitContainer simulates the admission of a Guaranteed pod that has only an init container with these requests,
// and takes its assignments out of free. It returns false if the pod is rejected, or if the simulation gives up.
func (k *Kubelet) admitLoneInitContainer(requests amounts, free *pool) bool {
	only := container{role: inventory.Init, requests: requests, guaranteed: true}
	a := attempt{Kubelet: k, pod: &Pod{guaranteed: true, containers: []container{only}}, free: *free}
	rejection := a.admit()
	*free = a.free
	return rejection == nil && k.err == nil
}

// toPod converts the waiting pod to a Guaranteed Pod for admission. Each container requests its exclusive CPUs, its
// memory, and as many devices as it has in held. The device requests make the topology hints include the NUMA nodes of
// those devices.
func (w *WaitingPod) toPod(held assignments) *Pod {
	pod := &Pod{guaranteed: true}
	for _, c := range w.containers {
		requests := withEntry(c.memory, cpu, int64(c.cpus)*1000) // a copy of the memory requests, plus the CPU request
		next := container{name: c.name, role: inventory.App, guaranteed: true, requests: requests}
		if c.init {
			next.role = inventory.Init
		}
		for resource, devices := range held.devices[c.name] {
			next.requests[resource] = int64(len(devices))
		}
		pod.containers = append(pod.containers, next)
	}
	return pod
}

// peakRequests returns the most exclusive CPUs and memory that the pod's containers request at one time.
func (w *WaitingPod) peakRequests() amounts { return w.toPod(assignments{}).totalRequests() }

// assignMissing assigns CPUs and memory to those containers of a waiting pod that lack an entry and whose request is
// known. Then it adds empty memory entries for init containers that need them. It returns the first rejection, or nil.
//
// a.pod must have been converted from w, so that both list the same containers in the same order.
func (a *attempt) assignMissing(w *WaitingPod) *Rejection {
	var aligned alignment
	for i, c := range a.pod.containers {
		takesCPUs, takesMemory := a.findMissingEntries(c, w.containers[i])
		if !takesCPUs && !takesMemory {
			continue
		}
		a.computeReusable(i)
		// In pod scope, the affinity is chosen once and serves all containers.
		if aligned == nil || !a.podScope {
			var rejection *Rejection
			aligned, rejection = a.alignTopology(func(a *attempt) []hints { return a.hintsNearMemory(w, i) })
			if rejection != nil {
				return rejection
			}
		}
		if takesCPUs {
			if rejection := a.assignCPUs(c, aligned); rejection != nil {
				return rejection
			}
		}
		if takesMemory {
			if rejection := a.takeMemory(c.name, a.memoryNeed(c), aligned()); rejection != nil {
				return rejection
			}
			a.shrinkInitContainers(i)
		}
	}
	a.addInitPlaceholders(w)
	return nil
}

// findMissingEntries reports whether a CPU entry and a memory entry have to be created for a container that is not
// running. An entry is created if the container needs it and lacks it, and if the container's request is known. c and
// waiting describe the same container.
func (a *attempt) findMissingEntries(c container, waiting waitingContainer) (takesCPUs, takesMemory bool) {
	if _, hasCPUs := a.held.cpus[c.name]; a.staticCPUs && !hasCPUs {
		takesCPUs = waiting.needsCPUs && c.requests[cpu] > 0
	}
	if _, hasMemory := a.held.memory[c.name]; a.staticMemory && !hasMemory {
		takesMemory = waiting.needsMemory && c.requests[memory] > 0
	}
	return takesCPUs, takesMemory
}

// hintsNearMemory returns the topology hints for the waiting pod's container at index i, or in pod scope for the whole
// pod. a.pod is w converted for admission, and has the same containers in the same order.
//
// If memory is assigned already, it adds a hint that keeps the new assignment on the NUMA nodes of that memory. The
// hint is needed because the kubelet itself gives no memory hint if the assigned memory differs from the request.
func (a *attempt) hintsNearMemory(w *WaitingPod, i int) []hints {
	if a.podScope {
		return withMemoryNodesHint(a.podHints(), a.memoryNodesOf(w.containers...))
	}
	return withMemoryNodesHint(a.containerHints(a.pod.containers[i]), a.memoryNodesOf(w.containers[i]))
}

// memoryNodesOf returns the NUMA nodes on which any of the containers has memory, or 0 if none is known.
func (a *attempt) memoryNodesOf(containers ...waitingContainer) (nodes mask) {
	for _, c := range containers {
		if inEntry := a.held.memory[c.name].nodes; inEntry != 0 {
			nodes |= inEntry
		} else { // without a memory entry, use the NUMA nodes that the runtime has on record
			nodes |= a.maskOf(c.numaNodes...)
		}
	}
	return nodes
}

// withMemoryNodesHint appends a hint that accepts and prefers any subset of memoryNodes, and no other set. It appends
// nothing if memoryNodes is empty.
func withMemoryNodesHint(all []hints, memoryNodes mask) []hints {
	if memoryNodes == 0 {
		return all
	}
	isSubset := memoryNodes.contains
	return append(all, hints{resource: memory, within: memoryNodes, fitsOn: isSubset, hasMinimalSize: isSubset})
}

// computeReusable sets a.reusableCPUs and a.reusableMemory to what the pod's container at index i may take over from the
// init containers before it. The CPUs of all sidecars and app containers are excluded, because even a container that
// comes later in the pod may have started already.
//
// The reusable memory is the sum of the init containers' entries. No byte counts twice, because memory that a later
// container has reused is no longer in the earlier entry (see shrinkInitContainers).
func (a *attempt) computeReusable(i int) {
	a.reusableCPUs = cpuset.New()
	a.reusableMemory = map[mask]amounts{}
	for _, c := range a.pod.containers[:i] {
		if c.role != inventory.Init {
			continue
		}
		own := a.held.memory[c.name]
		sum := amounts{}
		sum.add(a.reusableMemory[own.nodes])
		sum.add(own.sizes)
		a.reusableMemory[own.nodes] = sum
		a.reusableCPUs = a.reusableCPUs.Union(a.held.cpus[c.name])
	}
	for _, c := range a.pod.containers {
		if c.role != inventory.Init {
			a.reusableCPUs = a.reusableCPUs.Difference(a.held.cpus[c.name])
		}
	}
}

// shrinkInitContainers takes the memory that the pod's container at index i reuses out of the entries of the init
// containers before it, so that the state file counts this memory once. Memory is reused only on the same NUMA nodes.
func (a *attempt) shrinkInitContainers(i int) {
	own := a.held.memory[a.pod.containers[i].name]
	need := maps.Clone(own.sizes) // what is not covered by reused memory yet
	for _, c := range a.pod.containers[:i] {
		earlier, assigned := a.held.memory[c.name]
		isReusable := c.role == inventory.Init && assigned && earlier.nodes == own.nodes
		if !isReusable {
			continue
		}
		remaining := maps.Clone(earlier.sizes)
		for name := range remaining {
			if reused := min(remaining[name], need[name]); reused > 0 {
				remaining[name] -= reused
				need[name] -= reused
			}
		}
		a.held.memory = withEntry(a.held.memory, c.name, blocks{nodes: earlier.nodes, sizes: remaining})
	}
}

// addInitPlaceholders gives a memory entry of zero bytes to each init container that has none. Without an entry, the
// kubelet would reserve additional memory for that container, and would reject the pod if there is too little.
//
// It does so only if memory_manager_state is lost and the pod is still starting. The pod counts as starting if one of
// its containers has a memory entry but has not started. The new entries get the NUMA nodes of that container.
func (a *attempt) addInitPlaceholders(w *WaitingPod) {
	isUnstartedWithMemory := func(c waitingContainer) bool { return !c.started && a.held.memory[c.name].nodes != 0 }
	i := slices.IndexFunc(w.containers, isUnstartedWithMemory)
	if i < 0 || !w.memoryFileLost {
		return
	}
	placeholder := blocks{nodes: a.held.memory[w.containers[i].name].nodes, sizes: amounts{memory: 0}}
	for _, c := range w.containers {
		if _, assigned := a.held.memory[c.name]; c.init && !assigned {
			a.held.memory = withEntry(a.held.memory, c.name, placeholder)
		}
	}
}

// recordChanges adds to out the entries that this attempt has made for the pod with this UID. Those are new CPU entries,
// and memory entries that are new or have changed in size. before is what the pod had before the attempt.
func (a *attempt) recordChanges(out *NewEntries, uid string, before assignments) {
	for name, own := range a.held.cpus {
		if _, had := before.cpus[name]; !had {
			out.CPUs[uid] = withEntry(out.CPUs[uid], name, own)
		}
	}
	for name, own := range a.held.memory {
		if maps.Equal(own.sizes, before.memory[name].sizes) {
			continue
		}
		var entry []kubelet.Block
		for _, kind := range own.sizes.sortedNames() {
			entry = append(entry, kubelet.Block{NUMAAffinity: a.numaIDs(own.nodes), Type: kind, Size: uint64(own.sizes[kind])})
		}
		out.Memory[uid] = withEntry(out.Memory[uid], name, entry)
	}
}
