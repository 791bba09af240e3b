// Package cpulist reads and writes sets of CPUs or NUMA nodes in the kernel's list format, such as "0-3,8".
//
// It accepts the same syntax as k8s.io/utils/cpuset, but limits the size of a set. Otherwise a short text such as
// "0-999999999" would expand to a billion CPUs.
package cpulist

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"
)

// List is a set of CPUs in ascending order. It is cheaper to build than a cpuset.CPUSet, and is never changed.
type List []int

// Range is the CPUs from From to To, both included.
type Range struct{ From, To int }

// ParseRanges splits a list such as "0-3,8" into its ranges, in the order written and without expanding them.
func ParseRanges(text string) ([]Range, error) { return appendRanges(nil, text) }

// appendRanges parses a list such as "0-3,8", and appends its ranges to out in the order written.
func appendRanges(out []Range, text string) ([]Range, error) {
	if text == "" {
		return out, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		from, err := strconv.Atoi(first)
		if err != nil {
			return nil, err
		}
		to := from
		if isRange {
			to, err = strconv.Atoi(last)
			if err != nil {
				return nil, err
			}
			if from > to {
				return nil, fmt.Errorf("invalid range %q (%d > %d)", part, from, to)
			}
		}
		out = append(out, Range{from, to})
	}
	return out, nil
}

// Parse expands a list such as "0-3,8", whose ranges may overlap. It reports false for one that is malformed, or that
// has more than limit CPUs.
func Parse(text string, limit int) (List, bool) {
	const usualRanges = 8 // room for this many stays on the stack
	ranges, err := appendRanges(make([]Range, 0, usualRanges), text)
	if err != nil {
		return nil, false
	}
	slices.SortFunc(ranges, func(a, b Range) int { return cmp.Compare(a.From, b.From) })
	var out List
	for _, r := range ranges {
		from := r.From
		if len(out) > 0 { // skip the CPUs that earlier ranges have added
			highest := out[len(out)-1]
			if r.To <= highest {
				continue
			}
			from = max(from, highest+1)
		}
		spaceLeft := limit - len(out)
		if r.To-from >= spaceLeft { // checked before adding 1, which could overflow
			return nil, false
		}
		count := r.To - from + 1
		out = slices.Grow(out, count)
		for i := range count { // counting to r.To would overflow at the largest int
			out = append(out, from+i)
		}
	}
	return out, true
}

// maxInFile is the most CPUs that a state file may name; see kubelet.ParseCPUs.
const maxInFile = 1 << 20

// Of parses a list such as "0-3,8" that was validated elsewhere. A malformed one gives the empty set.
func Of(text string) List {
	list, _ := Parse(text, maxInFile)
	return list
}

// Set is like [Of], but returns a cpuset.CPUSet.
func Set(text string) cpuset.CPUSet { return cpuset.New(Of(text)...) }

// MaxID is greater than the ID of any real CPU or NUMA node.
const MaxID = 1 << 14

// ParseSet parses a list such as "0-3,8" that comes from the kernel or a container runtime. It returns an error for a
// malformed list, and for one with larger or more numbers than any machine has.
func ParseSet(text string) (cpuset.CPUSet, error) {
	ranges, err := ParseRanges(text)
	if err != nil {
		return cpuset.New(), err
	}
	size := 0
	for _, r := range ranges {
		size += r.To - r.From + 1
		if r.To >= MaxID || size > MaxID {
			return cpuset.New(), fmt.Errorf("%.20q is not a valid cpuset", text)
		}
	}
	return Set(text), nil
}

// Contains reports whether a list such as "0-3,8" includes cpu, without expanding its ranges. A malformed list has
// no CPUs.
func Contains(text string, cpu int) bool {
	ranges, _ := ParseRanges(text)
	return slices.ContainsFunc(ranges, func(r Range) bool { return r.From <= cpu && cpu <= r.To })
}

// New returns a sorted copy of cpus without duplicates.
func New(cpus []int) List {
	out := slices.Clone(cpus)
	slices.Sort(out)
	return List(slices.Compact(out))
}

// Has reports whether a CPU is in l.
func (l List) Has(cpu int) bool {
	_, found := slices.BinarySearch(l, cpu)
	return found
}

// Intersect returns the CPUs that are in both sets.
func (l List) Intersect(m List) List {
	return l.filter(m.Has)
}

// Minus returns the CPUs of l that are not in m.
func (l List) Minus(m List) List {
	return l.filter(func(cpu int) bool { return !m.Has(cpu) })
}

func (l List) filter(keep func(int) bool) (out List) {
	for _, cpu := range l {
		if keep(cpu) {
			out = append(out, cpu)
		}
	}
	return out
}

// String formats the set as the kernel and the kubelet do, such as "0-3,8".
func (l List) String() string {
	var b strings.Builder
	for first := 0; first < len(l); {
		// l[first] to l[last] is a run of consecutive numbers.
		last := first
		for last+1 < len(l) && l[last+1] == l[last]+1 {
			last++
		}
		if first > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.Itoa(l[first]))
		if last > first {
			b.WriteByte('-')
			b.WriteString(strconv.Itoa(l[last]))
		}
		first = last + 1
	}
	return b.String()
}
