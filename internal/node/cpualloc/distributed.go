package cpualloc

import (
	"errors"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Errors that keep a distribution from choosing any CPUs.
var (
	ErrDivideByZero = errors.New("panic: runtime error: integer divide by zero")
	errNeverEnd     = errors.New("this kubelet hangs while it distributes CPUs across these NUMA nodes")
	errTooMany      = errors.New("there are too many combinations of NUMA nodes to simulate the kubelet's choice of CPUs")
)

// maxChoices limits the search to about a tenth of a second. Each evaluated combination of NUMA nodes counts once for
// every node of the machine. The kubelet evaluates all combinations, which with 40 nodes can take practically forever.
// With eight nodes, or if two nodes are enough, the count is a few thousand.
const maxChoices = 1 << 25

// distributor spreads a request for CPUs evenly over NUMA nodes, as the kubelet's takeByTopologyNUMADistributed does.
// It gives out CPUs in chunks: single CPUs, or a core's worth with full-pcpus-only. A budget bounds its search.
type distributor struct {
	*Topology
	ids        []int // the NUMA node IDs, ascending; all other fields refer to nodes by their index here
	free       []int // CPUs by node
	nodes      []int // in the order of visits
	hasRepeats bool  // that order has a node twice
	need       int
	chunk      int // CPUs are given out in multiples of this
	distribution
	inSocket []map[int]bool // the sockets of a node
	budget   int            // what is left of maxChoices

	left, after []int // scratch: free CPUs by node after the even shares, and after the remainder
}

// distribution is the rules for spreading CPUs over NUMA nodes, which depend on the policy options and the release.
type distribution struct {
	preferOneSocket bool // combinations within one socket are preferred
	capShares       bool // each share is capped at the free CPUs of the node that has the fewest
	exact           bool // as in takeOptions
	minNodes        int  // use at least this many nodes, if possible
}

// choice is a combination of NUMA nodes to take CPUs from. Each gives an equal share, and some of them also give the
// remainder.
type choice struct {
	nodes, rest []int   // rest are the nodes that also give the remainder
	balance     float64 // standard deviation of the free CPUs that remain; lower is better
	oneSocket   bool
}

// takeDistributed returns need of the free CPUs, spread evenly over as few NUMA nodes as possible, in multiples of
// chunk. It uses at least how.minNodes nodes if it can. If need is not a multiple of chunk, or no combination of nodes
// fits, it falls back to takePacked. It returns nil if too few CPUs are free.
func (t *Topology) takeDistributed(free []cpuPlace, need, chunk int, how distribution, o takeOptions) ([]int, error) {
	if chunk == 0 {
		return nil, ErrDivideByZero
	}
	o.uncore = false // uncore caches play no part in a distribution, not even in its fallback
	if need%chunk != 0 {
		return t.takePacked(free, need, o)
	}
	if need < 1 || need > len(free) {
		return nil, nil
	}
	a := t.newAccumulator(free, need, o)
	d := t.newDistributor(a, chunk, how)
	fewest, most := d.nodeCountRange()
	if how.minNodes <= most {
		fewest = max(fewest, how.minNodes)
	}
	for nodeCount := fewest; nodeCount <= most; nodeCount++ {
		best, err := d.bestChoice(nodeCount)
		if err != nil {
			return nil, err
		}
		if best.nodes != nil {
			return d.takeChoice(a, best)
		}
	}
	return t.takePacked(free, need, o)
}

// newDistributor returns a distributor for the CPUs that the accumulator still needs, in multiples of chunk. It takes
// no CPUs yet.
func (t *Topology) newDistributor(a *accumulator, chunk int, how distribution) distributor {
	d := distributor{Topology: t, ids: sorted.Keys(a.counts[byNode]), need: a.need, chunk: chunk, distribution: how, budget: maxChoices}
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

// nodeCountRange returns the fewest and the most NUMA nodes over which the request can be spread. CPUs are given out in
// chunks of d.chunk. fewest is how many nodes would suffice if all were free and of average size. most is reached when
// each node gives only one chunk, or when all nodes with free CPUs are used.
func (d *distributor) nodeCountRange() (fewest, most int) {
	ceilDiv := func(n, by int) int { return (n-1)/by + 1 }
	perNode := ceilDiv(ceilDiv(len(d.places), d.chunk), d.NumNodes)
	chunks := ceilDiv(d.need, d.chunk)
	return ceilDiv(chunks, perNode), min(chunks, len(d.free))
}

// bestChoice returns the combination of k NUMA nodes that leaves the free CPUs most even, or a choice without
// nodes if none fits. With preferOneSocket, a combination within one socket beats all others.
func (d *distributor) bestChoice(k int) (choice, error) {
	best := choice{balance: math.MaxFloat64}
	for nodes := range d.combinations(d.nodes, k) {
		unbeatable := best.balance == 0 && (!d.preferOneSocket || best.oneSocket)
		if unbeatable {
			break
		}
		c, err := d.evaluateNodes(nodes)
		if err != nil {
			return choice{}, err
		}
		better := c.balance < best.balance
		if d.preferOneSocket && c.oneSocket != best.oneSocket {
			better = c.oneSocket
		}
		if c.nodes != nil && better {
			best = c
		}
	}
	return best, nil
}

// spendBudget charges the search for evaluating one combination of NUMA nodes, which costs one step for each node with
// free CPUs. It returns false once the budget of steps is used up.
func (d *distributor) spendBudget() bool {
	d.budget -= len(d.ids)
	return d.budget >= 0
}

// evaluateNodes rates a combination of NUMA nodes: the choice says how evenly the free CPUs would be spread afterwards,
// and which nodes should give the remainder. The choice has no nodes if they have too few CPUs. It fails if the
// budget runs out or the kubelet would hang.
func (d *distributor) evaluateNodes(nodes []int) (choice, error) {
	if !d.spendBudget() {
		return choice{}, errTooMany
	}
	cpus, chunks := 0, 0
	for i, n := range nodes {
		// A node that occurs twice counts once for the CPUs, but twice for the chunks.
		if !d.hasRepeats || !slices.Contains(nodes[:i], n) {
			cpus += d.free[n]
		}
		chunks += d.free[n] / d.chunk
	}
	if cpus < d.need || chunks*d.chunk < d.need {
		return choice{}, nil
	}
	// The rating caps the shares only with preferOneSocket, even in releases where takeChoice always caps them.
	share := d.sharePerNode(nodes, d.preferOneSocket)
	left := d.left
	copy(left, d.free)
	for _, n := range nodes {
		if d.free[n] < share {
			return choice{}, nil
		}
		left[n] -= share
	}
	c := choice{nodes: nodes, balance: math.MaxFloat64, oneSocket: d.preferOneSocket && d.inOneSocket(nodes)}
	remainder := d.need - share*len(nodes)
	if remainder == 0 {
		c.balance = d.standardDeviation(left)
	} else if err := d.placeRemainder(&c, remainder); err != nil {
		return choice{}, err
	}
	return c, nil
}

// placeRemainder decides which of the NUMA nodes in c give the remainder: the CPUs that are still needed after each
// node has given an equal share. It looks for the subset that leaves the free CPUs most evenly spread, and stores it in
// c.rest and its rating in c.balance.
//
// If no subset has enough CPUs, c stays as it is. It fails if the search is too large, or if the kubelet would hang.
func (d *distributor) placeRemainder(c *choice, remainder int) error {
	var able []int // the nodes that can give some of the remainder
	for _, n := range c.nodes {
		if d.left[n] >= d.chunk {
			able = append(able, n)
		}
	}
	for k := len(able); k >= 1; k-- {
		for subset := range d.combinations(able, k) {
			if !d.spendBudget() {
				return errTooMany
			}
			balance, err := d.tryRemainder(subset, remainder)
			if err != nil {
				return err
			}
			if balance < c.balance {
				c.balance, c.rest = balance, subset
			}
		}
	}
	return nil
}

// sharePerNode returns the equal share of the needed CPUs that each of nodes gives, rounded down to whole chunks. If
// capped, it is at most what the node with the fewest free CPUs has.
func (d *distributor) sharePerNode(nodes []int, capped bool) int {
	each := d.need / len(nodes) / d.chunk * d.chunk
	if capped {
		for _, n := range nodes {
			each = min(each, d.free[n]/d.chunk*d.chunk)
		}
	}
	return each
}

// tryRemainder rates taking remainder CPUs from a subset of the NUMA nodes, d.chunk CPUs from each node in turn. It
// changes no counts of free CPUs. d.left is what each node has free beforehand.
//
// balance is the standard deviation of the CPUs that stay free on each node, so lower is better. It is math.MaxFloat64
// if the subset has too few CPUs. If the subset has enough, but not in whole chunks, the kubelet loops forever and the
// error is errNeverEnd.
func (d *distributor) tryRemainder(subset []int, remainder int) (balance float64, err error) {
	sum := 0
	for _, n := range subset {
		sum += d.left[n]
		if d.exact { // from 1.38 on, the kubelet counts only whole chunks
			sum -= d.left[n] % d.chunk
		}
	}
	if sum < remainder {
		return math.MaxFloat64, nil
	}
	after := d.after
	copy(after, d.left)
	for remainder > 0 {
		before := remainder
		for _, n := range subset {
			if remainder != 0 && after[n] >= d.chunk {
				after[n] -= d.chunk
				remainder -= d.chunk
			}
		}
		if remainder == before {
			return 0, errNeverEnd
		}
	}
	return d.standardDeviation(after), nil
}

// standardDeviation is the standard deviation of the free CPUs of all nodes, rounded
// where the kubelet rounds.
func (d *distributor) standardDeviation(freeByNode []int) float64 {
	round := func(x float64) float64 { return math.Round(x*1000) / 1000 }
	n, sum := float64(len(freeByNode)), 0.0
	for _, free := range freeByNode {
		sum += float64(free)
	}
	mean := round(sum / n)
	squares := 0.0
	for _, free := range freeByNode {
		squares += (float64(free) - mean) * (float64(free) - mean)
	}
	return round(math.Sqrt(squares / n))
}

// inOneSocket reports whether all CPUs of these NUMA nodes are in the same socket.
func (d *distributor) inOneSocket(nodes []int) bool {
	sockets := map[int]bool{}
	for _, n := range nodes {
		maps.Copy(sockets, d.inSocket[n])
	}
	return len(sockets) <= 1
}

// takeChoice takes the chosen CPUs into the accumulator: an equal share from each NUMA node, and then the remainder. It
// returns the CPUs, or nil if their number is not the one needed. It returns errNeverEnd where the kubelet would loop
// forever.
func (d *distributor) takeChoice(a *accumulator, best choice) ([]int, error) {
	share := d.sharePerNode(best.nodes, d.capShares)
	takeFrom := func(node, n int) {
		if cpus, _ := d.takePacked(a.freeIn(byNode, d.ids[node]), n, a.takeOptions); cpus != nil {
			a.takeCPUs(cpulist.New(cpus)) // as a set, so that no CPU counts twice
		}
	}
	for _, n := range best.nodes {
		takeFrom(n, share)
	}
	for rest := d.need - share*len(best.nodes); rest > 0; {
		before := rest
		for _, n := range best.rest {
			if rest != 0 && a.counts[byNode][d.ids[n]] >= d.chunk {
				takeFrom(n, d.chunk)
				rest -= d.chunk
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

// combinations yields each combination of k elements of list.
//
// For releases before 1.38 it reproduces a bug of the kubelet: combinations of four or more can share a backing array,
// so a later one may overwrite one that the caller has kept.
func (d *distributor) combinations(list []int, k int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		var extend func(chosen []int, from int) bool
		extend = func(chosen []int, from int) bool {
			more := k - len(chosen)
			if more == 0 {
				if d.exact { // 1.38 and later do not have the bug
					chosen = slices.Clone(chosen)
				}
				return yield(chosen)
			}
			for i := from; i <= len(list)-more; i++ {
				if !extend(append(chosen, list[i]), i+1) {
					return false
				}
			}
			return true
		}
		extend(nil, 0)
	}
}
