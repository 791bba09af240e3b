package admission

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Outcome is what a restart of the kubelet does to the pods. Pods that it does not name keep their assignments.
type Outcome struct {
	Losses []Loss // by UID
	// Unknown are the pods for which the evidence does not decide the outcome.
	Unknown []UnknownOutcome
	// Placeholders are memory entries of zero bytes that prevent the losses with the cause
	// InitMemory: a kubelet reserves nothing for a container that has an entry.
	Placeholders kubelet.ContainerMemory
	// Replaced are the static pods that restart under a new UID, and lose nothing else.
	Replaced []string
	// MemoryUnpinned are the running pods that get a memory assignment which their containers do not follow. The
	// kubelet pins a container's memory only when it creates the container.
	MemoryUnpinned []string
	Restarts       Restarts
}

// Loss is a pod that a restarted kubelet rejects, or that gets other CPUs, memory or devices than it had.
type Loss struct {
	Pod string `json:"pod"` // UID
	// Rejection is nil if the pod goes on with other CPUs, memory or devices.
	Rejection *Rejection `json:"rejection,omitempty"`
	// Certain is false if the outcome depends on the order of pods, on a device plugin, or on whether a static pod
	// keeps its UID.
	Certain bool `json:"certain"`
	// Unpinned is set if a container that has yet to start gets no exclusive CPUs or memory at all.
	Unpinned bool `json:"unpinned,omitempty"`
	// Replaced is set for a static pod that is admitted as a new one, under another UID.
	Replaced bool `json:"replaced,omitempty"`
}

// UnknownOutcome says why the outcome for a pod is unknown. Without a Pod it is about all.
type UnknownOutcome struct {
	Pod, Why string
	// Rejection is set if the kubelet rejects the pod, and the only doubt is whether the pod is still on the node.
	Rejection *Rejection
	// OfRequests is set if it depends on what all pods request together.
	OfRequests bool
}

// Restart simulates how the kubelet admits all its pods again after a start, and returns which pods lose something. As
// in a real kubelet, nothing is freed meanwhile: neither the assignments of pods that are gone nor those of pods that
// it rejects.
func (k *Kubelet) Restart() (out Outcome) {
	pods := k.podsToAdmit()
	if len(pods) == 0 {
		return out
	}
	k.resetSimulation()
	results := k.readmitAll(pods)
	if k.err == nil {
		out.Placeholders = k.findMemoryPlaceholders(pods, results)
		k.simulateUnknownMemory(pods, results)
		k.simulateEmptyStatuses(pods, results)
	}
	if k.err != nil {
		return Outcome{Unknown: []UnknownOutcome{{Why: k.err.Error()}}}
	}
	k.rejectOvercommitted(results)
	out.Restarts = k.FindRestarts()
	// A static pod that may keep its UID may not need the new assignments that it was given here. More would then be
	// free for the other pods, so their losses are uncertain.
	competitorInDoubt := slices.ContainsFunc(results, func(p *podResult) bool { return p.mayStay && p.needsNewAssignments })
	for _, p := range results {
		_, hasPodCPUs := p.held.cpus[holdings.WholePod]
		reassignsPodCPUs := hasPodCPUs && k.podScope && !k.restoresPodLevel
		losesPodLevelCPUs := reassignsPodCPUs && p.isRejectedOrMoved() && !p.kept
		switch why, rejection := k.whyUnknown(p); {
		case why != "" && losesPodLevelCPUs:
			out.Losses = append(out.Losses, Loss{Pod: p.UID, Certain: true}) // this release reassigns pod-level CPUs in any case
		case why != "":
			out.Unknown = append(out.Unknown, UnknownOutcome{Pod: p.UID, Why: why, Rejection: rejection})
		case p.isRejectedOrMoved():
			// The pod is rejected in every simulated restart, or moved in every one.
			endsAlike := !p.kept && (p.rejection == nil || !p.moved)
			certain := endsAlike && !competitorInDoubt && !p.mayStay
			out.Losses = append(out.Losses, Loss{Pod: p.UID, Rejection: p.rejection, Certain: certain,
				Unpinned: p.unpinned && p.rejection == nil, Replaced: p.replaced})
		case p.replaced && !p.mayStay:
			out.Replaced = append(out.Replaced, p.UID)
		case p.memoryUnpinned:
			out.MemoryUnpinned = append(out.MemoryUnpinned, p.UID)
		}
	}
	return out
}

// podsToAdmit returns the pods that the starting kubelet has to admit: all that may still exist. A static pod counts as
// new after an edit, an upgrade or a rollback. Its UID is a hash of the kubelet's internal pod structure, which changes
// with each minor release.
func (k *Kubelet) podsToAdmit() (pods []*resident) {
	for _, r := range k.residents {
		isHashed := running.IsStaticUID(r.UID)
		switch {
		case !r.MayExist() || r.LacksManifest:
			continue
		case isHashed && (k.otherRelease || r.ManifestState() == inventory.Edited):
			r = r.asReplaced()
		case isHashed && (k.otherBinary || r.ManifestState() == inventory.Rewritten):
			r = r.asReplaced()
			r.mayStay = true
		}
		pods = append(pods, r)
	}
	return pods
}

// simulateEmptyStatuses simulates the first start after an upgrade to a release that reads requests from pod statuses,
// if the previous kubelet wrote none there. The new kubelet then reads the requests as zero. In any other case it does
// nothing.
//
// results come from an ordinary restart of the same pods, and are updated in place. If the first start rejects or moves
// a pod, that becomes the pod's result. Any other pod is marked as kept, so that a loss at a later start is reported as
// uncertain.
func (k *Kubelet) simulateEmptyStatuses(pods []*resident, results []*podResult) {
	if !k.statusesEmpty || !k.readsStatus {
		return
	}
	var atFirst []*resident
	for _, r := range pods {
		atFirst = append(atFirst, r.withContainers(func(c *container) { c.readsAsZero = k.readsStatusOf(r, *c) }))
	}
	for i, first := range k.readmitAll(atFirst) {
		if first.isRejectedOrMoved() {
			*results[i] = *first
			results[i].kept = first.kept || first.mayHaveCompletedApp() // kept makes the loss uncertain
		} else {
			results[i].kept = true
		}
	}
}

// podResult collects what happens to one pod over all simulated restarts, which differ in the order of pods, in its
// candidate spec and in whether device plugins have registered.
type podResult struct {
	*resident
	kept, moved         bool // the pod kept, or changed, its assignments in at least one restart
	unpinned            bool // it is moved to the shared pool
	memoryUnpinned      bool // see [Outcome.MemoryUnpinned]
	rejection           *Rejection
	needsNewAssignments bool // the pod competes with others for free resources
	specDecides         bool // the outcome differs between its possible specs
	sizeDecides         bool // the outcome depends on the memory request of a container in unknownMemory
}

// isRejectedOrMoved reports whether the pod loses its assignments in any simulated restart.
func (p *podResult) isRejectedOrMoved() bool { return p.moved || p.rejection != nil }

// whyUnknown returns why the simulated result for a pod cannot be relied on, or "" if it can. It also returns the pod's
// rejection if the only doubt is whether the pod is still on the node.
//
// p.sizeDecides and p.specDecides say that the outcome depends on an unknown memory request, or on the unknown order of
// the containers. p.specUnknown says what is not known of the pod's spec.
func (k *Kubelet) whyUnknown(p *podResult) (why string, rejection *Rejection) {
	switch {
	case p.sizeDecides && !p.isRejectedOrMoved():
		return "the memory request of the ended container " + p.unknownMemory[0] + " is not known", nil
	case !p.isRejectedOrMoved():
		return p.specUnknown, nil // "" if its spec is known
	case p.specUnknown != "" && p.specs[0].podLevel != nil:
		return p.specUnknown, nil
	case k.dependsOnHiddenPodLevel(p):
		return "it may be rejected unless it has pod-level resources, which are not recorded on the node", nil
	case p.specDecides:
		return "the order of its containers is not known", nil
	case p.isKnownToExist():
		return "", nil
	case p.rejection != nil:
		return "it may no longer be on the node", p.rejection
	}
	return "if it is still running, it may get different CPUs or memory", nil
}

// dependsOnHiddenPodLevel reports whether a pod's simulated rejection by the CPU or memory manager may be wrong,
// because the pod may have pod-level resources that nothing records. The managers would skip such a pod instead of
// rejecting it.
//
// That cannot be ruled out if the pod's requests are not recorded, and one of the managers has no entries at all.
func (k *Kubelet) dependsOnHiddenPodLevel(p *podResult) bool {
	byManager := p.rejection != nil && p.rejection.Cause != PluginLate && p.rejection.Cause != Overcommitted
	return p.IsUnrecorded() && byManager && k.hasEmptyManager && k.mayBeSkipped(p.resident)
}

// readmitPod simulates the admission of one pod after a restart, and adds the outcomes to the pod's result. It admits
// the pod once for each case, always starting from free. A case is one candidate spec. A pod with devices has two cases
// for each spec: with and without registered device plugins.
//
// It returns what is still free after one of the cases. restartNumber selects that case, so that consecutive restarts
// cycle through all of them.
func (k *Kubelet) readmitPod(p *podResult, free pool, restartNumber int) pool {
	left := free
	cases := k.countCases(p)
	keptWithFirstSpec := false
	var a attempt // outside the loop, because it is large and escapes to the heap
	for i := range cases {
		// The cases with registered plugins come first, and then the same specs without them.
		spec := i % len(p.specs)
		a = attempt{Kubelet: k, pod: p.specs[spec], free: free, held: p.held, noPlugins: i >= len(p.specs)}
		if !k.spendEffort(effortPerContainer * len(a.pod.containers)) {
			break
		}
		rejection := a.admit()
		kept := p.addAttempt(&a, rejection)
		if spec == 0 {
			keptWithFirstSpec = kept
		}
		p.specDecides = p.specDecides || kept != keptWithFirstSpec
		if i == restartNumber%cases {
			left = a.free
		}
	}
	return left
}

// countCases returns how many admissions readmitPod simulates for a pod: one for each candidate spec, or two if the pod
// uses devices.
func (k *Kubelet) countCases(p *podResult) int {
	usesDevices := len(p.held.devices) > 0 || (len(k.devices) > 0 && p.specs[0].NeedsDevices())
	if usesDevices {
		return 2 * len(p.specs)
	}
	return len(p.specs)
}

// addAttempt records how one finished admission of the pod has ended; rejection is nil if the pod was admitted. It
// reports whether the pod kept its assignments in that admission.
func (p *podResult) addAttempt(a *attempt, rejection *Rejection) (kept bool) {
	p.needsNewAssignments = p.needsNewAssignments || a.tookFromPool
	switch {
	case rejection != nil:
		p.rejection = cmp.Or(p.rejection, rejection)
	case slices.ContainsFunc(a.pod.containers, a.leavesUnpinned):
		p.moved, p.unpinned = true, true
	case !p.AwaitsStart && (p.lostAssignments || (a.tookFromPool && a.movesContainers(p.held))):
		p.moved = true
	default:
		p.kept = true
		p.memoryUnpinned = p.memoryUnpinned || (a.tookFromPool && a.assignsToUnpinnedContainer(p.resident))
		return true
	}
	return false
}

// assignsToUnpinnedContainer reports whether this admission has made a memory entry that a running container of the pod
// does not follow. That is so if the entry is new and names only some of the NUMA nodes, while the container's memory
// is not pinned to any.
func (a *attempt) assignsToUnpinnedContainer(pod *resident) bool {
	return slices.ContainsFunc(pod.Containers, func(c inventory.Container) bool {
		nodes := a.held.memory[c.Name].nodes
		isNew := nodes != 0 && pod.held.memory[c.Name].nodes == 0
		runsUnpinned := c.State == inventory.Running && len(c.Observed.NUMANodes) == 0
		return isNew && runsUnpinned && nodes != a.allNodes()
	})
}

// movesContainers reports whether a new pod-level assignment gives an app container or a sidecar other
// CPUs or NUMA nodes than before.
func (a *attempt) movesContainers(before assignments) bool {
	if !a.managesPodLevel() || !a.podScope {
		return false
	}
	return slices.ContainsFunc(a.pod.containers, func(c container) bool {
		otherCPUs := !a.held.cpus[c.name].Equals(before.cpus[c.name])
		otherNodes := a.held.memory[c.name].nodes != before.memory[c.name].nodes
		return c.role != inventory.Init && (otherCPUs || otherNodes)
	})
}

// Up to allOrders competing pods are tried in every order. With more pods, sampledOrders random orders are tried.
const allOrders, sampledOrders = 5, 32

// readmitAll simulates a restart with these pods, and returns a result for each, in the same order.
//
// It first admits each pod alone. The pods that then take a new assignment compete for what is free, so their outcome
// can depend on the order of admission, which is partly random. If there are such pods, it admits all pods one after
// the other. It tries further orders only if that shows a loss or little room. Every admission adds its outcome to the
// pod's result.
func (k *Kubelet) readmitAll(pods []*resident) []*podResult {
	var results, competing, others []*podResult
	for _, r := range pods {
		p := &podResult{resident: r}
		k.readmitPod(p, k.initial, 0)
		if p.needsNewAssignments {
			competing = append(competing, p)
		} else {
			others = append(others, p)
		}
		results = append(results, p)
	}
	restartNumber := 0 // counts the calls of restartInOrder, so that readmitPod continues from another case each time
	// restartInOrder admits the competing pods in this order, but static pods first, and returns what they leave free.
	// It then checks the other pods against that remainder.
	restartInOrder := func(order []*podResult) pool {
		free := k.initial
		for _, wantStatic := range []bool{true, false} { // manifests are read before the API server answers
			for _, p := range order {
				if p.IsStatic() == wantStatic {
					free = k.readmitPod(p, free, restartNumber)
				}
			}
		}
		for _, p := range others {
			// These pods took nothing new. One that kept its assignments can fail now only because fewer CPUs are free:
			// older releases check full-pcpus-only even for a container that has its CPUs.
			if p.isRejectedOrMoved() || free.cpus.set.Size() != k.initial.cpus.set.Size() {
				k.readmitPod(p, free, restartNumber)
			}
		}
		restartNumber++
		return free
	}
	if len(competing) == 0 {
		return results
	}
	// Usually there is room to spare: after all pods are admitted, each would fit a second time, so the order does not
	// matter. tight are the pods that would not fit a second time.
	leftOver := restartInOrder(competing)
	tight := slices.DeleteFunc(slices.Clone(competing), func(p *podResult) bool {
		again := podResult{resident: p.resident} // a separate result, because this admission is only a probe
		k.readmitPod(&again, leftOver, 0)
		return !again.isRejectedOrMoved()
	})
	if len(tight) == 0 && !slices.ContainsFunc(competing, (*podResult).isRejectedOrMoved) {
		return results
	}
	if len(competing) > allOrders {
		sampleOrders(competing, tight, restartInOrder)
		return results
	}
	// What a pod leaves free can differ between its cases (see readmitPod), and one restart continues from only one of
	// them. So repeat each order until every case of every pod has been used.
	mostCases := 1
	for _, p := range competing {
		mostCases = max(mostCases, k.countCases(p))
	}
	for _, order := range sorted.Permutations(competing, math.MaxInt) {
		for range mostCases {
			restartInOrder(order)
		}
	}
	return results
}

// sampleOrders calls restart with some orders of pods, when there are too many orders to try all. It first tries
// sampledOrders shuffles with a fixed seed. It reorders pods in place.
//
// tight are the pods that only just fit. Each of them is also tried in the last place, where the least is free, unless
// it has been rejected or moved already.
func sampleOrders(pods, tight []*podResult, restart func(order []*podResult) pool) {
	random := rand.New(rand.NewPCG(1, 1))
	for range sampledOrders {
		random.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
		restart(pods)
	}
	for _, p := range tight {
		if !p.isRejectedOrMoved() {
			i, last := slices.Index(pods, p), len(pods)-1
			pods[i], pods[last] = pods[last], p
			restart(pods)
		}
	}
}

// findMemoryPlaceholders returns memory entries of zero bytes for the completed init containers that have none, if
// adding them prevents a rejection; otherwise nil. results are those of a restart of the same pods without such
// entries. The rejections that would be prevented get the cause InitMemory.
func (k *Kubelet) findMemoryPlaceholders(pods []*resident, results []*podResult) kubelet.ContainerMemory {
	if !slices.ContainsFunc(results, (*podResult).isRejectedOrMoved) {
		return nil
	}
	placeholders := kubelet.ContainerMemory{}
	patched := slices.Clone(pods)
	for i, r := range pods {
		names := sorted.Keys(r.held.memory)
		_, hasPodEntry := r.held.memory[holdings.WholePod]
		if len(names) == 0 || hasPodEntry || r.Observed == nil { // without a cgroup, its init containers will run again
			continue
		}
		nodes := r.held.memory[names[0]].nodes // those of any container will do
		patched[i] = new(*r)
		for _, c := range r.specs[0].containers {
			state := r.Container(c.name).State
			isDone := c.role == inventory.Init && state != inventory.NotStarted && state != inventory.Running
			if isDone && nodes != 0 && !slices.Contains(names, c.name) {
				patched[i].held.memory = withEntry(patched[i].held.memory, c.name, blocks{nodes: nodes, sizes: amounts{memory: 0}})
				placeholders[r.UID] = withEntry(placeholders[r.UID], c.name, []kubelet.Block{{NUMAAffinity: k.numaIDs(nodes), Type: memory}})
			}
		}
	}
	if len(placeholders) == 0 {
		return nil
	}
	helps := false
	for i, p := range k.readmitAll(patched) {
		if r := results[i].rejection; r != nil && !p.isRejectedOrMoved() {
			r.Cause = InitMemory
			helps = true
		}
	}
	if !helps {
		return nil
	}
	return placeholders
}

// simulateUnknownMemory checks whether unknown memory requests affect the outcome. It simulates the restart with each
// such request at its maximum: the memory of the largest NUMA node, or of the group of nodes that its pod uses. If any
// pod then loses something, it sets sizeDecides for all pods with an unknown request.
func (k *Kubelet) simulateUnknownMemory(pods []*resident, results []*podResult) {
	largest := slices.Clone(pods)
	for i, r := range pods {
		if r.unknownMemory == nil {
			continue
		}
		// The 1 keeps slices.Max from panicking if there is no memory table.
		size := slices.Max(append([]int64{1}, k.allocatableMemory[memory]...))
		for _, own := range r.held.memory {
			size = max(size, own.nodes.sum(k.allocatableMemory[memory]))
		}
		largest[i] = r.withContainers(func(c *container) {
			if slices.Contains(r.unknownMemory, c.name) {
				c.requests = withEntry(c.requests, memory, size)
			}
		})
		largest[i].specs = largest[i].specs[:1]
	}
	anyUnknown := !slices.Equal(largest, pods) // only pods with an unknown request were replaced by a copy
	if anyUnknown && slices.ContainsFunc(k.readmitAll(largest), (*podResult).isRejectedOrMoved) {
		for _, p := range results {
			p.sizeDecides = p.unknownMemory != nil
		}
	}
}
