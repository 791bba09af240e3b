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

// maxEffort bounds the hints that one answer examines, to about a second.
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
	for ; m != 0 && byNode != nil; m &= m - 1 {
		total += byNode[bits.TrailingZeros64(uint64(m))]
	}
	return total
}

// indexAmong returns a compact number for the part of m that lies inside within. The number has one bit for each NUMA
// node of within, so it can index a table of all subsets. The AND of two such numbers is the number of their
// intersection.
func (m mask) indexAmong(within mask) (index int) {
	for i := range within.each {
		index = index<<1 | int(m>>i&1)
	}
	return index
}

// hints are the topology hints for one resource: the sets of NUMA nodes that can provide it, and which of them are
// preferred. A kubelet lists all these sets; here they are predicates, so that a search can stop at the first match.
type hints struct {
	resource kubelet.ResourceName
	within   mask // the NUMA nodes whose subsets the kubelet tries
	possible func(mask) bool
	minimal  func(mask) bool // a possible set is preferred if it is as small as on an empty machine
	// shortfall explains why no single NUMA node has enough. It is nil if the resource is already assigned.
	shortfall func() string
}

// isPreferred reports whether the resource's manager prefers the set of NUMA nodes m: the resource fits there, and an
// empty machine would need a set of the same size.
func (h hints) isPreferred(m mask) bool { return h.minimal(m) && h.possible(m) }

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
	return hints{resource: resource, possible: never, minimal: never}
}

// affinity is the set of NUMA nodes that the topology manager has chosen, and whether that is a preferred one. If it is
// empty, each manager chooses for itself.
type affinity struct {
	nodes     mask
	preferred bool
}

// subsetsOf returns the non-empty subsets of some NUMA nodes, the smallest and then the lowest first. For more
// than MaxNUMANodes nodes, or on a machine that a mask cannot hold, it gives up the simulation and returns nil.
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

// narrowestMatch returns the first subset of within that matches, trying smaller sets first; 0 if none does or
// the effort is used up.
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

// bestMatch returns the smallest subset of within that matches; 0 if none does. Among sets of that
// size, prefer-closest-numa-nodes takes the one with the least distance, and otherwise the first wins.
func (k *Kubelet) bestMatch(within mask, matches func(mask) bool) mask {
	best := k.narrowestMatch(within, matches)
	if !k.preferClosest || best.count() < 2 {
		return best
	}
	for _, m := range k.subsetsOf(within) {
		if !k.spendEffort(1) || m.count() > best.count() {
			break
		}
		if m.count() == best.count() && matches(m) && k.totalDistance(m) < k.totalDistance(best) {
			best = m
		}
	}
	return best
}

// totalDistance adds up the distances between all pairs of NUMA nodes in m. If one is not known, the simulation
// gives up.
func (k *Kubelet) totalDistance(m mask) (total int) {
	for from := range m.each {
		for to := range m.each {
			distances := k.machine.Nodes[from].Distances
			id := k.machine.Nodes[to].ID
			if id < 0 || id >= len(distances) {
				k.giveUp(errors.New("the distances between NUMA nodes are not known"))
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
	single := k.policy == singleNUMANode
	nodes := k.allNodes()
	if len(all) > 0 {
		nodes = k.bestMatch(k.commonNodes(all), func(m mask) bool {
			if single && m.count() != 1 {
				return false
			}
			return isPreferredByAll(all, m)
		})
	}
	switch {
	case single && nodes == k.allNodes(): // the kubelet treats this as no affinity
		return affinity{preferred: true}, true
	case nodes != 0:
		return affinity{nodes: nodes, preferred: true}, true
	case k.policy == bestEffort:
		return affinity{nodes: k.bestEffortAffinity(all)}, true
	}
	return affinity{}, false
}

// bestEffortAffinity returns the NUMA nodes that the best-effort policy picks if no set is preferred by all resources.
// Resources that fit nowhere are ignored.
//
// Each candidate is the intersection of one hint from every resource. The policy picks the largest candidate that has
// no more nodes than the most demanding resource needs. If there is none, it picks the smallest candidate, and without
// any candidate it picks all nodes.
func (k *Kubelet) bestEffortAffinity(all []hints) mask {
	all = slices.DeleteFunc(slices.Clone(all), func(h hints) bool { return k.narrowestMatch(h.within, h.possible) == 0 })
	if k.err != nil || len(all) == 0 {
		return k.allNodes()
	}
	common := k.commonNodes(all)
	reached := make([]bool, 1<<common.count()) // the intersections for the resources so far, by indexAmong
	width := 0                                 // how many nodes the most demanding resource needs
	reached[common.indexAmong(common)] = true  // before the first resource, the only candidate is all of common
	for _, h := range all {
		width = max(width, k.narrowestMatch(h.within, h.possible).count())
		reached = k.intersectWithHints(reached, h, common)
	}
	isReached := func(m mask) bool { return reached[m.indexAmong(common)] }
	for ; width > 0; width-- {
		if m := k.bestMatch(common, func(m mask) bool { return m.count() == width && isReached(m) }); m != 0 {
			return m
		}
	}
	if m := k.bestMatch(common, isReached); m != 0 {
		return m
	}
	return k.allNodes()
}

// intersectWithHints does one step of merging topology hints. It intersects each set of NUMA nodes in reached with each
// set on which the resource of h fits, and returns the resulting sets.
//
// All these sets are subsets of common. reached and the result are tables with one flag for each subset, which is true
// if the subset is included. [mask.indexAmong] numbers the subsets so that the AND of two indices is the index of their
// intersection.
func (k *Kubelet) intersectWithHints(reached []bool, h hints, common mask) []bool {
	var possible []int
	for _, m := range k.subsetsOf(h.within) {
		if k.spendEffort(1) && h.possible(m) {
			possible = append(possible, m.indexAmong(common))
		}
	}
	next := make([]bool, len(reached))
	for index, ok := range reached {
		if ok && k.spendEffort(1+len(possible)/cheapChecksPerStep) {
			for _, other := range possible {
				next[index&other] = true
			}
		}
	}
	return next
}
