package remedy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// computeLosses replaces the losses that the files suggest for a change by those that the
// containers on the node show, if they are known.
func (p *planner) computeLosses(c *Change) {
	cpuOrMemory := c.File == startup.CPUManagerState || c.File == startup.MemoryManagerState
	mayLose := c.Lossy() || c.Rebuilds()
	if p.fileOnly || c.Idle || !cpuOrMemory || !mayLose {
		return
	}
	inferred := p.q.InferAssignments()
	if inferred == nil {
		return
	}
	after, before := p.decodeFile(c.File, c.New), p.verdictOf(c.File, c.Old)
	losers := podsLosingAssignments(inferred, c.File, &before, after)
	c.Loses, c.Unread = []startup.Holder{}, false
	for _, pod := range slices.Sorted(maps.Keys(losers)) {
		c.Loses = append(c.Loses, startup.Holder{Pod: pod, Why: losers[pod]})
	}
	last := &c.Steps[len(c.Steps)-1]
	if !c.Lossy() && last.Does != Rebuild {
		last.Basis = "no container that runs loses anything"
	}
	if omitted := p.omittedIdlePods(before.Content, after, losers); omitted != nil {
		last.Basis += "; not running, and left for the kubelet to admit again: " + strings.Join(omitted, ", ")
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

// losesCPUs reports whether st, which may be nil, takes a container's exclusive CPUs away.
func losesCPUs(a holdings.Assignment, st *kubelet.CPUState) bool {
	if st == nil || a.CPUs.IsEmpty() {
		return false
	}
	entry := st.Entries[a.Pod][a.Container]
	return (a.Restarts && entry == "") || (a.Runs && !cpulist.Set(entry).Equals(a.CPUs))
}

// losesMemory reports whether st, which may be nil, takes a container's memory blocks away.
func losesMemory(a holdings.Assignment, st *kubelet.MemoryState) bool {
	if st == nil || a.Memory == nil {
		return false
	}
	// A container that only seems to restart may be an init container, which needs no memory.
	entries := st.Entries[a.Pod]
	return (a.Restarts && !holdsMemory(entries)) || (a.Runs && entries[a.Container] == nil)
}

// omittedIdlePods returns the pods that do not run and get no entry in the new file, although they
// had one or may be due one. They have nothing to lose, but the plan still names them.
func (p *planner) omittedIdlePods(before, after any, losers map[string]string) (omitted []string) {
	omit := func(uid string, due bool) {
		pod := holdings.Ambiguity{Pod: uid}
		if _, named := losers[uid]; !named && !hasEntryFor(after, pod) && (due || hasEntryFor(before, pod)) {
			omitted = append(omitted, uid)
		}
	}
	cpus, _ := after.(*kubelet.CPUState)
	memory, _ := after.(*kubelet.MemoryState)
	staticCPU := cpus != nil && cpus.PolicyName == config.CPUPolicyStatic
	staticMemory := memory != nil && memory.PolicyName == config.MemoryPolicyStatic
	for _, pod := range p.q.Running.Pods {
		if pod.Stopped || len(pod.Containers) == 0 {
			omit(pod.UID, (staticCPU || staticMemory) && len(pod.Containers) == 0)
		}
	}
	for _, uid := range p.q.Running.Finished {
		omit(uid, false)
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
