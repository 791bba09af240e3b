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
	// maxReplaySteps bounds the work of one replay. A step is about the work of visiting one NUMA node.
	maxReplaySteps = 1 << 19
	// sampledOrders is how many random orders are tried if there are too many to try all.
	sampledOrders = 64
	// maxUnordered is the largest number of containers in a pod for which all orders are tried. More containers have
	// more subsets than maxReplaySteps allows.
	maxUnordered = 20
)

// nodesState is the state of a partition's NUMA nodes during a replay.
type nodesState struct {
	// free is the free memory in bytes of each node and type, at the index that [memoryReplay.freeIndex] returns.
	free []uint64
	// group has an element for each node of the partition: the index in memoryReplay.nodeLists of the nodes over which
	// its memory blocks are spread, or noGroup.
	group []int
}

// noGroup is the group of a node without assignments.
const noGroup = -1

// stateSet is a set of distinct states, indexed by [nodesState.key].
type stateSet map[string]nodesState

// add puts st into the set, unless an equal state is in it already.
func (set stateSet) add(st nodesState) { set[st.key()] = st }

// freeIndex returns the index in nodesState.free of the free memory of one type on one NUMA node. That slice is a table
// with a row for each node and a column for each type. node is the node's ID, and typeIndex is the index of the type in
// replay.memoryTypes.
func (replay *memoryReplay) freeIndex(node, typeIndex int) int {
	row := replay.indexInPartition[node]
	return row*len(replay.memoryTypes) + typeIndex
}

// freeIn returns how much of a type of memory is free on a NUMA node in st.
func (replay *memoryReplay) freeIn(st nodesState, node int, memoryType kubelet.ResourceName) uint64 {
	return st.free[replay.freeIndex(node, replay.indexOfType(memoryType))]
}

// groupIn returns the group of a NUMA node in st: the sorted nodes over which its memory blocks are spread. The file
// calls them "cells". A node without blocks is a group by itself.
func (replay *memoryReplay) groupIn(st nodesState, node int) []int {
	if listIndex := st.group[replay.indexInPartition[node]]; listIndex != noGroup {
		return replay.nodeLists[listIndex]
	}
	return []int{node}
}

// initialState returns the state of a partition's NUMA nodes before any memory is assigned.
func (replay *memoryReplay) initialState(p *partition) nodesState {
	st := nodesState{free: make([]uint64, len(p.nodes)*len(replay.memoryTypes)), group: make([]int, len(p.nodes))}
	for i, node := range p.nodes {
		st.group[i] = noGroup
		for typeIndex, name := range replay.memoryTypes {
			if table := replay.machine[node].MemoryMap[name]; table != nil {
				st.free[replay.freeIndex(node, typeIndex)] = table.Free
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
	for _, b := range slices.Concat(assignments...) {
		missing := b.size
		for _, node := range b.nodes {
			st.group[replay.indexInPartition[node]] = b.group
			i := replay.freeIndex(node, b.typeIndex)
			taken := min(missing, st.free[i])
			st.free[i] -= taken
			missing -= taken
		}
		replay.budget -= len(b.nodes)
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
	orderByNode := map[int]int{} // a block's nodeOrder is a number that identifies its list of nodes
	for _, b := range slices.Concat(assignmentsOf(p.pods)...) {
		for _, node := range b.nodes {
			if earlier, seen := orderByNode[node]; seen && earlier != b.nodeOrder {
				return false
			}
			orderByNode[node] = b.nodeOrder
		}
	}
	return true
}

// findOutcomes computes the states in which the NUMA nodes of partition p can end after the kubelet has restored the
// memory of p's pods, in any order that it may choose. If that is too much work, it tries only some orders and marks the
// replay as incomplete.
//
// The states are stored in p.outcomes by round. If only the first pod of the kubelet's order is random, there is a round
// for each pod that can come first. Otherwise there is one round.
func (replay *memoryReplay) findOutcomes(p *partition) {
	initial := replay.initialState(p)
	if p.isOrderIndependent() { // all rounds have the same single outcome
		only := stateSet{}
		only.add(replay.stateAfter(initial, assignmentsOf(p.pods)...))
		p.outcomes = slices.Repeat([]stateSet{only}, replay.rounds)
		return
	}
	for round := range replay.rounds {
		pods := rotatedPods(p.pods, round)
		outcomes := replay.walkPods(initial, pods)
		if replay.budget < 0 {
			replay.incomplete = true
			outcomes = replay.sampleOrders(initial, pods)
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
	firstKey := sorted.Keys(all)[0]
	return all[firstKey], len(all) == 1
}

// walkPods returns the states of the NUMA nodes that can result from st when the kubelet restores the memory of pods.
// If only the first pod of the kubelet's order is random, the caller has chosen that pod, and the pods are restored in
// the given order. Otherwise all orders are tried.
//
// If replay.budget is negative afterwards, the search was abandoned and the result is invalid.
func (replay *memoryReplay) walkPods(st nodesState, pods []pod) stateSet {
	if replay.podsRotate {
		return replay.walkPodsInOrder(st, pods)
	}
	// Pods with identical assignments are interchangeable, so only their number matters.
	distinct, counts := countByShape(pods)
	restorePod := func(before nodesState, i int) stateSet {
		outcomes := replay.walkContainers(before, distinct[i])
		// Charge for the work of walkAllOrders, which builds a key with len(counts) numbers for each of these outcomes.
		replay.budget -= len(outcomes) * len(counts)
		return outcomes
	}
	return replay.walkAllOrders(st, counts, restorePod)
}

// walkPodsInOrder returns the states of the NUMA nodes that can result from st when the kubelet restores the memory of
// pods in the given order. There can be several, because the order of each pod's containers is random. It returns nil if
// the budget for the search runs out.
func (replay *memoryReplay) walkPodsInOrder(st nodesState, pods []pod) stateSet {
	reached := singleState(st)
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

// singleState returns a set that has only st. To save work, st is stored under the empty key instead of its real one. The
// set must therefore not be merged with another set, where equal states would not be recognised.
func singleState(st nodesState) stateSet { return stateSet{"": st} }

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

// rotatedPods returns pods in the order in which the kubelet visits them if it begins at position first in the file, and
// wraps around at the end. pods are sorted by position, and may be only some of the file's pods.
func rotatedPods(pods []pod, first int) []pod {
	from := slices.IndexFunc(pods, func(p pod) bool { return p.position >= first })
	if from < 0 {
		return pods
	}
	return slices.Concat(pods[from:], pods[:from])
}

// walkAllOrders returns the states of the NUMA nodes that can result from st when the memory of some items is restored in
// any order. The items are pods or containers, and counts[i] of them are of kind i. restore returns the states that can
// follow when one item of a kind is restored.
//
// Orders that have reached the same state with the same items left are merged, which keeps the search small. It returns
// nil if the budget for the search runs out anyway.
func (replay *memoryReplay) walkAllOrders(st nodesState, counts []int, restore func(before nodesState, kind int) stateSet) stateSet {
	type walk struct {
		itemsLeft []int // by kind
		state     nodesState
	}
	outcomes := stateSet{}
	walks := map[string]walk{"start": {itemsLeft: counts, state: st}}
	for len(walks) > 0 { // each pass restores one more item in every walk
		next := map[string]walk{}
		for _, w := range walks {
			if slices.Max(w.itemsLeft) == 0 {
				outcomes.add(w.state)
				continue
			}
			for kind, count := range w.itemsLeft {
				if count == 0 {
					continue
				}
				itemsLeft := slices.Clone(w.itemsLeft)
				itemsLeft[kind]--
				for _, after := range restore(w.state, kind) {
					next[after.key(itemsLeft...)] = walk{itemsLeft: itemsLeft, state: after}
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
// one pod's containers, in any order that it may choose. If there are too many orders to try, it makes replay.budget
// negative to abandon the search, and returns nil.
func (replay *memoryReplay) walkContainers(st nodesState, pd pod) stateSet {
	count := len(pd.assignments)
	if pd.assignmentsRotate { // the kubelet goes on in order from the first container, and wraps around
		outcomes := stateSet{}
		for first := range count {
			order := slices.Concat(pd.assignments[first:], pd.assignments[:first])
			outcomes.add(replay.stateAfter(st, order...))
		}
		return outcomes
	}
	if count > maxUnordered {
		replay.budget = -1
		return nil
	}
	eachOnce := slices.Repeat([]int{1}, count)
	restoreContainer := func(before nodesState, i int) stateSet {
		return singleState(replay.stateAfter(before, pd.assignments[i]))
	}
	return replay.walkAllOrders(st, eachOnce, restoreContainer)
}

// sampleOrders returns the states that result from st when the memory of pods is restored in a few orders. It is used
// when there are too many orders to try all.
//
// It tries the given order, the reverse order and some random ones. If the kubelet only rotates the pods (ABC, BCA or CAB), the
// caller has chosen the rotation, and only the given order is tried. Likewise, assignments that only rotate are never shuffled.
// The kubelet may start at any of them, but only the start at the first is sampled.
func (replay *memoryReplay) sampleOrders(st nodesState, pods []pod) stateSet {
	outcomes := stateSet{}
	try := func(order []pod) { outcomes.add(replay.stateAfter(st, assignmentsOf(order)...)) }
	try(pods)
	if replay.podsRotate {
		return outcomes
	}
	// Reorder copies, so that the caller's pods stay as they are.
	pods = slices.Clone(pods)
	for i := range pods {
		pods[i].assignments = slices.Clone(pods[i].assignments)
	}
	slices.Reverse(pods)
	try(pods)
	random := rand.New(rand.NewPCG(1, 2)) // a fixed seed, so that the answer is always the same
	for range sampledOrders {
		shuffle(random, pods)
		for _, pd := range pods {
			if !pd.assignmentsRotate {
				shuffle(random, pd.assignments)
			}
		}
		try(pods)
	}
	return outcomes
}

// shuffle puts the elements of list in a random order.
func shuffle[T any](random *rand.Rand, list []T) {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

// key returns a map key that is equal for equal states. The optional progress, such as the numbers of pods left,
// becomes part of the key.
func (st nodesState) key(progress ...int) string {
	key := appendNumbers(nil, slices.Concat(progress, st.group))
	key = appendNumbers(key, st.free)
	return string(key)
}

// appendNumbers appends numbers to a map key. Keys are built for every block and every step, for which fmt is too slow.
func appendNumbers[N int | uint64](key []byte, numbers []N) []byte {
	for _, n := range numbers {
		key = binary.LittleEndian.AppendUint64(key, uint64(n))
	}
	return key
}
