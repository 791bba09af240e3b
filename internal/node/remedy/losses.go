package remedy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// computeLosses works out which pods lose something by a change of the CPU or memory file, from what the node's
// containers really have. That replaces the estimate from the files alone, which stays if the containers are unknown.
// Pods with a waiting container that still lacks an entry count too, and the change's basis is updated to match. A
// change of actuated_pods_state is left to computeRestarts.
func (p *planner) computeLosses(c *Change) {
	if c.File == startup.ActuatedPods {
		p.computeRestarts(c)
	}
	cpuOrMemory := c.File == startup.CPUManagerState || c.File == startup.MemoryManagerState
	changesContent := slices.ContainsFunc(c.Steps, func(s Step) bool { return !s.keepsContent() })
	if c.Idle || !cpuOrMemory || !changesContent {
		return
	}
	inferred := p.input.InferAssignments()
	if inferred == nil {
		return
	}
	before := p.verdictOf(c.File, c.Old)
	after := p.input.ContentOf(c.File, c.New)
	mayLose := c.Lossy() || c.Rebuilds()
	losers := map[string]string{}
	if mayLose {
		losers = podsLosingAssignments(inferred, c.File, &before, after)
	}
	waiting := p.waitingPodsAtRisk(c.File, after)
	if Frees(c) {
		for _, pod := range p.displaced {
			waiting[pod] = cmp.Or(waiting[pod], "the pod is not running, and its assignments go to other pods")
		}
	}
	for pod, why := range sorted.All(waiting) {
		if _, named := losers[pod]; !named {
			losers[pod] = why
			c.Waiting = append(c.Waiting, pod)
		}
	}
	c.Loses, c.Unread = []startup.Holder{}, false
	for pod, why := range sorted.All(losers) {
		c.Loses = append(c.Loses, startup.Holder{Pod: pod, Why: why})
	}
	if mayLose && !Frees(c) {
		c.amendBasis(p.omittedFinishedPods(before.Content, after))
	}
}

// computeRestarts narrows the loss of entries in actuated_pods_state down to the pods that restart a container because
// of it. The kubelet resizes the containers of other pods to the size that they already have, which changes nothing.
func (p *planner) computeRestarts(c *Change) {
	if !c.Lossy() || !p.input.Running.HasRunningPods() {
		return
	}
	start, err := p.simulateWith(p.input.Files)
	if err != nil || !start.Starts {
		return
	}
	restarts := admission.New(&p.input, &start).FindRestarts()
	c.Loses, c.Unread = []startup.Holder{}, false
	for _, uid := range slices.Concat(restarts.Resized, restarts.PolicyUnknown) {
		c.Loses = append(c.Loses, startup.Holder{Pod: uid})
	}
	if len(c.Loses) == 0 {
		c.Steps[len(c.Steps)-1].Basis = "no running container has resizePolicy RestartContainer"
	}
}

// amendBasis updates the reasoning (Basis) that the plan prints for the change, once the pods that lose by it are
// known. It edits the last step, or the one before it if the last only adds entries for containers that do not run.
//
// If no running container loses anything, the reasoning says just that, unless the step lists the sources of its
// entries. omitted are the UIDs of finished pods whose entries the change drops, and they are named too.
func (c *Change) amendBasis(omitted []string) {
	last := &c.Steps[len(c.Steps)-1]
	if last.Does == Assign && len(c.Steps) > 1 {
		last = &c.Steps[len(c.Steps)-2]
	}
	onlyWaitingPodsLose := len(c.Loses) == len(c.Waiting)
	if onlyWaitingPodsLose && last.Evidence == nil {
		last.Basis = "no running container is affected"
	}
	if omitted != nil {
		last.Basis += "; these pods have no cgroup and are left out: " + strings.Join(omitted, ", ")
	}
}

// podsLosingAssignments returns the pods that lose something if file, whose verdict was before, gets newContent.
// inferred is what their containers really have. The UID of each pod maps to the reason why its assignments are
// ambiguous, or to "" if the loss is certain.
func podsLosingAssignments(inferred *holdings.Inferred, file string, before *kubelet.Verdict, newContent any) map[string]string {
	losers := map[string]string{}
	cpus, _ := newContent.(*kubelet.CPUState)
	memory, _ := newContent.(*kubelet.MemoryState)
	for _, a := range inferred.Assignments {
		if losesCPUs(a, cpus) || losesMemory(a, memory) {
			losers[a.Pod] = ""
		}
	}
	for _, d := range inferred.Ambiguities {
		if !d.Concerns(file) {
			continue
		}
		// Only the kubelet's own file shows that the entries of a pod are complete.
		listedByKubelet := before.State == kubelet.StateOK && hasEntryFor(before.Content, d)
		if !hasEntryFor(newContent, d) || (d.Container == "" && !listedByKubelet) {
			losers[d.Pod] = cmp.Or(losers[d.Pod], d.Why)
		}
	}
	return losers
}

// losesCPUs reports whether a container loses its exclusive CPUs if cpu_manager_state becomes newState; a is what the
// container really has. A running container must keep the same CPUs. For one that is about to restart, any entry will
// do. It is false if newState is nil.
func losesCPUs(a holdings.Assignment, newState *kubelet.CPUState) bool {
	if newState == nil || a.CPUs.IsEmpty() {
		return false
	}
	entry := newState.Entries[a.Pod][a.Container]
	return (a.Restarts && entry == "") || (a.Runs && !cpulist.Set(entry).Equals(a.CPUs))
}

// losesMemory reports whether a container loses its memory if memory_manager_state becomes newState; a is what the
// container really has. A running container needs its own entry. For one that is about to restart, it is enough that
// its pod has memory. It is false if newState is nil.
func losesMemory(a holdings.Assignment, newState *kubelet.MemoryState) bool {
	if newState == nil || a.Memory == nil {
		return false
	}
	// A container that only seems to restart may be an init container, which needs no memory.
	entries := newState.Entries[a.Pod]
	return (a.Restarts && !holdsMemory(entries)) || (a.Runs && entries[a.Container] == nil)
}

// omittedFinishedPods returns the UIDs of the pods without a cgroup that have entries in a file's
// content before a change but not after it.
func (p *planner) omittedFinishedPods(before, after any) (omitted []string) {
	for _, uid := range slices.Concat(p.input.Running.Finished, p.input.Running.Waiting) {
		if pod := (holdings.Ambiguity{Pod: uid}); hasEntryFor(before, pod) && !hasEntryFor(after, pod) {
			omitted = append(omitted, uid)
		}
	}
	return omitted
}

// holdsMemory reports whether any container of a pod has a memory block of more than zero bytes.
func holdsMemory(containers map[string][]kubelet.Block) bool {
	for _, blocks := range containers {
		if slices.ContainsFunc(blocks, func(b kubelet.Block) bool { return b.Size > 0 }) {
			return true
		}
	}
	return false
}

// hasEntryFor reports whether the content of a file has an entry for the ambiguous container or pod.
func hasEntryFor(content any, d holdings.Ambiguity) bool {
	switch st := content.(type) {
	case *kubelet.CPUState:
		return hasContainerEntry(st.Entries[d.Pod], d.Container)
	case *kubelet.MemoryState:
		return hasContainerEntry(st.Entries[d.Pod], d.Container)
	}
	return false
}

// hasContainerEntry reports whether the entries of one pod include the named container or, if name is empty, any
// container.
func hasContainerEntry[V any](containers map[string]V, name string) bool {
	_, has := containers[name]
	return has || (name == "" && len(containers) > 0)
}
