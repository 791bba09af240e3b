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

// Check looks for CPUs that are assigned more than once, or not at all. Containers of one pod may share CPUs, as
// an init container does with the containers that run after it.
func (Kind) Check(s *State, report func(finding.Finding)) {
	if s.PolicyName == "" {
		report(finding.NoPolicy.At("policyName"))
	}
	if !s.isConsistent() {
		c := checker{report: report, policy: s.PolicyName, whole: true}
		c.check(s)
	}
}

// isConsistent is a fast test that there is nothing to report. It is true if every CPU up to the highest one
// belongs to exactly one pod or to the default cpuset, and all sets are in the kubelet's own form.
func (s *State) isConsistent() bool {
	const everybody = 1    // the owner of the default set
	var owner [8192]uint16 // by CPU: 0 for nobody, and above everybody a number for each pod
	owned, highest := 0, -1
	// take gives the CPUs of list to who. It fails if one has another owner or is too high, or if list is not
	// canonical.
	take := func(list string, who uint16) (ok bool) {
		unclaimed := true
		canonical := cpurange.Each(list, func(from, to int) {
			if to >= len(owner) {
				unclaimed = false
				return
			}
			for cpu := from; cpu <= to; cpu++ {
				switch owner[cpu] {
				case 0:
					owned++
					owner[cpu] = who
				case who:
				default:
					unclaimed = false
				}
			}
			highest = max(highest, to)
		})
		return unclaimed && canonical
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
		if who == 0 || !take(s.PodEntries[pod], who) { // who is 0 after an overflow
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

// checker reports the faults of a state that is not consistent.
type checker struct {
	report func(finding.Finding)
	policy string
	held   []holder
	whole  bool // the default cpuset and all assigned cpusets are valid
}

// holder is a container or pod with its assigned cpuset.
type holder struct {
	pod, path string
	name      string // for messages: "container app of pod UID"
	set       cpuset.CPUSet
	overlap   finding.Row // the finding to report if set overlaps with the default cpuset
}

// check parses every cpuset of s and reports those that are invalid or oddly written. It then reports an empty default
// cpuset, overlaps, and unassigned CPUs.
func (c *checker) check(s *State) {
	defaults, ok := c.parse(s.DefaultCPUSet, "defaultCpuSet")
	c.whole = ok
	overlap := finding.CPUInDefault
	if s.PolicyName == "none" {
		overlap = finding.CPUInDefaultHarmless // this policy does not check for overlaps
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

// reportUnassigned reports the CPUs below the highest one that are in no set. They may be offline, reserved with
// strict-cpu-reservation, or belong to a missing entry. The file alone does not show which.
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
		row = row.As(finding.Info) // normal for an idle node with strict-cpu-reservation
	}
	c.report(row.At("defaultCpuSet", words.CPUsAre(strings.Join(gaps, ","))))
}

// Strict is true: an inconsistent file keeps the kubelet from starting.
func (Kind) Strict() bool { return true }

// Without describes the effect on a kubelet that restores only held, a part of full. stops says why it does not start,
// and frees names the CPUs that it may give to other pods. The static policy does not start if a CPU of the machine is
// unaccounted for. The exception is an empty state, in which it treats all CPUs as free.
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

// allCPUs returns the union of all valid cpusets in the state.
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
