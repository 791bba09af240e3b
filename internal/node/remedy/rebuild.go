package remedy

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Evidence names the source from which a container's entry in a rebuilt file was taken, such as its cgroup.
type Evidence struct {
	Pod       string `json:"pod"`
	Container string `json:"container"`
	By        string `json:"by"`
}

// rebuild proposes a replacement for a file that is lost or lacks pods, made from what the running containers have.
// The device and DRA files cannot be rebuilt, and the CPU and memory files only under a
// static policy. rebuild returns nil if no replacement is needed or possible.
func (p *planner) rebuild(file string) *Step {
	switch {
	case file == startup.CPUManagerState && p.input.Settings().StaticCPU() && p.cpuStateMayLackPods():
		return p.rebuildCPUs()
	case file == startup.MemoryManagerState && p.input.Settings().StaticMemory():
		return p.rebuildMemory()
	case file == startup.AllocatedPods:
		return p.rebuildAllocated()
	case file == startup.ActuatedPods:
		return p.rebuildActuated()
	}
	return nil
}

// cpuStateMayLackPods reports whether cpu_manager_state may lack pods that have exclusive CPUs.
func (p *planner) cpuStateMayLackPods() bool {
	st := p.input.IntactCPUState()
	if st == nil { // it is missing or damaged
		return true
	}
	unlisted := p.evidence().UnlistedPods(st)
	return len(unlisted.Pods) > 0 || p.input.Running.DecidesPinnedPods(unlisted.All)
}

// rebuildCPUs proposes a cpu_manager_state that gives each container the CPUs it really has, as its cgroup or the
// runtime shows. Entries of the old file are kept unless they conflict with those CPUs. It returns nil if the containers
// were not observed, or if no container would lose its CPUs without a rebuild.
func (p *planner) rebuildCPUs() *Step {
	inferred := p.evidence().InferAssignments()
	if inferred == nil {
		return nil
	}
	old, intact := p.oldCPUState()
	entries := cpuEntries{byPod: map[string]map[string]string{}, taken: cpuset.New(), evidence: []Evidence{}}
	isNeeded := false
	for _, a := range inferred.Assignments {
		if intact && p.input.Running.InCPUState(old, a) { // its old entry is right, and is copied below
			continue
		}
		added := entries.add(a.Pod, a.Container, a.CPUs, a.Source)
		if added && requiresRebuild(a, intact) {
			isNeeded = true
		}
	}
	if !isNeeded {
		return nil // no pod would lose anything
	}
	if old != nil {
		// Offline CPUs count too, so that an entry with such CPUs is not dropped here. adaptCPUs later reports its pod's
		// loss, and points out that bringing the CPUs back online avoids it.
		machineCPUs := cpuset.New(slices.Concat(p.input.Machine.Online(), p.input.Machine.Offline)...)
		entries.addOld(old.Entries, machineCPUs)
	}
	// An intact file of the static policy keeps its other fields, such as the CPUs of whole pods.
	st := kubelet.CPUState{PolicyName: config.CPUPolicyStatic}
	if intact && old.PolicyName == config.CPUPolicyStatic {
		st = *old
	}
	st.Entries = entries.byPod
	exclusive := entries.taken.Union(unionOfCPUs(st.PodEntries))
	st.DefaultCPUSet = inferred.CPUs.Difference(exclusive).String()
	return p.proposeWithEvidence(&Step{Does: Rebuild, Evidence: entries.evidence}, &st)
}

// oldCPUState returns the content of cpu_manager_state or, if the file is not intact, what can still be read of it.
// That may be nil.
func (p *planner) oldCPUState() (old *kubelet.CPUState, intact bool) {
	if st := p.input.IntactCPUState(); st != nil {
		return st, true
	}
	const file = startup.CPUManagerState
	blob, _ := p.encodeReadablePart(file, p.input.Files[file])
	old, _ = p.input.ContentOf(file, blob).(*kubelet.CPUState)
	return old, false
}

// cpuEntries collects the entries of a rebuilt cpu_manager_state, and gives no CPU to two pods.
type cpuEntries struct {
	byPod    map[string]map[string]string // cpusets by pod UID and container
	taken    cpuset.CPUSet                // the CPUs of all entries
	evidence []Evidence
}

// add gives CPUs to a container on the evidence of source, and reports whether it did. It refuses an empty set, and
// CPUs that another pod has. Containers of one pod may have the same CPUs, since they reuse those of init containers.
func (e *cpuEntries) add(pod, container string, cpus cpuset.CPUSet, source string) bool {
	alreadyTaken := cpus.Intersection(e.taken)
	takenByOtherPod := !alreadyTaken.IsSubsetOf(unionOfCPUs(e.byPod[pod]))
	if cpus.IsEmpty() || takenByOtherPod {
		return false
	}
	e.taken = e.taken.Union(cpus)
	setEntry(e.byPod, pod, container, cpus.String())
	e.evidence = append(e.evidence, Evidence{pod, container, source})
	return true
}

// addOld adds the old file's entries for containers that have none yet. It skips those whose CPUs another pod has, or
// the machine lacks, as may happen in a damaged file.
func (e *cpuEntries) addOld(old map[string]map[string]string, machineCPUs cpuset.CPUSet) {
	for pod, containers := range sorted.All(old) {
		for name, list := range sorted.All(containers) {
			if cpus := cpulist.Set(list); e.byPod[pod][name] == "" && cpus.IsSubsetOf(machineCPUs) {
				e.add(pod, name, cpus, byOldEntry)
			}
		}
	}
}

// requiresRebuild reports whether a file has to be rebuilt because it lacks the assignment a. That is always so for a
// running container. For a container that is about to restart, it is only so if the file is damaged or missing: an
// intact file may lack the entry because the kubelet is deleting the pod.
func requiresRebuild(a holdings.Assignment, fileIsIntact bool) bool {
	return a.Runs || (a.Restarts && !fileIsIntact)
}

// setEntry sets the entry of a container, and adds its pod to entries if necessary.
func setEntry[V any](entries map[string]map[string]V, pod, container string, value V) {
	if entries[pod] == nil {
		entries[pod] = map[string]V{}
	}
	entries[pod][container] = value
}

// unionOfCPUs returns the CPUs of all entries.
func unionOfCPUs(entries map[string]string) cpuset.CPUSet {
	all := cpuset.New()
	for _, own := range entries {
		all = all.Union(cpulist.Set(own))
	}
	return all
}

// rebuildMemory proposes a memory_manager_state in which every container has the entry that it needs. Running pods keep
// their entries from an intact old file, and containers without one get the memory that they really have. Entries of
// containers that do not run are added as far as the machine has room.
//
// It returns nil if the containers were not observed, if no needed entry was missing, or if the running containers do
// not fit the machine.
func (p *planner) rebuildMemory() *Step {
	old := p.input.IntactMemoryState()
	intact := old != nil
	inferred := p.evidence().InferAssignments()
	if inferred == nil {
		return nil
	}
	st := kubelet.MemoryState{PolicyName: config.MemoryPolicyStatic}
	if intact && old.PolicyName == config.MemoryPolicyStatic {
		st = *old
	}
	// Set the old entries of stopped pods aside, so that running containers get their room first.
	oldEntries := st.Entries
	ofRunningPods, stoppedPods := p.splitMemoryEntries(oldEntries)
	st.Entries = ofRunningPods
	step := &Step{Does: Rebuild, Evidence: []Evidence{}}
	isNeeded := false
	for _, a := range inferred.Assignments { // running containers come first
		if p.addInferredMemory(&st, a) {
			step.Evidence = append(step.Evidence, Evidence{a.Pod, a.Container, a.Source})
			isNeeded = isNeeded || requiresRebuild(a, intact)
		}
	}
	p.addOldEntriesThatFit(&st, oldEntries, stoppedPods)
	rebuilt, placeholders := p.completeMemoryState(&st)
	isNeeded = isNeeded || len(placeholders) > 0
	if rebuilt == nil || !isNeeded {
		return nil
	}
	step.Evidence = append(step.Evidence, placeholders...)
	return p.proposeWithEvidence(step, rebuilt)
}

// addInferredMemory gives a container that has no entry in st the memory of a, its inferred assignment, and reports
// whether it did. A container that does not run gets the entry only if the machine has room.
func (p *planner) addInferredMemory(st *kubelet.MemoryState, a holdings.Assignment) (added bool) {
	hasEntry := st.Entries[a.Pod][a.Container] != nil
	if a.Memory == nil || hasEntry {
		return false
	}
	if !a.Runs {
		return p.addEntryIfItFits(st, a.Pod, a.Container, a.Memory)
	}
	setEntry(st.Entries, a.Pod, a.Container, a.Memory)
	return true
}

// addOldEntriesThatFit copies the old entries of the given pods into st, for each container that has no entry there
// and for which the machine still has room.
func (p *planner) addOldEntriesThatFit(st *kubelet.MemoryState, old kubelet.ContainerMemory, pods []string) {
	for _, pod := range pods {
		for name, blocks := range sorted.All(old[pod]) {
			if st.Entries[pod][name] == nil {
				p.addEntryIfItFits(st, pod, name, blocks)
			}
		}
	}
}

// splitMemoryEntries returns a copy of the memory entries that belong to running pods. It also returns the UIDs of the
// stopped and waiting pods, which may run again. Pods that have left the node, which an old copy of a file still
// lists, are in neither.
func (p *planner) splitMemoryEntries(all kubelet.ContainerMemory) (running kubelet.ContainerMemory, stoppedPods []string) {
	running = kubelet.ContainerMemory{}
	// Running.Pods are the Guaranteed pods on the node, including those that are stopped and have no process.
	for _, pod := range p.input.Running.Pods {
		containers, listed := all[pod.UID]
		if !listed {
			continue
		}
		if pod.Stopped {
			stoppedPods = append(stoppedPods, pod.UID)
		} else {
			running[pod.UID] = maps.Clone(containers)
		}
	}
	return running, append(stoppedPods, p.input.Running.Waiting...)
}

// addEntryIfItFits adds an entry for a container to st, unless the machine has no room for it beside the other entries.
func (p *planner) addEntryIfItFits(st *kubelet.MemoryState, pod, container string, blocks []kubelet.Block) (added bool) {
	setEntry(st.Entries, pod, container, blocks)
	if _, err := startup.RebuildMemoryState(p.input, st); err == nil { // it fails if the entries do not fit
		return true
	}
	delete(st.Entries[pod], container)
	if len(st.Entries[pod]) == 0 {
		delete(st.Entries, pod)
	}
	return false
}

// completeMemoryState returns st with the per-node totals computed from its entries, or nil if the entries do not fit
// the machine.
//
// If a restarting kubelet would reject a pod for lack of memory for a container, it also adds an entry of zero bytes
// for that container to st. A kubelet reserves nothing more for a container that has an entry, and writes such entries
// itself for init containers. placeholders is the evidence for the added entries.
func (p *planner) completeMemoryState(st *kubelet.MemoryState) (rebuilt *kubelet.MemoryState, placeholders []Evidence) {
	start, err := p.simulateWith(p.input.Files)
	if err != nil {
		return nil, nil
	}
	start.Memory, err = startup.RebuildMemoryState(p.input, st)
	if err != nil {
		return nil, nil
	}
	readmission := admission.New(&p.input, &start).Restart()
	for pod, containers := range sorted.All(readmission.Placeholders) {
		for name, blocks := range sorted.All(containers) {
			setEntry(st.Entries, pod, name, blocks)
			placeholders = append(placeholders, Evidence{pod, name, bySamePod})
		}
	}
	rebuilt, _ = startup.RebuildMemoryState(p.input, st) // nil after an error
	return rebuilt, placeholders
}

// The sources of entries, apart from those that package holdings names.
const (
	byOldEntry  = "old entry"
	bySamePod   = "container of the same pod"
	byAdmission = "simulated admission"
	byActuated  = "entry of " + startup.ActuatedPods
	byAllocated = "entry of " + startup.AllocatedPods
)

// evidenceSources are all sources of entries, in the order in which a basis lists them. by is the value of Evidence.By,
// and phrase follows the number of assignments from that source.
var evidenceSources = []struct{ by, phrase string }{
	{"cgroup", "read from cgroups"},
	{"runtime record", "read from the container runtime's records"},
	{byOldEntry, "kept from the existing file"},
	{bySamePod, "added so that the kubelet assigns nothing new to completed init containers"},
	{byAdmission, "new, and chosen by the kubelet's rules"},
	{byActuated, "read from " + startup.ActuatedPods},
	{byAllocated, "read from " + startup.AllocatedPods},
}

// proposeWithEvidence returns the step s with content encoded as its new file, or nil if content cannot be encoded. It sets
// s.Basis to a count of the sources in s.Evidence, such as "3 assignments are read from cgroups".
func (p *planner) proposeWithEvidence(s *Step, content any) *Step {
	countBySource := map[string]int{}
	for _, e := range s.Evidence {
		countBySource[e.By]++
	}
	var counts []string
	for _, source := range evidenceSources {
		if n := countBySource[source.by]; n > 0 {
			counts = append(counts, words.Count(n, "assignment is", "assignments are")+" "+source.phrase)
		}
	}
	if counts != nil {
		s.Basis = strings.Join(counts, "; ")
	}
	return p.propose(s, content)
}
