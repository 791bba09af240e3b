package logscan

import (
	"bytes"
	"sync"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// A skeleton is a text reduced to its letters and digits, in lower case. Messages are compared in this form, because
// it is the same wherever a line was wrapped, however it was quoted, and in klog's key=value as in JSON.
type skeleton struct {
	letters []byte
	offsets []int32 // of each letter in the text
}

// reset makes s the skeleton of text, reusing its buffers.
func (s *skeleton) reset(text []byte) {
	s.letters, s.offsets = s.letters[:0], s.offsets[:0]
	for i, c := range text {
		if isAlphanumeric(c) {
			s.letters, s.offsets = append(s.letters, c|lowerCaseBit), append(s.offsets, int32(i))
		}
	}
}

// lowerCaseBit makes a letter of ASCII lower case, and is set in all digits.
const lowerCaseBit = 0x20

func isAlphanumeric(c byte) bool {
	return ('a' <= c|lowerCaseBit && c|lowerCaseBit <= 'z') || ('0' <= c && c <= '9')
}

// pattern is a message of the catalogue, prepared for the search: its literal parts (phrases) as skeletons, and the
// gaps for values between them. The search begins with one phrase, the anchor.
type pattern struct {
	text   message.Text
	entry  *message.Entry
	effect message.Effect
	order  int // in the catalogue
	// phrases are the literal parts of the text. gaps[i] comes before phrases[i], and the last gap after all of them.
	phrases [][]byte
	gaps    []gap
	// anchor is the phrase that is looked for; the others are then sought around it.
	anchor int
}

// gap is the part of a catalogue message before, between or after its literal phrases: the names of the values there,
// and the punctuation around them.
type gap struct {
	names []string
	// before and after are the punctuation of the text around the values, which skeletons lack.
	before, after string
}

// minAnchor is the length from which a phrase is rare in logs.
const minAnchor = 12

// compile turns a message of the catalogue into a pattern. Its anchor is the first phrase of at least minAnchor
// letters, or else the longest.
func compile(text message.Text) *pattern {
	p := &pattern{text: text}
	literals, names := text.Split()
	var currentGap gap
	for i, literal := range literals {
		var s skeleton
		s.reset([]byte(literal))
		if n := len(s.letters); n > 0 {
			currentGap.after = literal[:s.offsets[0]]
			p.gaps, p.phrases = append(p.gaps, currentGap), append(p.phrases, s.letters)
			currentGap = gap{before: literal[s.offsets[n-1]+1:]}
		} else if i == len(names) { // the message ends in punctuation alone
			currentGap.after = literal
		}
		if i < len(names) {
			currentGap.names = append(currentGap.names, names[i])
		}
	}
	p.gaps = append(p.gaps, currentGap)
	for i, phrase := range p.phrases {
		if len(p.phrases[p.anchor]) < minAnchor && len(phrase) > len(p.phrases[p.anchor]) {
			p.anchor = i
		}
	}
	return p
}

// An index has the patterns by a hash of how their anchors begin, so that most places in a log need one look-up.
type index [1 << 14][]*pattern

// keyLength is how many letters are hashed. No anchor is shorter.
const keyLength = 4

// bucket returns the patterns whose anchor may begin with the first keyLength of letters. The result points into the
// index, so that a pattern can be added.
func (x *index) bucket(letters []byte) *[]*pattern {
	key := uint(letters[0])<<15 ^ uint(letters[1])<<10 ^ uint(letters[2])<<5 ^ uint(letters[3])
	return &x[(key^key>>14)%uint(len(x))]
}

var catalogue = sync.OnceValue(func() *index {
	x := new(index)
	order := 0
	for _, topic := range message.Topics() {
		for i := range topic.Entries {
			for _, text := range topic.Entries[i].Texts {
				p := compile(text)
				p.entry, p.effect, p.order = &topic.Entries[i], topic.Effect, order
				bucket := x.bucket(p.phrases[p.anchor])
				*bucket = append(*bucket, p)
				order++
			}
		}
	}
	return x
})

// match is an occurrence of a pattern in a record. It is partial if the record lacks the pattern's last phrases.
type match struct {
	*pattern
	// starts are where its phrases are in the skeleton. There are fewer than phrases if the line is cut short.
	starts []int
}

// Limits of the search: the letters and digits of one value, such as a list of every second CPU, and the
// anchors that are tried in one record.
const maxValue, maxAnchors = 2048, 64

// findMatches returns the catalogue's patterns that occur in a skeleton, including partial matches, which lack phrases
// after the anchor. To bound its time it stops after maxAnchors hits, and returns what it has found by then.
func findMatches(letters []byte) (found []match) {
	x := catalogue()
	tried := 0
	for at := 0; at+keyLength <= len(letters) && tried < maxAnchors; at++ {
		for _, p := range *x.bucket(letters[at:]) {
			if !bytes.HasPrefix(letters[at:], p.phrases[p.anchor]) {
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

// locate returns the offsets of the pattern's phrases in letters, a skeleton that has the anchor at anchorAt. The
// result ends early if a phrase after the anchor is missing, and is nil if one before it is.
func (p *pattern) locate(letters []byte, anchorAt int) []int {
	starts := make([]int, p.anchor+1, len(p.phrases))
	starts[p.anchor] = anchorAt
	for i := p.anchor - 1; i >= 0; i-- {
		from := max(0, starts[i+1]-maxValue)
		at := bytes.LastIndex(letters[from:starts[i+1]], p.phrases[i])
		if at < 0 {
			return nil
		}
		starts[i] = from + at
	}
	for i := p.anchor + 1; i < len(p.phrases); i++ {
		from := starts[i-1] + len(p.phrases[i-1])
		at := bytes.Index(letters[from:min(len(letters), from+maxValue)], p.phrases[i])
		if at < 0 {
			break
		}
		starts = append(starts, from+at)
	}
	return starts
}

func (m match) isComplete() bool { return len(m.starts) == len(m.phrases) }

// end returns where the last phrase that was found ends in the skeleton.
func (m match) end() int {
	last := len(m.starts) - 1
	return m.starts[last] + len(m.phrases[last])
}

// length counts the letters of the phrases that were found.
func (m match) length() (n int) {
	for _, phrase := range m.phrases[:len(m.starts)] {
		n += len(phrase)
	}
	return n
}

func (m match) overlaps(other match) bool {
	return m.starts[0] < other.end() && other.starts[0] < m.end()
}
