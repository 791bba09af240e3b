package diagnosis

import (
	"math/big"
	"regexp"
	"slices"
	"strconv"
)

// cpuSets are all cpusets in a document. The set at places[i] is sets[i].
type cpuSets struct {
	places []*place
	sets   []*big.Int
	pool   int      // the index of the default cpuset, or -1
	once   *big.Int // CPUs that are in at least one set
	twice  *big.Int // CPUs that are in more than one set
}

// cpuSets collects the cpusets in the document. It leaves out baselines, which are no assignments of their own.
func (s *search) cpuSets() *cpuSets {
	c := &cpuSets{pool: -1, once: new(big.Int), twice: new(big.Int)}
	s.eachPlace(func(p *place) {
		if p.Name == "baseline" {
			return
		}
		if p.Name == "defaultCpuSet" {
			c.pool = len(c.places)
		}
		set, _ := parseCPUs(p.Value)
		c.places, c.sets = append(c.places, p), append(c.sets, set)
		c.twice = union(c.twice, intersection(c.once, set))
		c.once = union(c.once, set)
	}, cpus)
	return c
}

// likelyCPUCounts returns how many CPUs the machine may have, the likeliest first: up to the highest CPU in the file,
// the same without one of the sets, and then the sizes of common machines.
func (c *cpuSets) likelyCPUCounts() []int {
	top := max(c.once.BitLen(), 1)
	list := []int{top}
	for i := range c.sets[:min(len(c.sets), 40)] { // a damaged set may name CPUs that the machine lacks
		rest := 0
		for j, set := range c.sets {
			if j != i {
				rest = max(rest, set.BitLen())
			}
		}
		if rest > 0 && !slices.Contains(list, rest) {
			list = append(list, rest)
		}
	}
	least := slices.Min(list)
	for _, n := range []int{2, 4, 6, 8, 10, 12, 16, 20, 24, 28, 32, 36, 40, 44, 48, 52, 56, 60, 64, 72, 80, 88, 96, 104, 112, 120, 128,
		144, 152, 160, 176, 192, 224, 256, 288, 320, 384, 448, 512, 768, 1024} {
		if n >= least && n <= 4*top && !slices.Contains(list, n) {
			list = append(list, n)
		}
	}
	return list
}

func (s *search) tryOldSet(p *place, old *big.Int) { s.tryOldValue(p, formatCPUs(old)) }

// cpuSums uses the fact that each CPU of a machine belongs to exactly one set. It tries the edits that put missing
// CPUs back into a set, or remove CPUs that are in two sets.
func (s *search) cpuSums() {
	c := s.cpuSets()
	if len(c.places) == 0 {
		return
	}
	for _, n := range c.likelyCPUCounts() {
		all := cpuRange(0, n-1)
		missing := subtract(all, c.once)
		for i, p := range c.places {
			alone := subtract(intersection(c.sets[i], all), c.twice) // the machine's CPUs that only this set has
			s.tryOldSet(p, union(missing, alone))
			s.tryOldSet(p, alone)
			if !isEmpty(missing) {
				s.tryOldSet(p, missing)
				s.tryOldSet(p, union(c.sets[i], missing))
			}
			if s.stopped() {
				return
			}
		}
		if c.pool >= 0 {
			s.tryOldSet(c.places[c.pool], all)
		}
	}
	s.addedFromPool(c)
}

// addedFromPool tests whether an entry was added to the file and its CPUs were removed from the default cpuset.
func (s *search) addedFromPool(c *cpuSets) {
	if c.pool < 0 {
		return
	}
	pool := c.places[c.pool]
	for i, p := range c.places {
		// The added entry may be the container, or the whole pod around it.
		for n := p.node; n != nil && n.Key && !s.stopped(); n = n.Up {
			held := new(big.Int)
			for j := i; j < len(c.places) && c.places[j].From < n.To; j++ {
				held.Or(held, c.sets[j])
			}
			s.try(change{what: added, at: n}, change{what: value, at: pool.node, old: formatCPUs(union(c.sets[c.pool], held))})
		}
	}
}

// cpusMoved tests whether CPUs were moved from a container to the default cpuset, or the other way.
func (s *search) cpusMoved() {
	c := s.cpuSets()
	if c.pool < 0 {
		return
	}
	pool := c.sets[c.pool]
	// with fixes the original of the default cpuset, and returns a function that tries an original for the i-th set.
	with := func(old *big.Int) func(i int, old *big.Int) {
		try := s.tryWith(change{what: value, at: c.places[c.pool].node, old: formatCPUs(old)})
		return func(i int, old *big.Int) {
			if i != c.pool && !s.stopped() {
				try(change{what: value, at: c.places[i].node, old: formatCPUs(old)})
			}
		}
	}
	for _, moved := range c.likelySubsets(pool) {
		try := with(subtract(pool, moved))
		for i := range c.places {
			try(i, union(c.sets[i], moved))
		}
	}
	for i, own := range c.sets {
		for _, moved := range c.likelySubsets(own) {
			with(union(pool, moved))(i, subtract(own, moved))
		}
	}
}

// likelySubsets returns the parts of a set that are likely to be assigned together. These are the whole set, runs
// of up to 16 consecutive CPUs, runs of every second CPU, and runs together with their sibling threads.
func (c *cpuSets) likelySubsets(set *big.Int) (list []*big.Int) {
	const (
		longest = 16
		small   = 96 // in a set with more CPUs, only the two ends of each run are tried
		most    = 4000
	)
	if isEmpty(set) {
		return nil
	}
	list = append(list, set)
	// Linux usually numbers the second thread of a core half the machine above the first.
	count, siblingOffset := 0, c.once.BitLen()/2
	for from, to := range runsOf(set) {
		count += to - from + 1
	}
	add := func(from, to, step int) {
		piece, siblings := new(big.Int), new(big.Int)
		for cpu := from; cpu <= to; cpu += step {
			piece.SetBit(piece, cpu, 1)
			if set.Bit(cpu+siblingOffset) == 1 && cpu+siblingOffset > to {
				siblings.SetBit(siblings, cpu+siblingOffset, 1)
			}
		}
		list = append(list, piece)
		if !isEmpty(siblings) && step == 1 {
			list = append(list, union(piece, siblings))
		}
	}
	for from, to := range runsOf(set) {
		for n := 0; n < longest && from+n <= to && count > small; n++ {
			add(from, from+n, 1)
			add(to-n, to, 1)
		}
		for a := from; a <= to && count <= small; a++ {
			for b := a; b <= min(to, a+longest-1); b++ {
				add(a, b, 1)
			}
		}
		if len(list) > most {
			return list
		}
	}
	for from := range set.BitLen() {
		for n := 1; count <= small && n < longest && set.Bit(from) == 1 && set.Bit(from+2*n) == 1; n++ {
			add(from, from+2*n, 2)
		}
	}
	return list
}

// otherCPUs tries less likely originals for each cpuset: with another set added or removed, with one CPU added or
// removed, and with one number changed. On a small machine, it also tries every range.
func (s *search) otherCPUs() {
	const maxCombinations = 400_000
	c := s.cpuSets()
	top := c.once.BitLen()
	budget := maxCombinations
	for i, p := range c.places {
		for _, set := range c.sets {
			budget -= 2
			if budget < 0 || s.stopped() {
				break
			}
			s.tryOldSet(p, union(c.sets[i], set))
			s.tryOldSet(p, subtract(c.sets[i], set))
		}
		for cpu := 0; cpu <= top && !s.stopped(); cpu++ {
			s.tryOldSet(p, new(big.Int).SetBit(c.sets[i], cpu, c.sets[i].Bit(cpu)^1))
		}
	}
	s.eachPlace(func(p *place) { s.oneNumber(p, top) }, cpus)
	if small := 2_000_000; s.deep || top*top/2*len(c.places) < small {
		s.tryRanges(top)
	}
}

var digitRun = regexp.MustCompile(`[0-9]+`)

// oneNumber tries the numbers from 0 to top+1 in place of each number in a cpuset.
func (s *search) oneNumber(p *place, top int) {
	for _, at := range digitRun.FindAllStringIndex(p.Value, -1) {
		for n := 0; n <= top+1 && !s.stopped(); n++ {
			s.tryOldValue(p, p.Value[:at[0]]+strconv.Itoa(n)+p.Value[at[1]:])
		}
	}
}

// tryRanges tries every range of CPUs below n as the original of each cpuset.
func (s *search) tryRanges(n int) {
	s.eachPlace(func(p *place) {
		for from := 0; from < n && !s.stopped(); from++ {
			first := strconv.Itoa(from)
			s.tryOldValue(p, first)
			for to := from + 1; to < n; to++ {
				s.tryOldValue(p, first+"-"+strconv.Itoa(to))
			}
		}
	}, cpus)
}
