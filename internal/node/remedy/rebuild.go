package remedy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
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
	case file == preflight.CPUManagerState && p.config().CPUManagerPolicy == "static" && p.lacksPods():
		return p.rebuildCPUs()
	case file == preflight.MemoryManagerState && p.config().MemoryManagerPolicy == "Static":
		return p.rebuildMemory()
	}
	return nil
}

func (p *planner) config() preflight.Config { return p.q.Config.In(p.q.Releases[0]) }

// good returns what a file says if it is as a kubelet wrote it.
func (p *planner) good(file string) any {
	if v := p.judge(file, p.q.Files[file]); v.State == kubelet.StateOK {
		return v.Content
	}
	return nil
}

// lacksPods reports whether pods may be missing in the file of the CPU manager.
func (p *planner) lacksPods() bool {
	st, ok := p.good(preflight.CPUManagerState).(*kubelet.CPUState)
	return !ok || p.q.Running.Decide() || len(p.q.Absent(st).Pods) > 0
}

func (p *planner) rebuildCPUs() *Step {
	claims := p.q.Claims()
	if claims == nil {
		return nil
	}
	st := kubelet.CPUState{PolicyName: "static"}
	old, good := p.good(preflight.CPUManagerState).(*kubelet.CPUState)
	if good && old.PolicyName == "static" {
		st = *old
	} else if blob, _ := p.readable(preflight.CPUManagerState); !good && blob != nil {
		old, _ = content(preflight.CPUManagerState, blob).(*kubelet.CPUState)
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
		if !good || !p.q.Lists(old, c) {
			missing = enter(c.Pod, c.Container, c.CPUs, c.By) && c.Runs || missing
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
				if own := set(old.Entries[pod][name]); st.Entries[pod][name] == "" && own.IsSubsetOf(there) {
					enter(pod, name, own, "old entry")
				}
			}
		}
	}
	st.DefaultCPUSet = claims.CPUs.Difference(taken.Union(of(st.PodEntries))).String()
	return p.rebuilt(s, &st)
}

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
		all = all.Union(set(own))
	}
	return all
}

func (p *planner) rebuildMemory() *Step {
	old, good := p.good(preflight.MemoryManagerState).(*kubelet.MemoryState)
	claims := p.q.Claims()
	if claims == nil {
		return nil
	}
	st := kubelet.MemoryState{PolicyName: "Static"}
	if good && old.PolicyName == "Static" {
		st = *old
	}
	s := &Step{Does: Rebuild, Evidence: []Evidence{}}
	entries := kubelet.ContainerMemory{}
	for _, pod := range p.q.Running.Pods { // an old copy also lists pods that are gone
		if containers, listed := st.Entries[pod.UID]; listed {
			entries[pod.UID] = maps.Clone(containers)
		}
	}
	missing := false
	for _, c := range claims.All {
		if c.Memory != nil && entries[c.Pod][c.Container] == nil {
			add(entries, c.Pod, c.Container, c.Memory)
			s.Evidence = append(s.Evidence, Evidence{c.Pod, c.Container, c.By})
			missing = missing || c.Runs
		}
	}
	st.Entries = entries
	booked, err := preflight.Book(p.q, &st)
	if err != nil {
		return nil
	}
	// A kubelet reserves nothing more for a container that has an entry. It writes blocks of
	// zero bytes itself, for init containers whose memory the pod reuses.
	for _, c := range p.q.Crowded(booked) {
		add(entries, c.Pod, c.Container, []kubelet.Block{{NUMAAffinity: c.Memory[0].NUMAAffinity, Type: "memory"}})
		s.Evidence, missing = append(s.Evidence, Evidence{c.Pod, c.Container, c.By}), true
	}
	if booked, err = preflight.Book(p.q, &st); err != nil || !missing {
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

// prove says what a change costs by the containers that run, where they tell.
func (p *planner) prove(c *Change) {
	if p.alone || c.Idle || c.File != preflight.CPUManagerState && c.File != preflight.MemoryManagerState || !c.Lossy() && !c.Rebuilds() {
		return
	}
	claims := p.q.Claims()
	if claims == nil {
		return
	}
	c.Loses, c.Unread = []preflight.Holder{}, false
	lose := map[string]string{} // and why
	content := content(c.File, c.New)
	cpus, _ := content.(*kubelet.CPUState)
	memory, _ := content.(*kubelet.MemoryState)
	for _, claim := range claims.All {
		if claim.Runs && (cpus != nil && !claim.CPUs.IsEmpty() && !set(cpus.Entries[claim.Pod][claim.Container]).Equals(claim.CPUs) ||
			memory != nil && claim.Memory != nil && memory.Entries[claim.Pod][claim.Container] == nil) {
			lose[claim.Pod] = ""
		}
	}
	before := p.judge(c.File, c.Old)
	for _, d := range claims.Doubts {
		if !d.Concerns(c.File) {
			continue
		}
		// Only the kubelet's own file proves that the entries of a pod are complete.
		if !lists(content, d) || d.Container == "" && (before.State != kubelet.StateOK || !lists(before.Content, d)) {
			lose[d.Pod] = cmp.Or(lose[d.Pod], d.Why)
		}
	}
	for _, pod := range slices.Sorted(maps.Keys(lose)) {
		c.Loses = append(c.Loses, preflight.Holder{Pod: pod, Why: lose[pod]})
	}
	if last := &c.Steps[len(c.Steps)-1]; !c.Lossy() && last.Does != Rebuild {
		last.Basis = "no container that runs loses anything"
	}
}

// lists reports whether a file has an entry for what is in doubt.
func lists(content any, d preflight.Doubt) bool {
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
