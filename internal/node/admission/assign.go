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
	// Cramped are the UIDs of the pods that may have an unlisted init container for which no room is left, by the kind
	// of state file.
	Cramped map[kubelet.Kind][]string
}

// assignRounds bounds how often the pods are tried in another order.
const assignRounds = 8

// AssignWaiting chooses CPUs and memory for the containers that need entries but are not running.
//
// The kubelet once admitted all these pods, but the order is not known. AssignWaiting tries the largest pod first. If
// some pods do not fit, it moves them to the front and tries again, up to assignRounds times. It returns the result in
// which the fewest pods failed.
func (k *Kubelet) AssignWaiting(pods []WaitingPod) NewEntries {
	held := map[string]assignments{}
	for _, r := range k.residents {
		held[r.UID] = r.held
	}
	order := slices.Clone(pods)
	slices.SortStableFunc(order, func(a, b WaitingPod) int {
		x, y := a.peakRequests(), b.peakRequests()
		return cmp.Or(cmp.Compare(y[cpu], x[cpu]), cmp.Compare(y[memory], x[memory])) // descending
	})
	best := k.assignInOrder(order, held)
	last := best
	for round := 1; round < assignRounds && len(best.Failed) > 0; round++ {
		var failed, fitted []WaitingPod
		for _, w := range order {
			if last.Failed[w.UID] != "" {
				failed = append(failed, w)
			} else {
				fitted = append(fitted, w)
			}
		}
		order = slices.Concat(failed, fitted)
		last = k.assignInOrder(order, held)
		if len(last.Failed) < len(best.Failed) {
			best = last
		}
	}
	return best
}

// assignInOrder chooses the missing CPUs and memory for the pods, in the given order. held is what each pod has
// already, by UID. A pod that does not fit takes nothing.
func (k *Kubelet) assignInOrder(pods []WaitingPod, held map[string]assignments) NewEntries {
	out := NewEntries{CPUs: map[string]map[string]cpuset.CPUSet{}, Memory: kubelet.ContainerMemory{}, Failed: map[string]string{}}
	k.resetSimulation()
	free := k.initial
	for _, w := range pods {
		before := held[w.UID]
		a := attempt{Kubelet: k, pod: w.toPod(before), free: free, held: before}
		r := a.assignMissing(&w)
		switch {
		case k.err != nil:
			out.Failed[w.UID] = k.err.Error()
		case r != nil:
			out.Failed[w.UID] = "no room is left for the pod's containers that are not running"
		default:
			free = a.free
			a.recordChanges(&out, w.UID, before)
		}
	}
	out.Cramped = k.findCramped(pods, free)
	return out
}

// findCramped returns the UIDs of the pods that the kubelet may reject because of an init container that no file lists.
// They are grouped by the kind of state file, CPU or memory, and only the kinds whose file is lost are checked.
//
// The kubelet would give such a container a new assignment out of free, without reusing anything. The container's size
// is not recorded, so it is assumed to be as large as its pod. A pod is returned if that does not fit. Each such
// container uses up its share of free before the next is tried.
func (k *Kubelet) findCramped(pods []WaitingPod, free pool) map[kubelet.Kind][]string {
	cramped := map[kubelet.Kind][]string{}
	for _, w := range pods {
		if !w.mayHaveUnlistedInit {
			continue
		}
		tryInit := func(kind kubelet.Kind, requests amounts) {
			unlisted := container{role: inventory.Init, requests: requests, guaranteed: true}
			a := attempt{Kubelet: k, pod: &Pod{guaranteed: true, containers: []container{unlisted}}, free: free}
			if a.admit() != nil || k.err != nil {
				cramped[kind] = append(cramped[kind], w.UID)
			}
			free = a.free
		}
		peak := w.peakRequests()
		if w.lostCPUs {
			wholeCPUsByWeight := w.minMilliCPU / 1000 * 1000
			tryInit(kubelet.CPU, amounts{cpu: max(peak[cpu], wholeCPUsByWeight)})
		}
		if w.lostMemory {
			tryInit(kubelet.Memory, peak.memoryOnly())
		}
	}
	return cramped
}

// toPod converts the waiting pod to a Guaranteed Pod for admission. Each container requests its exclusive CPUs, its
// memory, and as many devices as it has in held.
func (w *WaitingPod) toPod(held assignments) *Pod {
	pod := &Pod{guaranteed: true}
	for _, c := range w.containers {
		next := container{name: c.name, role: inventory.App, guaranteed: true, requests: withEntry(c.memory, cpu, int64(c.cpus)*1000)}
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
func (a *attempt) assignMissing(w *WaitingPod) *Rejection {
	var aligned alignment
	for i, c := range a.pod.containers {
		_, hasCPUs := a.held.cpus[c.name]
		_, hasMemory := a.held.memory[c.name]
		takesCPUs := a.staticCPUs && w.containers[i].needsCPUs && !hasCPUs && c.requests[cpu] > 0
		takesMemory := a.staticMemory && w.containers[i].needsMemory && !hasMemory && c.requests[memory] > 0
		if !takesCPUs && !takesMemory {
			continue
		}
		a.computeReusable(i)
		var r *Rejection
		// In pod scope, the affinity is chosen once and serves all containers.
		if aligned == nil || !a.podScope {
			aligned, r = a.alignTopology(func(a *attempt) []hints { return a.hintsNearMemory(w, i) })
		}
		if r == nil && takesCPUs {
			r = a.assignCPUs(c, aligned)
		}
		if r == nil && takesMemory {
			r = a.takeMemory(c.name, a.memoryNeed(c), aligned())
			a.shrinkInitContainers(i)
		}
		if r != nil {
			return r
		}
	}
	a.addInitPlaceholders(w)
	return nil
}

// hintsNearMemory returns the topology hints for the waiting pod's container at index i, or in pod scope for the whole
// pod. If memory is assigned already, an extra hint keeps the new assignment on the same NUMA nodes. The kubelet's own
// hints would not, if that memory differs from the request.
func (a *attempt) hintsNearMemory(w *WaitingPod, i int) []hints {
	all := a.containerHints(a.pod.containers[i])
	scope := w.containers[i : i+1]
	if a.podScope {
		all = a.podHints()
		scope = w.containers
	}
	var nodes mask
	for _, c := range scope {
		// Without a memory entry, use the NUMA nodes that the runtime has on record.
		nodes |= cmp.Or(a.held.memory[c.name].nodes, a.maskOf(c.numaNodes...))
	}
	if nodes == 0 {
		return all
	}
	return append(all, hints{resource: memory, within: nodes, possible: nodes.contains, minimal: nodes.contains})
}

// computeReusable works out which CPUs and memory the pod's container at index i may reuse: those of the init
// containers before it. CPUs that any other container has are excluded, even a later one, which may have started first.
func (a *attempt) computeReusable(i int) {
	a.reusableCPUs = cpuset.New()
	a.reusableMemory = map[mask]amounts{}
	for _, c := range a.pod.containers[:i] {
		if c.role != inventory.Init {
			continue
		}
		own := a.held.memory[c.name]
		left := amounts{}
		left.add(a.reusableMemory[own.nodes])
		left.add(own.sizes)
		a.reusableMemory[own.nodes] = left
		a.reusableCPUs = a.reusableCPUs.Union(a.held.cpus[c.name])
	}
	for _, c := range a.pod.containers {
		if c.role != inventory.Init {
			a.reusableCPUs = a.reusableCPUs.Difference(a.held.cpus[c.name])
		}
	}
}

// shrinkInitContainers takes the memory that container i reuses out of the entries of the init
// containers before it, so that the file counts it once.
func (a *attempt) shrinkInitContainers(i int) {
	own := a.held.memory[a.pod.containers[i].name]
	need := maps.Clone(own.sizes)
	for _, c := range a.pod.containers[:i] {
		earlier, assigned := a.held.memory[c.name]
		if c.role != inventory.Init || !assigned || earlier.nodes != own.nodes {
			continue
		}
		left := maps.Clone(earlier.sizes)
		for name := range left {
			if reused := min(left[name], need[name]); reused > 0 {
				left[name] -= reused
				need[name] -= reused
			}
		}
		a.held.memory = withEntry(a.held.memory, c.name, blocks{earlier.nodes, left})
	}
}

// addInitPlaceholders gives a memory entry of zero bytes to each init container that has none. Without an entry, the
// kubelet would reserve additional memory for that container. Placeholders are added only if memory_manager_state is
// lost and the pod is still starting, which means that a container with a memory entry has not started.
func (a *attempt) addInitPlaceholders(w *WaitingPod) {
	i := slices.IndexFunc(w.containers, func(c waitingContainer) bool { return !c.started && a.held.memory[c.name].nodes != 0 })
	if i < 0 || !w.lostMemory {
		return
	}
	placeholder := blocks{nodes: a.held.memory[w.containers[i].name].nodes, sizes: amounts{memory: 0}}
	for _, c := range w.containers {
		if _, assigned := a.held.memory[c.name]; c.init && !assigned {
			a.held.memory = withEntry(a.held.memory, c.name, placeholder)
		}
	}
}

// recordChanges adds to out the pod's CPU entries that are new, and its memory entries whose sizes
// differ from those in before.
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
