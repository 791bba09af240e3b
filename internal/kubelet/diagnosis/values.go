package diagnosis

import (
	"strings"
)

// tryAllValues tries every candidate for the original of one place.
func (s *search) tryAllValues(p *place) {
	s.tryCharacterEdits(p)
	s.tryMovedNames(p)
	s.tryCommonValuesAt(p)
	s.trySuggestedValues(p)
}

// trySuggestedValues tries the originals that p's kind of value suggests, such as small numbers or round amounts of memory.
func (s *search) trySuggestedValues(p *place) {
	if p.kind.suggest != nil {
		p.kind.suggest(p.currentValue(), func(old string) { s.tryOldValue(p, old) })
	}
}

// trySuspicious searches only the values that no kubelet can have written, and the policy name. A policy has few
// possible values and is often edited.
func (s *search) trySuspicious() {
	const maxPlaces = 40
	searched := 0
	s.eachPlace(func(p *place) {
		switch {
		case p.kind == policyKind:
			s.tryCommonValuesAt(p)
		case !p.kind.isFreeText && searched < maxPlaces && !p.kind.isPlausible(p.currentValue()):
			searched++
			s.tryAllValues(p)
		}
	})
}

// tryNullAndEmpty tests whether null, [] and {} were replaced by each other. They mean the same, but a nil list or map
// has another checksum than an empty one. A tool that rewrites the JSON may change many of them at once. The search
// therefore tries each value alone, then all values of the same field together, and then all values in the file
// together.
func (s *search) tryNullAndEmpty() {
	for _, old := range emptyInJSON {
		var all []change
		for _, list := range s.groupBySchema(func(n *node) bool { return isNullOrEmpty(n) && n.Value != old }) {
			var ofField []change
			for _, n := range list {
				c := change{what: changedJSON, at: n, old: old}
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

// tryWithoutEntries tests whether entries were added, by removing each entry and each run of up to maxRun consecutive
// entries. An entry is a member of a map or an element of a list.
func (s *search) tryWithoutEntries() {
	const maxRun = 64
	for _, parent := range s.doc.Nodes {
		// The parts of one parent are all of the same sort, so the first one shows whether they are entries.
		if len(parent.Parts) == 0 || isField(parent.Parts[0]) || isBase64Group(parent.Parts[0]) {
			continue
		}
		for i, first := range parent.Parts {
			if s.stopped() {
				return
			}
			for _, last := range parent.Parts[i:min(i+maxRun, len(parent.Parts))] {
				s.tried++
				if s.text.FitsWithout(removalRange(first, last)) {
					s.recordAddedEntries(parent.Parts[i : last.Index+1])
				}
			}
		}
	}
}

// recordAddedEntries records that the checksum matches once all of the entries are removed.
func (s *search) recordAddedEntries(entries []*node) {
	var changes []change
	for _, entry := range entries {
		changes = append(changes, change{what: addedEntry, at: entry})
	}
	s.recordPlausible(changes...)
}

// tryCommonValues tests whether a whole name or value was replaced. At each place, it tries the well-known values of its kind
// and those found elsewhere. It also tries small numbers for counts and NUMA IDs, and other lists of NUMA nodes.
func (s *search) tryCommonValues() {
	s.eachPlace(s.tryCommonValuesAt)
	s.eachPlace(s.trySuggestedValues, countKind, numaKind) // the suggestions for amounts of memory are left to tryCommonAmounts
	for _, n := range s.doc.Nodes {
		if n.Name == "cells" || n.Name == "numaAffinity" { // the memory manager's two lists of NUMA nodes
			s.tryNUMALists(n)
		}
	}
}

// tryNUMALists tries every subset of the NUMA nodes 0 to 7, except the empty one, as the original of the list n.
func (s *search) tryNUMALists(n *node) {
	const nodeCount = 8
	for mask := 1; mask < 1<<nodeCount && !s.stopped(); mask++ {
		var ids []string
		for id := range nodeCount {
			if mask&(1<<id) != 0 {
				ids = append(ids, digits[id:id+1])
			}
		}
		s.try(change{what: changedJSON, at: n, old: "[" + strings.Join(ids, ",") + "]"})
	}
}

// tryCommonValuesAt tries likely originals for p: the well-known values of its kind, the values of that kind elsewhere
// in the file or in the hints, and the current value in another letter case or without surrounding spaces.
func (s *search) tryCommonValuesAt(p *place) {
	current := p.currentValue()
	respelled := []string{strings.ToLower(current), strings.ToUpper(current), strings.TrimSpace(current)}
	for _, candidates := range [][]string{p.kind.knownValues, s.values[p.kind], s.hints.of(p.kind), respelled} {
		for _, old := range candidates {
			s.tryOldValue(p, old)
		}
	}
}

// tryCommonAmounts tries round amounts of memory, and typing mistakes, as the original of each amount. If none fits,
// it goes on to the slow tryMultiples, but only in a file with few amounts.
func (s *search) tryCommonAmounts() {
	const fewAmounts = 60
	amountCount := 0
	s.eachPlace(func(p *place) {
		s.trySuggestedValues(p)
		amountCount++
	}, bytesKind)
	if len(s.plausible) == 0 && amountCount <= fewAmounts {
		s.tryMultiples()
	}
}

// trySwaps tests whether two values of the same field, or two map keys, were swapped. A value can be the whole entry
// of a pod. It gives up when there are too many pairs.
func (s *search) trySwaps() {
	pairsLeft := 4_000_000
	for _, list := range s.groupBySchema(func(n *node) bool { return !isNullOrEmpty(n) }) {
		pairsLeft -= len(list) * len(list) / 2
		if pairsLeft < 0 {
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

// trySwap tests whether the values of two nodes were swapped, and whether their map keys were. It does nothing unless
// first comes before second in the text.
func (s *search) trySwap(first, second *node) {
	if first.To > second.From {
		return
	}
	if first.Raw != second.Raw {
		s.try(change{what: swappedValues, at: first, swappedWith: second})
	}
	// A dump prints a map sorted by key, so swapped keys look like swapped values there.
	keysCanSwap := first.Key && !s.doc.isDump
	if keysCanSwap && first.Name != second.Name {
		s.try(change{what: swappedNames, at: first, swappedWith: second})
	}
}
