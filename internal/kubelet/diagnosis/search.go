package diagnosis

import (
	"context"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
)

// search looks for the changes that explain one checksum.
type search struct {
	ctx   context.Context
	doc   *document // what the checksum covers
	text  *sumsearch.Text
	file  *jsontree.Tree // the file itself
	hints Hints
	deep  bool

	tried uint64 // the number of plausible candidates that were tested
	all   uint64 // the number of other candidates, such as arbitrary bytes
	// Both list changes that make the checksum match. Those in found have a plausible original. Those in odd have
	// an original that no kubelet is known to write.
	found, odd [][]change

	places []place
	values map[*Kind][]string // the values in the document, by kind
	buffer []sumsearch.Edit
}

// place is a name or a value in the document that may have been changed.
type place struct {
	*node
	kind   *Kind
	isName bool
	// plain is set if the value appears literally in the text, at [from:to].
	plain    bool
	from, to int
}

func (p *place) currentValue() string {
	if p.isName {
		return p.Name
	}
	return p.Value
}

// rules are the kinds of change that the search tries. They run in order until one explains the checksum. Rules
// with few candidates come first, because a match among few is less likely to be chance.
//
// NOTE: a new kind of damage gets a rule here. If it concerns a single value, add a row in kind.go instead.
var rules = []func(*search){
	(*search).trySuspicious,
	(*search).tryNullAndEmpty,
	(*search).tryWithoutEntries,
	(*search).tryMissingPods,
	(*search).cpuSums,
	(*search).memorySums,
	(*search).tryCharacters,
	(*search).tryCommonValues,
	(*search).trySwaps,
	(*search).cpusMoved,
	(*search).memoryMoved,
	(*search).otherCPUs,
	(*search).tryCommonAmounts,
}

// prepare fills s.places with the names and values that the search may change. It also collects some distinct values
// of each kind in s.values, as candidates for other places of that kind.
func (s *search) prepare() {
	type valueOf struct {
		kind *Kind
		now  string
	}
	s.values = map[*Kind][]string{}
	seen := map[valueOf]bool{}
	add := func(p place) {
		s.places = append(s.places, p)
		const most = 500
		if v := (valueOf{p.kind, p.currentValue()}); !seen[v] && len(s.values[p.kind]) < most && p.kind != blob {
			seen[v] = true
			s.values[p.kind] = append(s.values[p.kind], v.now)
		}
	}
	quotes := 1 // the width of a quotation mark, which a dump does not have
	if s.doc.isDump {
		quotes = 0
	}
	for _, n := range s.doc.Nodes {
		name, value := kindsOf(n)
		if name != nil {
			add(place{node: n, kind: name, isName: true, plain: true, from: n.Start + quotes, to: n.NameEnd - quotes})
		}
		if value != nil && n.Whole {
			p := place{node: n, kind: value, plain: s.doc.isVerbatim(n)}
			if p.plain {
				p.from, p.to = n.From, n.To
				if n.Kind == '"' {
					p.from, p.to = n.From+quotes, n.To-quotes
				}
			}
			add(p)
		}
	}
}

func (s *search) stopped() bool { return s.ctx.Err() != nil }

// eachPlace calls f for each place of the given kinds, or for every place if no kind is given.
func (s *search) eachPlace(f func(p *place), kinds ...*Kind) {
	for i := range s.places {
		if s.stopped() {
			return
		}
		if p := &s.places[i]; len(kinds) == 0 || slices.Contains(kinds, p.kind) {
			f(p)
		}
	}
}

// try records the changes as a match if undoing all of them gives the stored checksum.
func (s *search) try(changes ...change) {
	s.tried++
	var ok bool
	s.buffer, ok = s.doc.undoEdits(s.buffer[:0], changes...)
	if ok && s.text.Fits(s.buffer...) {
		const likely = true // a kubelet can have written the original
		s.recordMatch(likely, changes...)
	}
}

// tryWith returns a function that tries one change together with others. The others must come earlier in the text,
// so that their part of the checksum is computed only once.
func (s *search) tryWith(others ...change) func(change) {
	edits, ok := s.doc.undoEdits(nil, others...)
	if !ok {
		return func(change) {}
	}
	beginning := s.text.With(edits...)
	return func(c change) {
		s.tried++
		var ok bool
		s.buffer, ok = s.doc.appendUndoEdits(s.buffer[:0], c)
		if ok && beginning.Fits(s.buffer...) {
			const likely = true // a kubelet can have written the original
			s.recordMatch(likely, append(slices.Clip(others), c)...)
		}
	}
}

// recordMatch records changes that make the checksum match. likely says whether a kubelet can have written the
// original. Matches beyond a limit are dropped.
func (s *search) recordMatch(likely bool, changes ...change) {
	const enough = 50
	list := &s.odd
	if likely {
		list = &s.found
	}
	if len(*list) < enough {
		*list = append(*list, slices.Clone(changes))
	}
}

// tryOldValue tests whether old is the original name or value at p, and records it if so. The current value is skipped
// only if it stands literally in the hashed text (p.plain). Otherwise, as for a quantity, the same value can have
// several hashed forms.
func (s *search) tryOldValue(p *place, old string) {
	if p.plain && old == p.currentValue() { // an amount has several forms
		return
	}
	s.tried++
	if s.matchesWith(p, old) {
		s.recordOldValue(p, old)
	}
}

// matchesWith reports whether the checksum matches with old as the name or value at p.
func (s *search) matchesWith(p *place, old string) bool {
	if p.isName {
		var ok bool
		s.buffer, ok = s.doc.rename(s.buffer[:0], p.node, old)
		return ok && s.text.Fits(s.buffer...)
	}
	isLiteral := p.plain && (s.doc.isDump || p.Kind != '"' || fastsum.IsPlain(old))
	if isLiteral {
		return s.text.Replace(p.from, p.to, old)
	}
	text, ok := s.doc.spell(p.node, old)
	return ok && s.text.Replace(p.From, p.To, text)
}

// recordOldValue records that the checksum matches with old as the name or value at p.
func (s *search) recordOldValue(p *place, old string) {
	c := change{what: value, at: p.node, old: old}
	if p.isName {
		c.what = name
	}
	s.recordMatch(p.kind.fits(old), c)
}

// groupBySchema returns the nodes for which ask is true, grouped by their path without map keys and list indexes.
func (s *search) groupBySchema(ask func(*node) bool) (list [][]*node) {
	number := map[string]int{}
	for _, n := range s.doc.Nodes {
		if n.Up == nil || isBase64Group(n) || !ask(n) {
			continue
		}
		schema := schemaOf(n)
		i, ok := number[schema]
		if !ok {
			i = len(list)
			number[schema] = i
			list = append(list, nil)
		}
		list[i] = append(list[i], n)
	}
	return list
}

// schemaOf is the path of a place without the names of entries.
func schemaOf(n *node) string {
	switch {
	case n.Up == nil:
		return n.Name
	case n.Key, n.Element:
		return schemaOf(n.Up) + ".*"
	}
	return schemaOf(n.Up) + "." + n.Name
}
