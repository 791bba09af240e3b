package admission

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Outcome is what a restart of the kubelet does to the pods. Pods that it does not name keep their assignments.
type Outcome struct {
	Losses []Loss // sorted by UID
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
	// Withheld are the resources that pods lack only because of the kubelet's settings. The machine has enough of them.
	Withheld []kubelet.ResourceName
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
	// DependsOnOrder is set if a resource manager rejects the pod only after it has given new assignments to other pods.
	DependsOnOrder bool `json:"-"`
}

// UnknownOutcome says why the outcome for a pod is unknown. Pod is its UID, or "" if the doubt concerns all pods.
type UnknownOutcome struct {
	Pod, Why string
	// Rejection is set if the kubelet rejects the pod, and the only doubt is whether the pod is still on the node.
	Rejection *Rejection
	// Replaced is set for a static pod that is admitted as a new one, under another UID.
	Replaced bool
	// OfRequests is set if the doubt is whether the requests of all pods together fit on the node.
	OfRequests bool
	// AfterBoot is set if the pod has yet to return after a boot, and nothing records its requests.
	AfterBoot bool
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
	if k.err == nil { // repeat the restart under other assumptions, which can refine the results
		out.Placeholders = k.findMemoryPlaceholders(pods, results)
		k.simulateUnknownMemory(pods, results)
		k.simulateEmptyStatuses(pods, results)
	}
	if k.err != nil {
		return Outcome{Unknown: []UnknownOutcome{{Why: k.err.Error()}}}
	}
	out.Withheld = k.rejectOvercommitted(results)
	out.Restarts = k.FindRestarts()
	// If it is unclear whether a static pod keeps its UID, the simulation gives it a new UID and new assignments. Should the
	// pod keep its UID after all, those resources stay free for the other pods.
	moreMayBeFree := slices.ContainsFunc(results, func(p *podResult) bool { return p.mayKeepUID && p.needsNewAssignments })
	for _, p := range results {
		if doubt, _ := k.whyUnknown(p); doubt == "" && !p.moved {
			p.rejection = cmp.Or(p.rejection, p.ifPluginIsLate)
		}
		whyUnknown, rejection := k.whyUnknown(p)
		switch {
		case whyUnknown != "" && k.losesPodLevelCPUs(p): // the loss is certain despite what is unknown
			out.Losses = append(out.Losses, Loss{Pod: p.UID, Certain: true})
		case whyUnknown != "":
			out.Unknown = append(out.Unknown, UnknownOutcome{Pod: p.UID, Why: whyUnknown, Rejection: rejection, Replaced: p.replaced})
		case p.isRejectedOrMoved():
			out.Losses = append(out.Losses, p.toLoss(moreMayBeFree))
		case p.replaced && !p.mayKeepUID:
			out.Replaced = append(out.Replaced, p.UID)
		case p.memoryUnpinned:
			out.MemoryUnpinned = append(out.MemoryUnpinned, p.UID)
		}
	}
	return out
}

// losesPodLevelCPUs reports whether a pod certainly loses its pod-level CPUs. Releases before 1.38 assign such CPUs anew
// at every start. The loss is certain if the pod was rejected or got other CPUs in every simulated restart.
func (k *Kubelet) losesPodLevelCPUs(p *podResult) bool {
	_, hasPodCPUs := p.held.cpus[holdings.WholePod]
	assignsAnew := k.podScope && !k.restoresPodLevel
	alwaysLoses := p.isRejectedOrMoved() && !p.mayKeepAssignments
	return hasPodCPUs && assignsAnew && alwaysLoses
}

// toLoss describes the loss of a pod that was rejected, or got other assignments, in at least one simulated restart.
// The loss is certain only if all restarts ended alike.
//
// The simulation gives a static pod a new UID whenever the real pod may get one. If the real pod may also keep its UID, its loss
// is uncertain. moreMayBeFree says that some pod of that kind, on this node, took new CPUs, memory or devices in the simulation.
// In reality those may stay free, which makes the loss of every pod uncertain.
func (p *podResult) toLoss(moreMayBeFree bool) Loss {
	rejected := p.rejection != nil
	outcomesDiffer := p.mayKeepAssignments || (rejected && p.moved)
	return Loss{
		Pod:            p.UID,
		Rejection:      p.rejection,
		Certain:        !outcomesDiffer && !moreMayBeFree && !p.mayKeepUID,
		Unpinned:       p.unpinned && !rejected,
		Replaced:       p.replaced,
		DependsOnOrder: rejected && p.fitsIfFirst && p.rejection.Cause != Overcommitted && !p.rejection.NeedsLatePlugin(),
	}
}

// replaces reports whether r is a static pod that certainly gets a new UID, and so starts anew.
func (k *Kubelet) replaces(r *resident) bool {
	return running.IsStaticUID(r.UID) && (k.releaseChanged || r.ManifestState() == inventory.Edited)
}

// podsToAdmit returns the pods that the starting kubelet has to admit: all that may still exist.
//
// The UID of a static pod is a hash of the kubelet's internal pod structure. So the pod comes back under a new UID if its
// manifest was edited, or if the minor release changes. If that is certain or possible, the result has a copy of the pod
// without assignments.
func (k *Kubelet) podsToAdmit() (pods []*resident) {
	for _, r := range k.residents {
		// A static pod whose manifest is gone is not admitted, because the next kubelet stops it.
		if !r.MayExist() || r.LacksManifest {
			continue
		}
		switch {
		case !running.IsStaticUID(r.UID): // the UID is not a hash, so it stays
		case k.replaces(r):
			r = r.asReplaced()
		case k.binaryReplaced || r.ManifestState() == inventory.Rewritten: // the release or the spec may have changed
			r = r.asReplaced()
			r.mayKeepUID = true
		}
		pods = append(pods, r)
	}
	return pods
}

// simulateEmptyStatuses simulates the first start after an upgrade, if the new release reads requests from pod statuses
// and the previous kubelet wrote none there. The new kubelet then reads the requests as zero.
//
// results has one entry for each of pods. The entries come from an ordinary restart, which stands for all later starts.
// This function updates them with the outcome of the first start.
func (k *Kubelet) simulateEmptyStatuses(pods []*resident, results []*podResult) {
	if !k.statusesLackRequests || !k.readsStatus {
		return
	}
	var withEmptyStatus []*resident
	for _, r := range pods {
		readAsZero := func(c *container) { c.requestsReadAsZero = k.readsStatusOf(r, *c) }
		withEmptyStatus = append(withEmptyStatus, r.withContainers(readAsZero))
	}
	for i, firstStart := range k.readmitAll(withEmptyStatus) {
		if !firstStart.isRejectedOrMoved() {
			// The pod survives the first start, so a loss in the ordinary restart would come only at a later start, if ever.
			results[i].mayKeepAssignments = true
			continue
		}
		// The loss in the first start comes before anything that the ordinary restart found.
		*results[i] = *firstStart
		if firstStart.mayHaveCompletedApp() {
			// The simulation may have taken an app container for an init container, so the loss is not certain.
			results[i].mayKeepAssignments = true
		}
	}
}

// podResult collects what happens to one pod over all simulated restarts, which differ in the order of pods, in its
// candidate spec and in whether device plugins have registered.
type podResult struct {
	*resident
	// mayKeepAssignments is set if the pod kept its assignments in at least one restart, or if it lost them in a simulation
	// that may have got a container's role wrong. Any loss of such a pod is reported as uncertain.
	mayKeepAssignments bool
	rejection          *Rejection // the first one in any restart, apart from ifPluginIsLate
	// ifPluginIsLate is the rejection for a late device plugin, if the pod has no running app container. It is kept apart
	// because it is a mere warning, and must not hide another loss or a doubt.
	ifPluginIsLate *Rejection

	moved                   bool // in at least one restart, the pod was admitted but did not keep its assignments
	unpinned                bool // moved is set because a container got no exclusive CPUs or no memory at all
	memoryUnpinned          bool // see [Outcome.MemoryUnpinned]
	needsNewAssignments     bool // the pod competes with others for free resources
	fitsIfFirst             bool // the resource managers take nothing from the pod if it is admitted before all others
	dependsOnContainerOrder bool // the outcome differs between its possible specs
	dependsOnUnknownMemory  bool // the outcome depends on the memory request of a container in unknownMemory
}

func (p *podResult) isRejectedOrMoved() bool { return p.moved || p.rejection != nil }

// whyUnknown returns why the simulated result for a pod cannot be relied on, or "" if it can. It also returns the pod's
// rejection if the only doubt is whether the pod is still on the node.
func (k *Kubelet) whyUnknown(p *podResult) (why string, rejection *Rejection) {
	if !p.isRejectedOrMoved() {
		if p.dependsOnUnknownMemory {
			return "the memory request of the ended container " + p.unknownMemory[0] + " is not known", nil
		}
		return p.specUnknown, nil // says what is not known of the pod's spec; "" if enough is known
	}
	// The pod lost something in the simulation. The cases below are the reasons to doubt that loss.
	hasPodLevelResources := p.specs[0].podLevel != nil
	switch {
	case p.specUnknown != "" && hasPodLevelResources: // the pod-level requests in the simulation may be only a guess
		return p.specUnknown, nil
	case k.dependsOnHiddenPodLevel(p):
		return "it may be rejected unless it has pod-level resources, which are not recorded on the node", nil
	case p.dependsOnContainerOrder:
		return "the order of its containers is not known", nil
	case p.isKnownToExist(): // no doubt is left
		return "", nil
	case p.rejection != nil:
		return "it may no longer be on the node", p.rejection
	}
	return "if it is still running, it may get different CPUs or memory", nil
}

// dependsOnHiddenPodLevel reports whether a pod's simulated rejection by the CPU or memory manager may be wrong, because
// the pod may have pod-level resources that nothing records. The managers would skip such a pod instead of rejecting it.
//
// Such resources cannot be ruled out if the pod's requests are not recorded, and one of the managers has no entry for
// a running pod. The pod may then lack entries either because they were lost, or because it never had any.
func (k *Kubelet) dependsOnHiddenPodLevel(p *podResult) bool {
	if p.rejection == nil || p.rejection.NeedsLatePlugin() || p.rejection.Cause == Overcommitted {
		return false // the CPU and memory managers have not rejected the pod
	}
	return p.IsUnrecorded() && k.hasEmptyManager && k.mayBeSkipped(p.resident)
}

// addAttempt adds the outcome of one simulated admission to the pod's result, and reports whether the pod kept its assignments.
// A new memory entry that has no effect on a running container is no loss.
func (p *podResult) addAttempt(a *attempt, rejection *Rejection) (kept bool) {
	if a.madeNewAssignment {
		p.needsNewAssignments = true
	}
	if rejection.NeedsLatePlugin() && p.RunsNoApp() {
		p.ifPluginIsLate = cmp.Or(p.ifPluginIsLate, rejection)
		return false
	}
	if rejection != nil {
		p.rejection = cmp.Or(p.rejection, rejection) // keep the first
		return false
	}
	if slices.ContainsFunc(a.pod.containers, a.leavesUnpinned) {
		p.moved, p.unpinned = true, true
		return false
	}
	assignmentsChanged := p.lostAssignments || (a.madeNewAssignment && a.movesContainers(p.held))
	if assignmentsChanged && !p.AwaitsStart { // a pod that still waits to start uses no assignment yet, so it cannot be moved
		p.moved = true
		return false
	}
	p.mayKeepAssignments = true
	if a.madeNewAssignment && a.assignsToUnpinnedContainer(p.resident) {
		p.memoryUnpinned = true
	}
	return true
}

// assignsToUnpinnedContainer reports whether this admission has bound a running container's memory to NUMA nodes only in
// the state file, without effect on the container. That is so if the container's memory entry is new and names only some
// of the NUMA nodes, while the container runs without being pinned to any. The kubelet pins memory only when it creates a
// container.
func (a *attempt) assignsToUnpinnedContainer(pod *resident) bool {
	return slices.ContainsFunc(pod.Containers, func(c inventory.Container) bool {
		nodes := a.held.memory[c.Name].nodes
		isNew := nodes != 0 && pod.held.memory[c.Name].nodes == 0
		runsUnpinned := c.State == inventory.Running && len(c.Observed.NUMANodes) == 0
		return isNew && runsUnpinned && nodes != a.allNodes()
	})
}

// movesContainers reports whether this admission gave an app container or a sidecar other CPUs or NUMA nodes than it
// had before. That can happen only if the managers assign to the pod as a whole, because a new pod-level assignment
// replaces the entries of all containers. In any other pod, a container that has an entry keeps it.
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

// findMemoryPlaceholders checks whether a rejection can be prevented by giving completed init containers a memory entry
// of zero bytes. The kubelet then reserves no new memory for them. It returns these entries if they help, and nil
// otherwise.
//
// results come from a restart of the same pods without such entries. The rejections in results that would be prevented
// get the cause InitMemory.
func (k *Kubelet) findMemoryPlaceholders(pods []*resident, results []*podResult) kubelet.ContainerMemory {
	if !slices.ContainsFunc(results, (*podResult).isRejectedOrMoved) {
		return nil
	}
	placeholders := kubelet.ContainerMemory{}
	patched := slices.Clone(pods)
	for i, r := range pods {
		names, nodes := r.endedInitsWithoutMemory()
		if len(names) == 0 {
			continue
		}
		pod := *r
		for _, name := range names {
			pod.held.memory = withEntry(pod.held.memory, name, blocks{nodes: nodes, sizes: amounts{memory: 0}})
			entry := []kubelet.Block{{NUMAAffinity: k.numaIDs(nodes), Type: memory}}
			placeholders[r.UID] = withEntry(placeholders[r.UID], name, entry)
		}
		patched[i] = &pod
	}
	if len(placeholders) == 0 {
		return nil
	}
	helps := false
	for i, withPlaceholders := range k.readmitAll(patched) {
		if rejection := results[i].rejection; rejection != nil && !withPlaceholders.isRejectedOrMoved() {
			rejection.Cause = InitMemory
			helps = true
		}
	}
	if !helps {
		return nil
	}
	return placeholders
}

// endedInitsWithoutMemory returns the names of the pod's init containers that have ended and have no memory entry. It also
// returns the NUMA nodes of another container's memory, on which an entry for them can be placed. It returns nothing
// unless the pod has memory entries for single containers.
//
// An init container counts as ended unless it is known to be running or not to have started.
func (r *resident) endedInitsWithoutMemory() (names []string, nodes mask) {
	if r.Observed == nil { // without a cgroup, its init containers will run again
		return nil, 0
	}
	entryNames := sorted.Keys(r.held.memory)
	if len(entryNames) == 0 || slices.Contains(entryNames, holdings.WholePod) {
		return nil, 0
	}
	nodes = r.held.memory[entryNames[0]].nodes // those of any container will do
	if nodes == 0 {
		return nil, 0
	}
	likeliestSpec := r.specs[0]
	for _, c := range likeliestSpec.containers {
		state := r.Container(c.name).State
		hasEnded := state != inventory.NotStarted && state != inventory.Running
		if isInit(c) && hasEnded && !slices.Contains(entryNames, c.name) {
			names = append(names, c.name)
		}
	}
	return names, nodes
}

// simulateUnknownMemory checks whether the unknown memory requests of ended containers affect the outcome of a restart.
// It repeats the restart with each such request at its maximum. If no pod loses anything even then, the requests do not
// matter. Otherwise it sets dependsOnUnknownMemory in the result of each pod that has such a container.
func (k *Kubelet) simulateUnknownMemory(pods []*resident, results []*podResult) {
	worstCase := slices.Clone(pods)
	anyUnknown := false
	for i, r := range pods {
		if r.unknownMemory != nil {
			worstCase[i] = r.withLargestMemoryRequests(k.allocatableMemory[memory])
			anyUnknown = true
		}
	}
	if anyUnknown && slices.ContainsFunc(k.readmitAll(worstCase), (*podResult).isRejectedOrMoved) {
		for _, p := range results {
			p.dependsOnUnknownMemory = p.unknownMemory != nil
		}
	}
}

// withLargestMemoryRequests returns a copy of the pod for simulating the worst case. Each container whose memory request
// is unknown requests all memory of the largest NUMA node. If the pod has memory on a group of nodes that is larger, the
// container requests all memory of that group. The copy has only the likeliest spec.
func (r *resident) withLargestMemoryRequests(allocatableByNode []int64) *resident {
	largest := int64(1) // zero would mean that the request is unknown
	for _, bytes := range allocatableByNode {
		largest = max(largest, bytes)
	}
	for _, own := range r.held.memory {
		largest = max(largest, own.nodes.sum(allocatableByNode))
	}
	pod := r.withContainers(func(c *container) {
		if slices.Contains(r.unknownMemory, c.name) {
			c.requests = withEntry(c.requests, memory, largest)
		}
	})
	pod.specs = pod.specs[:1]
	return pod
}
