package cpumanager

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/cpurange"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Check looks for CPUs that are given out more than once, or to nobody.
// Containers of one pod may share CPUs, as init containers do with what runs
// after them.
func (Kind) Check(s *State, report func(finding.Finding)) {
	if s.PolicyName == "" {
		report(finding.NoPolicy.At("policyName"))
	}
	if !s.isConsistent() {
		c := checker{report: report, policy: s.PolicyName, whole: true}
		c.check(s)
	}
}

// isConsistent reports whether each CPU up to the highest one belongs to one pod or to the
// default set, in sets that are written as the kubelet writes them. Then there is
// nothing to find, and it took one pass over the CPUs.
func (s *State) isConsistent() bool {
	const everybody = 1 // the owner of the default set
	var owner [8192]uint16
	owned, highest := 0, -1
	take := func(list string, who uint16) (ok bool) {
		free := true
		spelled := cpurange.Each(list, func(from, to int) {
			if to >= len(owner) {
				free = false
				return
			}
			for cpu := from; cpu <= to; cpu++ {
				switch owner[cpu] {
				case 0:
					owned++
					owner[cpu] = who
				case who:
				default:
					free = false
				}
			}
			highest = max(highest, to)
		})
		return free && spelled
	}
	noSharedCPUs := s.DefaultCPUSet == "" && len(s.Entries) > 0
	if !take(s.DefaultCPUSet, everybody) || noSharedCPUs || len(s.Containers) > 0 {
		return false
	}
	if len(s.Baselines) > 0 && !areCanonical(s.Baselines) {
		return false
	}
	who := uint16(everybody)
	for pod, containers := range s.Entries {
		who++
		if who == 0 || !take(s.PodEntries[pod], who) {
			return false
		}
		for _, list := range containers {
			if !take(list, who) {
				return false
			}
		}
	}
	for pod := range s.PodEntries {
		if s.Entries[pod] == nil {
			return false
		}
	}
	return owned == highest+1
}

// checker finds what is wrong.
type checker struct {
	report func(finding.Finding)
	policy string
	held   []holder
	whole  bool // all sets that give CPUs away could be read
}

// holder is who holds a CPU set.
type holder struct {
	pod, path string
	name      string // for messages: "container app of pod UID"
	set       cpuset.CPUSet
	overlap   finding.Row // if the default set has one of the CPUs, too
}

func (c *checker) check(s *State) {
	defaults, ok := c.parse(s.DefaultCPUSet, "defaultCpuSet")
	c.whole = ok
	overlap := finding.CPUInDefault
	if s.PolicyName == "none" {
		overlap = finding.CPUInDefaultHarmless // the policy that does not look
	}
	hold := func(pod, name, path, list string, overlap finding.Row) {
		set, ok := c.parse(list, path)
		if ok {
			c.held = append(c.held, holder{pod: pod, path: path, name: name, set: set, overlap: overlap})
		}
		c.whole = c.whole && ok
	}
	for _, pod := range sorted.Keys(s.Entries) {
		for _, name := range sorted.Keys(s.Entries[pod]) {
			hold(pod, "container "+name+" of pod "+pod, format.Join(format.Join("entries", pod), name), s.Entries[pod][name], overlap)
		}
	}
	for _, pod := range sorted.Keys(s.Baselines) {
		for _, name := range sorted.Keys(s.Baselines[pod]) {
			c.parse(s.Baselines[pod][name], format.Join(format.Join("baselines", pod), name))
		}
	}
	for _, pod := range sorted.Keys(s.PodEntries) {
		hold(pod, "pod "+pod, format.Join("podEntries", pod), s.PodEntries[pod], finding.CPUInDefaultHarmless) // no kubelet looks at these
	}
	for _, id := range sorted.Keys(s.Containers) {
		hold("container "+id, "container "+id, format.Join("entries", id), s.Containers[id], overlap)
	}
	hasAssignments := len(s.Entries)+len(s.Containers) > 0
	if ok && defaults.IsEmpty() && hasAssignments && s.PolicyName == "static" {
		c.report(finding.DefaultEmpty.At("defaultCpuSet"))
	}
	c.reportOverlaps(defaults)
	if c.whole && !defaults.IsEmpty() && s.PolicyName != "none" {
		c.reportUnassigned(defaults)
	}
}

func (c *checker) parse(list, path string) (cpuset.CPUSet, bool) {
	set, err := cpuset.Parse(list)
	if err != nil {
		c.report(finding.CPUSetInvalid.At(path, list, err))
		return set, false
	}
	if canonical := set.String(); canonical != list {
		c.report(finding.CPUSetOdd.At(path, list, canonical))
	}
	return set, true
}

// reportOverlaps reports each holder that shares CPUs with the default set or with
// another pod. It walks the CPUs once, however many holders there are.
func (c *checker) reportOverlaps(defaults cpuset.CPUSet) {
	owner := map[int]int{} // CPU → index of the first holder
	for i, h := range c.held {
		if both := h.set.Intersection(defaults); !both.IsEmpty() {
			c.report(h.overlap.At(h.path, words.CPUsAre(both.String())))
		}
		shared := map[int][]int{} // other holder → CPUs
		for _, cpu := range h.set.UnsortedList() {
			if j, taken := owner[cpu]; !taken {
				owner[cpu] = i
			} else if c.held[j].pod != h.pod {
				shared[j] = append(shared[j], cpu)
			}
		}
		for _, j := range sorted.Keys(shared) {
			cpus := cpuset.New(shared[j]...).String()
			c.report(finding.CPUHeldTwice.At(h.path, words.CPUsAre(cpus), c.held[j].name, h.name))
		}
	}
}

// reportUnassigned reports the CPUs below the highest one that nobody has. A file alone
// does not tell reserved CPUs, which strict-cpu-reservation keeps out of the
// default set, or those that are offline, from CPUs whose entry is missing.
func (c *checker) reportUnassigned(defaults cpuset.CPUSet) {
	known := defaults.Union(collections.MapSlice(c.held, func(h holder) cpuset.CPUSet { return h.set })...)
	var gaps []string
	next := 0
	for _, cpu := range known.List() {
		switch {
		case cpu == next+1:
			gaps = append(gaps, strconv.Itoa(next))
		case cpu > next:
			gaps = append(gaps, fmt.Sprintf("%d-%d", next, cpu-1))
		}
		next = cpu + 1
	}
	if len(gaps) == 0 {
		return
	}
	row := finding.CPUsUnassigned
	if len(c.held) == 0 {
		row = row.As(finding.Info) // as every file is while strict-cpu-reservation keeps some back
	}
	c.report(row.At("defaultCpuSet", words.CPUsAre(strings.Join(gaps, ","))))
}

// Strict is true: both policies look at what they restore.
func (Kind) Strict() bool { return true }

// Without compares the CPUs that two states know. The static policy starts only if
// it finds each CPU of the machine; but with nothing at all in its state, it takes
// all of them for free.
func (Kind) Without(full, held *State) (stops, frees string) {
	gone := full.allCPUs().Difference(held.allCPUs())
	which := words.CPUs(gone.String())
	switch {
	case held.PolicyName != "static" || gone.IsEmpty():
		return "", ""
	case held.DefaultCPUSet == "":
		return "", which
	}
	return which + " would be unassigned", ""
}

// allCPUs are all CPUs that the state knows, as far as its sets parse.
func (s *State) allCPUs() cpuset.CPUSet {
	all := []string{s.DefaultCPUSet}
	for _, containers := range s.Entries {
		all = slices.AppendSeq(all, maps.Values(containers))
	}
	all = slices.AppendSeq(all, maps.Values(s.PodEntries))
	all = slices.AppendSeq(all, maps.Values(s.Containers))
	sets := make([]cpuset.CPUSet, len(all))
	for i, list := range all {
		sets[i], _ = cpuset.Parse(list)
	}
	return cpuset.New().Union(sets...)
}
