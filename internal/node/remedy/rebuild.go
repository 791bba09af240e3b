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

// rebuild writes a file that is lost, or in which pods are missing, from what the
// containers on the node have.
func (p *planner) rebuild(file string) *Step {
	switch {
	case p.alone:
	case file == startup.CPUManagerState && p.q.Settings().StaticCPU() && p.lacksPods():
		return p.rebuildCPUs()
	case file == startup.MemoryManagerState && p.q.Settings().StaticMemory():
		return p.rebuildMemory()
	}
	return nil
}

// good returns what a file says if it is as a kubelet wrote it.
func (p *planner) good(file string) any {
	if v := p.judge(file, p.q.Files[file]); v.State == kubelet.StateOK {
		return v.Content
	}
	return nil
}

// lacksPods reports whether pods may be missing in the file of the CPU manager.
func (p *planner) lacksPods() bool {
	st, ok := p.good(startup.CPUManagerState).(*kubelet.CPUState)
	return !ok || p.q.Running.OverridesFiles() || len(p.q.UnlistedPods(st).Pods) > 0
}

func (p *planner) rebuildCPUs() *Step {
	claims := p.q.InferAssignments()
	if claims == nil {
		return nil
	}
	st := kubelet.CPUState{PolicyName: config.CPUPolicyStatic}
	old, good := p.good(startup.CPUManagerState).(*kubelet.CPUState)
	if good && old.PolicyName == config.CPUPolicyStatic {
		st = *old
	} else if blob, _ := p.readable(startup.CPUManagerState); !good && blob != nil {
		old, _ = p.content(startup.CPUManagerState, blob).(*kubelet.CPUState)
	}
	s := &Step{Does: Rebuild}
	st.Entries, s.Evidence = map[string]map[string]string{}, []Evidence{}
	missing, taken := false, cpuset.New()
	// Containers of one pod may have the same CPUs, after each other.
	enter := func(pod, container string, cpus cpuset.CPUSet, by string) bool {
		if cpus.IsEmpty() || !cpus.Intersection(taken).IsSubsetOf(of(st.Entries[pod])) {
			return false
		}
		taken = taken.Union(cpus)
		add(st.Entries, pod, container, cpus.String())
		s.Evidence = append(s.Evidence, Evidence{pod, container, by})
		return true
	}
	for _, c := range claims.All {
		if !good || !p.q.Running.InCPUState(old, c) {
			missing = enter(c.Pod, c.Container, c.CPUs, c.By) && needed(c, good) || missing
		}
	}
	if !missing {
		return nil // no pod would lose anything
	}
	// What the file still says of others is kept, as long as nobody else has these CPUs.
	if old != nil {
		there := cpuset.New(slices.Concat(p.q.Machine.Online(), p.q.Machine.Offline)...) // a damaged file may name others
		for _, pod := range slices.Sorted(maps.Keys(old.Entries)) {
			for _, name := range slices.Sorted(maps.Keys(old.Entries[pod])) {
				if own := cpulist.Set(old.Entries[pod][name]); st.Entries[pod][name] == "" && own.IsSubsetOf(there) {
					enter(pod, name, own, "old entry")
				}
			}
		}
	}
	st.DefaultCPUSet = claims.CPUs.Difference(taken.Union(of(st.PodEntries))).String()
	return p.rebuilt(s, &st)
}

// needed reports whether a file has to be rebuilt if it lacks a claim. An intact file may lack
// an ended container because its pod is being deleted.
func needed(c holdings.Assignment, intact bool) bool { return c.Runs || c.Restarts && !intact }

func add[V any](entries map[string]map[string]V, pod, container string, has V) {
	if entries[pod] == nil {
		entries[pod] = map[string]V{}
	}
	entries[pod][container] = has
}

// of are the CPUs of all entries.
func of(entries map[string]string) cpuset.CPUSet {
	all := cpuset.New()
	for _, own := range entries {
		all = all.Union(cpulist.Set(own))
	}
	return all
}

func (p *planner) rebuildMemory() *Step {
	old, good := p.good(startup.MemoryManagerState).(*kubelet.MemoryState)
	claims := p.q.InferAssignments()
	if claims == nil {
		return nil
	}
	st := kubelet.MemoryState{PolicyName: config.MemoryPolicyStatic}
	if good && old.PolicyName == config.MemoryPolicyStatic {
		st = *old
	}
	s := &Step{Does: Rebuild, Evidence: []Evidence{}}
	was, entries, waiting := st.Entries, kubelet.ContainerMemory{}, []string{}
	for _, pod := range p.q.Running.Pods { // an old copy also lists pods that are gone
		if containers, listed := was[pod.UID]; listed && pod.Stopped {
			waiting = append(waiting, pod.UID)
		} else if listed {
			entries[pod.UID] = maps.Clone(containers)
		}
	}
	waiting = append(waiting, p.q.Running.Finished...) // or not started again since a reboot
	st.Entries = entries
	// enter reports whether the memory fits. That of running containers has to.
	enter := func(pod, container string, memory []kubelet.Block, runs bool) bool {
		if add(entries, pod, container, memory); runs {
			return true
		}
		_, err := startup.RebuildMemoryState(p.q, &st)
		if err != nil {
			if delete(entries[pod], container); len(entries[pod]) == 0 {
				delete(entries, pod)
			}
		}
		return err == nil
	}
	missing := false
	for _, c := range claims.All { // running containers come first
		if c.Memory != nil && entries[c.Pod][c.Container] == nil && enter(c.Pod, c.Container, c.Memory, c.Runs) {
			s.Evidence = append(s.Evidence, Evidence{c.Pod, c.Container, c.By})
			missing = missing || needed(c, good)
		}
	}
	for _, pod := range waiting {
		for _, name := range slices.Sorted(maps.Keys(was[pod])) {
			if entries[pod][name] == nil {
				enter(pod, name, was[pod][name], false)
			}
		}
	}
	booked, err := startup.RebuildMemoryState(p.q, &st)
	if err != nil {
		return nil
	}
	// A kubelet reserves nothing more for a container that has an entry. It writes blocks of
	// zero bytes itself, for init containers whose memory the pod reuses.
	start, err := p.simulate(p.q.Files)
	if err != nil {
		return nil
	}
	start.Memory, start.MemoryWritten = booked, false
	placeholders := admission.New(&p.q, &start).Restart().Placeholders
	for _, pod := range slices.Sorted(maps.Keys(placeholders)) {
		for _, name := range slices.Sorted(maps.Keys(placeholders[pod])) {
			add(entries, pod, name, placeholders[pod][name])
			s.Evidence, missing = append(s.Evidence, Evidence{pod, name, "container of the same pod"}), true
		}
	}
	if booked, err = startup.RebuildMemoryState(p.q, &st); err != nil || !missing {
		return nil
	}
	return p.rebuilt(s, booked)
}

// sources are what entries may rest on, in the singular and the plural.
var sources = [][2]string{{"cgroup", "cgroups"}, {"runtime record", "runtime records"},
	{"old entry", "old entries"}, {"container of the same pod", "containers of the same pods"}}

// rebuilt finishes a file with evidence for its entries.
func (p *planner) rebuilt(s *Step, content any) (_ *Step) {
	var err error
	if s.blob, err = kubelet.Encode(content, p.q.Releases[0], p.gates()); err != nil {
		return nil
	}
	by := map[string]int{}
	for _, e := range s.Evidence {
		by[e.By]++
	}
	var all []string
	for _, name := range sources {
		switch n := by[name[0]]; {
		case n == 1:
			all = append(all, "1 "+name[0])
		case n > 1:
			all = append(all, fmt.Sprint(n, " ", name[1]))
		}
	}
	s.Basis = strings.Join(all, ", ")
	return s
}
