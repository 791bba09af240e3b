package diagnosis

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// tryCharacters tests whether a single character was damaged, anywhere in the text that the checksum covers.
func (s *search) tryCharacters() {
	s.eachPlace(s.tryCharacterEdits)
	s.eachPlace(s.tryMovedNames)
	// If the checksum covers a dump (a printed Go value), the text between the values does not come from the file.
	if !s.doc.isDump && !s.stopped() {
		s.tryBetweenValues()
	}
}

// tryBetweenValues tests whether a single character was damaged in the punctuation or the field names of the JSON that
// the checksum covers. s.places lists the values and map keys in the order of the text, and other rules search those.
// This rule searches the gaps between them.
func (s *search) tryBetweenValues() {
	// Such damage is plausible only if it has broken the JSON or the name of a field.
	isPlausible := !json.Valid(s.doc.Text) || slices.ContainsFunc(s.doc.Nodes, func(n *node) bool { return n.Unknown })
	record := func(from, to int, old string) { s.recordMatch(isPlausible, bytesChange(from, to, old)) }
	tryOffsets := func(first, last int) { // includes last
		for i := first; i <= last && !s.stopped(); i++ {
			s.tryByteEdits(i, len(s.doc.Text), record)
		}
	}
	// Count every byte at every offset as a candidate, because the confidence in a match depends on their number.
	s.triedImplausible += byteValues * uint64(len(s.doc.Text))
	gapStart := 0
	for _, p := range s.places {
		tryOffsets(gapStart, p.contentFrom-1)
		gapStart = p.contentTo + 1 // the offset contentTo is left to tryCharacterEdits, which tries to append a byte to p there
	}
	tryOffsets(gapStart, len(s.doc.Text))
}

// byteValues is the number of values that a byte can have.
const byteValues = 256

// tryByteEdits tries four edits at offset i of the checksummed text: inserting a byte, and replacing, removing or
// swapping the character there. No edit reaches beyond the offset end. For each edit that makes the checksum match,
// it calls onMatch with the range to replace and its replacement.
func (s *search) tryByteEdits(i, end int, onMatch func(from, to int, replacement string)) {
	// OneByte(a, b) computes the byte that makes the checksum match in place of the bytes [a:b], if there is such a byte.
	if inserted, ok := s.text.OneByte(i, i); ok {
		onMatch(i, i, string([]byte{inserted}))
	}
	if i >= end {
		return
	}
	// Replace or remove the whole character. A damaged byte that is not valid UTF-8 was decoded as U+FFFD, which has three bytes.
	_, size := utf8.DecodeRune(s.doc.Text[i:end])
	if replacement, ok := s.text.OneByte(i, i+size); ok {
		onMatch(i, i+size, string([]byte{replacement}))
	}
	if s.text.FitsWithout(i, i+size) {
		onMatch(i, i+size, "")
	}
	if i+1 < end {
		swappedPair := string([]byte{s.doc.Text[i+1], s.doc.Text[i]})
		if s.text.FitsWith(i, i+2, swappedPair) {
			onMatch(i, i+2, swappedPair)
		}
	}
}

// tryCharacterEdits tests whether the name or value at p differs from its original in a single character. It records
// each original with which the checksum matches.
func (s *search) tryCharacterEdits(p *place) {
	if p.kind == base64Kind {
		s.tryBase64Edits(p)
		return
	}
	current := p.currentValue()
	// Count the candidates, because the confidence in a match depends on their number.
	length, letters := uint64(len(current)), uint64(len(p.kind.letters))
	insertions, replacements, removalsAndSwaps := (length+1)*letters, length*letters, 2*length
	s.tried += insertions + replacements + removalsAndSwaps
	s.triedImplausible += 2 * length * byteValues // any byte inserted or replaced
	if !p.isVerbatim {
		// The checksum covers another spelling of the value, so each candidate must be converted and hashed in full. That
		// work grows with the square of the value's length, so a very long value is not searched.
		const maxLength = 1000
		if len(current) < maxLength {
			s.trySingleEdits(p, current, len(current))
		}
		return
	}
	record := func(from, to int, replacement string) { s.recordEdit(p, from, to, replacement) }
	for i := p.contentFrom; i <= p.contentTo && !s.stopped(); i++ {
		s.tryByteEdits(i, p.contentTo, record)
	}
}

// recordEdit records a match: the checksum is right if the bytes [from:to] of the checksummed text, which lie within
// the name or value p, are replaced. It drops the match if the resulting text cannot have stood at p.
func (s *search) recordEdit(p *place, from, to int, replacement string) {
	old := string(s.doc.Text[p.contentFrom:from]) + replacement + string(s.doc.Text[to:p.contentTo])
	if isJSONString := !s.doc.isDump && p.Kind == '"'; isJSONString {
		unescaped, ok := jsontree.Decode([]byte(old))
		if !ok {
			return
		}
		old = unescaped
	}
	if p.isName && s.doc.isDump {
		// A dump prints a map sorted by key, so the old key must belong where the entry stands now.
		position, taken := s.doc.sortedPosition(p.Up, old) // p.Up is the map; taken means that it already has that key
		if taken || !isNextTo(p.node, position) {
			return
		}
	}
	s.recordOldValue(p, old)
}

// tryMovedNames tests whether a damaged character in the map key at p has moved its entry within the sorted map. Editing
// the key where it stands cannot find that, because the original entry was hashed at another position. Only the start of
// the key decides the position, so only that part is edited.
func (s *search) tryMovedNames(p *place) {
	if p.isName && p.Key {
		s.trySingleEdits(p, p.Name, s.sortPrefixLength(p))
	}
}

// sortPrefixLength returns how many bytes of the map key p decide its position in the sorted map. That is the longest
// prefix that it shares with a neighbouring key, plus one byte.
func (s *search) sortPrefixLength(p *place) (end int) {
	all := p.Up.Parts
	for _, i := range []int{p.Index - 1, p.Index + 1} {
		if i >= 0 && i < len(all) {
			common, _, _ := differingRange(p.Name, all[i].Name)
			end = max(end, common+1)
		}
	}
	return min(end, len(p.Name))
}

// trySingleEdits tries as the original of p every string that differs from value by one inserted, changed, removed
// or swapped character. It edits only the positions up to end.
func (s *search) trySingleEdits(p *place, value string, end int) {
	for i := 0; i <= end && !s.stopped(); i++ {
		before, after := value[:i], value[i:]
		_, size := utf8.DecodeRuneInString(after)
		character, rest := after[:size], after[size:]
		for letter := range strings.SplitSeq(p.kind.letters, "") {
			s.tryOldValue(p, before+letter+after) // inserted
			if after != "" {
				s.tryOldValue(p, before+letter+rest) // changed
			}
		}
		if after != "" {
			s.tryOldValue(p, before+rest) // removed
		}
		if rest != "" {
			s.tryOldValue(p, before+rest[:1]+character+rest[1:]) // swapped with the next byte
		}
	}
}
