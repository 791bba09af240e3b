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

// prove says what a change costs by the containers that run, where they tell.
func (p *planner) prove(c *Change) {
	if p.alone || c.Idle || c.File != startup.CPUManagerState && c.File != startup.MemoryManagerState || !c.Lossy() && !c.Rebuilds() {
		return
	}
	claims := p.q.InferAssignments()
	if claims == nil {
		return
	}
	c.Loses, c.Unread = []startup.Holder{}, false
	lose := map[string]string{} // and why
	content := p.content(c.File, c.New)
	cpus, _ := content.(*kubelet.CPUState)
	memory, _ := content.(*kubelet.MemoryState)
	for _, claim := range claims.All {
		// A container that only seems to restart may be an init container, which needs no memory.
		if claim.Restarts && (cpus != nil && !claim.CPUs.IsEmpty() && cpus.Entries[claim.Pod][claim.Container] == "" ||
			memory != nil && claim.Memory != nil && !holdsMemory(memory.Entries[claim.Pod])) {
			lose[claim.Pod] = ""
		}
		if claim.Runs && (cpus != nil && !claim.CPUs.IsEmpty() && !cpulist.Set(cpus.Entries[claim.Pod][claim.Container]).Equals(claim.CPUs) ||
			memory != nil && claim.Memory != nil && memory.Entries[claim.Pod][claim.Container] == nil) {
			lose[claim.Pod] = ""
		}
	}
	before := p.judge(c.File, c.Old)
	for _, d := range claims.Ambiguities {
		if !d.Concerns(c.File) {
			continue
		}
		// Only the kubelet's own file proves that the entries of a pod are complete.
		if !lists(content, d) || d.Container == "" && (before.State != kubelet.StateOK || !lists(before.Content, d)) {
			lose[d.Pod] = cmp.Or(lose[d.Pod], d.Why)
		}
	}
	for _, pod := range slices.Sorted(maps.Keys(lose)) {
		c.Loses = append(c.Loses, startup.Holder{Pod: pod, Why: lose[pod]})
	}
	last := &c.Steps[len(c.Steps)-1]
	if !c.Lossy() && last.Does != Rebuild {
		last.Basis = "no container that runs loses anything"
	}
	// These have nothing to lose, but are not dropped without a word.
	var omitted []string
	omit := func(uid string, wanted bool) {
		pod := holdings.Ambiguity{Pod: uid}
		if _, named := lose[uid]; !named && !lists(content, pod) && (wanted || lists(before.Content, pod)) {
			omitted = append(omitted, uid)
		}
	}
	assigns := cpus != nil && cpus.PolicyName == config.CPUPolicyStatic || memory != nil && memory.PolicyName == config.MemoryPolicyStatic
	for _, pod := range p.q.Running.Pods {
		if pod.Stopped || len(pod.Containers) == 0 {
			omit(pod.UID, assigns && len(pod.Containers) == 0)
		}
	}
	for _, uid := range p.q.Running.Finished {
		omit(uid, false)
	}
	if omitted != nil {
		last.Basis += "; not running, and left for the kubelet to admit again: " + strings.Join(omitted, ", ")
	}
}

func holdsMemory(containers map[string][]kubelet.Block) bool {
	for _, blocks := range containers {
		if slices.ContainsFunc(blocks, func(b kubelet.Block) bool { return b.Size > 0 }) {
			return true
		}
	}
	return false
}

// lists reports whether a file has an entry for what is in doubt.
func lists(content any, d holdings.Ambiguity) bool {
	switch st := content.(type) {
	case *kubelet.CPUState:
		return entered(st.Entries[d.Pod], d.Container)
	case *kubelet.MemoryState:
		return entered(st.Entries[d.Pod], d.Container)
	}
	return false
}

// entered reports whether a container has an entry; "": any of the pod.
func entered[V any](containers map[string]V, name string) bool {
	_, has := containers[name]
	return has || name == "" && len(containers) > 0
}
