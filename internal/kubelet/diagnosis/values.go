package diagnosis

import (
	"strings"
)

// tryAllValues tries every candidate for the original of one place.
func (s *search) tryAllValues(p *place) {
	s.oneCharacter(p)
	s.tryMovedNames(p)
	s.tryCommonValuesAt(p)
	s.tryUsualValues(p)
}

func (s *search) tryUsualValues(p *place) {
	if p.kind.usual != nil {
		p.kind.usual(p.currentValue(), func(old string) { s.tryOldValue(p, old) })
	}
}

// trySuspicious searches only the values that no kubelet can have written, and the policy name. A policy has few
// possible values and is often edited.
func (s *search) trySuspicious() {
	const most = 40
	n := 0
	s.eachPlace(func(p *place) {
		switch {
		case p.kind == policy:
			s.tryCommonValuesAt(p)
		case !p.kind.free && n < most && !p.kind.fits(p.currentValue()):
			n++
			s.tryAllValues(p)
		}
	})
}

// tryNullAndEmpty tries null, [] and {} in place of each other. It tries each value alone, all values of the same
// field together, and all values in the file together.
func (s *search) tryNullAndEmpty() {
	for _, old := range jsonNothing {
		var all []change
		for _, list := range s.groupBySchema(func(n *node) bool { return isNullOrEmpty(n) && n.Value != old }) {
			var ofField []change
			for _, n := range list {
				c := change{what: asJSON, at: n, old: old}
				s.try(c)
				if s.stopped() {
					return
				}
				ofField = append(ofField, c)
			}
			all = append(all, ofField...)
			if len(ofField) > 1 {
				s.try(ofField...)
			}
		}
		if len(all) > 1 {
			s.try(all...)
		}
	}
}

// tryWithoutEntries tests whether entries were added, by removing each entry and each run of consecutive entries.
func (s *search) tryWithoutEntries() {
	const longest = 64
	for _, up := range s.doc.Nodes {
		for i, first := range up.Parts {
			isField := !first.Key && !first.Element
			if s.stopped() || isField || isBase64Group(first) {
				break
			}
			for _, last := range up.Parts[i:min(i+longest, len(up.Parts))] {
				s.tried++
				if s.text.Without(span(first, last)) {
					var list []change
					for _, n := range up.Parts[i : last.Index+1] {
						list = append(list, change{what: added, at: n})
					}
					const likely = true // a kubelet can have written the original
					s.recordMatch(likely, list...)
				}
			}
		}
	}
}

// tryCommonValues tries at each place the usual values of its kind, the values of other places, and upper and lower
// case. It also tries other lists of NUMA nodes.
func (s *search) tryCommonValues() {
	s.eachPlace(s.tryCommonValuesAt)
	s.eachPlace(s.tryUsualValues, count, numa)
	for _, n := range s.doc.Nodes {
		if n.Name != "cells" && n.Name != "numaAffinity" {
			continue
		}
		// Lists of NUMA nodes are short, so try every subset of the nodes 0 to 7.
		for set := 1; set < 1<<8 && !s.stopped(); set++ {
			var list []string
			for i := range 8 {
				if set>>i&1 == 1 {
					list = append(list, digits[i:i+1])
				}
			}
			s.try(change{what: asJSON, at: n, old: "[" + strings.Join(list, ",") + "]"})
		}
	}
}

func (s *search) tryCommonValuesAt(p *place) {
	for _, list := range [][]string{p.kind.words, s.values[p.kind], s.hints.of(p.kind)} {
		for _, old := range list {
			s.tryOldValue(p, old)
		}
	}
	for _, old := range []string{strings.ToLower(p.currentValue()), strings.ToUpper(p.currentValue()), strings.TrimSpace(p.currentValue())} {
		s.tryOldValue(p, old)
	}
}

// tryCommonAmounts tries round amounts of memory, and typing mistakes, as the original of each amount. If none fits,
// it goes on to the slow tryMultiples, but only in a deep search or in a file with few amounts.
func (s *search) tryCommonAmounts() {
	n := 0
	s.eachPlace(func(p *place) {
		s.tryUsualValues(p)
		n++
	}, amount)
	if few := 60; (s.deep || n <= few) && len(s.found) == 0 {
		s.tryMultiples()
	}
}

// trySwaps tests whether two values of the same field, or two map keys, were swapped. A value can be the whole entry
// of a pod. It gives up when there are too many pairs.
func (s *search) trySwaps() {
	const most = 4_000_000 // pairs
	left := most
	for _, list := range s.groupBySchema(func(n *node) bool { return !isNullOrEmpty(n) }) {
		left -= len(list) * len(list) / 2
		if left < 0 {
			return
		}
		for i, x := range list {
			for _, y := range list[i+1:] {
				s.trySwap(x, y)
			}
			if s.stopped() {
				return
			}
		}
	}
}

func (s *search) trySwap(x, y *node) {
	if x.To <= y.From && x.Raw != y.Raw {
		s.try(change{what: swapped, at: x, with: y})
	}
	if x.Key && !s.doc.isDump && x.To <= y.Start && x.Name != y.Name { // a dump sorts its keys
		s.try(change{what: swappedNames, at: x, with: y})
	}
}
