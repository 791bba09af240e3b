package logscan

import (
	"bytes"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// A skeleton is a text reduced to its letters and digits, in lower case. Messages are compared in this form, because
// it is the same wherever a line was wrapped, however it was quoted, and in klog's key=value as in JSON.
type skeleton struct {
	letters []byte
	offsets []int32 // of each letter in the text
}

// reset fills s with the letters and digits of text in lower case, and with the offset of each in text. It reuses the buffers of
// s.
func (s *skeleton) reset(text []byte) {
	s.letters, s.offsets = s.letters[:0], s.offsets[:0]
	for i, c := range text {
		if isAlphanumeric(c) {
			s.letters = append(s.letters, c|lowerCaseBit)
			s.offsets = append(s.offsets, int32(i))
		}
	}
}

// lowerCaseBit makes a letter of ASCII lower case, and is set in all digits.
const lowerCaseBit = 0x20

// isAlphanumeric reports whether c is an ASCII letter or digit.
func isAlphanumeric(c byte) bool {
	lower := c | lowerCaseBit
	return ('a' <= lower && lower <= 'z') || ('0' <= c && c <= '9')
}

// pattern is a message of the catalogue, prepared for the search: its literal parts (phrases) as skeletons, and the
// gaps for values between them. The search begins with one phrase, the anchor.
type pattern struct {
	text   message.Text
	entry  *message.Entry
	effect message.Effect
	// isShort is set if text is only the first words of a message, from Entry.Short. They identify it in a truncated line.
	isShort bool
	// omittedManager is set if text is a message without its prefix. It is the word in that prefix, such as "memorymanager".
	omittedManager string
	length         int // the number of letters and digits in all phrases, and in an omitted prefix
	// phrases are the literal parts of the text. gaps[i] comes before phrases[i], and the last gap after all of them.
	phrases [][]byte
	gaps    []gap
	// anchor is the index of the longest phrase. The search looks for that phrase first, and then for the others around it.
	anchor int
}

// gap is the part of a catalogue message before, between or after its literal phrases: the names of the values there,
// and the punctuation around them.
type gap struct {
	names []string
	// before is the punctuation that follows the previous phrase in the catalogue's text, and after is the punctuation that
	// precedes the next phrase. The phrases themselves have no punctuation.
	before, after string
}

// compile prepares a known message for the search. It splits the text into phrases, which are the letters and digits of its
// literal parts, and the gaps for values around them. The longest phrase becomes the anchor, which the search looks for first.
func compile(text message.Text) *pattern {
	p := &pattern{text: text}
	literals, names := text.Split()
	var currentGap gap
	for i, literal := range literals {
		var phrase skeleton
		phrase.reset([]byte(literal))
		if len(phrase.letters) > 0 { // a literal of mere punctuation does not end the gap
			// The punctuation at each end of the literal belongs to the gap on that side.
			firstLetter, lastLetter := phrase.offsets[0], phrase.offsets[len(phrase.offsets)-1]
			currentGap.after = literal[:firstLetter]
			p.gaps = append(p.gaps, currentGap)
			p.phrases = append(p.phrases, phrase.letters)
			currentGap = gap{before: literal[lastLetter+1:]}
		}
		if i < len(names) {
			currentGap.names = append(currentGap.names, names[i])
		}
	}
	p.gaps = append(p.gaps, currentGap)
	for i, phrase := range p.phrases {
		p.length += len(phrase)
		if len(phrase) > len(p.phrases[p.anchor]) {
			p.anchor = i
		}
	}
	return p
}

// compileEntry prepares all texts of an entry. People often quote a message without a prefix such as "[memorymanager]", so a text
// with a prefix gets a second pattern.
func compileEntry(entry *message.Entry) (patterns []*pattern) {
	for i, text := range slices.Concat(entry.Texts, entry.Short) {
		whole := compile(text)
		whole.isShort = i >= len(entry.Texts)
		patterns = append(patterns, whole)
		if manager, rest := text.CutManager(); manager != "" {
			bare := compile(rest)
			bare.omittedManager, bare.isShort = manager, whole.isShort
			bare.length = whole.length // so that it takes the same place among the other messages of a record
			patterns = append(patterns, bare)
		}
	}
	return patterns
}

// catalogueKey hashes the first four letters into the index under which the catalogue lists a message. letters must
// have at least keyLength bytes, as the longest phrase of every message has.
func catalogueKey(letters []byte) uint16 {
	return uint16(letters[0])<<12 ^ uint16(letters[1])<<8 ^ uint16(letters[2])<<4 ^ uint16(letters[3])
}

// keyLength is the number of letters that catalogueKey hashes.
const keyLength = 4

// catalogue returns all patterns, indexed by the catalogueKey of their anchors. A single look-up then rules out most
// positions in a text.
var catalogue = sync.OnceValue(func() [][]*pattern {
	byKey := make([][]*pattern, 1<<16)
	for _, topic := range message.Topics() {
		for i := range topic.Entries {
			for _, p := range compileEntry(&topic.Entries[i]) {
				p.entry, p.effect = &topic.Entries[i], topic.Effect
				k := catalogueKey(p.phrases[p.anchor])
				byKey[k] = append(byKey[k], p)
			}
		}
	}
	return byKey
})

// match is an occurrence of a pattern in a record.
type match struct {
	*pattern
	starts []int // the offset of each phrase in the record's letters
}

// These limits bound the time of the search.
const (
	maxValue   = 2048 // letters and digits in one value, which can be as long as a list of every second CPU
	maxAnchors = 64   // anchors that are tried in one record
)

// findMatches returns the known messages that occur in the record. It first looks for the longest phrase of a message, its
// anchor, and then for the other phrases around that. To bound its time, it stops after it has found maxAnchors anchors.
func (r *record) findMatches() (found []match) {
	letters, byKey := r.letters, catalogue()
	tried := 0
	for at := 0; at+keyLength <= len(letters) && tried < maxAnchors; at++ {
		for _, p := range byKey[catalogueKey(letters[at:])] {
			if !bytes.HasPrefix(letters[at:], p.phrases[p.anchor]) {
				continue
			}
			if isStatus(p.text) && !r.isUsedAsStatus(match{p, []int{at}}) { // a common word must not use up the anchors
				continue
			}
			tried++
			if starts := p.locate(letters, at); starts != nil {
				found = append(found, match{p, starts})
			}
		}
	}
	return found
}

// locate returns the offset of each of the pattern's phrases in letters, a text reduced to its letters and digits. The caller has
// found the longest phrase, the anchor, at anchorAt. The others are sought outward from there. It returns nil if one is missing.
func (p *pattern) locate(letters []byte, anchorAt int) []int {
	starts := make([]int, len(p.phrases))
	starts[p.anchor] = anchorAt
	// A value separates two phrases. To bound the time, a phrase must lie within maxValue letters of its neighbour.
	for i := p.anchor - 1; i >= 0; i-- {
		to := starts[i+1]
		from := max(0, to-maxValue)
		at := bytes.LastIndex(letters[from:to], p.phrases[i])
		if at < 0 {
			return nil
		}
		starts[i] = from + at
	}
	for i := p.anchor + 1; i < len(p.phrases); i++ {
		from := starts[i-1] + len(p.phrases[i-1])
		to := min(len(letters), from+maxValue)
		at := bytes.Index(letters[from:to], p.phrases[i])
		if at < 0 {
			return nil
		}
		starts[i] = from + at
	}
	return starts
}

// span returns where phrase i of a match begins and ends in the original text, which still has its spaces and punctuation.
func (s *skeleton) span(m match, i int) (from, to int) {
	firstLetter := m.starts[i]
	lastLetter := firstLetter + len(m.phrases[i]) - 1
	return int(s.offsets[firstLetter]), int(s.offsets[lastLetter]) + 1
}

// overlaps reports whether two matches in one record cover some of the same text.
func (m match) overlaps(other match) bool {
	return m.starts[0] < other.end() && other.starts[0] < m.end()
}

// end returns the offset just after the match's last phrase, in the record's letters.
func (m match) end() int {
	last := len(m.starts) - 1
	return m.starts[last] + len(m.phrases[last])
}
