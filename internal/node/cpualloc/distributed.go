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
	ErrNeverEnds    = errors.New("this kubelet hangs while it distributes CPUs across these NUMA nodes")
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
	ids          []int // the NUMA nodes with free CPUs, by ascending ID; all other fields refer to nodes by their index here
	free         []int // the number of free CPUs on each node
	nodesInOrder []int // in the order in which the kubelet visits them
	hasRepeats   bool  // that order has a node twice
	need         int   // the number of CPUs to distribute
	chunk        int   // CPUs are given out in multiples of this
	distribution
	socketsOfNode []map[int]bool // the sockets of a node
	budget        int            // what is left of maxChoices

	freeAfterShares, freeAfterRemainder []int // scratch space, by node
}

// distribution is the rules for spreading CPUs over NUMA nodes, which depend on the policy options and the release.
type distribution struct {
	preferOneSocket bool // combinations within one socket are preferred
	// A NUMA node's equal share can be capped at the free CPUs of the node that has the fewest. The kubelet computes the share
	// twice: when it rates a combination of nodes, and when it takes the CPUs from the best one.
	capsWhenRating, capsWhenTaking bool
	countsWholeChunks              bool // only whole chunks count as available for the remainder (1.38 and later)
	copiesCombinations             bool // a later combination of nodes cannot overwrite an earlier one (1.38 and later)
	minNodes                       int  // use at least this many nodes, if possible
}

// choice is a combination of NUMA nodes to take CPUs from. Each gives an equal share, and some of them also give the
// remainder.
type choice struct {
	nodes          []int
	remainderNodes []int   // those of nodes that also give the remainder
	balance        float64 // standard deviation of the free CPUs that remain; lower is better
	oneSocket      bool    // all nodes are in one socket; set only with preferOneSocket
}

// takeDistributed chooses need of the free CPUs, as the option distribute-cpus-across-numa does. It spreads them evenly
// over as few NUMA nodes as possible, but over at least how.minNodes if it can. Each node gives a multiple of chunk CPUs.
//
// If need is not a multiple of chunk, or no combination of nodes fits, it packs the CPUs close together instead. It
// returns nil if too few CPUs are free, and an error if the kubelet would crash or hang, or the search is too large.
func (t *Topology) takeDistributed(free []cpuPlace, need, chunk int, how distribution, options takeOptions) ([]int, error) {
	if chunk == 0 {
		return nil, ErrDivideByZero
	}
	options.uncore = false // uncore caches play no part in a distribution, not even in its fallback
	if need%chunk != 0 {
		return t.takePacked(free, need, options)
	}
	if need < 1 || need > len(free) {
		return nil, nil
	}
	a := t.newAccumulator(free, need, options)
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
	return t.takePacked(free, need, options)
}

// newDistributor returns a distributor for the CPUs that the accumulator still needs, in multiples of chunk. It takes
// no CPUs yet.
func (t *Topology) newDistributor(a *accumulator, chunk int, how distribution) distributor {
	freeByNodeID := a.freeCounts[byNode]
	d := distributor{Topology: t, ids: sorted.Keys(freeByNodeID), need: a.need, chunk: chunk, distribution: how, budget: maxChoices}
	// The distributor refers to a NUMA node by its index in d.ids, which has the nodes with free CPUs.
	indexOfID := map[int]int{}
	for i, id := range d.ids {
		indexOfID[id] = i
		d.free = append(d.free, freeByNodeID[id])
		d.socketsOfNode = append(d.socketsOfNode, map[int]bool{})
	}
	for _, id := range a.visitOrder(byNode) {
		d.nodesInOrder = append(d.nodesInOrder, indexOfID[id])
	}
	d.hasRepeats = len(d.nodesInOrder) > len(d.ids) // the kubelet can visit a node twice if it spans two sockets
	for _, place := range t.places {
		if i, hasFree := indexOfID[place.group[byNode]]; hasFree {
			socket := place.group[bySocket]
			d.socketsOfNode[i][socket] = true
		}
	}
	d.freeAfterShares, d.freeAfterRemainder = make([]int, len(d.ids)), make([]int, len(d.ids))
	return d
}

// nodeCountRange returns the fewest and the most NUMA nodes over which the request can be spread. CPUs are given out in
// chunks of d.chunk. fewest is how many nodes would suffice if all were free and of average size. most is reached when
// each node gives only one chunk, or when all nodes with free CPUs are used.
func (d *distributor) nodeCountRange() (fewest, most int) {
	divideRoundingUp := func(n, by int) int { return (n-1)/by + 1 }
	cpusOfMachine, nodesWithFreeCPUs := len(d.places), len(d.free)
	chunksOfMachine := divideRoundingUp(cpusOfMachine, d.chunk)
	chunksPerNode := divideRoundingUp(chunksOfMachine, d.NumNodes)
	chunksNeeded := divideRoundingUp(d.need, d.chunk)
	return divideRoundingUp(chunksNeeded, chunksPerNode), min(chunksNeeded, nodesWithFreeCPUs)
}

// bestChoice returns the combination of nodeCount NUMA nodes that leaves the free CPUs most evenly spread, or a choice
// without nodes if none fits. With preferOneSocket, a combination within one socket beats all others. It fails if the
// search is too large, or if the kubelet would hang.
func (d *distributor) bestChoice(nodeCount int) (choice, error) {
	best := choice{balance: math.MaxFloat64} // a lower balance is better, and 0 is perfectly even
	for nodes := range d.combinations(d.nodesInOrder, nodeCount) {
		unbeatable := best.balance == 0 && (!d.preferOneSocket || best.oneSocket)
		if unbeatable {
			break
		}
		candidate, err := d.evaluateNodes(nodes)
		if err != nil {
			return choice{}, err
		}
		if fits := candidate.nodes != nil; fits && d.prefers(candidate, best) {
			best = candidate
		}
	}
	return best, nil
}

// prefers reports whether the kubelet would replace its best choice so far with candidate. In a tie it keeps best.
func (d *distributor) prefers(candidate, best choice) bool {
	if d.preferOneSocket && candidate.oneSocket != best.oneSocket {
		return candidate.oneSocket
	}
	return candidate.balance < best.balance
}

// spendBudget charges the search for evaluating one combination of NUMA nodes, which costs one step for each node with
// free CPUs. It returns false once the budget of steps is used up.
func (d *distributor) spendBudget() bool {
	d.budget -= len(d.ids)
	return d.budget >= 0
}

// evaluateNodes rates taking the needed CPUs from a combination of NUMA nodes. The returned choice says how evenly the
// free CPUs would be spread afterwards. It also says which nodes give the remainder, the CPUs that are still needed after
// each node has given an equal share.
//
// The choice is empty if the nodes have too few free CPUs in total, or if one of them cannot give its share. If only the
// remainder cannot be placed, the choice has the nodes, and its balance is math.MaxFloat64. It is an error if the search
// is too large, or if the kubelet would hang.
func (d *distributor) evaluateNodes(nodes []int) (choice, error) {
	if !d.spendBudget() {
		return choice{}, errTooMany
	}
	if !d.haveEnoughFree(nodes) {
		return choice{}, nil
	}
	share := d.sharePerNode(nodes, d.capsWhenRating)
	copy(d.freeAfterShares, d.free)
	for _, node := range nodes {
		if d.free[node] < share {
			return choice{}, nil
		}
		d.freeAfterShares[node] -= share
	}
	c := choice{nodes: nodes, balance: math.MaxFloat64, oneSocket: d.preferOneSocket && d.inOneSocket(nodes)}
	remainder := d.need - share*len(nodes)
	if remainder == 0 {
		c.balance = d.standardDeviation(d.freeAfterShares)
	} else if err := d.placeRemainder(&c, remainder); err != nil {
		return choice{}, err
	}
	return c, nil
}

// haveEnoughFree reports whether these NUMA nodes together have the needed CPUs free, counted both singly and in whole
// chunks of d.chunk CPUs. As in the kubelet, a node that occurs twice counts once for the CPUs, but twice for the chunks.
func (d *distributor) haveEnoughFree(nodes []int) bool {
	cpus, chunks := 0, 0
	for i, node := range nodes {
		isRepeat := d.hasRepeats && slices.Contains(nodes[:i], node)
		if !isRepeat {
			cpus += d.free[node]
		}
		chunks += d.free[node] / d.chunk
	}
	return cpus >= d.need && chunks*d.chunk >= d.need
}

// placeRemainder decides which of the NUMA nodes in c give the remainder: the CPUs that are still needed after each
// node has given an equal share. It looks for the subset that leaves the free CPUs most evenly spread, and stores it in
// c.remainderNodes and its rating in c.balance.
//
// If no subset has enough CPUs, c stays as it is. It fails if the search is too large, or if the kubelet would hang.
func (d *distributor) placeRemainder(c *choice, remainder int) error {
	var haveSpare []int // the nodes that can give some of the remainder
	for _, node := range c.nodes {
		if d.freeAfterShares[node] >= d.chunk {
			haveSpare = append(haveSpare, node)
		}
	}
	for subsetSize := len(haveSpare); subsetSize >= 1; subsetSize-- {
		for subset := range d.combinations(haveSpare, subsetSize) {
			if !d.spendBudget() {
				return errTooMany
			}
			balance, err := d.tryRemainder(subset, remainder)
			if err != nil {
				return err
			}
			if balance < c.balance {
				c.balance, c.remainderNodes = balance, subset
			}
		}
	}
	return nil
}

// sharePerNode returns the equal share of the needed CPUs that each of nodes gives, rounded down to whole chunks. If
// capped, it is at most what the node with the fewest free CPUs has.
func (d *distributor) sharePerNode(nodes []int, capped bool) int {
	chunks := d.need / len(nodes) / d.chunk
	if capped {
		for _, node := range nodes {
			chunks = min(chunks, d.free[node]/d.chunk)
		}
	}
	return chunks * d.chunk
}

// tryRemainder rates taking remainder more CPUs from a subset of the NUMA nodes, after each node has given its equal
// share. The nodes of the subset give d.chunk CPUs each, in turn. No CPUs are really taken.
//
// balance is the standard deviation of the CPUs that stay free on each node, so lower is better. It is math.MaxFloat64
// if the subset has too few CPUs. If the subset has enough, but not in whole chunks, the kubelet loops forever and the
// error is ErrNeverEnds.
func (d *distributor) tryRemainder(subset []int, remainder int) (balance float64, err error) {
	available := 0
	for _, node := range subset {
		available += d.freeAfterShares[node]
		if d.countsWholeChunks {
			available -= d.freeAfterShares[node] % d.chunk
		}
	}
	if available < remainder {
		return math.MaxFloat64, nil
	}
	free := d.freeAfterRemainder // scratch space
	copy(free, d.freeAfterShares)
	for remainder > 0 {
		tookAny := false
		for _, node := range subset {
			if remainder > 0 && free[node] >= d.chunk {
				free[node] -= d.chunk
				remainder -= d.chunk
				tookAny = true
			}
		}
		if !tookAny {
			return 0, ErrNeverEnds
		}
	}
	return d.standardDeviation(free), nil
}

// standardDeviation returns the standard deviation of the numbers of free CPUs on the NUMA nodes. Like the kubelet, it
// rounds the mean and the result to three decimals.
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
		maps.Copy(sockets, d.socketsOfNode[n])
	}
	return len(sockets) <= 1
}

// takeChoice takes the chosen CPUs into the accumulator: an equal share from each NUMA node, and then the remainder. It
// returns the CPUs, or nil if their number is not the one needed. It returns ErrNeverEnds where the kubelet would loop
// forever.
func (d *distributor) takeChoice(a *accumulator, best choice) ([]int, error) {
	takeFrom := func(node, count int) {
		freeOnNode := a.freeIn(byNode, d.ids[node])
		// takePacked can return an error only with the uncore option, which takeDistributed has turned off.
		if cpus, _ := d.takePacked(freeOnNode, count, a.takeOptions); cpus != nil {
			a.takeCPUs(cpulist.New(cpus)) // as a set, so that no CPU counts twice
		}
	}
	share := d.sharePerNode(best.nodes, d.capsWhenTaking)
	for _, node := range best.nodes {
		takeFrom(node, share)
	}
	// The nodes that were chosen for the remainder give one chunk each, in turn.
	remainder := d.need - share*len(best.nodes)
	for remainder > 0 {
		tookAny := false
		for _, node := range best.remainderNodes {
			freeCount := a.freeCounts[byNode][d.ids[node]]
			if remainder > 0 && freeCount >= d.chunk {
				takeFrom(node, d.chunk)
				remainder -= d.chunk
				tookAny = true
			}
		}
		if !tookAny {
			return nil, ErrNeverEnds
		}
	}
	if a.need != 0 {
		return nil, nil
	}
	return a.taken, nil
}

// combinations yields each combination of k elements of list.
//
// Without d.copiesCombinations, it reproduces a bug of the kubelets before 1.38: combinations of four or more can share a
// backing array, so a later one may overwrite one that the caller has kept.
func (d *distributor) combinations(list []int, k int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		// extend yields every way to complete chosen with elements of list[from:]. It returns false if the caller stops.
		var extend func(chosen []int, from int) bool
		extend = func(chosen []int, from int) bool {
			missing := k - len(chosen)
			if missing == 0 {
				if d.copiesCombinations {
					chosen = slices.Clone(chosen)
				}
				return yield(chosen)
			}
			for i := from; i <= len(list)-missing; i++ {
				if !extend(append(chosen, list[i]), i+1) {
					return false
				}
			}
			return true
		}
		extend(nil, 0)
	}
}
