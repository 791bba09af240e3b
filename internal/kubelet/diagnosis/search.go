package diagnosis

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
)

// search looks for the changes that explain one checksum.
type search struct {
	*budget
	doc   *document       // the text that the checksum covers, with the position of each value
	text  *sumsearch.Text // the same text, prepared for testing edits against the stored checksum
	file  *jsontree.Tree  // the file itself
	hints Hints

	tried            uint64 // the number of plausible candidates that were tested
	triedImplausible uint64 // the number of other candidates, such as arbitrary bytes
	// Both list changes that make the checksum match. An implausible change has an original that no kubelet is
	// known to write.
	plausible, implausible [][]change

	places     []place
	values     map[*Kind][]string // the values in the document, by kind
	editBuffer []sumsearch.Edit   // reused for each candidate, to avoid allocations
}

// place is a name or a value in the document that may have been changed.
type place struct {
	*node
	kind   *Kind
	isName bool // the place is the node's name, and not its value
	// isVerbatim is set if the value appears literally in the text, at [contentFrom:contentTo]. That range excludes quotes.
	isVerbatim             bool
	contentFrom, contentTo int
}

// currentValue returns the name or value that the damaged file has at p.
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
	(*search).tryCPUBalance,
	(*search).tryMemoryBalance,
	(*search).tryCharacters,
	(*search).tryCommonValues,
	(*search).trySwaps,
	(*search).tryMovedCPUs,
	(*search).tryResizedBlocks,
	(*search).tryOtherCPUs,
	(*search).tryCommonAmounts,
}

// prepare fills s.places with the names and values that the search may change. It also collects some distinct values
// of each kind in s.values, as candidates for other places of that kind.
func (s *search) prepare() {
	for _, n := range s.doc.Nodes {
		ofName, ofValue := kindsOf(n)
		if ofName != nil {
			s.places = append(s.places, namePlace(s.doc, n, ofName))
		}
		if ofValue != nil && n.Whole { // a value that is cut off is skipped
			s.places = append(s.places, valuePlace(s.doc, n, ofValue))
		}
	}
	s.values = distinctValues(s.places)
}

// namePlace returns the place for the name of n. A name has quotes in JSON, but not in a dump.
func namePlace(d *document, n *node, kind *Kind) place {
	if d.isDump {
		return place{node: n, kind: kind, isName: true, isVerbatim: true, contentFrom: n.Start, contentTo: n.NameEnd}
	}
	return place{node: n, kind: kind, isName: true, isVerbatim: true, contentFrom: n.Start + 1, contentTo: n.NameEnd - 1}
}

// valuePlace returns the place for the value of n. Only a verbatim value gets a content range.
func valuePlace(d *document, n *node, kind *Kind) place {
	if !d.isVerbatim(n) {
		return place{node: n, kind: kind}
	}
	if hasQuotes := !d.isDump && n.Kind == '"'; hasQuotes {
		return place{node: n, kind: kind, isVerbatim: true, contentFrom: n.From + 1, contentTo: n.To - 1}
	}
	return place{node: n, kind: kind, isVerbatim: true, contentFrom: n.From, contentTo: n.To}
}

// distinctValues returns, for each kind, a limited number of the distinct names and values at the places. It skips
// binary data.
func distinctValues(places []place) map[*Kind][]string {
	const maxPerKind = 500
	values := map[*Kind][]string{}
	for _, p := range places {
		known := values[p.kind]
		if p.kind != base64Kind && len(known) < maxPerKind && !slices.Contains(known, p.currentValue()) {
			values[p.kind] = append(known, p.currentValue())
		}
	}
	return values
}

// spendOnEdits charges for building and testing the edits in s.editBuffer.
func (s *search) spendOnEdits() {
	s.spend(len(s.editBuffer), workPerEdit)
	for _, edit := range s.editBuffer {
		s.spend(len(edit.New), workPerByte)
	}
	s.spendOnDumps()
}

// spendOnDumps charges for the candidates that the document has printed since the last call.
func (s *search) spendOnDumps() {
	s.spend(1, s.doc.work)
	s.doc.work = 0
}

// eachPlace calls f for each name and value of the given kinds, or for all of them if no kind is given. It ends early if
// the search is stopped.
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
	s.editBuffer, ok = s.doc.undoEdits(s.editBuffer[:0], changes...)
	s.spendOnEdits()
	if ok && s.text.Fits(s.editBuffer...) {
		s.recordPlausible(changes...)
	}
}

// tryWith returns a function that tests whether undoing one more change, together with the fixed changes in others, gives
// the stored checksum. The function records each match. It is faster than try if its change comes later in the text than
// the others, because their part of the checksum is computed only once.
func (s *search) tryWith(others ...change) func(change) {
	edits, ok := s.doc.undoEdits(nil, others...)
	if !ok {
		return func(change) {} // the others cannot be undone, so nothing can match
	}
	s.spend(len(edits), workPerDecodedValue)
	beginning := s.text.With(edits...)
	return func(c change) {
		if c.at.From < edits[len(edits)-1].To {
			s.try(append(slices.Clip(others), c)...)
			return
		}
		s.tried++
		var ok bool
		s.editBuffer, ok = s.doc.appendUndoEdits(s.editBuffer[:0], c)
		s.spendOnEdits()
		if ok && beginning.Fits(s.editBuffer...) {
			s.recordPlausible(append(slices.Clip(others), c)...)
		}
	}
}

// recordMatch records changes that make the checksum match once they are undone. isPlausible says whether a kubelet can
// have written the original. Matches beyond a limit are dropped.
func (s *search) recordMatch(isPlausible bool, changes ...change) {
	const maxMatches = 50
	list := &s.implausible
	if isPlausible {
		list = &s.plausible
	}
	if len(*list) < maxMatches {
		*list = append(*list, slices.Clone(changes))
	}
}

// recordPlausible records changes that make the checksum match once they are undone, and whose original a kubelet can
// have written.
func (s *search) recordPlausible(changes ...change) {
	const isPlausible = true
	s.recordMatch(isPlausible, changes...)
}

// tryOldValue tests whether old is the original name or value at p, and records a match if so.
func (s *search) tryOldValue(p *place, old string) {
	// Skip the value that the file has now, because the checksum is known not to match with it. Only a verbatim value is
	// sure to be that value. Others are normalized: if the file has the quantity "1000m", currentValue is "1". The two
	// have different checksums, so "1" may be the original.
	if p.isVerbatim && old == p.currentValue() {
		return
	}
	s.tried++
	s.spend(1, workPerCandidate+len(old)*workPerByte)
	if s.matchesWith(p, old) {
		s.recordOldValue(p, old)
	}
}

// matchesWith reports whether the checksum matches with old as the name or value at p.
func (s *search) matchesWith(p *place, old string) bool {
	if p.isName {
		var ok bool
		s.editBuffer, ok = s.doc.rename(s.editBuffer[:0], p.node, old)
		s.spendOnEdits()
		return ok && s.text.Fits(s.editBuffer...)
	}
	needsEscapes := !s.doc.isDump && p.Kind == '"' && !fastsum.IsPlain(old)
	if p.isVerbatim && !needsEscapes { // old would be hashed as it is
		return s.text.FitsWith(p.contentFrom, p.contentTo, old)
	}
	text, ok := s.doc.spell(p.node, old)
	s.spend(len(text), workPerByte)
	s.spendOnDumps()
	return ok && s.text.FitsWith(p.From, p.To, text)
}

// recordOldValue records that the checksum matches with old as the name or value at p.
func (s *search) recordOldValue(p *place, old string) {
	c := change{what: changedValue, at: p.node, old: old}
	if p.isName {
		c.what = changedName
	}
	s.recordMatch(p.kind.isPlausible(old), c)
}

// groupBySchema returns the nodes that include accepts, in one group for each field of the file. For example, the
// cpusets of all containers form one group. The root and the pieces of a base64 string are left out, because they are
// not the value of a field or an entry in the file.
func (s *search) groupBySchema(include func(*node) bool) (list [][]*node) {
	groupIndex := map[string]int{}
	for _, n := range s.doc.Nodes {
		if n.Up == nil || isBase64Group(n) || !include(n) {
			continue
		}
		schema := schemaOf(n)
		i, ok := groupIndex[schema]
		if !ok {
			i = len(list)
			groupIndex[schema] = i
			list = append(list, nil)
		}
		list[i] = append(list[i], n)
	}
	return list
}

// schemaOf returns the path of n with "*" for each map key and list index, such as ".entries.*.*".
func schemaOf(n *node) string {
	switch {
	case n.Up == nil:
		return n.Name
	case n.Key, n.Element:
		return schemaOf(n.Up) + ".*"
	}
	return schemaOf(n.Up) + "." + n.Name
}
