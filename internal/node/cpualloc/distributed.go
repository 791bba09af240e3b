package cpualloc

import (
	"errors"
	"math"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// Errors with which a distribution ends without CPUs.
var (
	ErrDivideByZero = errors.New("panic: runtime error: integer divide by zero")
	errNeverEnd     = errors.New("this kubelet never ends choosing CPUs across these NUMA nodes")
	errTooMany      = errors.New("there are too many combinations of NUMA nodes to choose the reserved CPUs from")
)

// maxChoices bounds the combinations of NUMA nodes that are evaluated, each
// counted once for every node of the machine: a tenth of a second. A kubelet
// evaluates all, and with 40 nodes might not start in a lifetime. With eight, or
// where two nodes have what is needed, there are a few thousand.
const maxChoices = 1 << 25

// distributor spreads CPUs evenly over NUMA nodes, as
// takeByTopologyNUMADistributed does.
type distributor struct {
	*Topology
	ids        []int // of the nodes, ascending; elsewhere nodes are indices of these
	free       []int // CPUs by node
	nodes      []int // in the order of visits
	hasRepeats bool  // that order has a node twice
	need       int
	group      int // CPUs are given in groups of so many
	distribution
	inSocket []map[int]bool // the sockets of a node
	budget   int            // what is left of maxChoices

	left, after []int // scratch: free CPUs by node after the even shares, and after the remainder
}

// distribution is what the options and the release change in how CPUs are distributed.
type distribution struct {
	preferOneSocket bool // combinations within one socket are preferred
	capShares       bool // no node gives more than the poorest has
	exact           bool // as in takeOptions
	minNodes        int  // so many nodes give CPUs, if that is possible
}

// choice is a combination of nodes, and those of them that give what is left
// over when each has given the same.
type choice struct {
	nodes, rest []int
	balance     float64 // standard deviation of the free CPUs that remain; lower is better
	oneSocket   bool
}

// takeDistributed takes need of the free CPUs, evenly from as few NUMA nodes as possible (but how.minNodes, if it
// can), in multiples of group. If need is no such multiple or no combination of nodes fits, it packs them instead. It
// returns nil if there are too few.
func (t *Topology) takeDistributed(free []cpuPlace, need, group int, how distribution, o takeOptions) ([]int, error) {
	if group == 0 {
		return nil, ErrDivideByZero
	}
	o.uncore = false
	if need%group != 0 {
		cpus, _ := t.takePacked(free, need, o)
		return cpus, nil
	}
	if need < 1 || need > len(free) {
		return nil, nil
	}
	a := t.newAccumulator(free, need, o)
	d := t.newDistributor(a, group, how)
	fewest, most := d.nodeCountRange()
	if how.minNodes <= most {
		fewest = max(fewest, how.minNodes)
	}
	for k := fewest; k <= most; k++ {
		best, err := d.bestChoice(k)
		if err != nil {
			return nil, err
		}
		if best.nodes != nil {
			return d.takeChoice(a, best, o)
		}
	}
	cpus, _ := t.takePacked(free, need, o)
	return cpus, nil
}

// newDistributor prepares to distribute the CPUs that a still needs, in multiples of group. It takes none yet.
func (t *Topology) newDistributor(a *accumulator, group int, how distribution) distributor {
	d := distributor{Topology: t, ids: sortedKeys(a.counts[byNode]), need: a.need, group: group, distribution: how, budget: maxChoices}
	index := map[int]int{}
	for i, id := range d.ids {
		index[id] = i
		d.free = append(d.free, a.counts[byNode][id])
		d.inSocket = append(d.inSocket, map[int]bool{})
	}
	for _, id := range a.visitOrder(byNode) {
		d.nodes = append(d.nodes, index[id])
	}
	d.hasRepeats = len(d.nodes) > len(d.ids)
	for _, p := range t.places {
		if i, hasFree := index[p.group[byNode]]; hasFree {
			d.inSocket[i][p.group[bySocket]] = true
		}
	}
	d.left, d.after = make([]int, len(d.ids)), make([]int, len(d.ids))
	return d
}

// nodeCountRange returns the range of node counts to try: from what suffices if each node were of average size and all
// free, to one group of CPUs from each node.
func (d *distributor) nodeCountRange() (fewest, most int) {
	ceilDiv := func(n, by int) int { return (n-1)/by + 1 }
	perNode := ceilDiv(ceilDiv(len(d.places), d.group), d.NumNodes)
	groups := ceilDiv(d.need, d.group)
	return ceilDiv(groups, perNode), min(groups, len(d.free))
}

// bestChoice returns the combination of k NUMA nodes that leaves the free CPUs most even, or a choice without
// nodes if none fits. With preferOneSocket, a combination within one socket beats all others.
func (d *distributor) bestChoice(k int) (choice, error) {
	best := choice{balance: math.MaxFloat64}
	var failed error
	d.forEachCombination(d.nodes, k, func(nodes []int) bool {
		unbeatable := best.balance == 0 && (!d.preferOneSocket || best.oneSocket)
		if unbeatable {
			return false
		}
		c, ok, err := d.evaluateNodes(nodes)
		if err != nil {
			failed = err
			return false
		}
		if !ok {
			return true
		}
		better := c.balance < best.balance
		if d.preferOneSocket && c.oneSocket != best.oneSocket {
			better = c.oneSocket
		}
		if better {
			best = c
		}
		return true
	})
	return best, failed
}

// spendBudget counts one combination against the budget, and reports false once that is used up.
func (d *distributor) spendBudget() bool {
	d.budget -= len(d.ids)
	return d.budget >= 0
}

// evaluateNodes returns how even the machine would be if nodes gave the CPUs, and which of them should give the
// remainder. It reports false if they have too few, and an error if the budget runs out or the kubelet would hang. It
// overwrites d.left.
func (d *distributor) evaluateNodes(nodes []int) (choice, bool, error) {
	if !d.spendBudget() {
		return choice{}, false, errTooMany
	}
	cpus, groups := 0, 0
	for i, n := range nodes {
		if !d.hasRepeats || !slices.Contains(nodes[:i], n) {
			cpus += d.free[n]
		}
		groups += d.free[n] / d.group
	}
	if cpus < d.need || groups*d.group < d.need {
		return choice{}, false, nil
	}
	each := d.sharePerNode(nodes, d.preferOneSocket)
	left := d.left
	copy(left, d.free)
	for _, n := range nodes {
		if d.free[n] < each {
			return choice{}, false, nil
		}
		left[n] -= each
	}
	c := choice{nodes: nodes, balance: math.MaxFloat64, oneSocket: d.preferOneSocket && d.inOneSocket(nodes)}
	rest := d.need - each*len(nodes)
	if rest == 0 {
		c.balance = d.standardDeviation(left)
	} else if err := d.placeRemainder(&c, rest); err != nil {
		return choice{}, false, err
	}
	return c, true, nil
}

// placeRemainder finds the subset of c.nodes that leaves the machine most even by giving rest more CPUs out of d.left,
// and stores it in c.rest and c.balance. If no subset has enough, c stays as it is.
func (d *distributor) placeRemainder(c *choice, rest int) (failed error) {
	var able []int // the nodes that can give some of the remainder
	for _, n := range c.nodes {
		if d.left[n] >= d.group {
			able = append(able, n)
		}
	}
	for k := len(able); rest > 0 && k >= 1 && failed == nil; k-- {
		d.forEachCombination(able, k, func(subset []int) bool {
			if !d.spendBudget() {
				failed = errTooMany
				return false
			}
			ok, err := d.tryRemainder(subset, rest)
			if err != nil {
				failed = err
				return false
			}
			if ok {
				if b := d.standardDeviation(d.after); b < c.balance {
					c.balance, c.rest = b, subset
				}
			}
			return true
		})
	}
	return failed
}

// sharePerNode returns the equal share of the needed CPUs that each of nodes gives, rounded down to whole groups.
// If capped, it is at most what the node with the fewest free CPUs has.
func (d *distributor) sharePerNode(nodes []int, capped bool) int {
	each := d.need / len(nodes) / d.group * d.group
	if capped {
		for _, n := range nodes {
			each = min(each, d.free[n]/d.group*d.group)
		}
	}
	return each
}

// tryRemainder simulates taking rest CPUs from a subset of the nodes, a group from each in turn, and stores the free
// counts that result in d.after. It reports false if the subset has too few, and errNeverEnd if it has enough, but not
// in whole groups: there the kubelet loops forever.
func (d *distributor) tryRemainder(subset []int, rest int) (bool, error) {
	sum := 0
	for _, n := range subset {
		sum += d.left[n]
		if d.exact { // what is less than a group cannot be given
			sum -= d.left[n] % d.group
		}
	}
	if sum < rest {
		return false, nil
	}
	after := d.after
	copy(after, d.left)
	for rest > 0 {
		before := rest
		for _, n := range subset {
			if rest != 0 && after[n] >= d.group {
				after[n] -= d.group
				rest -= d.group
			}
		}
		if rest == before {
			return false, errNeverEnd
		}
	}
	return true, nil
}

// standardDeviation is the standard deviation of the free CPUs of all nodes, rounded
// where the kubelet rounds.
func (d *distributor) standardDeviation(left []int) float64 {
	round := func(x float64) float64 { return math.Round(x*1000) / 1000 }
	n, sum := float64(len(left)), 0.0
	for _, free := range left {
		sum += float64(free)
	}
	mean := round(sum / n)
	squares := 0.0
	for _, free := range left {
		squares += (float64(free) - mean) * (float64(free) - mean)
	}
	return round(math.Sqrt(squares / n))
}

// inOneSocket reports whether all CPUs of these NUMA nodes are in the same socket.
func (d *distributor) inOneSocket(nodes []int) bool {
	sockets := map[int]bool{}
	for _, n := range nodes {
		for socket := range d.inSocket[n] {
			sockets[socket] = true
		}
	}
	return len(sockets) <= 1
}

// takeChoice takes an equal share from each node of best, then the remainder from best.rest, and returns all that a
// has taken; nil if that is not exactly what was needed. It returns errNeverEnd if best.rest runs out of whole groups.
func (d *distributor) takeChoice(a *accumulator, best choice, o takeOptions) ([]int, error) {
	each := d.sharePerNode(best.nodes, d.capShares)
	takeFrom := func(node, n int) {
		var free []cpuPlace
		for _, p := range a.free {
			if p.group[byNode] == d.ids[node] {
				free = append(free, p)
			}
		}
		if cpus, _ := d.takePacked(free, n, o); cpus != nil {
			a.takeCPUs(cpulist.New(cpus)) // as a set, so that no CPU counts twice
		}
	}
	for _, n := range best.nodes {
		takeFrom(n, each)
	}
	for rest := d.need - each*len(best.nodes); rest > 0; {
		before := rest
		for _, n := range best.rest {
			if rest != 0 && a.counts[byNode][d.ids[n]] >= d.group {
				takeFrom(n, d.group)
				rest -= d.group
			}
		}
		if rest == before {
			return nil, errNeverEnd
		}
	}
	if a.need != 0 {
		return nil, nil
	}
	return a.taken, nil
}

// forEachCombination calls f with each combination of k elements of list, until f returns false. Unless d.exact is
// set, it reproduces a bug of the kubelet: combinations of four or more can share a backing array, so that one which f
// keeps is overwritten by a later one, and CPUs are taken from other nodes than those found best.
func (d *distributor) forEachCombination(list []int, k int, f func([]int) bool) {
	if k < 1 {
		return
	}
	var extend func(chosen []int, from, more int) bool
	extend = func(chosen []int, from, more int) bool {
		if more == 0 {
			if d.exact {
				chosen = slices.Clone(chosen)
			}
			return f(chosen)
		}
		for i := from; i <= len(list)-more; i++ {
			if !extend(append(chosen, list[i]), i+1, more-1) {
				return false
			}
		}
		return true
	}
	extend([]int{}, 0, k)
}
