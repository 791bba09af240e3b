package secret

import (
	"crypto/sha256"
	"encoding/binary"
	"io"
	"iter"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"
)

// Filter masks the misfits of state files in output: their keys and values that are not of the kind for their place.
//
// Unlike flags, state files cannot be masked as they are read: checksums, the search for damage and repairs need every
// byte. And answers quote them in many ways: escaped, split, cut short, within a kubelet's error. So a Filter learns the
// words of the misfits, and overwrites them wherever they are printed.
//
// It is safe for concurrent use. A nil Filter masks nothing.
type Filter struct {
	mu    sync.RWMutex
	marks *markSet // nil until there is a misfit
}

// mark is a way to recognise a word of a misfit: by the word alone, or with a neighbour.
type mark struct{ before, word, after string }

// cutShort stands in mark.after where the word is only the start of one.
const cutShort = "…"

const (
	// Messages cut a long text before the offset maxCut. Before minCut, they add an ellipsis.
	minCut, maxCut = 20, 1024
	// minWord is the length from which a word is masked without its neighbours.
	minWord = 4
)

// ordinaryWord may also be a word of an answer's own sentences.
var ordinaryWord = regexp.MustCompile(`^[A-Z]?[a-z]{1,14}$`)

var leadingUID = regexp.MustCompile(`^[-0-9a-f]{32,36}\b`)

// Learn makes f mask the misfits of a state file from now on.
func (f *Filter) Learn(blob []byte) {
	if f != nil {
		eachMisfit(blob, f.addMisfit)
	}
}

// addMisfit adds the marks of a misfit's words. An ordinary word counts only beside its neighbour, unless it may be
// printed without one.
func (f *Filter) addMisfit(text string, k kind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.marks == nil {
		f.marks = new(markSet)
	}
	if k == dnsName { // the UID may be a pod's, and then is needed elsewhere
		text = leadingUID.ReplaceAllString(text, "")
	}
	before := ""
	for start, word := range printedWords(text) {
		if before != "" && !isCommon(before) {
			f.marks.add(mark{word: before, after: word})
		}
		if !isCommon(word) {
			isDistinct := len(word) >= minWord && !ordinaryWord.MatchString(word)
			if isDistinct || standsAlone(text, start, word, k) {
				f.marks.add(mark{word: word})
			} else if before != "" {
				f.marks.add(mark{before: before, word: word})
			}
			f.addStarts(word, start)
		}
		before = word
	}
}

// addStarts adds the marks of what is left of a word if its text is cut short. The word begins at the offset start.
func (f *Filter) addStarts(word string, start int) {
	for end := minWord; end <= len(word) && start+end <= maxCut; end++ {
		f.marks.add(mark{word: word[:end], after: cutShort})
		if start+end >= minCut && end < len(word) {
			f.marks.add(mark{word: word[:end]})
		}
	}
}

// standsAlone reports whether the word at start has no neighbour in text, or in its item of a cpuset: errors quote those singly.
func standsAlone(text string, start int, word string, k kind) bool {
	const reach = 64 // bytes, which bounds the time for a long text
	end := start + len(word)
	left, right := text[max(0, start-reach):start], text[end:min(len(text), end+reach)]
	if k == numbers {
		left = left[strings.LastIndexAny(left, ",-")+1:]
		right = right[:strings.IndexAny(right+",", ",-")]
	}
	for range printedWords(left + " " + right) {
		return false
	}
	return true
}

// printedEscape is a colour, or a character that JSON, Go or package termtext has escaped any number of times.
var printedEscape = regexp.MustCompile(`^(\x1b\[[\d;]*[mK]|\\+(x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8}|[abfnrtv])?)`)

// printedWords yields the words of a text with their offsets. Escapes separate words.
func printedWords(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for at := 0; at < len(text); {
			r, size := utf8.DecodeRuneInString(text[at:])
			switch {
			case r == '\\' || r == '\x1b':
				size = max(1, len(printedEscape.FindString(text[at:])))
			case !isSeparator(r):
				size = strings.IndexFunc(text[at:], isSeparator)
				if size < 0 {
					size = len(text) - at
				}
				if !yield(at, text[at:at+size]) {
					return
				}
			}
			at += size
		}
	}
}

// Mask overwrites the words of the misfits in text. Columns stay aligned, and JSON stays valid.
func (f *Filter) Mask(text string) string {
	if f.isEmpty() {
		return text
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	var masked strings.Builder
	done := 0
	overwrite := func(start int, word string) {
		if start >= done && !isCommon(word) {
			masked.WriteString(text[done:start])
			masked.WriteString(blank(word))
			done = start + len(word)
		}
	}
	before, beforeStart := "", 0
	for start, word := range printedWords(text) {
		rest := text[start+len(word):]
		isCut := strings.HasPrefix(rest, cutShort) || strings.HasPrefix(rest, "...")
		if f.marks.has(mark{word: before, after: word}) {
			overwrite(beforeStart, before)
		}
		isWhole := f.marks.has(mark{word: word}) || f.marks.has(mark{before: before, word: word})
		if isWhole || (isCut && f.marks.has(mark{word: word, after: cutShort})) {
			overwrite(start, word)
		}
		before, beforeStart = word, start
	}
	return masked.String() + text[done:]
}

func (f *Filter) isEmpty() bool {
	if f == nil {
		return true
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.marks == nil
}

// blank returns a mask of the word's width. A number stays one.
func blank(word string) string {
	if strings.Trim(word, "0123456789") == "" {
		return strings.Repeat("1", len(word))
	}
	return strings.Repeat("x", utf8.RuneCountInString(word))
}

// Writer returns a writer that masks what it passes on to w. Each Write must be whole lines.
func (f *Filter) Writer(w io.Writer) io.Writer { return filterWriter{f, w} }

type filterWriter struct {
	filter *Filter
	w      io.Writer
}

func (w filterWriter) Write(p []byte) (int, error) {
	if w.filter.isEmpty() {
		return w.w.Write(p)
	}
	if _, err := io.WriteString(w.w, w.filter.Mask(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// markSet is a Bloom filter of 2 MiB, so that memory does not grow with the number of files. It forgets nothing. With
// hundreds of thousands of marks, it begins to mask other words too.
type markSet [1 << 18]uint64

// bitsOf returns the numbers of the bits that stand for a mark.
func (s *markSet) bitsOf(m mark) (bits [4]uint64) {
	sum := sha256.Sum256([]byte(m.before + " " + m.word + " " + m.after))
	for i := range bits {
		bits[i] = binary.LittleEndian.Uint64(sum[8*i:]) % (64 * uint64(len(s)))
	}
	return bits
}

func (s *markSet) add(m mark) {
	for _, bit := range s.bitsOf(m) {
		s[bit/64] |= 1 << (bit % 64)
	}
}

func (s *markSet) has(m mark) bool {
	for _, bit := range s.bitsOf(m) {
		if s[bit/64]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}
