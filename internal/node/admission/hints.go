package admission

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// MaxNUMANodes bounds the NUMA nodes over which the hints of one resource are computed: there is
// a hint for each subset of them.
const MaxNUMANodes = 16

// maskBits is how many NUMA nodes a mask has room for, here and in the kubelet.
const maskBits = 64

// maxEffort is the number of steps after which a simulation gives up. That many take about a second.
const maxEffort = 1 << 25

// Effort is counted in steps. Examining one hint is one step.
const (
	effortPerCPU       = 16 // steps per CPU of the machine, for one selection of CPUs
	effortPerContainer = 64 // steps per container, for one admission
	cheapChecksPerStep = 16 // a cheap check looks at one device, or at one intersection of masks
)

var (
	errTooManyNodes = fmt.Errorf("with more than %d NUMA nodes, the kubelet may hang while it tries every combination of them", MaxNUMANodes)
	errTooManyHints = errors.New("there are too many combinations of NUMA nodes to simulate admission")
)

// mask is a set of NUMA nodes, by their index in the machine.
type mask uint64

// count returns the number of NUMA nodes in the set.
func (m mask) count() int { return bits.OnesCount64(uint64(m)) }

// contains reports whether every NUMA node in o is also in m.
func (m mask) contains(o mask) bool { return m&o == o }

// has reports whether the NUMA node with this index is in the set.
func (m mask) has(index int) bool { return m&(1<<index) != 0 }

// each yields the indices of the NUMA nodes in the set, in ascending order.
func (m mask) each(yield func(int) bool) {
	for ; m != 0; m &= m - 1 { // clears the lowest bit
		if !yield(bits.TrailingZeros64(uint64(m))) {
			return
		}
	}
}

// sum adds up the values in byNode of the NUMA nodes in m; 0 if byNode is nil.
func (m mask) sum(byNode []int64) (total int64) {
	if byNode == nil {
		return 0
	}
	for ; m != 0; m &= m - 1 { // clears the lowest bit
		node := bits.TrailingZeros64(uint64(m))
		total += byNode[node]
	}
	return total
}

// indexAmong numbers the subsets of the NUMA nodes in within from 0 upwards, so that they can index a table. It returns
// the number of the subset that m has in common with within.
//
// The number has one bit for each node of within. So the AND of two numbers is the number of the intersection.
func (m mask) indexAmong(within mask) (index int) {
	for node := range within.each {
		index <<= 1
		if m.has(node) {
			index |= 1
		}
	}
	return index
}

// hints are the topology hints for one resource: the sets of NUMA nodes that can provide it, and which of them are
// preferred. A kubelet lists all these sets; here they are predicates, so that a search can stop at the first match.
type hints struct {
	resource       kubelet.ResourceName
	within         mask // the NUMA nodes whose subsets the kubelet tries
	fitsOn         func(mask) bool
	hasMinimalSize func(mask) bool // a fitting set is preferred if it is as small as on an empty machine
	// shortfall explains why no single NUMA node has enough. It is nil if some of the resource is assigned or reused.
	shortfall func() string
}

// isPreferred reports whether the resource's manager prefers the set of NUMA nodes m: the resource fits there, and an
// empty machine would need a set of the same size.
func (h hints) isPreferred(m mask) bool { return h.hasMinimalSize(m) && h.fitsOn(m) }

// isPreferredByAll reports whether every resource prefers the set of NUMA nodes m.
func isPreferredByAll(all []hints, m mask) bool {
	for _, h := range all {
		if !h.isPreferred(m) {
			return false
		}
	}
	return true
}

// noHints returns hints that no set of NUMA nodes satisfies, so that the resource cannot be aligned.
func noHints(resource kubelet.ResourceName) hints {
	never := func(mask) bool { return false }
	return hints{resource: resource, fitsOn: never, hasMinimalSize: never}
}

// affinity is the set of NUMA nodes that the topology manager has chosen, and whether that is a preferred one. If it is
// empty, each manager chooses for itself.
type affinity struct {
	nodes     mask
	preferred bool
}

// subsetsOf returns the non-empty subsets of the NUMA nodes in within, sorted by size and then by their value as a bit
// mask. The result is cached. If there are too many nodes to list their subsets, the simulation gives up, and the result
// is nil.
func (k *Kubelet) subsetsOf(within mask) []mask {
	if within.count() > MaxNUMANodes || len(k.machine.Nodes) > maskBits {
		k.giveUp(errTooManyNodes)
		return nil
	}
	if k.subsets[within] == nil {
		bySize := make([][]mask, within.count()+1)
		for m := within; m != 0; m = (m - 1) & within { // visits each subset, the highest first
			bySize[m.count()] = append(bySize[m.count()], m)
		}
		for _, masks := range bySize {
			slices.Reverse(masks)
		}
		k.subsets[within] = slices.Concat(bySize...)
	}
	return k.subsets[within]
}

// allNodes returns the set of all the machine's NUMA nodes.
func (k *Kubelet) allNodes() mask { return 1<<len(k.machine.Nodes) - 1 }

// spendEffort adds steps to the work that the simulation has done, and reports whether it may go on. Once the work
// exceeds maxEffort, the simulation gives up and its answer is unknown.
func (k *Kubelet) spendEffort(steps int) bool {
	if k.err != nil {
		return false
	}
	k.effort += steps
	if k.effort > maxEffort {
		k.giveUp(errTooManyHints)
	}
	return k.err == nil
}

// narrowestMatch returns the smallest subset of the NUMA nodes in within for which matches is true. It returns the empty
// mask if there is none, or if the simulation has exceeded its limit of work.
func (k *Kubelet) narrowestMatch(within mask, matches func(mask) bool) mask {
	for _, m := range k.subsetsOf(within) {
		if !k.spendEffort(1) {
			break
		}
		if matches(m) {
			return m
		}
	}
	return 0
}

// bestMatch returns the smallest subset of the NUMA nodes in within for which matches is true, or 0 if there is none.
// Among sets of that size, the first wins. With the option prefer-closest-numa-nodes, the set whose nodes are closest to
// each other wins instead.
func (k *Kubelet) bestMatch(within mask, matches func(mask) bool) mask {
	best := k.narrowestMatch(within, matches)
	size := best.count()
	if !k.preferClosest || size < 2 {
		return best
	}
	for _, candidate := range k.subsetsOf(within) { // sorted by size
		if !k.spendEffort(1) || candidate.count() > size {
			break
		}
		if candidate.count() < size || !matches(candidate) {
			continue
		}
		if k.totalDistance(candidate) < k.totalDistance(best) {
			best = candidate
		}
	}
	return best
}

// totalDistance adds up the distances between all pairs of NUMA nodes in m. If one is not known, the simulation
// gives up.
func (k *Kubelet) totalDistance(m mask) (total int) {
	for from := range m.each {
		for to := range m.each {
			// from and to are indices in Nodes, but a node's distances are looked up by the ID of the other node.
			distances := k.machine.Nodes[from].Distances
			id := k.machine.Nodes[to].ID
			if id < 0 || id >= len(distances) {
				k.giveUp(doubtError{MachineUnknown, "the distances between NUMA nodes are not known"})
				return 0
			}
			total += distances[id]
		}
	}
	return total
}

// commonNodes returns the NUMA nodes that can occur in the hints of every resource. A merged hint is a subset of these.
func (k *Kubelet) commonNodes(all []hints) mask {
	common := k.allNodes()
	for _, h := range all {
		common &= h.within
	}
	return common
}

// mergeHints returns the NUMA affinity that the topology manager's policy picks from the hints of all resources,
// and whether the policy admits the pod.
//
// It picks the smallest set of NUMA nodes that all resources prefer, which under single-numa-node must be one node. If
// there is none, only best-effort admits the pod. Without any hints, all nodes count as preferred.
func (k *Kubelet) mergeHints(all []hints) (affinity, bool) {
	needsSingleNode := k.policy == singleNUMANode
	nodes := k.preferredNodes(all, needsSingleNode)
	switch {
	case needsSingleNode && nodes == k.allNodes(): // under this policy, the kubelet turns "all nodes" into "no affinity"
		return affinity{preferred: true}, true
	case nodes != 0:
		return affinity{nodes: nodes, preferred: true}, true
	case k.policy == bestEffort:
		return affinity{nodes: k.bestEffortAffinity(all)}, true
	}
	return affinity{}, false
}

// preferredNodes returns the smallest set of NUMA nodes that all resources prefer, or 0 if there is none. With
// needsSingleNode, only sets of one node qualify. Without any hints it returns all nodes, even with needsSingleNode.
func (k *Kubelet) preferredNodes(all []hints, needsSingleNode bool) mask {
	if len(all) == 0 {
		return k.allNodes()
	}
	return k.bestMatch(k.commonNodes(all), func(m mask) bool {
		if needsSingleNode && m.count() != 1 {
			return false
		}
		return isPreferredByAll(all, m)
	})
}

// bestEffortAffinity returns the NUMA nodes that the best-effort policy picks if no set is preferred by all resources.
//
// The candidates are the intersections of one topology hint from every resource. Resources that fit nowhere are ignored.
func (k *Kubelet) bestEffortAffinity(all []hints) mask {
	fitsNowhere := func(h hints) bool { return k.narrowestMatch(h.within, h.fitsOn) == 0 }
	all = slices.DeleteFunc(slices.Clone(all), fitsNowhere)
	if k.err != nil || len(all) == 0 {
		return k.allNodes()
	}
	common := k.commonNodes(all)
	candidates := make([]bool, 1<<common.count()) // a flag for each subset of common
	candidates[common.indexAmong(common)] = true  // before the first resource, the only candidate is all of common
	mostNodesNeeded := 0                          // by any one resource
	for _, h := range all {
		mostNodesNeeded = max(mostNodesNeeded, k.narrowestMatch(h.within, h.fitsOn).count())
		candidates = k.intersectWithHints(candidates, h, common)
	}
	isCandidate := func(m mask) bool { return candidates[m.indexAmong(common)] }

	// The policy picks the largest candidate that has at most mostNodesNeeded nodes.
	for size := mostNodesNeeded; size > 0; size-- {
		isCandidateOfSize := func(m mask) bool { return m.count() == size && isCandidate(m) }
		if best := k.bestMatch(common, isCandidateOfSize); best != 0 {
			return best
		}
	}
	// If all candidates are larger, it picks the smallest. If there is none, it picks all nodes.
	if smallest := k.bestMatch(common, isCandidate); smallest != 0 {
		return smallest
	}
	return k.allNodes()
}

// intersectWithHints does one step of merging topology hints. It intersects each candidate set of NUMA nodes with each
// set on which the resource of h fits, and returns the resulting sets.
//
// candidates and the result have one flag for each subset of common, which is true if the subset is included.
// [mask.indexAmong] numbers the subsets so that the AND of two indices is the index of their intersection.
func (k *Kubelet) intersectWithHints(candidates []bool, h hints, common mask) []bool {
	var hintIndices []int
	for _, nodes := range k.subsetsOf(h.within) {
		if k.spendEffort(1) && h.fitsOn(nodes) {
			hintIndices = append(hintIndices, nodes.indexAmong(common))
		}
	}
	effortPerCandidate := 1 + len(hintIndices)/cheapChecksPerStep
	intersections := make([]bool, len(candidates))
	for index, isCandidate := range candidates {
		if !isCandidate || !k.spendEffort(effortPerCandidate) {
			continue
		}
		for _, hintIndex := range hintIndices {
			intersections[index&hintIndex] = true
		}
	}
	return intersections
}
