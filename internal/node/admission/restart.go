package admission

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// Outcome is what a restart does to the pods. All that it does not name keep their assignments.
type Outcome struct {
	Losses []Loss // by UID
	// Unknown are the pods for which the evidence does not decide the outcome.
	Unknown []UnknownOutcome
	// Placeholders are memory entries of zero bytes that prevent the losses with the cause
	// InitMemory: a kubelet reserves nothing for a container that has an entry.
	Placeholders kubelet.ContainerMemory
	// Replaced are the static pods that restart under a new UID, and lose nothing else.
	Replaced []string
}

// Loss is a pod that is stopped or moved.
type Loss struct {
	Pod string `json:"pod"` // UID
	// Rejection is nil if the pod goes on with other CPUs, memory or devices.
	Rejection *Rejection `json:"rejection,omitempty"`
	// Certain is false if the order of pods or a device plugin decides.
	Certain bool `json:"certain"`
	// Unpinned is set if a container that has yet to start gets no exclusive CPUs or memory at all.
	Unpinned bool `json:"unpinned,omitempty"`
	// Replaced is set for a static pod that is admitted as a new one, under another UID.
	Replaced bool `json:"replaced,omitempty"`
}

// UnknownOutcome says why the outcome for a pod is unknown. Without a Pod it is about all.
type UnknownOutcome struct {
	Pod, Why string
	// OfRequests is set if it depends on what all pods request together.
	OfRequests bool
}

// Restart admits all pods again, as a kubelet does at each start. Until it has seen them
// all, it releases nothing: neither of pods that are gone nor of those that it rejects.
func (k *Kubelet) Restart() (out Outcome) {
	pods := k.podsToAdmit()
	if len(pods) == 0 {
		return out
	}
	k.resetSimulation()
	trials := k.readmitAll(pods)
	if k.err == nil {
		out.Placeholders = k.findMemoryPlaceholders(pods, trials)
		k.simulateUnknownMemory(pods, trials)
		k.simulateEmptyStatuses(pods, trials)
	}
	if k.err != nil {
		return Outcome{Unknown: []UnknownOutcome{{Why: k.err.Error()}}}
	}
	k.rejectOvercommitted(trials)
	for _, t := range trials {
		_, hasPodCPUs := t.held.cpus[holdings.WholePod]
		reassignsPodCPUs := hasPodCPUs && k.podScope && !k.restoresPodLevel
		losesPodLevelCPUs := reassignsPodCPUs && t.isRejectedOrMoved() && !t.kept
		switch why := k.whyUnknown(t); {
		case why != "" && losesPodLevelCPUs:
			out.Losses = append(out.Losses, Loss{Pod: t.UID, Certain: true}) // the file alone shows that much
		case why != "":
			out.Unknown = append(out.Unknown, UnknownOutcome{Pod: t.UID, Why: why})
		case t.isRejectedOrMoved():
			certain := !t.kept && (t.rejection == nil || !t.moved) // all simulated restarts end alike
			out.Losses = append(out.Losses, Loss{Pod: t.UID, Rejection: t.rejection, Certain: certain,
				Unpinned: t.unpinned && t.rejection == nil, Replaced: t.replaced})
		case t.replaced:
			out.Replaced = append(out.Replaced, t.UID)
		}
	}
	return out
}

// podsToAdmit returns the pods that the starting kubelet gets: all that may still exist. After an upgrade
// or a rollback, static pods come as new ones, because their UID is a hash of the kubelet's own structure
// for pods, which changes with each minor release.
func (k *Kubelet) podsToAdmit() (pods []*resident) {
	for _, r := range k.residents {
		if !r.MayExist() {
			continue
		}
		if k.otherRelease && inventory.IsStaticUID(r.UID) {
			r = r.asReplaced()
		}
		pods = append(pods, r)
	}
	return pods
}

// simulateEmptyStatuses simulates the first start after an upgrade from a kubelet that wrote no requests
// into statuses, if this release reads them there. A pod that this start hurts gets that outcome as its
// trial. Any other is marked as kept, so that a loss at a later start counts as uncertain.
func (k *Kubelet) simulateEmptyStatuses(pods []*resident, trials []*trial) {
	if !k.statusesEmpty || !k.readsStatus {
		return
	}
	var atFirst []*resident
	for _, r := range pods {
		atFirst = append(atFirst, r.withContainers(func(c *container) { c.readsAsZero = k.readsStatusOf(r, *c) }))
	}
	for i, first := range k.readmitAll(atFirst) {
		if first.isRejectedOrMoved() {
			*trials[i] = *first
			trials[i].kept = first.kept || first.mayHaveCompletedApp()
		} else {
			trials[i].kept = true
		}
	}
}

// trial collects what happens to one pod in all simulated restarts.
type trial struct {
	*resident
	kept, moved         bool // in at least one of them
	unpinned            bool // it is moved to the shared pool
	rejection           *Rejection
	needsNewAssignments bool // and so competes with other pods
	specDecides         bool // the outcome differs between its possible specs
	sizeDecides         bool // the outcome depends on the memory request of a container in unknownMemory
}

// isRejectedOrMoved reports whether any simulated restart costs the pod its assignments.
func (t *trial) isRejectedOrMoved() bool { return t.moved || t.rejection != nil }

// whyUnknown says why the outcome of a trial cannot be relied on; "": it can.
func (k *Kubelet) whyUnknown(t *trial) string {
	switch {
	case t.sizeDecides && !t.isRejectedOrMoved():
		return "the memory request of the ended container " + t.unknownMemory[0] + " is not known"
	case !t.isRejectedOrMoved():
		return t.specUnknown // "" if its spec is known
	case t.specUnknown != "" && t.specs[0].podLevel != nil:
		return t.specUnknown
	case t.specDecides:
		return "the order of its containers is not known"
	case t.certainlyExists():
		return ""
	case t.rejection != nil:
		return "if it still runs, it risks " + t.rejection.String()
	}
	return "if it still runs, it may get other CPUs or memory"
}

// readmitPod admits the pod once with each of its specs. If it uses devices, it does so both after and
// before the plugins have registered. It records all outcomes in t, and returns what is free after one of
// these cases; successive values of turn choose each in rotation.
func (k *Kubelet) readmitPod(t *trial, free pool, turn int) pool {
	left, cases := free, len(t.specs)
	if len(t.held.devices) > 0 || (len(k.devices) > 0 && t.specs[0].NeedsDevices()) {
		cases *= 2
	}
	firstKept := false
	for i := range cases {
		spec := i % len(t.specs)
		a := attempt{Kubelet: k, pod: t.specs[spec], free: free, held: t.held, noPlugins: i >= len(t.specs)}
		if !k.spendEffort(effortPerContainer * len(a.pod.containers)) {
			break
		}
		rejection := a.admit()
		unpinned := rejection == nil && slices.ContainsFunc(a.pod.containers, a.leavesUnpinned)
		reassigned := t.lostAssignments || (a.tookFromPool && a.movesContainers(t.held))
		moved := unpinned || (rejection == nil && reassigned)
		t.unpinned = t.unpinned || unpinned
		kept := rejection == nil && !moved
		if spec == 0 {
			firstKept = kept
		}
		t.rejection = cmp.Or(t.rejection, rejection)
		t.moved = t.moved || moved
		t.kept = t.kept || kept
		t.needsNewAssignments = t.needsNewAssignments || a.tookFromPool
		t.specDecides = t.specDecides || kept != firstKept
		if i == turn%cases {
			left = a.free
		}
	}
	return left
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
		return c.role != initContainer && (otherCPUs || otherNodes)
	})
}

// Up to allOrders competing pods are tried in every order, and more in sampledOrders.
const allOrders, sampledOrders = 5, 32

// readmitAll simulates the restart in the orders of pods that matter, and returns a trial for each pod. The
// kubelet's order is by creation time for each source of pods, and random among static pods.
func (k *Kubelet) readmitAll(pods []*resident) []*trial {
	var trials, competing, others []*trial
	for _, r := range pods {
		t := &trial{resident: r}
		k.readmitPod(t, k.initial, 0)
		if t.needsNewAssignments {
			competing = append(competing, t)
		} else {
			others = append(others, t)
		}
		trials = append(trials, t)
	}
	turn := 0
	// restartInOrder admits the competing pods in this order and then the others, and returns what is left free.
	restartInOrder := func(order []*trial) pool {
		free := k.initial
		for _, t := range order {
			free = k.readmitPod(t, free, turn)
		}
		for _, t := range others {
			// Free CPUs are all that a pod with its assignments looks at.
			if t.isRejectedOrMoved() || free.cpus.set.Size() != k.initial.cpus.set.Size() {
				k.readmitPod(t, free, turn)
			}
		}
		turn++
		return free
	}
	if len(competing) == 0 {
		return trials
	}
	// Usually there is room to spare: after all pods, each would fit once more, and no order matters.
	// The pods that would not are tight.
	end := restartInOrder(competing)
	tight := slices.DeleteFunc(slices.Clone(competing), func(t *trial) bool {
		again := trial{resident: t.resident}
		k.readmitPod(&again, end, 0)
		return !again.isRejectedOrMoved()
	})
	if len(tight) == 0 && !slices.ContainsFunc(competing, (*trial).isRejectedOrMoved) {
		return trials
	}
	if len(competing) > allOrders {
		sampleOrders(competing, tight, restartInOrder)
		return trials
	}
	forEachPermutation(competing, 0, func() {
		// Twice, so that each order has an odd and an even turn: with and without the plugins.
		restartInOrder(competing)
		restartInOrder(competing)
	})
	return trials
}

// sampleOrders calls restart with pods in sampledOrders seeded random orders. Then it tries each pod in
// tight that has lost nothing so far in the worst place, the last.
func sampleOrders(pods, tight []*trial, restart func(order []*trial) pool) {
	random := rand.New(rand.NewPCG(1, 1))
	for range sampledOrders {
		random.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
		restart(pods)
	}
	for _, t := range tight {
		if !t.isRejectedOrMoved() {
			i, last := slices.Index(pods, t), len(pods)-1
			pods[i], pods[last] = pods[last], t
			restart(pods)
		}
	}
}

// forEachPermutation permutes list[from:] in place, calls visit for each order, and restores the original one.
func forEachPermutation(list []*trial, from int, visit func()) {
	if from == len(list) {
		visit()
	}
	for i := from; i < len(list); i++ {
		list[from], list[i] = list[i], list[from]
		forEachPermutation(list, from+1, visit)
		list[from], list[i] = list[i], list[from]
	}
}

// findMemoryPlaceholders returns memory entries of zero bytes for completed init containers if these prevent a
// rejection; otherwise nil. It changes the cause of those rejections to InitMemory.
func (k *Kubelet) findMemoryPlaceholders(pods []*resident, trials []*trial) kubelet.ContainerMemory {
	if !slices.ContainsFunc(trials, (*trial).isRejectedOrMoved) {
		return nil
	}
	placeholders, patched := kubelet.ContainerMemory{}, slices.Clone(pods)
	for i, r := range pods {
		names := slices.Sorted(maps.Keys(r.held.memory))
		_, hasPodEntry := r.held.memory[holdings.WholePod]
		if len(names) == 0 || hasPodEntry || r.Presence != inventory.Exists {
			continue
		}
		nodes := r.held.memory[names[0]].nodes // those of any container will do
		patched[i] = new(*r)
		for _, c := range r.specs[0].containers {
			state := r.Container(c.name).State
			isDone := c.role == initContainer && state != inventory.NotStarted && state != inventory.Running
			if isDone && nodes != 0 && !slices.Contains(names, c.name) {
				patched[i].held.memory = withEntry(patched[i].held.memory, c.name, blocks{nodes, amounts{memory: 0}})
				placeholders[r.UID] = withEntry(placeholders[r.UID], c.name, []kubelet.Block{{NUMAAffinity: k.numaIDs(nodes), Type: memory}})
			}
		}
	}
	if len(placeholders) == 0 {
		return nil
	}
	helps := false
	for i, t := range k.readmitAll(patched) {
		if r := trials[i].rejection; r != nil && !t.isRejectedOrMoved() {
			r.Cause = InitMemory
			helps = true
		}
	}
	if !helps {
		return nil
	}
	return placeholders
}

// simulateUnknownMemory simulates the restart with each unknown memory request at its worst: as large as
// the largest NUMA node, or as the group that its pod uses. If any pod then loses something, it sets
// sizeDecides in the trials of the pods with such a request.
func (k *Kubelet) simulateUnknownMemory(pods []*resident, trials []*trial) {
	largest := slices.Clone(pods)
	for i, r := range pods {
		if r.unknownMemory == nil {
			continue
		}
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
	if !slices.Equal(largest, pods) && slices.ContainsFunc(k.readmitAll(largest), (*trial).isRejectedOrMoved) {
		for _, t := range trials {
			t.sizeDecides = t.unknownMemory != nil
		}
	}
}
