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

// assignWaiting chooses CPUs and memory for waiting containers: those that need an entry and do not run. It adds the
// new entries as steps to changes, which are by file name. It comes after all other remedies, since CPUs and memory
// have to be chosen together.
func (p *planner) assignWaiting(changes map[string]*Change) {
	// Which containers wait is judged by the files as a kubelet left them, before a remedy has added or dropped
	// entries.
	original := p.input
	original.Files = filesAsWritten(p.input.Files, changes)
	p.waiting = admission.WaitingPods(&original)
	if len(p.waiting) == 0 {
		return
	}
	start, err := p.simulateWith(p.input.Files)
	if err != nil {
		return // findPlan reports it
	}
	cpus, memory := changes[startup.CPUManagerState], changes[startup.MemoryManagerState]
	var kept []Evidence
	if memory != nil && start.Memory != nil {
		start.Memory, kept = p.keepReadableEntries(start.Memory, memory.Old)
	}
	p.assigned = admission.New(&p.input, &start).AssignWaiting(p.waiting)
	if cpus != nil && len(p.assigned.CPUs) > 0 {
		p.acceptStep(cpus, p.addCPUEntries(*start.CPU))
	}
	if memory != nil && len(p.assigned.Memory)+len(kept) > 0 {
		p.acceptStep(memory, p.addMemoryEntries(*start.Memory, kept))
	}
}

// filesAsWritten returns a copy of files in which each changed file says what a kubelet last wrote, as far as that is
// known. The first steps of its change are applied as long as they only restore or convert it, and no others.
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

// keepsContent reports whether the step only restores or converts a file, and so changes no assignment that a kubelet
// made.
func (s Step) keepsContent() bool { return s.Does == Restore || s.Does == Convert }

// keepReadableEntries recovers the memory entries of containers that do not run from the damaged file's bytes. It
// returns st with each entry added that is still readable, matches its container's requests and fits the machine, and
// the evidence for those entries.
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
	more := *st
	more.Entries = cloneEntries(st.Entries)
	var kept []Evidence
	for _, pod := range p.waiting {
		for name, blocks := range sorted.All(entries[pod.UID]) {
			if more.Entries[pod.UID][name] != nil || !pod.Accepts(name, blocks) {
				continue
			}
			if p.addEntryIfItFits(&more, pod.UID, name, blocks) {
				kept = append(kept, Evidence{pod.UID, name, byOldEntry})
			}
		}
	}
	rebuilt, err := startup.RebuildMemoryState(p.input, &more)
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
	return p.finishRebuild(s, &st)
}

// addMemoryEntries proposes the state st with an entry for each waiting container for which assignWaiting has chosen
// memory, and with any entries of zero bytes that pods then need. It returns nil if they do not fit the machine. kept
// is the evidence for the entries that keepReadableEntries has already added.
func (p *planner) addMemoryEntries(st kubelet.MemoryState, kept []Evidence) *Step {
	s := &Step{Does: Assign, Evidence: kept}
	st.Entries = cloneEntries(st.Entries)
	for pod, containers := range sorted.All(p.assigned.Memory) {
		for name, blocks := range sorted.All(containers) {
			if st.Entries[pod][name] == nil {
				s.Evidence = append(s.Evidence, Evidence{pod, name, byAdmission})
			}
			setEntry(st.Entries, pod, name, blocks)
		}
	}
	rebuilt, placeholders := p.completeMemoryState(&st) // less memory is free now
	if rebuilt == nil {
		return nil
	}
	s.Evidence = append(s.Evidence, placeholders...)
	return p.finishRebuild(s, rebuilt)
}

// waitingPodsAtRisk returns the pods with a container that does not run, and would still lack an entry if file had
// newContent. It maps the UID of each to the reason.
func (p *planner) waitingPodsAtRisk(file string, newContent any) map[string]string {
	atRisk := map[string]string{}
	for _, uid := range p.assigned.Cramped[kubelet.KindOfName(file)] {
		atRisk[uid] = "it may have init containers that nothing lists, and no room is left for them"
	}
	for _, pod := range p.waiting {
		if why := pod.Lacks(newContent); why != "" {
			atRisk[pod.UID] = cmp.Or(p.assigned.Failed[pod.UID], why)
		}
	}
	return atRisk
}
