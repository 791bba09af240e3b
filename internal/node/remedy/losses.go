package remedy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// computeLosses replaces the losses that the files suggest for a change of the CPU or memory file by those
// that the containers on the node show, if they are known. It adds the waiting pods that still lack an entry,
// and updates the basis to match.
func (p *planner) computeLosses(c *Change) {
	cpuOrMemory := c.File == startup.CPUManagerState || c.File == startup.MemoryManagerState
	changesContent := slices.ContainsFunc(c.Steps, func(s Step) bool { return !s.keepsContent() })
	if c.Idle || !cpuOrMemory || !changesContent {
		return
	}
	inferred := p.q.InferAssignments()
	if inferred == nil {
		return
	}
	after, before := p.decodeFile(c.File, c.New), p.verdictOf(c.File, c.Old)
	losers, mayLose := map[string]string{}, c.Lossy() || c.Rebuilds()
	if mayLose {
		losers = podsLosingAssignments(inferred, c.File, &before, after)
	}
	for pod, why := range p.waitingPodsAtRisk(c.File, after) {
		if _, named := losers[pod]; !named {
			losers[pod] = why
			c.Waiting = append(c.Waiting, pod)
		}
	}
	slices.Sort(c.Waiting)
	c.Loses, c.Unread = []startup.Holder{}, false
	for _, pod := range slices.Sorted(maps.Keys(losers)) {
		c.Loses = append(c.Loses, startup.Holder{Pod: pod, Why: losers[pod]})
	}
	if mayLose {
		c.amendBasis(p.omittedFinishedPods(before.Content, after))
	}
}

// amendBasis updates the basis of the last step before any Assign, once the losses are known. It says if no
// running container loses anything, unless the step has evidence of its own, and names the omitted pods.
func (c *Change) amendBasis(omitted []string) {
	last := &c.Steps[len(c.Steps)-1]
	if last.Does == Assign && len(c.Steps) > 1 {
		last = &c.Steps[len(c.Steps)-2]
	}
	onlyWaitingPodsLose := len(c.Loses) == len(c.Waiting)
	if onlyWaitingPodsLose && last.Evidence == nil {
		last.Basis = "no container that runs loses anything"
	}
	if omitted != nil {
		last.Basis += "; left out, as they have no cgroup: " + strings.Join(omitted, ", ")
	}
}

// podsLosingAssignments returns the pods that lose something if a file gets the content after.
// The value for a pod says what is ambiguous about it, if anything is.
func podsLosingAssignments(inferred *holdings.Inferred, file string, before *kubelet.Verdict, after any) map[string]string {
	losers := map[string]string{}
	cpus, _ := after.(*kubelet.CPUState)
	memory, _ := after.(*kubelet.MemoryState)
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
		if !hasEntryFor(after, d) || (d.Container == "" && !listedByKubelet) {
			losers[d.Pod] = cmp.Or(losers[d.Pod], d.Why)
		}
	}
	return losers
}

// losesCPUs reports whether st, which may be nil, takes a container's exclusive CPUs away. One that runs must
// keep the same CPUs; for one that is due to restart, any entry will do.
func losesCPUs(a holdings.Assignment, st *kubelet.CPUState) bool {
	if st == nil || a.CPUs.IsEmpty() {
		return false
	}
	entry := st.Entries[a.Pod][a.Container]
	return (a.Restarts && entry == "") || (a.Runs && !cpulist.Set(entry).Equals(a.CPUs))
}

// losesMemory reports whether st, which may be nil, takes a container's memory blocks away. One that runs needs
// its own entry; for one that is due to restart, it is enough that its pod has memory.
func losesMemory(a holdings.Assignment, st *kubelet.MemoryState) bool {
	if st == nil || a.Memory == nil {
		return false
	}
	// A container that only seems to restart may be an init container, which needs no memory.
	entries := st.Entries[a.Pod]
	return (a.Restarts && !holdsMemory(entries)) || (a.Runs && entries[a.Container] == nil)
}

// omittedFinishedPods returns the pods without a cgroup whose entries the new file drops.
func (p *planner) omittedFinishedPods(before, after any) (omitted []string) {
	for _, uid := range p.q.Running.Finished {
		if pod := (holdings.Ambiguity{Pod: uid}); hasEntryFor(before, pod) && !hasEntryFor(after, pod) {
			omitted = append(omitted, uid)
		}
	}
	return omitted
}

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

// hasContainerEntry reports whether a container has an entry; "": any of the pod.
func hasContainerEntry[V any](containers map[string]V, name string) bool {
	_, has := containers[name]
	return has || (name == "" && len(containers) > 0)
}
