package diagnosis

import (
	"strings"
)

// everything tries all that can have stood in one place.
func (s *search) everything(p *place) {
	s.oneCharacter(p)
	s.moved(p)
	s.usualFor(p)
	if p.kind.usual != nil {
		p.kind.usual(p.now(), func(old string) { s.was(p, old) })
	}
}

// suspicious looks alone at what no kubelet can have written, and at policies,
// which are few and often changed.
func (s *search) suspicious() {
	const most = 40
	n := 0
	s.each(func(p *place) {
		switch {
		case p.kind == policy:
			s.usualFor(p)
		case !p.kind.free && n < most && !p.kind.fits(p.now()):
			n++
			s.everything(p)
		}
	})
}

// nothing tries null, [] and {} in place of each other: one, all of a sort, all.
func (s *search) nothing() {
	for _, old := range jsonNothing {
		var all []change
		for _, list := range s.sorts(func(n *node) bool { return isNothing(n) && n.Value != old }) {
			var sort []change
			for _, n := range list {
				c := change{what: asJSON, at: n, old: old}
				s.try(c)
				if s.stopped() {
					return
				}
				sort = append(sort, c)
			}
			all = append(all, sort...)
			if len(sort) > 1 {
				s.try(sort...)
			}
		}
		if len(all) > 1 {
			s.try(all...)
		}
	}
}

// added tries the document without one entry, and without several in a row.
func (s *search) added() {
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
					s.take(true, list...)
				}
			}
		}
	}
}

// usual tries in each place the words of its kind, what other places have, and
// other letters.
func (s *search) usual() {
	s.each(s.usualFor)
	s.each(func(p *place) { p.kind.usual(p.now(), func(old string) { s.was(p, old) }) }, count, numa)
	for _, n := range s.doc.Nodes { // lists of NUMA nodes are short
		for set := 1; set < 1<<8 && !s.stopped() && (n.Name == "cells" || n.Name == "numaAffinity"); set++ {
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

func (s *search) usualFor(p *place) {
	for _, list := range [][]string{p.kind.words, s.values[p.kind], s.hints.of(p.kind)} {
		for _, old := range list {
			s.was(p, old)
		}
	}
	for _, old := range []string{strings.ToLower(p.now()), strings.ToUpper(p.now()), strings.TrimSpace(p.now())} {
		s.was(p, old)
	}
}

// amounts tries those that people ask for, and what a slip makes of one.
func (s *search) amounts() {
	n := 0
	s.each(func(p *place) {
		p.kind.usual(p.now(), func(old string) { s.was(p, old) })
		n++
	}, amount)
	if few := 60; (s.deep || n <= few) && len(s.found) == 0 {
		s.multiples()
	}
}

// exchanged tries each two values of a sort in each other's place, be it all that
// two pods hold, and each two names.
func (s *search) exchanged() {
	const most = 4_000_000 // pairs
	left := most
	for _, list := range s.sorts(func(n *node) bool { return !isNothing(n) }) {
		left -= len(list) * len(list) / 2
		if left < 0 {
			return
		}
		for i, x := range list {
			for _, y := range list[i+1:] {
				s.exchange(x, y)
			}
			if s.stopped() {
				return
			}
		}
	}
}

func (s *search) exchange(x, y *node) {
	if x.To <= y.From && x.Raw != y.Raw {
		s.try(change{what: swapped, at: x, with: y})
	}
	if x.Key && !s.doc.isDump && x.To <= y.Start && x.Name != y.Name { // a dump has them in order
		s.try(change{what: swappedNames, at: x, with: y})
	}
}
