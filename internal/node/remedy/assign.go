package remedy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// assignWaiting gives entries to the containers that need one and do not run. It comes after all
// other remedies, since CPUs and memory are chosen together.
func (p *planner) assignWaiting(changes map[string]*Change) error {
	original := p.q
	original.Files = filesAsWritten(p.q.Files, changes)
	p.waiting = admission.WaitingPods(&original)
	if len(p.waiting) == 0 {
		return nil
	}
	start, err := p.simulateWith(p.q.Files)
	if err != nil {
		return err
	}
	cpus, memory := changes[startup.CPUManagerState], changes[startup.MemoryManagerState]
	var kept []Evidence
	if memory != nil && start.Memory != nil {
		start.Memory, kept = p.keepReadableEntries(start.Memory, memory.Old)
	}
	p.assigned = admission.New(&p.q, &start).AssignWaiting(p.waiting)
	if cpus != nil && len(p.assigned.CPUs) > 0 {
		p.acceptStep(cpus, p.addCPUEntries(*start.CPU))
	}
	if memory != nil && len(p.assigned.Memory)+len(kept) > 0 {
		p.acceptStep(memory, p.addMemoryEntries(*start.Memory, kept))
	}
	return nil
}

// filesAsWritten returns the files as a kubelet wrote them, as far as that is known: each with its leading
// Restore and Convert steps applied, and none of the later ones.
func filesAsWritten(files startup.Files, changes map[string]*Change) startup.Files {
	files = maps.Clone(files)
	for name, c := range changes {
		files[name] = c.Old
		for _, s := range c.Steps {
			if !s.keepsContent() {
				break
			}
			files[name] = s.blob
		}
		if files[name] == nil {
			delete(files, name)
		}
	}
	return files
}

// keepsContent reports whether a file says after the step what it said when a kubelet wrote it.
func (s Step) keepsContent() bool { return s.Does == Restore || s.Does == Convert }

// keepReadableEntries returns st plus those entries of waiting containers that can still be read in the damaged
// file old, match their requests and fit the machine. It also returns the evidence for them.
func (p *planner) keepReadableEntries(st *kubelet.MemoryState, old []byte) (*kubelet.MemoryState, []Evidence) {
	blob, truncated := p.encodeReadablePart(startup.MemoryManagerState, old)
	readable, _ := p.decodeFile(startup.MemoryManagerState, blob).(*kubelet.MemoryState)
	if readable == nil || len(readable.Entries) == 0 {
		return st, nil
	}
	entries := maps.Clone(readable.Entries)
	if truncated { // the file is sorted by UID, and blocks of its last pod may be missing
		delete(entries, slices.Max(slices.Collect(maps.Keys(entries))))
	}
	more := *st
	more.Entries = cloneEntries(st.Entries)
	var kept []Evidence
	for _, pod := range p.waiting {
		for _, name := range slices.Sorted(maps.Keys(entries[pod.UID])) {
			blocks := entries[pod.UID][name]
			if more.Entries[pod.UID][name] != nil || !pod.Accepts(name, blocks) {
				continue
			}
			setEntry(more.Entries, pod.UID, name, blocks)
			if p.keepEntryIfItFits(&more, pod.UID, name) {
				kept = append(kept, Evidence{pod.UID, name, byOldEntry})
			}
		}
	}
	rebuilt, err := startup.RebuildMemoryState(p.q, &more)
	if err != nil {
		return st, nil
	}
	return rebuilt, kept
}

func cloneEntries[V any](entries map[string]map[string]V) map[string]map[string]V {
	clone := make(map[string]map[string]V, len(entries))
	for pod, containers := range entries {
		clone[pod] = maps.Clone(containers)
	}
	return clone
}

// addCPUEntries proposes st with the CPUs in p.assigned, which leave the shared pool.
func (p *planner) addCPUEntries(st kubelet.CPUState) *Step {
	s := &Step{Does: Assign}
	shared := cpulist.Set(st.DefaultCPUSet)
	st.Entries = cloneEntries(st.Entries)
	for _, pod := range slices.Sorted(maps.Keys(p.assigned.CPUs)) {
		for _, name := range slices.Sorted(maps.Keys(p.assigned.CPUs[pod])) {
			own := p.assigned.CPUs[pod][name]
			setEntry(st.Entries, pod, name, own.String())
			shared = shared.Difference(own)
			s.Evidence = append(s.Evidence, Evidence{pod, name, byAdmission})
		}
	}
	st.DefaultCPUSet = shared.String()
	return p.finishRebuild(s, &st)
}

// addMemoryEntries proposes st with the memory in p.assigned and the placeholders that it then needs; nil if
// that does not fit. kept is the evidence for the entries that keepReadableEntries has added to st.
func (p *planner) addMemoryEntries(st kubelet.MemoryState, kept []Evidence) *Step {
	s := &Step{Does: Assign, Evidence: kept}
	st.Entries = cloneEntries(st.Entries)
	for _, pod := range slices.Sorted(maps.Keys(p.assigned.Memory)) {
		for _, name := range slices.Sorted(maps.Keys(p.assigned.Memory[pod])) {
			if st.Entries[pod][name] == nil {
				s.Evidence = append(s.Evidence, Evidence{pod, name, byAdmission})
			}
			setEntry(st.Entries, pod, name, p.assigned.Memory[pod][name])
		}
	}
	placeholders, err := p.addMemoryPlaceholders(&st) // less memory is free now
	if err != nil {
		return nil
	}
	s.Evidence = append(s.Evidence, placeholders...)
	rebuilt, err := startup.RebuildMemoryState(p.q, &st)
	if err != nil {
		return nil
	}
	return p.finishRebuild(s, rebuilt)
}

// waitingPodsAtRisk returns the pods that lack entries for containers that do not run if a file
// gets the content after, and why.
func (p *planner) waitingPodsAtRisk(file string, after any) map[string]string {
	atRisk := map[string]string{}
	for _, uid := range p.assigned.Cramped[kubelet.KindOfName(file)] {
		atRisk[uid] = "it may have init containers that nothing lists, and no room is left for them"
	}
	for _, pod := range p.waiting {
		if why := pod.Lacks(after); why != "" {
			atRisk[pod.UID] = cmp.Or(p.assigned.Failed[pod.UID], why)
		}
	}
	return atRisk
}
