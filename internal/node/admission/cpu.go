package admission

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Options of the static CPU policy that admission reads itself.
const (
	OptionWholeCores = "full-pcpus-only"
	optionBySocket   = "align-by-socket"
)

// layout is the distribution of the machine's CPUs over NUMA nodes, sockets and cores.
type layout struct {
	places         map[int]place // by CPU
	cpusByNode     []int64
	socketsByNode  [][]int
	cpuNodes       mask // the NUMA nodes that have CPUs
	threadsPerCore int  // of an average core
}

// place is the NUMA node, by index, and the socket of a CPU.
type place struct {
	node, socket int
	reservedCore bool // a thread of its core is reserved
}

// newLayout indexes a machine's CPUs by NUMA node and socket, and notes which share a core with a reserved CPU.
func newLayout(m *machine.Machine, reserved cpuset.CPUSet) layout {
	l := layout{places: make(map[int]place, m.CPUs), cpusByNode: make([]int64, len(m.Nodes)), socketsByNode: make([][]int, len(m.Nodes))}
	cores := 0
	for i, n := range m.Nodes {
		for _, core := range n.Cores {
			cores++
			l.cpuNodes |= 1 << i
			l.cpusByNode[i] += int64(len(core.Threads))
			if !slices.Contains(l.socketsByNode[i], core.Socket) {
				l.socketsByNode[i] = append(l.socketsByNode[i], core.Socket)
			}
			p := place{node: i, socket: core.Socket, reservedCore: slices.ContainsFunc(core.Threads, reserved.Contains)}
			for _, id := range core.Threads {
				l.places[id] = p
			}
		}
	}
	l.threadsPerCore = max(1, m.CPUs/max(1, cores)) // never zero, even on a machine without CPUs
	return l
}

// socketsOf returns the IDs of the sockets that have CPUs in these NUMA nodes. The CPUSet serves only as a set of
// numbers.
func (l *layout) socketsOf(nodes mask) cpuset.CPUSet {
	var all []int
	for i := range nodes.each {
		all = append(all, l.socketsByNode[i]...)
	}
	return cpuset.New(all...)
}

// freeCPUs is a set of unassigned CPUs, with their counts by NUMA node.
type freeCPUs struct {
	set    cpuset.CPUSet
	nodes  mask
	byNode []int64
	// onUnreservedCores is the number of free CPUs on cores that have no reserved thread. The kubelet counts these as
	// whole cores, even if a container has the other thread.
	onUnreservedCores int
}

// countCPUs returns set together with two counts: how many of its CPUs are on each NUMA node, and how many are on cores
// that have no reserved thread. Offline CPUs are not counted.
func (l *layout) countCPUs(set cpuset.CPUSet) freeCPUs {
	f := freeCPUs{set: set, byNode: make([]int64, len(l.cpusByNode))}
	for _, id := range set.UnsortedList() {
		if p, online := l.places[id]; online {
			f.nodes |= 1 << p.node
			f.byNode[p.node]++
			if !p.reservedCore {
				f.onUnreservedCores++
			}
		}
	}
	return f
}

// exclusiveCPUCount returns how many exclusive CPUs the static policy gives a container; 0 if it runs on shared
// CPUs.
func (a *attempt) exclusiveCPUCount(c container) int {
	if !a.staticCPUs || !a.getsExclusive(c) || c.requestsReadAsZero {
		return 0
	}
	return c.requests.wholeCPUs()
}

// cpuNeed returns the exclusive CPUs that the static policy gives a container, as a request in millicores. It returns
// nil if the container runs on shared CPUs.
func (a *attempt) cpuNeed(c container) amounts {
	if n := a.exclusiveCPUCount(c); n > 0 {
		return amounts{cpu: int64(n) * 1000}
	}
	return nil
}

// podCPUCount returns how many exclusive CPUs the pod needs. If the CPU manager takes pod-level resources into account,
// that is the pod-level request. Otherwise it is the most that the pod's containers need at one time.
func (a *attempt) podCPUCount() int {
	if a.staticCPUs && a.isManaged() && a.managesPodLevel() {
		return a.pod.podLevel.wholeCPUs()
	}
	return a.pod.peakNeed(a.cpuNeed).wholeCPUs()
}

// exhaustsSharedCPUs reports whether exclusive containers use up the pod-level CPUs, and leave none for the pod's
// other containers.
func (a *attempt) exhaustsSharedCPUs() bool {
	return a.managesPodLevel() && a.exhaustsSharedPool(amounts{cpu: a.pod.podLevel[cpu]}, a.cpuNeed)
}

// containerCPUHints returns the CPU manager's topology hints for a container: the sets of NUMA nodes that can provide
// its exclusive CPUs. Each set must contain the CPUs that the container has already, or else those that it can reuse
// from init containers. It returns nil if the container needs no exclusive CPUs.
func (a *attempt) containerCPUHints(c container) []hints {
	need := a.exclusiveCPUCount(c)
	if need == 0 {
		return nil
	}
	if own, assigned := a.held.cpus[c.name]; assigned {
		return a.assignedCPUHints(own, need)
	}
	return a.cpuHints(a.reusableCPUs, need)
}

// podCPUHints returns the CPU manager's topology hints for the whole pod: the sets of NUMA nodes that can provide its
// exclusive CPUs. Each set must contain the CPUs that the pod has already. It returns nil if the pod needs no exclusive
// CPUs.
//
// No set fits if the exclusive containers use up the pod-level CPUs, or if a container has more or fewer CPUs than it
// needs.
func (a *attempt) podCPUHints() []hints {
	need := a.podCPUCount()
	if need == 0 {
		return nil
	}
	keepsPodLevelCPUs := a.restoresPodLevel && a.managesPodLevel()
	if own, assigned := a.held.cpus[holdings.WholePod]; assigned && keepsPodLevelCPUs {
		return a.assignedCPUHints(own, need)
	}
	if a.exhaustsSharedCPUs() {
		return []hints{noHints(cpu)}
	}
	var alreadyAssigned cpuset.CPUSet
	for _, c := range a.pod.containers {
		own, assigned := a.held.cpus[c.name]
		if assigned && own.Size() != a.exclusiveCPUCount(c) {
			return a.assignedCPUHints(own, a.exclusiveCPUCount(c)) // the numbers differ, so no set fits
		}
		alreadyAssigned = alreadyAssigned.Union(own)
	}
	return a.cpuHints(alreadyAssigned, need)
}

// assignedCPUHints returns the topology hints for a container or pod that requests need CPUs, and already has the CPUs
// in assigned. If their number is not need, no set of NUMA nodes fits. If exclusive CPUs can be resized in place, such
// a difference also makes the answer unknown, because ckpt does not simulate a resize.
func (a *attempt) assignedCPUHints(assigned cpuset.CPUSet, need int) []hints {
	if assigned.Size() == need {
		return a.cpuHints(assigned, need)
	}
	if a.cpuResizeGate {
		a.giveUp(fmt.Errorf("ckpt does not simulate a resize from %d to %d exclusive CPUs", assigned.Size(), need))
	}
	return []hints{noHints(cpu)}
}

// cpuHints returns the CPU manager's topology hints for need CPUs: the sets of NUMA nodes that contain all assigned
// CPUs, and enough free ones for the rest. It prefers sets with as few nodes as an empty machine would need or, with
// align-by-socket, as few sockets.
func (a *attempt) cpuHints(assigned cpuset.CPUSet, need int) []hints {
	assignedNodes := a.countCPUs(assigned).nodes
	freeByNode := a.free.cpus.byNode
	fitsIfEmpty := func(nodes mask) bool { return nodes.sum(a.cpusByNode) >= int64(need) }
	minNodes := a.narrowestMatch(a.cpuNodes, fitsIfEmpty).count()
	minSockets := a.socketsNeededFor(minNodes)
	h := hints{
		resource: cpu,
		within:   a.cpuNodes,
		fitsOn: func(nodes mask) bool {
			if !a.cpuNodes.contains(nodes) || !nodes.contains(assignedNodes) {
				return false
			}
			return nodes.sum(freeByNode) >= int64(need-assigned.Size())
		},
		hasMinimalSize: func(nodes mask) bool {
			if nodes.count() == minNodes {
				return true
			}
			return minSockets > 0 && a.socketsOf(nodes).Size() == minSockets
		},
	}
	// The shortfall message compares the whole request with the free CPUs. That would mislead if assigned covers a part of it.
	if assigned.IsEmpty() {
		h.shortfall = func() string {
			mostFree, largest := slices.Max(freeByNode), slices.Max(a.cpusByNode)
			return describeShortfall(cpu, int64(need)*1000, mostFree*1000, largest*1000)
		}
	}
	return []hints{h}
}

// socketsNeededFor returns how many sockets it takes to provide this number of NUMA nodes. It returns 0 if sockets play
// no part in alignment, because align-by-socket is off or the machine has more sockets than NUMA nodes.
func (a *attempt) socketsNeededFor(nodeCount int) int {
	nodesPerSocket := a.cpuNodes.count() / max(1, a.machine.Sockets)
	if nodesPerSocket == 0 || !a.cpuOptions[optionBySocket] {
		return 0
	}
	return (nodeCount + nodesPerSocket - 1) / nodesPerSocket // rounded up
}

// checkWholeCores applies full-pcpus-only to a request for need CPUs. It returns an SMTAlignmentError if need is not a
// multiple of the threads per core, or if too few CPUs are free on whole cores. Otherwise it returns nil.
func (a *attempt) checkWholeCores(need int) *Rejection {
	if !a.cpuOptions[OptionWholeCores] {
		return nil
	}
	reject := func(detail string) *Rejection {
		return &Rejection{Cause: WholeCores, Reason: "SMTAlignmentError", Detail: detail}
	}
	if need%a.threadsPerCore != 0 {
		return reject(fmt.Sprintf("%s needs a multiple of %d CPUs, not %d", OptionWholeCores, a.threadsPerCore, need))
	}
	if free := a.free.cpus.onUnreservedCores; need > free {
		return reject(fmt.Sprintf("%s needs %s on whole cores, with only %d free",
			OptionWholeCores, formatAmount(cpu, int64(need)*1000), free))
	}
	return nil
}

// assignCPUs gives a container its exclusive CPUs, unless it has them already, and updates which CPUs later containers
// of the pod may reuse. It returns a rejection if too few CPUs are free or full-pcpus-only is violated, and nil otherwise.
func (a *attempt) assignCPUs(c container, aligned alignment) *Rejection {
	need := a.exclusiveCPUCount(c)
	if need == 0 {
		return nil
	}
	own, assigned := a.held.cpus[c.name]
	// Releases before 1.37 check full-pcpus-only even for a container that has its CPUs.
	skipsCoreCheck := assigned && a.keepsPartialCores
	if !skipsCoreCheck {
		if r := a.checkWholeCores(need); r != nil {
			return r
		}
	}
	if !assigned {
		var r *Rejection
		own, r = a.takeCPUs(c.name, need, aligned().nodes)
		if r != nil {
			return r
		}
	}
	// The CPUs of an init container become reusable. Those of any other container stop being reusable.
	if c.role == inventory.Init {
		a.reusableCPUs = a.reusableCPUs.Union(own)
	} else if !a.reusableCPUs.IsEmpty() {
		a.reusableCPUs = a.reusableCPUs.Difference(own)
	}
	return nil
}

// takeCPUs assigns need free or reusable CPUs to the container called name, and returns them. It prefers the CPUs that
// are near the given NUMA nodes. If there are too few CPUs in all, it assigns none and returns a rejection.
func (a *attempt) takeCPUs(name string, need int, nodes mask) (cpuset.CPUSet, *Rejection) {
	const anyNodes mask = 0
	usable := a.free.cpus.set.Union(a.reusableCPUs)
	near := a.cpusNear(nodes, usable)
	fromNear := a.selectCPUs(near, min(need, near.Size()), nodes)
	fromElsewhere := a.selectCPUs(usable.Difference(fromNear), need-fromNear.Size(), anyNodes)
	own := fromNear.Union(fromElsewhere)
	if own.Size() < need {
		detail := fmt.Sprintf("it needs %s for its exclusive use, but %s", formatAmount(cpu, int64(need)*1000), describeFree(usable.Size()))
		return own, a.rejectForShortage(cpu, detail)
	}
	a.free.cpus = a.countCPUs(a.free.cpus.set.Difference(own))
	a.madeNewAssignment = true
	a.held.cpus = withEntry(a.held.cpus, name, own)
	return own, nil
}

// cpusNear returns those of cpus that are in the given NUMA nodes. With align-by-socket, it returns those in the sockets
// of these nodes instead.
func (a *attempt) cpusNear(nodes mask, cpus cpuset.CPUSet) cpuset.CPUSet {
	sockets := a.socketsOf(nodes)
	isFar := func(id int) bool {
		if a.cpuOptions[optionBySocket] {
			return !sockets.Contains(a.places[id].socket)
		}
		return !nodes.has(a.places[id].node)
	}
	return cpuset.New(slices.DeleteFunc(cpus.UnsortedList(), isFar)...)
}

// selectCPUs picks count CPUs out of available as the static policy does, without assigning them. It returns an empty
// set if there are too few, or if the simulation gives up.
//
// hint is the NUMA nodes that the topology manager has chosen. From 1.38 on, distribute-cpus-across-numa spreads the CPUs
// over at least that many nodes.
func (k *Kubelet) selectCPUs(available cpuset.CPUSet, count int, hint mask) cpuset.CPUSet {
	if count == 0 || !k.spendEffort(effortPerCPU*len(k.places)) {
		return cpuset.New()
	}
	minNodes := 0
	if k.spreadsOverHint {
		minNodes = hint.count()
	}
	selected, err := k.selector().Select(available, count, minNodes)
	if err != nil {
		k.giveUp(err)
	}
	return selected
}

// assignPodCPUs assigns CPUs to the pod as a whole, and divides them among its containers. It returns a rejection if the
// CPUs cannot be assigned, and nil otherwise.
//
// It does nothing if the pod needs no exclusive CPUs, or if it has pod-level CPUs already and this release keeps them
// after a restart.
func (a *attempt) assignPodCPUs(aligned alignment) *Rejection {
	need := a.podCPUCount()
	_, assigned := a.held.cpus[holdings.WholePod]
	if need == 0 || (assigned && a.restoresPodLevel) {
		return nil
	}
	if a.exhaustsSharedCPUs() {
		return rejectEmptySharedPool("CPUs")
	}
	if r := a.checkWholeCores(need); r != nil {
		return r
	}
	podCPUs, r := a.takeCPUs(holdings.WholePod, need, aligned().nodes)
	if r != nil {
		return r
	}
	a.dividePodCPUs(podCPUs, aligned)
	return nil
}

// dividePodCPUs divides the CPUs of a pod among its containers, and stores the result in a.held. Each container that
// needs exclusive CPUs gets a part, and the other containers share the rest.
func (a *attempt) dividePodCPUs(podCPUs cpuset.CPUSet, aligned alignment) {
	shared := podCPUs
	for _, c := range a.pod.containers {
		count := a.exclusiveCPUCount(c)
		if count > 0 {
			own := a.selectCPUs(shared, count, aligned().nodes)
			a.held.cpus = withEntry(a.held.cpus, c.name, own)
			if c.role != inventory.Init { // an init container ends, so its CPUs stay available
				shared = shared.Difference(own)
			}
		} else if c.role == inventory.Init { // it ends before later containers start, so it shares what is left so far
			a.held.cpus = withEntry(a.held.cpus, c.name, shared)
		}
	}
	// The long-running containers without exclusive CPUs share what is left, which is known only now.
	for _, c := range a.pod.containers {
		if c.role != inventory.Init && a.exclusiveCPUCount(c) == 0 {
			a.held.cpus = withEntry(a.held.cpus, c.name, shared)
		}
	}
}
