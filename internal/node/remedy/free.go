package remedy

import (
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// freeUnused drops the CPU and memory entries of all pods without a cgroup, if the kubelet then rejects fewer pods. It
// adds that as a step to changes, which are by file name. This keeps a repair from being worse than deleting the files.
//
// The kubelet itself keeps such entries until it has heard from the API server. But the API server may be one of the
// pods that are rejected because of them.
func (p *planner) freeUnused(changes map[string]*Change) {
	cpus, memory := changes[startup.CPUManagerState], changes[startup.MemoryManagerState]
	startIfKept, err := p.simulateWith(p.input.Files)
	if err != nil || !startIfKept.Starts || p.input.Running == nil {
		return // findPlan reports an error
	}
	pods := p.input.Inventory()
	isUnused := func(uid string) bool { return pods.Pod(uid) != nil && pods.Pod(uid).Observed == nil }
	startIfFreed := startIfKept
	var withCPUs, withMemory []string
	if cpus != nil && startIfKept.CPU != nil {
		startIfFreed.CPU, withCPUs = WithoutCPUsOf(*startIfKept.CPU, isUnused)
	}
	if memory != nil && startIfKept.Memory != nil {
		startIfFreed.Memory, withMemory = p.withoutMemoryOf(startIfKept.Memory, isUnused)
	}
	if len(withCPUs)+len(withMemory) == 0 {
		return
	}
	before := p.podsAtRisk(&startIfKept)
	if len(before) == 0 {
		return
	}
	after := p.podsAtRisk(&startIfFreed)
	if !endangersFewerPods(after, before) {
		return
	}
	free := func(c *Change, holders []string, content any) {
		if len(holders) == 0 {
			return
		}
		s := p.finishRebuild(&Step{Does: Adapt, freed: holders}, content)
		if s == nil {
			return
		}
		s.Basis = "no container uses these entries, and they would make the kubelet reject " + strings.Join(onlyIn(before, after), ", ")
		p.acceptStep(c, s)
		p.displaced = onlyIn(after, before)
	}
	free(cpus, withCPUs, startIfFreed.CPU)
	free(memory, withMemory, startIfFreed.Memory)
}

// podsAtRisk returns the pods that may lose something at their admission after this start, by UID.
func (p *planner) podsAtRisk(start *startup.Result) map[string]*inventory.Pod {
	out := admission.New(&p.input, start).Restart()
	pods := p.input.Inventory()
	atRisk := map[string]*inventory.Pod{}
	for _, loss := range out.Losses {
		atRisk[loss.Pod] = pods.Pod(loss.Pod)
	}
	for _, unknown := range out.Unknown {
		if unknown.Pod != "" {
			atRisk[unknown.Pod] = pods.Pod(unknown.Pod)
		}
	}
	return atRisk
}

// endangersFewerPods reports whether fewer pods are at risk after a change than before it. The maps hold the pods at
// risk by UID. The numbers of static pods are compared first, because those may be the control plane.
func endangersFewerPods(after, before map[string]*inventory.Pod) bool {
	if countStatic(after) != countStatic(before) {
		return countStatic(after) < countStatic(before)
	}
	return len(after) < len(before)
}

func countStatic(pods map[string]*inventory.Pod) (n int) {
	for _, pod := range pods {
		if pod.IsStatic() {
			n++
		}
	}
	return n
}

// onlyIn returns the UIDs that a has and b lacks, sorted.
func onlyIn(a, b map[string]*inventory.Pod) []string {
	return slices.DeleteFunc(sorted.Keys(a), func(uid string) bool { return b[uid] != nil })
}

// WithoutCPUsOf returns st with the CPUs of the selected pods back in the shared pool, and the pods that had some.
func WithoutCPUsOf(st kubelet.CPUState, selects func(uid string) bool) (*kubelet.CPUState, []string) {
	holders := selectHolders(st.Entries, st.PodEntries, selects)
	shared := cpulist.Set(st.DefaultCPUSet)
	for _, uid := range holders {
		shared = shared.Union(holdings.PodCPUs(&st, uid))
	}
	st.DefaultCPUSet = shared.String()
	st.Entries = without(st.Entries, holders)
	st.PodEntries = without(st.PodEntries, holders)
	st.Baselines = without(st.Baselines, holders)
	return &st, holders
}

// withoutMemoryOf returns the memory state old without the entries of the pods that selects accepts, and with its
// totals recomputed. It also returns the UIDs of the pods whose entries it dropped. If there are none, or the totals
// cannot be recomputed, it returns old itself and nil.
func (p *planner) withoutMemoryOf(old *kubelet.MemoryState, selects func(uid string) bool) (*kubelet.MemoryState, []string) {
	holders := selectHolders(old.Entries, old.PodEntries, selects)
	if len(holders) == 0 {
		return old, nil
	}
	st := *old
	st.Entries, st.PodEntries = without(st.Entries, holders), without(st.PodEntries, holders)
	rebuilt, err := startup.RebuildMemoryState(p.input, &st)
	if err != nil {
		return old, nil
	}
	return rebuilt, holders
}

// selectHolders returns the sorted UIDs of the selected pods that have an entry in either map.
func selectHolders[C, P any](ofContainers map[string]C, ofPods map[string]P, selects func(uid string) bool) []string {
	uids := append(sorted.Keys(ofContainers), sorted.Keys(ofPods)...)
	return slices.DeleteFunc(sorted.Unique(uids), func(uid string) bool { return !selects(uid) })
}

// without returns a copy of entries without the pods that have these UIDs.
func without[M ~map[string]V, V any](entries M, uids []string) M {
	entries = maps.Clone(entries)
	for _, uid := range uids {
		delete(entries, uid)
	}
	return entries
}
