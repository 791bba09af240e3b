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

// freeUnused drops the CPU and memory entries of all pods without a cgroup, if fewer pods are then at risk. Static
// pods count first, so one of them may be saved at the cost of several other pods. freeUnused adds its steps to changes,
// which are by file name.
//
// The kubelet itself keeps such entries until it has heard from the API server. But the API server may be one of the pods that are
// rejected because of them. Deleting the files would free the entries, and a repair must not reject more pods than that would.
func (p *planner) freeUnused(changes map[string]*Change) {
	cpuChange, memoryChange := changes[startup.CPUManagerState], changes[startup.MemoryManagerState]
	startIfKept, err := p.simulateWith(p.input.Files)
	if err != nil {
		return // findPlan reports it
	}
	knowsCgroups := p.input.Running != nil
	if !startIfKept.Starts || !knowsCgroups {
		return
	}
	pods := p.input.Inventory()
	hasNoCgroup := func(uid string) bool { return pods.Pod(uid) != nil && pods.Pod(uid).Observed == nil }
	startIfFreed := startIfKept
	var freedOfCPUs, freedOfMemory []string // UIDs
	if cpuChange != nil && startIfKept.CPU != nil {
		startIfFreed.CPU, freedOfCPUs = WithoutCPUsOf(*startIfKept.CPU, hasNoCgroup)
	}
	if memoryChange != nil && startIfKept.Memory != nil {
		startIfFreed.Memory, freedOfMemory = p.withoutMemoryOf(startIfKept.Memory, hasNoCgroup)
	}
	if len(freedOfCPUs)+len(freedOfMemory) == 0 {
		return
	}
	atRiskIfKept := p.podsAtRisk(&startIfKept)
	atRiskIfFreed := p.podsAtRisk(&startIfFreed)
	if !endangersFewerPods(atRiskIfFreed, atRiskIfKept) {
		return
	}
	rescued, displaced := onlyIn(atRiskIfKept, atRiskIfFreed), onlyIn(atRiskIfFreed, atRiskIfKept)
	p.addFreeingStep(cpuChange, startIfFreed.CPU, freedOfCPUs, rescued, displaced)
	p.addFreeingStep(memoryChange, startIfFreed.Memory, freedOfMemory, rescued, displaced)
}

// addFreeingStep adds a step to change that writes content, a state without the entries of the pods in freed. It does
// nothing if freed is empty. rescued are the pods that the kubelet no longer rejects as a result, and displaced are
// those that it may now reject instead. All three lists have UIDs.
func (p *planner) addFreeingStep(change *Change, content any, freed, rescued, displaced []string) {
	if len(freed) == 0 {
		return
	}
	basis := "no container uses these entries, and they would make the kubelet reject " + strings.Join(rescued, ", ")
	p.acceptStep(change, p.propose(&Step{Does: Adapt, Basis: basis, freedPods: freed}, content))
	p.displaced = displaced
}

// podsAtRisk returns the pods that may lose something when the kubelet admits them again after this start, by UID. That
// includes the pods for which the outcome cannot be simulated.
func (p *planner) podsAtRisk(start *startup.Result) map[string]*inventory.Pod {
	outcome := admission.New(&p.input, start).Restart()
	pods := p.input.Inventory()
	atRisk := map[string]*inventory.Pod{}
	for _, loss := range outcome.Losses {
		atRisk[loss.Pod] = pods.Pod(loss.Pod)
	}
	for _, unknown := range outcome.Unknown {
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

// countStatic returns how many of the pods are static pods.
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

// WithoutCPUsOf returns a copy of st without the entries of the pods for which selects is true, and with their CPUs
// back in the shared pool. It also returns the UIDs of the pods whose entries it dropped.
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

// withoutMemoryOf returns a copy of the memory state old without the pods for which shouldDrop is true, and with its totals
// recomputed. It also returns the UIDs of the pods whose entries it dropped. If there are none, or the totals cannot be
// recomputed, it returns old itself and nil.
func (p *planner) withoutMemoryOf(old *kubelet.MemoryState, shouldDrop func(uid string) bool) (*kubelet.MemoryState, []string) {
	holders := selectHolders(old.Entries, old.PodEntries, shouldDrop)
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

// selectHolders returns the sorted UIDs of the pods that have an entry in a state file, and for which selects is true.
// ofContainers and ofPods are the file's container-level and pod-level entries, by UID.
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
