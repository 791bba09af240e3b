package diagnosis

import (
	"math/big"
	"regexp"
	"slices"
	"strconv"
)

// cpuSets are all cpusets in a document. The set at places[i] is sets[i].
type cpuSets struct {
	places       []*place
	sets         []*big.Int
	defaultIndex int      // the index of the default cpuset, or -1
	inAny        *big.Int // CPUs that are in at least one set
	inSeveral    *big.Int // CPUs that are in more than one set
	incomplete   bool     // some list was read only in part, so CPUs that seem to be in no set may be in that list
}

// cpuSets collects the cpusets in the document, and notes which CPUs are in any of them and which in several. It skips
// the baseline cpusets of resized containers, because those are not separate assignments.
func (s *search) cpuSets() *cpuSets {
	all := &cpuSets{defaultIndex: -1, inAny: new(big.Int), inSeveral: new(big.Int)}
	s.eachPlace(func(p *place) {
		if p.Name == "baseline" {
			return
		}
		if p.Name == "defaultCpuSet" {
			all.defaultIndex = len(all.places)
		}
		set, isValid := parseCPUs(p.Value) // an invalid list may be the damaged one, so keep it with the CPUs that could be read
		all.incomplete = all.incomplete || !isValid
		all.places, all.sets = append(all.places, p), append(all.sets, set)
		all.inSeveral = union(all.inSeveral, intersection(all.inAny, set))
		all.inAny = union(all.inAny, set)
	}, cpusetKind)
	return all
}

// commonCPUCounts are the numbers of CPUs of common machines.
var commonCPUCounts = []int{
	2, 4, 6, 8, 10, 12, 16, 20, 24, 28, 32, 36, 40, 44, 48, 52, 56, 60, 64, 72, 80, 88, 96, 104, 112, 120, 128,
	144, 152, 160, 176, 192, 224, 256, 288, 320, 384, 448, 512, 768, 1024,
}

// likelyCPUCounts guesses how many CPUs the machine has, and returns the likeliest number first. That number follows
// from the highest CPU in the file.
func (c *cpuSets) likelyCPUCounts() []int {
	const maxSuspects, maxGrowth = 40, 4
	countInFile := max(c.inAny.BitLen(), 1)
	counts := []int{countInFile}
	// A damaged set may name CPUs that the machine lacks, so leave out each set in turn.
	for suspect := range min(len(c.sets), maxSuspects) {
		countWithout := 0
		for i, set := range c.sets {
			if i != suspect {
				countWithout = max(countWithout, set.BitLen())
			}
		}
		if countWithout > 0 && !slices.Contains(counts, countWithout) {
			counts = append(counts, countWithout)
		}
	}
	// The damage may also have removed the highest CPUs, so add the sizes of common machines. A size below all counts
	// so far would not have room for the CPUs of the undamaged sets.
	least := slices.Min(counts)
	for _, count := range commonCPUCounts {
		if count >= least && count <= maxGrowth*countInFile && !slices.Contains(counts, count) {
			counts = append(counts, count)
		}
	}
	return counts
}

// tryOldSet tests whether the cpuset at p originally had the CPUs in old, and records a match if so.
func (s *search) tryOldSet(p *place, old *big.Int) { s.tryOldValue(p, s.formatCPUs(old)) }

// formatCPUs writes a candidate for a cpuset, and charges for computing it.
func (s *search) formatCPUs(set *big.Int) string {
	const workPerSet = 300
	list := formatCPUs(set)
	s.spend(1, workPerSet+set.BitLen()/8)
	s.spend(len(list), workPerDecodedByte)
	return list
}

// tryCPUBalance uses the fact that each CPU of a machine belongs to exactly one set. It tries the edits that put missing
// CPUs back into a set, or remove CPUs that are in two sets or that the machine lacks. The file does not record how many
// CPUs the machine has, so this is repeated for each likely number. Last, it tests whether an entry was added by hand.
func (s *search) tryCPUBalance() {
	c := s.cpuSets()
	if len(c.places) == 0 {
		return
	}
	for _, cpuCount := range c.likelyCPUCounts() {
		all := cpuRange(0, cpuCount-1)
		missing := subtract(all, c.inAny)
		for i, p := range c.places {
			alone := subtract(intersection(c.sets[i], all), c.inSeveral) // the machine's CPUs that only this set has
			s.tryOldSet(p, union(missing, alone))                        // the damage has added some CPUs to the set and removed others
			s.tryOldSet(p, alone)                                        // the damage has only added CPUs
			if !isEmpty(missing) {
				s.tryOldSet(p, missing)                   // the damage has replaced the whole set
				s.tryOldSet(p, union(c.sets[i], missing)) // the damage has only removed CPUs
			}
			if s.stopped() {
				return
			}
		}
		if c.defaultIndex >= 0 {
			s.tryOldSet(c.places[c.defaultIndex], all) // the default cpuset may have had every CPU
		}
	}
	s.tryAddedCPUEntry(c)
}

// tryAddedCPUEntry tests whether somebody assigned CPUs by hand: added an entry to the file, and removed its CPUs from
// the default cpuset. For each container and each pod, it tries the file without that entry, and with the CPUs back in
// the default cpuset.
func (s *search) tryAddedCPUEntry(c *cpuSets) {
	if c.defaultIndex < 0 {
		return
	}
	isMapEntry := func(n *node) bool { return n != nil && n.Key }
	for i, p := range c.places {
		// The added entry may be the container at p, or the whole pod around it.
		for entry := p.node; isMapEntry(entry) && !s.stopped(); entry = entry.Up {
			// Collect the CPUs from p to the end of the entry. A pod is visited once for each of its containers, and only the
			// first visit collects all of its CPUs. The other visits are harmless, because try tests each against the checksum.
			assigned := new(big.Int)
			for j := i; j < len(c.places) && c.places[j].From < entry.To; j++ {
				assigned.Or(assigned, c.sets[j])
				s.spend(1, workPerCandidate)
			}
			oldDefault := union(c.sets[c.defaultIndex], assigned)
			s.try(change{what: addedEntry, at: entry}, s.changeFrom(c.places[c.defaultIndex], oldDefault))
		}
	}
}

// changeFrom returns the suspected change that the cpuset at p originally had the CPUs in old.
func (s *search) changeFrom(p *place, old *big.Int) change {
	return change{what: changedValue, at: p.node, old: s.formatCPUs(old)}
}

// tryMovedCPUs tests whether CPUs were moved from a container to the default cpuset, or the other way. Such an edit
// changes two cpusets, so each candidate is a pair: an original of the default cpuset, and the matching original of one
// other set.
func (s *search) tryMovedCPUs() {
	c := s.cpuSets()
	if c.defaultIndex < 0 {
		return
	}
	// Both loops pass the default cpuset to tryWith, because a kubelet writes it before the other sets.
	defaultSet := c.sets[c.defaultIndex]
	// CPUs that are now in the default cpuset may have belonged to any other set.
	for _, moved := range c.likelySubsets(defaultSet) {
		if s.stopped() {
			return
		}
		tryWithOldDefault := s.tryWith(s.changeFrom(c.places[c.defaultIndex], subtract(defaultSet, moved)))
		for i, set := range c.sets {
			if i != c.defaultIndex && !s.stopped() {
				tryWithOldDefault(s.changeFrom(c.places[i], union(set, moved)))
			}
		}
	}
	// CPUs that are now in another set may have been in the default cpuset.
	for i, set := range c.sets {
		if i == c.defaultIndex {
			continue
		}
		for _, moved := range c.likelySubsets(set) {
			if s.stopped() {
				return
			}
			tryWithOldDefault := s.tryWith(s.changeFrom(c.places[c.defaultIndex], union(defaultSet, moved)))
			tryWithOldDefault(s.changeFrom(c.places[i], subtract(set, moved)))
		}
	}
}

// maxPiece is the most CPUs that the search expects in one evenly spaced piece of a cpuset.
const maxPiece = 16

// likelySubsets returns the parts of a set that are likely to be assigned together. These are the whole set, ranges
// of consecutive CPUs with and without their sibling threads, and ranges of every second CPU.
//
// The number of results is limited. A large set gives only the ranges at the ends of each run of consecutive CPUs, and no
// ranges of every second CPU. Once there are more than maxSubsets results, the remaining candidates are left out.
func (c *cpuSets) likelySubsets(set *big.Int) []*big.Int {
	const maxSmallSet, maxSubsets = 96, 4000
	if isEmpty(set) {
		return nil
	}
	isSmall := countCPUs(set) <= maxSmallSet
	subsets := []*big.Int{set}
	for first, last := range runsOf(set) {
		if isSmall {
			subsets = c.appendAllRanges(subsets, set, first, last)
		} else {
			subsets = c.appendEndRanges(subsets, set, first, last)
		}
		if len(subsets) > maxSubsets {
			return subsets
		}
	}
	if isSmall {
		subsets = append(subsets, everySecondCPU(set)...)
	}
	return subsets
}

// appendAllRanges appends every range of at most maxPiece CPUs between first and last, with and without its sibling
// threads in set.
func (c *cpuSets) appendAllRanges(subsets []*big.Int, set *big.Int, first, last int) []*big.Int {
	for from := first; from <= last; from++ {
		for to := from; to <= last && to-from < maxPiece; to++ {
			subsets = append(subsets, c.rangeAndSiblings(set, from, to)...)
		}
	}
	return subsets
}

// appendEndRanges is like appendAllRanges, but appends only the ranges that start at first or end at last.
func (c *cpuSets) appendEndRanges(subsets []*big.Int, set *big.Int, first, last int) []*big.Int {
	for n := range min(maxPiece, last-first+1) {
		subsets = append(subsets, c.rangeAndSiblings(set, first, first+n)...)
		subsets = append(subsets, c.rangeAndSiblings(set, last-n, last)...)
	}
	return subsets
}

// rangeAndSiblings returns the range of CPUs from first to last. If set has sibling threads of these CPUs above the
// range, it also returns the range together with those siblings.
func (c *cpuSets) rangeAndSiblings(set *big.Int, first, last int) []*big.Int {
	// Linux usually numbers the second thread of a core half the machine above the first.
	siblingOffset := c.inAny.BitLen() / 2
	piece, siblings := cpuRange(first, last), new(big.Int)
	for cpu := first; cpu <= last; cpu++ {
		if sibling := cpu + siblingOffset; sibling > last && set.Bit(sibling) == 1 {
			siblings.SetBit(siblings, sibling, 1)
		}
	}
	if isEmpty(siblings) {
		return []*big.Int{piece}
	}
	return []*big.Int{piece, union(piece, siblings)}
}

// everySecondCPU returns the subsets of set that consist of every second CPU of a range, such as 4,6,8. Each has
// between two and maxPiece CPUs.
func everySecondCPU(set *big.Int) (subsets []*big.Int) {
	for first := range set.BitLen() {
		piece := new(big.Int)
		for size := 1; size <= maxPiece; size++ {
			cpu := first + 2*(size-1)
			if set.Bit(cpu) == 0 {
				break
			}
			piece = new(big.Int).SetBit(piece, cpu, 1) // a copy, because subsets may already have the shorter piece
			if size >= 2 {
				subsets = append(subsets, piece)
			}
		}
	}
	return subsets
}

// tryOtherCPUs tries less likely originals for each cpuset: with another set added or removed, with one CPU added or
// removed, and with one number changed. It also tries every range of CPUs if the file has few enough CPUs and cpusets.
func (s *search) tryOtherCPUs() {
	const maxCombinations, maxRanges = 400_000, 2_000_000
	c := s.cpuSets()
	cpuCount := c.inAny.BitLen()
	budget := maxCombinations
	for i, p := range c.places {
		current := c.sets[i]
		for _, other := range c.sets {
			budget -= 2 // for the two candidates below
			if budget < 0 || s.stopped() {
				break
			}
			s.tryOldSet(p, union(current, other))
			s.tryOldSet(p, subtract(current, other))
		}
		// cpuCount is the first CPU above those in the file. Try it too, because the damage may have removed the highest CPU.
		for cpu := 0; cpu <= cpuCount && !s.stopped(); cpu++ {
			toggled := new(big.Int).SetBit(current, cpu, current.Bit(cpu)^1)
			s.tryOldSet(p, toggled)
		}
	}
	s.eachPlace(func(p *place) { s.tryOtherNumbers(p, cpuCount) }, cpusetKind)
	rangesPerSet := cpuCount * cpuCount / 2
	if rangesPerSet*len(c.places) < maxRanges {
		s.tryRanges(cpuCount)
	}
}

var digitRun = regexp.MustCompile(`[0-9]+`)

// tryOtherNumbers tests whether one number in the cpuset at p was changed. In place of each number, it tries those
// from 0 to just above cpuCount.
func (s *search) tryOtherNumbers(p *place, cpuCount int) {
	for _, match := range digitRun.FindAllStringIndex(p.Value, -1) {
		before, after := p.Value[:match[0]], p.Value[match[1]:]
		for cpu := 0; cpu <= cpuCount+1 && !s.stopped(); cpu++ {
			s.tryOldValue(p, before+strconv.Itoa(cpu)+after)
		}
	}
}

// tryRanges tries every range of CPUs below cpuCount as the original of each cpuset.
func (s *search) tryRanges(cpuCount int) {
	s.eachPlace(func(p *place) {
		for from := 0; from < cpuCount && !s.stopped(); from++ {
			first := strconv.Itoa(from)
			s.tryOldValue(p, first)
			for to := from + 1; to < cpuCount && !s.stopped(); to++ {
				s.tryOldValue(p, first+"-"+strconv.Itoa(to))
			}
		}
	}, cpusetKind)
}
