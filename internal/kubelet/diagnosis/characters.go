package diagnosis

import (
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// tryCharacters tries a single-character edit at every position. It tries the text between the values only if the
// checksum covers JSON. In a dump, that text is not in the file and so cannot have been damaged.
func (s *search) tryCharacters() {
	s.eachPlace(s.oneCharacter)
	s.eachPlace(s.tryMovedNames)
	if s.doc.isDump || s.stopped() {
		return
	}
	// Damage between the values is plausible only if it has broken the JSON or the name of a field.
	broken := !json.Valid(s.doc.Text)
	for _, n := range s.doc.Nodes {
		broken = broken || n.Unknown
	}
	s.all += 256 * uint64(len(s.doc.Text))
	gapStart := 0
	tryGapUpTo := func(to int) {
		for i := gapStart; i <= to && !s.stopped(); i++ {
			s.oneByte(i, len(s.doc.Text), func(from, to int, by string) {
				s.recordMatch(broken, pieceChange(from, to, by))
			})
		}
	}
	for i := range s.places {
		tryGapUpTo(s.places[i].from - 1)
		gapStart = s.places[i].to + 1
	}
	tryGapUpTo(len(s.doc.Text))
}

// oneByte tries to insert a byte at i, and to change, remove or swap the character at i. It touches nothing from
// end on, and calls hit for each edit that makes the checksum match.
func (s *search) oneByte(i, end int, hit func(from, to int, by string)) {
	if c, ok := s.text.OneByte(i, i); ok {
		hit(i, i, string([]byte{c}))
	}
	if i >= end {
		return
	}
	_, size := utf8.DecodeRune(s.doc.Text[i:end]) // invalid UTF-8 was decoded as U+FFFD, which has three bytes
	if c, ok := s.text.OneByte(i, i+size); ok {
		hit(i, i+size, string([]byte{c}))
	}
	if s.text.Without(i, i+size) {
		hit(i, i+size, "")
	}
	if i+1 < end {
		if other := string([]byte{s.doc.Text[i+1], s.doc.Text[i]}); s.text.Replace(i, i+2, other) {
			hit(i, i+2, other)
		}
	}
}

// oneCharacter tries every single-character edit of the name or value at p. For names that move their entry to
// another position in a sorted map, see tryMovedNames.
func (s *search) oneCharacter(p *place) {
	if p.kind == blob {
		s.oneOfBase64(p)
		return
	}
	n := uint64(len(p.currentValue()))
	// Count the edits for the confidence: a letter inserted at n+1 positions or changed at n, n removals and n swaps.
	s.tried += (2*n+1)*uint64(len(p.kind.letters)) + 2*n
	s.all += 256 * 2 * n
	if !p.plain {
		const long = 1000 // each candidate is hashed in full
		if len(p.currentValue()) < long {
			s.trySingleEdits(p, p.currentValue(), len(p.currentValue()))
		}
		return
	}
	hit := func(from, to int, by string) {
		old := string(s.doc.Text[p.from:from]) + by + string(s.doc.Text[to:p.to])
		if !s.doc.isDump && p.Kind == '"' {
			var ok bool
			old, ok = jsontree.Decode([]byte(old))
			if !ok {
				return
			}
		}
		if p.isName && s.doc.isDump {
			i, there := s.doc.sortedPosition(p.Up, old)
			keepsItsPlace := i == p.Index || i == p.Index+1
			if there || !keepsItsPlace {
				return // with the old name, the entry would have had another position
			}
		}
		s.recordOldValue(p, old)
	}
	for i := p.from; i <= p.to && !s.stopped(); i++ {
		s.oneByte(i, p.to, hit)
	}
}

// tryMovedNames tries single-character edits of a map key that would give its entry another position in the map.
func (s *search) tryMovedNames(p *place) {
	if p.isName && p.Key {
		s.trySingleEdits(p, p.Name, s.sortPrefixLength(p))
	}
}

// sortPrefixLength returns how many bytes of a map key decide its position: the prefix that it shares with a
// neighbouring key, and one more byte.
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
		rest := after[size:]
		for letter := range strings.SplitSeq(p.kind.letters, "") {
			s.tryOldValue(p, before+letter+after)
			if after != "" {
				s.tryOldValue(p, before+letter+rest)
			}
		}
		if after != "" {
			s.tryOldValue(p, before+rest)
		}
		if rest != "" {
			s.tryOldValue(p, before+rest[:1]+after[:size]+rest[1:])
		}
	}
}
