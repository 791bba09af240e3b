package remedy

import (
	"fmt"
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
)

// Evidence is what the entry of a container in a rebuilt file rests on.
type Evidence struct {
	Pod       string `json:"pod"`
	Container string `json:"container"`
	By        string `json:"by"`
}

// rebuild proposes a CPU, memory or allocation file made from what the running containers have, where the file
// is lost or lacks pods; otherwise nil.
func (p *planner) rebuild(file string) *Step {
	switch {
	case p.fileOnly:
		return nil
	case file == startup.CPUManagerState && p.q.Settings().StaticCPU() && p.cpuStateMayLackPods():
		return p.rebuildCPUs()
	case file == startup.MemoryManagerState && p.q.Settings().StaticMemory():
		return p.rebuildMemory()
	case file == startup.AllocatedPods:
		return p.rebuildAllocated()
	}
	return nil
}

// intactContent returns what a file says if it is as a kubelet wrote it.
func (p *planner) intactContent(file string) any {
	if v := p.verdictOf(file, p.q.Files[file]); v.State == kubelet.StateOK {
		return v.Content
	}
	return nil
}

// cpuStateMayLackPods reports whether pods may be missing in cpu_manager_state: it is not intact, pods run while
// the kubelet is down, or other files name pods that it does not.
func (p *planner) cpuStateMayLackPods() bool {
	st, ok := p.intactContent(startup.CPUManagerState).(*kubelet.CPUState)
	return !ok || p.q.Running.OverridesFiles() || len(p.q.UnlistedPods(st).Pods) > 0
}

// rebuildCPUs proposes a cpu_manager_state with the CPUs that containers have, plus the old entries that do not
// conflict. It returns nil if the containers are unknown, or the file lacks nothing that they need.
func (p *planner) rebuildCPUs() *Step {
	inferred := p.q.InferAssignments()
	if inferred == nil {
		return nil
	}
	st := kubelet.CPUState{PolicyName: config.CPUPolicyStatic}
	old, intact := p.intactContent(startup.CPUManagerState).(*kubelet.CPUState)
	if intact && old.PolicyName == config.CPUPolicyStatic {
		st = *old
	} else if blob, _ := p.encodeReadablePart(startup.CPUManagerState, p.q.Files[startup.CPUManagerState]); !intact && blob != nil {
		old, _ = p.decodeFile(startup.CPUManagerState, blob).(*kubelet.CPUState)
	}
	s := &Step{Does: Rebuild}
	st.Entries, s.Evidence = map[string]map[string]string{}, []Evidence{}
	missing, taken := false, cpuset.New()
	// addEntry adds an entry unless another pod has some of the CPUs. Containers of one pod may have the
	// same ones, since they reuse those of init containers.
	addEntry := func(pod, container string, cpus cpuset.CPUSet, by string) bool {
		if cpus.IsEmpty() || !cpus.Intersection(taken).IsSubsetOf(unionOfCPUs(st.Entries[pod])) {
			return false
		}
		taken = taken.Union(cpus)
		setEntry(st.Entries, pod, container, cpus.String())
		s.Evidence = append(s.Evidence, Evidence{pod, container, by})
		return true
	}
	for _, c := range inferred.Assignments {
		if !intact || !p.q.Running.InCPUState(old, c) {
			added := addEntry(c.Pod, c.Container, c.CPUs, c.Source)
			missing = missing || (added && requiresRebuild(c, intact))
		}
	}
	if !missing {
		return nil // no pod would lose anything
	}
	// What the file still says of others is kept, as long as nobody else has these CPUs.
	if old != nil {
		existing := cpuset.New(slices.Concat(p.q.Machine.Online(), p.q.Machine.Offline)...) // a damaged file may name others
		for _, pod := range slices.Sorted(maps.Keys(old.Entries)) {
			for _, name := range slices.Sorted(maps.Keys(old.Entries[pod])) {
				if own := cpulist.Set(old.Entries[pod][name]); st.Entries[pod][name] == "" && own.IsSubsetOf(existing) {
					addEntry(pod, name, own, byOldEntry)
				}
			}
		}
	}
	st.DefaultCPUSet = inferred.CPUs.Difference(taken.Union(unionOfCPUs(st.PodEntries))).String()
	return p.finishRebuild(s, &st)
}

// requiresRebuild reports whether a file that lacks an assignment has to be rebuilt. An intact file
// may lack an ended container because its pod is being deleted.
func requiresRebuild(c holdings.Assignment, intact bool) bool {
	return c.Runs || (c.Restarts && !intact)
}

func setEntry[V any](entries map[string]map[string]V, pod, container string, has V) {
	if entries[pod] == nil {
		entries[pod] = map[string]V{}
	}
	entries[pod][container] = has
}

// unionOfCPUs returns the CPUs of all entries.
func unionOfCPUs(entries map[string]string) cpuset.CPUSet {
	all := cpuset.New()
	for _, own := range entries {
		all = all.Union(cpulist.Set(own))
	}
	return all
}

// rebuildMemory proposes a memory_manager_state with the old entries of existing pods, plus the memory of
// containers that it lacks. It returns nil if the containers are unknown, nothing is missing, or the entries do
// not fit.
func (p *planner) rebuildMemory() *Step {
	old, intact := p.intactContent(startup.MemoryManagerState).(*kubelet.MemoryState)
	inferred := p.q.InferAssignments()
	if inferred == nil {
		return nil
	}
	st := kubelet.MemoryState{PolicyName: config.MemoryPolicyStatic}
	if intact && old.PolicyName == config.MemoryPolicyStatic {
		st = *old
	}
	s := &Step{Does: Rebuild, Evidence: []Evidence{}}
	oldEntries := st.Entries
	var waiting []string
	st.Entries, waiting = p.splitMemoryEntries(oldEntries)
	missing := false
	for _, c := range inferred.Assignments { // running containers come first
		if c.Memory == nil || st.Entries[c.Pod][c.Container] != nil {
			continue
		}
		setEntry(st.Entries, c.Pod, c.Container, c.Memory)
		if c.Runs || p.keepEntryIfItFits(&st, c.Pod, c.Container) { // a running container keeps its entry in any case
			s.Evidence = append(s.Evidence, Evidence{c.Pod, c.Container, c.Source})
			missing = missing || requiresRebuild(c, intact)
		}
	}
	for _, pod := range waiting {
		for _, name := range slices.Sorted(maps.Keys(oldEntries[pod])) {
			if st.Entries[pod][name] == nil {
				setEntry(st.Entries, pod, name, oldEntries[pod][name])
				p.keepEntryIfItFits(&st, pod, name)
			}
		}
	}
	placeholders, err := p.addMemoryPlaceholders(&st)
	if err != nil {
		return nil
	}
	s.Evidence = append(s.Evidence, placeholders...)
	missing = missing || len(placeholders) > 0
	rebuilt, err := startup.RebuildMemoryState(p.q, &st)
	if err != nil || !missing {
		return nil
	}
	return p.finishRebuild(s, rebuilt)
}

// splitMemoryEntries returns a copy of the entries of the pods that run, and the UIDs of the stopped and finished
// pods, which may run again. It drops the pods that are gone, which an old copy of a file also lists.
func (p *planner) splitMemoryEntries(all kubelet.ContainerMemory) (kept kubelet.ContainerMemory, waiting []string) {
	kept = kubelet.ContainerMemory{}
	for _, pod := range p.q.Running.Pods {
		if containers, listed := all[pod.UID]; listed && pod.Stopped {
			waiting = append(waiting, pod.UID)
		} else if listed {
			kept[pod.UID] = maps.Clone(containers)
		}
	}
	return kept, append(waiting, p.q.Running.Finished...) // these may not have started again since a reboot
}

// keepEntryIfItFits reports whether the machine has room for all entries. If not, it deletes that of the container.
func (p *planner) keepEntryIfItFits(st *kubelet.MemoryState, pod, container string) bool {
	if _, err := startup.RebuildMemoryState(p.q, st); err == nil {
		return true
	}
	delete(st.Entries[pod], container)
	if len(st.Entries[pod]) == 0 {
		delete(st.Entries, pod)
	}
	return false
}

// addMemoryPlaceholders adds the entries of zero bytes without which pods would be rejected, and
// returns their evidence. A kubelet reserves nothing more for a container that has an entry. It
// writes such blocks itself, for init containers whose memory the pod reuses.
func (p *planner) addMemoryPlaceholders(st *kubelet.MemoryState) (added []Evidence, err error) {
	rebuilt, err := startup.RebuildMemoryState(p.q, st)
	if err != nil {
		return nil, err
	}
	start, err := p.simulateWith(p.q.Files)
	if err != nil {
		return nil, err
	}
	start.Memory, start.MemoryWritten = rebuilt, false
	placeholders := admission.New(&p.q, &start).Restart().Placeholders
	for _, pod := range slices.Sorted(maps.Keys(placeholders)) {
		for _, name := range slices.Sorted(maps.Keys(placeholders[pod])) {
			setEntry(st.Entries, pod, name, placeholders[pod][name])
			added = append(added, Evidence{pod, name, bySamePod})
		}
	}
	return added, nil
}

// What entries rest on, apart from what package holdings infers.
const (
	byOldEntry  = "old entry"
	bySamePod   = "container of the same pod"
	byAdmission = "simulated admission"
	byActuated  = "entry of " + startup.ActuatedPods
)

// evidenceSources are all that entries may rest on, in the order in which a basis lists them.
var evidenceSources = []struct{ singular, plural string }{
	{"cgroup", "cgroups"},
	{"runtime record", "runtime records"},
	{byOldEntry, "old entries"},
	{bySamePod, "containers of the same pods"},
	{byAdmission, "simulated admissions"},
	{byActuated, "entries of " + startup.ActuatedPods},
}

// finishRebuild encodes the content into the step, and sums up its evidence as the basis, such as "3 cgroups,
// 1 old entry". It returns nil if the content cannot be encoded.
func (p *planner) finishRebuild(s *Step, content any) *Step {
	var err error
	s.blob, err = kubelet.Encode(content, p.q.Releases[0], p.formatGates())
	if err != nil {
		return nil
	}
	by := map[string]int{}
	for _, e := range s.Evidence {
		by[e.By]++
	}
	var all []string
	for _, source := range evidenceSources {
		switch n := by[source.singular]; {
		case n == 1:
			all = append(all, "1 "+source.singular)
		case n > 1:
			all = append(all, fmt.Sprint(n, " ", source.plural))
		}
	}
	s.Basis = strings.Join(all, ", ")
	return s
}
