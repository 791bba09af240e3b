package remedy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// assignWaiting chooses CPUs and memory for waiting containers: those that need an entry and do not run. It comes after all
// other remedies, since CPUs and memory have to be chosen together.
//
// It adds the new entries as steps to changes, which has a Change for each state file, by name. Only a file that the node deletes
// before the kubelet starts has none, and new entries in that file would have no effect.
func (p *planner) assignWaiting(changes map[string]*Change) {
	p.waiting = admission.WaitingPods(p.evidence())
	if len(p.waiting) == 0 {
		return
	}
	start, err := p.simulateWith(p.input.Files)
	if err != nil {
		return // findPlan reports it
	}
	cpuChange, memoryChange := changes[startup.CPUManagerState], changes[startup.MemoryManagerState]
	// An old entry that is still readable is better than a new one, so recover those first.
	var recovered []Evidence
	if memoryChange != nil && start.Memory != nil {
		start.Memory, recovered = p.keepReadableEntries(start.Memory, memoryChange.Old)
	}
	p.assigned = admission.New(&p.input, &start).AssignWaiting(p.waiting)
	if cpuChange != nil && len(p.assigned.CPUs) > 0 {
		p.acceptStep(cpuChange, p.addCPUEntries(*start.CPU))
	}
	if memoryChange != nil && len(p.assigned.Memory)+len(recovered) > 0 {
		p.acceptStep(memoryChange, p.addMemoryEntries(*start.Memory, recovered))
	}
}

// keepsContent reports whether the step only restores or converts a file, and so changes no assignment that a kubelet
// made.
func (s Step) keepsContent() bool { return s.Does == Restore || s.Does == Convert }

// keepReadableEntries recovers the memory entries of waiting containers from the bytes of a damaged file. It returns st
// with those entries added, and the evidence for them. An entry is recovered only if it matches its container's
// requests and fits the machine.
func (p *planner) keepReadableEntries(st *kubelet.MemoryState, damaged []byte) (*kubelet.MemoryState, []Evidence) {
	blob, truncated := p.encodeReadablePart(startup.MemoryManagerState, damaged)
	readable, _ := p.input.ContentOf(startup.MemoryManagerState, blob).(*kubelet.MemoryState)
	if readable == nil || len(readable.Entries) == 0 {
		return st, nil
	}
	entries := maps.Clone(readable.Entries)
	if truncated { // the file is sorted by UID, and blocks of its last pod may be missing
		delete(entries, slices.Max(sorted.Keys(entries)))
	}
	extended := *st
	extended.Entries = cloneEntries(st.Entries)
	var kept []Evidence
	for _, pod := range p.waiting {
		for name, blocks := range sorted.All(entries[pod.UID]) {
			hasEntry := extended.Entries[pod.UID][name] != nil
			if hasEntry || !pod.Accepts(name, blocks) {
				continue
			}
			if p.addEntryIfItFits(&extended, pod.UID, name, blocks) {
				kept = append(kept, Evidence{pod.UID, name, byOldEntry})
			}
		}
	}
	rebuilt, err := startup.RebuildMemoryState(p.input, &extended)
	if err != nil {
		return st, nil
	}
	return rebuilt, kept
}

// cloneEntries copies entries, which are by pod and container. The result is never nil, so entries can be added to it.
func cloneEntries[V any](entries map[string]map[string]V) map[string]map[string]V {
	cloned := make(map[string]map[string]V, len(entries))
	for pod, containers := range entries {
		cloned[pod] = maps.Clone(containers)
	}
	return cloned
}

// addCPUEntries proposes the state st with an entry for each waiting container for which assignWaiting has chosen CPUs.
// Those CPUs leave the shared pool.
func (p *planner) addCPUEntries(st kubelet.CPUState) *Step {
	s := &Step{Does: Assign}
	shared := cpulist.Set(st.DefaultCPUSet)
	st.Entries = cloneEntries(st.Entries)
	for pod, containers := range sorted.All(p.assigned.CPUs) {
		for name, own := range sorted.All(containers) {
			setEntry(st.Entries, pod, name, own.String())
			shared = shared.Difference(own)
			s.Evidence = append(s.Evidence, Evidence{pod, name, byAdmission})
		}
	}
	st.DefaultCPUSet = shared.String()
	return p.proposeWithEvidence(s, &st)
}

// addMemoryEntries proposes the state st with an entry for each waiting container for which assignWaiting has chosen
// memory. It returns nil if the entries do not fit the machine. kept is the evidence for old entries that were
// recovered, which st has already.
func (p *planner) addMemoryEntries(st kubelet.MemoryState, kept []Evidence) *Step {
	step := &Step{Does: Assign, Evidence: kept}
	st.Entries = cloneEntries(st.Entries)
	for pod, containers := range sorted.All(p.assigned.Memory) {
		for name, blocks := range sorted.All(containers) {
			if isNew := st.Entries[pod][name] == nil; isNew { // otherwise assignWaiting has changed the size of an existing entry
				step.Evidence = append(step.Evidence, Evidence{pod, name, byAdmission})
			}
			setEntry(st.Entries, pod, name, blocks)
		}
	}
	// Less memory is free now, so other containers may need an entry of zero bytes to be admitted again.
	rebuilt, placeholders := p.completeMemoryState(&st)
	step.Evidence = append(step.Evidence, placeholders...)
	return p.proposeWithEvidence(step, rebuilt)
}

// waitingPodsAtRisk returns the pods that are at risk if file gets newContent, as a map from UID to the reason. There are two kinds:
//   - A pod has a container that does not run, and that would still lack an entry.
//   - A pod may have an init container that no file lists, and too few CPUs or too little memory would be free for it.
func (p *planner) waitingPodsAtRisk(file string, newContent any) map[string]string {
	atRisk := map[string]string{}
	for _, uid := range p.assigned.Cramped[kubelet.KindOfName(file)] {
		atRisk[uid] = "it may have init containers that nothing lists, and no room is left for them"
	}
	for _, pod := range p.waiting {
		if why := pod.Lacks(newContent); why != "" {
			whyAssigningFailed := p.assigned.Failed[pod.UID] // the more exact reason, if there is one
			atRisk[pod.UID] = cmp.Or(whyAssigningFailed, why)
		}
	}
	return atRisk
}
