package startup

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// A restarting kubelet replays the memory blocks of all containers, and compares the outcome with the file. It visits
// the pods, and the containers of each pod, in the random order of a Go map. Each block takes as much as is free from
// each of its NUMA nodes in turn. So if groups of nodes overlap, the outcome depends on the order.
//
// Four observations let this file find all outcomes without trying all orders:
//   - Pods that share no node, directly or through other pods, do not influence each other. They form partitions, and
//     each partition is walked separately.
//   - If all blocks on a node name the same nodes in the same order, only the sum of their sizes matters. Every order
//     then gives the same outcome, so one order is enough.
//   - Go iterates over a map of up to eight entries in insertion order, starting at a random entry, and a copy keeps
//     that rotation. The kubelet writes sorted keys, so in a file that it wrote only the starting point is random. That
//     leaves at most eight rounds, which all partitions share, and at most eight orders for the containers of a pod.
//   - In all other cases, the remaining pods and the free memory determine everything that follows. The walk places one
//     pod at a time, and merges the orders that agree in both. Pods with identical blocks are interchangeable.
//
// The walk can still take exponential time, so it stops after maxReplaySteps and tries a sample of orders instead. The
// outcomes that it finds are then real, but there may be others.
const (
	maxReplaySteps = 1 << 19 // nodes visited
	sampledOrders  = 64
	// maxUnordered is the largest number of containers in a pod for which all orders are tried. More containers have
	// more subsets than maxReplaySteps allows.
	maxUnordered = 20
)

// nodesState is the state of a partition's NUMA nodes during a replay: their free memory by type, and the group that
// each is in, or noGroup.
type nodesState struct {
	free  []uint64
	group []int
}

// noGroup is the group of a node without assignments.
const noGroup = -1

// stateSet is a set of distinct states, indexed by [nodesState.key].
type stateSet map[string]nodesState

// add puts st into the set, unless an equal state is in it already.
func (set stateSet) add(st nodesState) { set[st.key()] = st }

// freeIndex returns the index in nodesState.free of the free memory of one type on one NUMA node. node is the node's
// ID, and kind is the index of the type in replay.kinds.
func (replay *memoryReplay) freeIndex(node, kind int) int {
	return replay.local[node]*len(replay.kinds) + kind
}

// freeIn returns how much of a type of memory is free on a NUMA node in st.
func (replay *memoryReplay) freeIn(st nodesState, node int, memoryType kubelet.ResourceName) uint64 {
	return st.free[replay.freeIndex(node, replay.kindOf(memoryType))]
}

// groupIn returns the sorted NUMA nodes with which a node shares its assignments in st ("cells" in the file), including
// itself.
func (replay *memoryReplay) groupIn(st nodesState, node int) []int {
	if g := st.group[replay.local[node]]; g != noGroup {
		return replay.nodeLists[g]
	}
	return []int{node}
}

// initialState returns the state of a partition's NUMA nodes before any memory is assigned.
func (replay *memoryReplay) initialState(p *partition) nodesState {
	st := nodesState{free: make([]uint64, len(p.nodes)*len(replay.kinds)), group: make([]int, len(p.nodes))}
	for i, n := range p.nodes {
		st.group[i] = noGroup
		for k, name := range replay.kinds {
			if t := replay.machine[n].MemoryMap[name]; t != nil {
				st.free[replay.freeIndex(n, k)] = t.Free
			}
		}
	}
	return st
}

// stateAfter returns a copy of st in which the memory blocks of assignments are subtracted from the free memory. Each
// block takes as much as it can from each of its NUMA nodes in turn, and ties those nodes into a group. The work is
// subtracted from replay.budget, which limits the search.
func (replay *memoryReplay) stateAfter(st nodesState, assignments ...assignment) nodesState {
	st = nodesState{free: slices.Clone(st.free), group: slices.Clone(st.group)}
	replay.budget -= len(st.free) + len(st.group)
	for _, bl := range slices.Concat(assignments...) {
		want := bl.size
		for _, n := range bl.nodes {
			st.group[replay.local[n]] = bl.group
			free := &st.free[replay.freeIndex(n, bl.kind)]
			got := min(want, *free)
			*free -= got
			want -= got
		}
		replay.budget -= len(bl.nodes)
	}
	return st
}

// assignmentsOf returns the assignments of pods, in their order.
func assignmentsOf(pods []pod) (all []assignment) {
	for _, pd := range pods {
		all = append(all, pd.assignments...)
	}
	return all
}

// isOrderIndependent reports whether the order in which the kubelet restores the memory of the partition's pods cannot
// affect the outcome. That is so if any two memory blocks that share a NUMA node list the same nodes in the same order.
func (p *partition) isOrderIndependent() bool {
	seqOfNode := map[int]int{} // by NUMA node: the number that identifies the node list of its blocks
	for _, bl := range slices.Concat(assignmentsOf(p.pods)...) {
		for _, n := range bl.nodes {
			if s, known := seqOfNode[n]; known && s != bl.seq {
				return false
			}
			seqOfNode[n] = bl.seq
		}
	}
	return true
}

// findOutcomes replays the pods of a partition in every order that the kubelet may choose, and stores the resulting
// states in the partition. If the replay's budget runs out, it tries only some orders and marks the replay as
// incomplete.
//
// A partition is a set of NUMA nodes with the pods that have memory on them. The states are stored by round. If the
// kubelet's order is fixed except for the first pod, there is a round for each pod that can come first. Otherwise there
// is one round.
func (replay *memoryReplay) findOutcomes(p *partition) {
	st := replay.initialState(p)
	if p.isOrderIndependent() {
		st = replay.stateAfter(st, assignmentsOf(p.pods)...)
		p.outcomes = slices.Repeat([]stateSet{{st.key(): st}}, replay.rounds)
		return
	}
	for round := range replay.rounds {
		pods := rotatedPods(p.pods, round)
		outcomes := replay.walkPods(st, pods)
		if replay.budget < 0 {
			replay.incomplete = true
			outcomes = replay.sampleOrders(st, pods)
		}
		p.outcomes = append(p.outcomes, outcomes)
	}
}

// onlyOutcome returns a state in which the partition's NUMA nodes can end after the memory of all its pods is restored.
// The bool is true if that is the only such state, and false if the state depends on the order of the pods.
func (p *partition) onlyOutcome() (nodesState, bool) {
	all := stateSet{}
	for _, outcomes := range p.outcomes {
		maps.Copy(all, outcomes)
	}
	return all[sorted.Keys(all)[0]], len(all) == 1
}

// walkPods returns the states of the NUMA nodes that can result from st when the kubelet restores the memory of pods.
// If replay.rotates is set, the caller has chosen the order of the pods, and only that order is used. Otherwise all
// orders are tried.
//
// If replay.budget is negative afterwards, the search was abandoned and the result is invalid.
func (replay *memoryReplay) walkPods(st nodesState, pods []pod) stateSet {
	if !replay.rotates {
		shapes, counts := countByShape(pods)
		return replay.walkAllOrders(st, counts, func(before nodesState, i int) stateSet {
			outcomes := replay.walkContainers(before, shapes[i])
			replay.budget -= len(outcomes) * len(counts) // for their keys
			return outcomes
		})
	}
	reached := stateSet{"": st} // the only state in a set needs no real key
	for _, pd := range pods {
		next := stateSet{}
		for _, before := range reached {
			maps.Copy(next, replay.walkContainers(before, pd))
			if replay.budget < 0 {
				return nil
			}
		}
		reached = next
	}
	return reached
}

// countByShape groups pods that have identical memory assignments, which is called having the same shape. shapes has
// one pod of each group, and counts[i] is the size of the group of shapes[i].
func countByShape(pods []pod) (shapes []pod, counts []int) {
	index := map[string]int{}
	for _, pd := range pods {
		shape := pd.shape()
		if _, known := index[shape]; !known {
			index[shape] = len(shapes)
			shapes = append(shapes, pd)
			counts = append(counts, 0)
		}
		counts[index[shape]]++
	}
	return shapes, counts
}

// rotatedPods returns pods in the same circular order, but beginning with the first pod whose position in the file is
// at least first. If there is no such pod, the order is unchanged. The positions can have holes, because pods may be
// only some of the file's pods.
func rotatedPods(pods []pod, first int) []pod {
	from := slices.IndexFunc(pods, func(p pod) bool { return p.position >= first })
	if from < 0 {
		return pods
	}
	return slices.Concat(pods[from:], pods[:from])
}

// walkAllOrders returns the states that can be reached from st by placing some items, pods or containers, in any order.
// counts[i] of them are of kind i, and place returns the states that one of that kind leads to. It places one item at a
// time, and merges the orders that have reached the same state with the same items left.
func (replay *memoryReplay) walkAllOrders(st nodesState, counts []int, place func(st nodesState, i int) stateSet) stateSet {
	type walk struct {
		left []int
		st   nodesState
	}
	outcomes := stateSet{}
	// Each pass places one more item in every walk. A walk without items left is an outcome, and is not continued.
	for walks := map[string]walk{"": {counts, st}}; len(walks) > 0; {
		next := map[string]walk{}
		for _, w := range walks {
			if slices.Max(w.left) == 0 {
				outcomes.add(w.st)
			}
			for i, n := range w.left {
				if n == 0 {
					continue
				}
				rest := slices.Clone(w.left)
				rest[i]--
				for _, after := range place(w.st, i) {
					next[after.key(rest...)] = walk{rest, after}
				}
				if replay.budget < 0 {
					return nil
				}
			}
		}
		walks = next
	}
	return outcomes
}

// walkContainers returns the states of the NUMA nodes that can result from st when the kubelet restores the memory of
// one pod's containers, in any order that it may choose.
//
// If pd.rotates is set, the order is fixed and only the first container is random. Otherwise all orders are tried. If
// that would be for more than maxUnordered containers, it makes replay.budget negative to abandon the search, and
// returns nil.
func (replay *memoryReplay) walkContainers(st nodesState, pd pod) stateSet {
	count := len(pd.assignments)
	switch {
	case pd.rotates:
		outcomes := stateSet{}
		for first := range count {
			outcomes.add(replay.stateAfter(st, slices.Concat(pd.assignments[first:], pd.assignments[:first])...))
		}
		return outcomes
	case count > maxUnordered:
		replay.budget = -1
		return nil
	}
	// Each assignment is a kind of its own, with a count of 1, and leads to a single state.
	return replay.walkAllOrders(st, slices.Repeat([]int{1}, count), func(before nodesState, i int) stateSet {
		return stateSet{"": replay.stateAfter(before, pd.assignments[i])}
	})
}

// sampleOrders returns the states that result from st when the memory of pods is restored in a few orders. It is used
// when there are too many orders to try all.
//
// It always tries the given order. If replay.rotates is set, the caller has chosen that order, and no other is tried.
// Otherwise it also tries the reverse order, and some shuffles with a fixed seed.
func (replay *memoryReplay) sampleOrders(st nodesState, pods []pod) stateSet {
	outcomes := stateSet{}
	try := func(pods []pod) { outcomes.add(replay.stateAfter(st, assignmentsOf(pods)...)) }
	try(pods)
	if replay.rotates {
		return outcomes
	}
	pods = slices.Clone(pods)
	slices.Reverse(pods)
	try(pods)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range pods {
		pods[i].assignments = slices.Clone(pods[i].assignments)
	}
	for range sampledOrders {
		random.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
		for _, pd := range pods {
			if !pd.rotates {
				random.Shuffle(len(pd.assignments), func(i, j int) { pd.assignments[i], pd.assignments[j] = pd.assignments[j], pd.assignments[i] })
			}
		}
		try(pods)
	}
	return outcomes
}

// key returns a map key that is equal for equal states. The optional progress, such as the numbers of pods left,
// becomes part of the key.
func (st nodesState) key(progress ...int) string {
	return string(appendNumbers(appendNumbers(nil, slices.Concat(progress, st.group)), st.free))
}

// appendNumbers appends numbers to a map key. Keys are built for every block and every step, for which fmt is too slow.
func appendNumbers[N int | uint64](key []byte, numbers []N) []byte {
	for _, n := range numbers {
		key = binary.LittleEndian.AppendUint64(key, uint64(n))
	}
	return key
}
