package admission

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// MaxNUMANodes is the largest machine for which hints are computed: there is one for each
// subset of its NUMA nodes.
const MaxNUMANodes = 16

// maxEffort bounds the hints that one answer examines, to about a second.
const maxEffort = 1 << 25

var (
	errTooManyNodes = fmt.Errorf("admission is not simulated for more than %d NUMA nodes", MaxNUMANodes)
	errTooManyHints = errors.New("there are too many combinations of NUMA nodes to simulate admission")
)

// mask is a set of NUMA nodes, by their index in the machine.
type mask uint32

func (m mask) count() int           { return bits.OnesCount32(uint32(m)) }
func (m mask) contains(o mask) bool { return m&o == o }

// each yields the indices in ascending order.
func (m mask) each(yield func(int) bool) {
	for ; m != 0 && yield(bits.TrailingZeros32(uint32(m))); m &= m - 1 {
	}
}

// sum adds up the values in byNode of the NUMA nodes in m; 0 if byNode is nil.
func (m mask) sum(byNode []int64) (total int64) {
	for ; m != 0 && byNode != nil; m &= m - 1 {
		total += byNode[bits.TrailingZeros32(uint32(m))]
	}
	return total
}

// hints are the sets of NUMA nodes that can provide one resource. A kubelet lists them and
// merges the product of the lists; predicates let the search stop at the first match.
type hints struct {
	resource kubelet.ResourceName
	possible func(mask) bool
	minimal  func(mask) bool // a possible set is preferred if it is as small as on an empty machine
}

func (h hints) isPreferred(m mask) bool { return h.minimal(m) && h.possible(m) }

// noHints returns hints that no set of NUMA nodes satisfies, so that the resource cannot be aligned.
func noHints(resource kubelet.ResourceName) hints {
	never := func(mask) bool { return false }
	return hints{resource, never, never}
}

// affinity is the topology manager's choice. Without nodes, each manager chooses for itself.
type affinity struct {
	nodes     mask
	preferred bool
}

// allMasks returns all sets of NUMA nodes, the smallest and then the lowest first.
func (k *Kubelet) allMasks() []mask {
	if len(k.machine.Nodes) > MaxNUMANodes {
		k.giveUp(errTooManyNodes)
		return nil
	}
	if k.masksBySize == nil {
		bySize := make([][]mask, len(k.machine.Nodes)+1)
		for m := mask(1); m <= k.allNodes(); m++ {
			bySize[m.count()] = append(bySize[m.count()], m)
		}
		k.masksBySize = slices.Concat(bySize...)
	}
	return k.masksBySize
}

func (k *Kubelet) allNodes() mask { return 1<<len(k.machine.Nodes) - 1 }

// spendEffort counts steps against maxEffort, and reports whether the simulation may go on.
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

// narrowestMatch returns the first set of NUMA nodes that matches, trying smaller sets first; 0 if none does or
// the effort is used up.
func (k *Kubelet) narrowestMatch(matches func(mask) bool) mask {
	for _, m := range k.allMasks() {
		if !k.spendEffort(1) {
			break
		}
		if matches(m) {
			return m
		}
	}
	return 0
}

// bestMatch is like narrowestMatch, but obeys prefer-closest-numa-nodes.
func (k *Kubelet) bestMatch(matches func(mask) bool) mask {
	best := k.narrowestMatch(matches)
	if !k.preferClosest || best.count() < 2 {
		return best
	}
	k.narrowestMatch(func(m mask) bool {
		if m.count() == best.count() && matches(m) && k.totalDistance(m) < k.totalDistance(best) {
			best = m
		}
		return m.count() > best.count()
	})
	return best
}

// totalDistance adds up the distances between all pairs of NUMA nodes in m. If one is not known, the simulation
// gives up.
func (k *Kubelet) totalDistance(m mask) (total int) {
	for from := range m.each {
		for to := range m.each {
			distances, id := k.machine.Nodes[from].Distances, k.machine.Nodes[to].ID
			if id < 0 || id >= len(distances) {
				k.giveUp(errors.New("the distances between NUMA nodes are not known"))
				return 0
			}
			total += distances[id]
		}
	}
	return total
}

// mergeHints returns the NUMA affinity that the topology manager's policy picks from the hints of all resources,
// and whether the policy admits the pod.
func (k *Kubelet) mergeHints(all []hints) (affinity, bool) {
	single := k.policy == singleNUMANode
	nodes := k.allNodes()
	if len(all) > 0 {
		nodes = k.bestMatch(func(m mask) bool {
			return (!single || m.count() == 1) && !slices.ContainsFunc(all, func(h hints) bool { return !h.isPreferred(m) })
		})
	}
	switch {
	case single && nodes == k.allNodes():
		return affinity{preferred: true}, true
	case nodes != 0:
		return affinity{nodes, true}, true
	case k.policy == bestEffort:
		return affinity{nodes: k.bestEffortAffinity(all)}, true
	}
	return affinity{}, false
}

// bestEffortAffinity is what best-effort takes if the resources share no preferred set: an
// intersection of one hint of each, as close as possible to the size that the widest needs.
func (k *Kubelet) bestEffortAffinity(all []hints) mask {
	if k.err != nil {
		return 0
	}
	reached, width := make([]bool, k.allNodes()+1), 0
	reached[k.allNodes()] = true
	for _, h := range all {
		possible := slices.DeleteFunc(slices.Clone(k.allMasks()), func(m mask) bool { return !h.possible(m) })
		if !k.spendEffort(len(reached)) || len(possible) == 0 {
			continue
		}
		width = max(width, possible[0].count())
		next := make([]bool, len(reached))
		for m, ok := range reached {
			if ok && k.spendEffort(1+len(possible)/16) { // far cheaper than to examine a hint
				for _, other := range possible {
					next[mask(m)&other] = true
				}
			}
		}
		reached = next
	}
	for ; width > 0; width-- {
		if m := k.bestMatch(func(m mask) bool { return reached[m] && m.count() == width }); m != 0 {
			return m
		}
	}
	return cmp.Or(k.bestMatch(func(m mask) bool { return reached[m] }), k.allNodes())
}
