package diagnosis

import (
	"math/big"
	"slices"
	"strconv"
)

// cpuSets are the CPU sets of a document: who holds what.
type cpuSets struct {
	places []*place
	sets   []*big.Int
	pool   int      // the shared pool among them; -1
	once   *big.Int // CPUs that somebody holds
	twice  *big.Int // CPUs that several hold
}

func (s *search) cpuSets() *cpuSets {
	c := &cpuSets{pool: -1, once: new(big.Int), twice: new(big.Int)}
	s.each(func(p *place) {
		if p.Name == "baseline" {
			return
		}
		if p.Name == "defaultCpuSet" {
			c.pool = len(c.places)
		}
		set, _ := parseCPUs(p.Value)
		c.places, c.sets = append(c.places, p), append(c.sets, set)
		c.twice = or(c.twice, and(c.once, set))
		c.once = or(c.once, set)
	}, cpus)
	return c
}

// machines returns how many CPUs the machine may have, the likeliest first.
func (c *cpuSets) machines() []int {
	top := max(c.once.BitLen(), 1)
	list := []int{top}
	for i := range c.sets[:min(len(c.sets), 40)] { // a set that was changed may reach beyond it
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

func (s *search) wasSet(p *place, old *big.Int) { s.was(p, formatCPUs(old)) }

// cpuSums uses that each CPU of a machine is in one set: what is in none, or in
// two, is where the file was changed.
func (s *search) cpuSums() {
	c := s.cpuSets()
	if len(c.places) == 0 {
		return
	}
	for _, n := range c.machines() {
		all := cpuRange(0, n-1)
		missing := without(all, c.once)
		for i, p := range c.places {
			alone := without(and(c.sets[i], all), c.twice)
			s.wasSet(p, or(missing, alone))
			s.wasSet(p, alone)
			if !isEmpty(missing) {
				s.wasSet(p, missing)
				s.wasSet(p, or(c.sets[i], missing))
			}
			if s.stopped() {
				return
			}
		}
		if c.pool >= 0 {
			s.wasSet(c.places[c.pool], all)
		}
	}
	s.addedFromPool(c)
}

// addedFromPool tries that an entry was added, and its CPUs taken from the pool.
func (s *search) addedFromPool(c *cpuSets) {
	if c.pool < 0 {
		return
	}
	pool := c.places[c.pool]
	for i, p := range c.places {
		for n := p.node; n != nil && n.Key && !s.stopped(); n = n.Up {
			held := new(big.Int)
			for j := i; j < len(c.places) && c.places[j].From < n.To; j++ {
				held.Or(held, c.sets[j])
			}
			s.try(change{what: added, at: n}, change{what: value, at: pool.node, old: formatCPUs(or(c.sets[c.pool], held))})
		}
	}
}

// cpusMoved tries that CPUs went from a container to the pool, or back.
func (s *search) cpusMoved() {
	c := s.cpuSets()
	if c.pool < 0 {
		return
	}
	pool := c.sets[c.pool]
	with := func(old *big.Int) func(i int, old *big.Int) {
		try := s.with(change{what: value, at: c.places[c.pool].node, old: formatCPUs(old)})
		return func(i int, old *big.Int) {
			if i != c.pool && !s.stopped() {
				try(change{what: value, at: c.places[i].node, old: formatCPUs(old)})
			}
		}
	}
	for _, x := range c.pieces(pool) {
		try := with(without(pool, x))
		for i := range c.places {
			try(i, or(c.sets[i], x))
		}
	}
	for i, own := range c.sets {
		for _, x := range c.pieces(own) {
			with(or(pool, x))(i, without(own, x))
		}
	}
}

// pieces returns parts of a set that are given out together: all of it, and up to
// 16 neighbours, every other CPU, or both threads of cores.
func (c *cpuSets) pieces(set *big.Int) (list []*big.Int) {
	const (
		longest = 16
		small   = 96 // CPUs; of larger sets, only the ends of runs are taken
		most    = 4000
	)
	if isEmpty(set) {
		return nil
	}
	list = append(list, set)
	count, half := 0, c.once.BitLen()/2
	for from, to := range runsOf(set) {
		count += to - from + 1
	}
	add := func(from, to, step int) {
		piece, twins := new(big.Int), new(big.Int)
		for cpu := from; cpu <= to; cpu += step {
			piece.SetBit(piece, cpu, 1)
			if set.Bit(cpu+half) == 1 && cpu+half > to {
				twins.SetBit(twins, cpu+half, 1)
			}
		}
		list = append(list, piece)
		if !isEmpty(twins) && step == 1 {
			list = append(list, or(piece, twins))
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

// otherCPUs makes each set of itself and another, changes single CPUs and single
// numbers and, on small machines, tries every range.
func (s *search) otherCPUs() {
	const most = 400_000
	c := s.cpuSets()
	top := c.once.BitLen()
	budget := most
	for i, p := range c.places {
		for _, set := range c.sets {
			budget -= 2
			if budget < 0 || s.stopped() {
				break
			}
			s.wasSet(p, or(c.sets[i], set))
			s.wasSet(p, without(c.sets[i], set))
		}
		for cpu := 0; cpu <= top && !s.stopped(); cpu++ {
			s.wasSet(p, new(big.Int).SetBit(c.sets[i], cpu, c.sets[i].Bit(cpu)^1))
		}
	}
	s.each(func(p *place) { s.oneNumber(p, top) }, cpus)
	if small := 2_000_000; s.deep || top*top/2*len(c.places) < small {
		s.ranges(top)
	}
}

// oneNumber puts another number in place of one in a list.
func (s *search) oneNumber(p *place, top int) {
	isDigit := func(i int) bool { return i < len(p.Value) && p.Value[i] >= '0' && p.Value[i] <= '9' }
	for a := 0; a < len(p.Value); a++ {
		b := a
		for isDigit(b) {
			b++
		}
		for n := 0; n <= top+1 && a < b && !s.stopped(); n++ {
			s.was(p, p.Value[:a]+strconv.Itoa(n)+p.Value[b:])
		}
		a = b
	}
}

// ranges tries every range of n CPUs in each place.
func (s *search) ranges(n int) {
	s.each(func(p *place) {
		for from := 0; from < n && !s.stopped(); from++ {
			first := strconv.Itoa(from)
			s.was(p, first)
			for to := from + 1; to < n; to++ {
				s.was(p, first+"-"+strconv.Itoa(to))
			}
		}
	}, cpus)
}
