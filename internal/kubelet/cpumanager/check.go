package cpumanager

import (
	"fmt"
	"maps"
	"math"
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
		c := checker{report: report, allValid: true}
		c.check(s)
	}
}

// isConsistent is a fast test that lets [Kind.Check] skip the full check of a healthy file. It returns true if every CPU
// up to the highest one belongs to exactly one pod or to the default cpuset, and all cpusets are written as a kubelet
// writes them. False only means that the full check is needed.
func (s *State) isConsistent() bool {
	// The test of owners below would miss these cases. It accepts an empty default cpuset, and does not read the baselines or
	// s.Containers.
	noSharedCPUs := s.DefaultCPUSet == "" && len(s.Entries) > 0
	hasOddBaselines := len(s.Baselines) > 0 && !areCanonical(s.Baselines)
	namesContainersByID := len(s.Containers) > 0
	if noSharedCPUs || hasOddBaselines || namesContainersByID {
		return false
	}
	var cpus cpuOwners
	owner := uint16(1) // owners are numbered: the default cpuset is 1, and the pods follow
	if !cpus.claim(s.DefaultCPUSet, owner) {
		return false
	}
	for pod, containers := range s.Entries {
		if owner == math.MaxUint16 { // too many pods to number
			return false
		}
		owner++
		// A pod without pod-level CPUs has no entry here, and claiming the empty list succeeds.
		if !cpus.claim(s.PodEntries[pod], owner) {
			return false
		}
		for _, list := range containers {
			if !cpus.claim(list, owner) {
				return false
			}
		}
	}
	for pod := range s.PodEntries {
		if s.Entries[pod] == nil { // the loop above has not seen this pod
			return false
		}
	}
	return cpus.claimed == cpus.end // every CPU up to the highest claimed one has an owner
}

// cpuOwners records who owns each CPU.
type cpuOwners struct {
	byCPU   [8192]uint16 // the number of the owner, or 0 for none
	claimed int          // how many CPUs have an owner
	end     int          // the highest such CPU, plus one
}

// claim records owner as the owner of the CPUs in list, a cpuset such as "0-3,8". owner must not be 0, which marks a CPU
// without an owner. claim returns false if a CPU already has another owner or is too high for o.byCPU, or if a kubelet
// would write the list differently.
func (o *cpuOwners) claim(list string, owner uint16) bool {
	available := true
	isCanonical := cpurange.Each(list, func(from, to int) {
		if to >= len(o.byCPU) {
			available = false
			return
		}
		for cpu := from; cpu <= to; cpu++ {
			if o.byCPU[cpu] == 0 {
				o.byCPU[cpu] = owner
				o.claimed++
			} else if o.byCPU[cpu] != owner {
				available = false
			}
		}
		o.end = max(o.end, to+1)
	})
	return available && isCanonical
}

// checker reports the faults of a state that is not consistent.
type checker struct {
	report   func(finding.Finding)
	holders  []holder
	allValid bool // the default cpuset and all assigned cpusets are valid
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
	defaults, defaultsAreValid := c.parse(s.DefaultCPUSet, "defaultCpuSet")
	c.allValid = defaultsAreValid
	c.collectHolders(s)
	hasAssignments := len(s.Entries)+len(s.Containers) > 0
	if s.PolicyName == "static" && hasAssignments && defaultsAreValid && defaults.IsEmpty() {
		c.report(finding.DefaultEmpty.At("defaultCpuSet"))
	}
	c.reportOverlaps(defaults)
	// A gap between the sets means something only if all sets could be parsed, and the policy keeps track of every CPU.
	if s.PolicyName != "none" && c.allValid && !defaults.IsEmpty() {
		c.reportUnassigned(defaults)
	}
}

// collectHolders fills c.holders with the containers and pods of s that have a valid cpuset. It reports the cpusets that
// are invalid or oddly written, including the baselines of resized containers.
func (c *checker) collectHolders(s *State) {
	overlap := finding.CPUInDefault
	if s.PolicyName == "none" {
		overlap = finding.CPUInDefaultHarmless // this policy does not check for overlaps
	}
	for _, pod := range sorted.Keys(s.Entries) {
		for _, name := range sorted.Keys(s.Entries[pod]) {
			path := format.Join(format.Join("entries", pod), name)
			c.addHolder(holder{pod: pod, name: "container " + name + " of pod " + pod, path: path, overlap: overlap}, s.Entries[pod][name])
		}
	}
	for _, pod := range sorted.Keys(s.Baselines) { // a baseline is not an assignment, so only its spelling is checked
		for _, name := range sorted.Keys(s.Baselines[pod]) {
			c.parse(s.Baselines[pod][name], format.Join(format.Join("baselines", pod), name))
		}
	}
	for _, pod := range sorted.Keys(s.PodEntries) { // no kubelet compares these with the default cpuset
		path := format.Join("podEntries", pod)
		c.addHolder(holder{pod: pod, name: "pod " + pod, path: path, overlap: finding.CPUInDefaultHarmless}, s.PodEntries[pod])
	}
	for _, id := range sorted.Keys(s.Containers) { // their pods are unknown, so each counts as a pod of its own
		name := "container " + id
		c.addHolder(holder{pod: name, name: name, path: format.Join("entries", id), overlap: overlap}, s.Containers[id])
	}
}

// addHolder adds h to c.holders, with the CPUs in list. If the list is invalid, it reports that and clears c.allValid
// instead.
func (c *checker) addHolder(h holder, list string) {
	set, ok := c.parse(list, h.path)
	if !ok {
		c.allValid = false
		return
	}
	h.set = set
	c.holders = append(c.holders, h)
}

// parse returns the CPUs of list, the cpuset at path, and whether it is valid. It reports a finding if the list is
// invalid, or if a kubelet would write it differently.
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

// reportOverlaps reports each container or pod in c.holders whose exclusive CPUs are also in the default cpuset, or are
// also assigned to another pod. Containers of the same pod may share CPUs, because they reuse those of init containers.
func (c *checker) reportOverlaps(defaults cpuset.CPUSet) {
	firstHolder := map[int]int{} // for each CPU, the index in c.holders of the first container or pod that has it
	for i, h := range c.holders {
		if both := h.set.Intersection(defaults); !both.IsEmpty() {
			c.report(h.overlap.At(h.path, words.CPUsAre(both.String())))
		}
		sharedWith := map[int][]int{} // for the index of another holder, the CPUs that both have
		for _, cpu := range h.set.UnsortedList() {
			if other, taken := firstHolder[cpu]; !taken {
				firstHolder[cpu] = i
			} else if c.holders[other].pod != h.pod {
				sharedWith[other] = append(sharedWith[other], cpu)
			}
		}
		for _, other := range sorted.Keys(sharedWith) {
			cpus := cpuset.New(sharedWith[other]...).String()
			c.report(finding.CPUHeldTwice.At(h.path, words.CPUsAre(cpus), c.holders[other].name, h.name))
		}
	}
}

// reportUnassigned reports the gaps in the file's CPU numbers: the CPUs that are in no cpuset, although a higher CPU is. They may
// be offline, reserved with strict-cpu-reservation, or belong to a missing entry. The file alone does not show which.
func (c *checker) reportUnassigned(defaults cpuset.CPUSet) {
	known := defaults.Union(collections.MapSlice(c.holders, func(h holder) cpuset.CPUSet { return h.set })...)
	var gaps []string
	previous := -1
	for _, cpu := range known.List() {
		firstMissing, lastMissing := previous+1, cpu-1
		switch {
		case firstMissing == lastMissing:
			gaps = append(gaps, strconv.Itoa(firstMissing))
		case firstMissing < lastMissing:
			gaps = append(gaps, fmt.Sprintf("%d-%d", firstMissing, lastMissing))
		}
		previous = cpu
	}
	if len(gaps) == 0 {
		return
	}
	row := finding.CPUsUnassigned
	if len(c.holders) == 0 {
		row = row.As(finding.Info) // normal for an idle node with strict-cpu-reservation
	}
	c.report(row.At("defaultCpuSet", words.CPUsAre(strings.Join(gaps, ","))))
}

// Strict is true: an inconsistent file keeps the kubelet from starting.
func (Kind) Strict() bool { return true }

// Without returns the effect on a kubelet that ignores a part of the file. full is the file's content, and kept is the
// part that the kubelet restores. whyStops says why the kubelet does not start, and freedCPUs names the assigned CPUs that it
// may give to other pods. Each is "" if it does not apply.
//
// The static policy does not start if a CPU of the machine is in no set. The exception is an empty state, in which the
// policy treats all CPUs as free.
func (Kind) Without(full, kept *State) (whyStops, freedCPUs string) {
	gone := full.allCPUs().Difference(kept.allCPUs())
	lostCPUs := words.CPUs(gone.String())
	switch {
	case kept.PolicyName != "static" || gone.IsEmpty():
		return "", ""
	case kept.DefaultCPUSet == "": // the policy takes the state for empty, and starts with all CPUs free
		return "", lostCPUs
	}
	return lostCPUs + " would be unassigned", ""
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
