package secret

import (
	"crypto/sha256"
	_ "embed"
	"encoding/binary"
	"io"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Filter masks the misfits of state files in output: their keys and values that are not of the kind for their place.
//
// Unlike flags, state files cannot be masked as they are read: checksums, the search for damage and repairs need every
// byte. And answers quote them in many ways: escaped, split, cut short, within a kubelet's error. So a Filter learns the
// words of the misfits, and overwrites them wherever they are printed. It spares the words of ckpt's own output and those
// given to [Filter.Keep], or a file could garble the names of JSON fields, metrics and commands.
//
// It is safe for concurrent use. A nil Filter masks nothing.
type Filter struct {
	mu    sync.RWMutex
	marks *markSet // nil until there is a misfit
	kept  Words
}

// mark is a word of a misfit, or the start of one.
type mark struct {
	word string
	// beforeEllipsis is set for a start that is masked only where an ellipsis follows.
	beforeEllipsis bool
}

const (
	// Messages cut a long text before the offset maxCut. Before minCut, they add an ellipsis.
	minCut, maxCut = 20, 1024
	// minStart is the length from which the start of a word is masked.
	minStart = 4
	// maxKept bounds the memory for kept words. Further ones are masked if a misfit has them.
	maxKept = 1 << 16
)

// ownText has the words of ckpt's own sentences, commands, metrics and JSON fields that messageText lacks. TestOwnWords
// writes it.
//
//go:embed own_words.txt
var ownText string

var ownWords = sync.OnceValue(func() Words { return WordsOf(ownText) })

var leadingUID = regexp.MustCompile(`^[-0-9a-f]{32,36}\b`)

// Learn makes f mask the misfits of a state file from now on.
func (f *Filter) Learn(blob []byte) {
	if f != nil {
		eachMisfit(blob, f.addMisfit)
	}
}

// Keep makes f spare the words of texts that are printed in their own right, such as paths and the names of pods.
func (f *Filter) Keep(texts ...string) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.kept == nil {
		f.kept = Words{}
	}
	for _, text := range texts {
		if len(f.kept) < maxKept {
			f.kept.Add(text)
		}
	}
}

// addMisfit adds marks for the words of a misfit, and for what is left of them if its text is cut short.
func (f *Filter) addMisfit(text string, k kind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.marks == nil {
		f.marks = new(markSet)
	}
	if k == dnsName { // the UID may be a pod's, and then is needed elsewhere
		text = leadingUID.ReplaceAllString(text, "")
	}
	for start, word := range printedWords(text) {
		if f.spares(word) {
			continue
		}
		f.marks.add(mark{word: word})
		for end := minStart; end < len(word) && start+end <= maxCut; end++ {
			f.marks.add(mark{word: word[:end], beforeEllipsis: start+end < minCut})
		}
	}
}

// spares reports whether a word is never masked.
func (f *Filter) spares(word string) bool {
	return isCommon(word) || ownWords().Has(word) || f.kept.Has(word)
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
	for start, word := range printedWords(text) {
		end := start + len(word)
		isCut := strings.HasPrefix(text[end:], "…") || strings.HasPrefix(text[end:], "...")
		if !f.spares(word) && (f.marks.has(mark{word: word}) || (isCut && f.marks.has(mark{word, true}))) {
			masked.WriteString(text[done:start])
			masked.WriteString(blank(word))
			done = end
		}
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

// blank returns a mask as wide as word: ones for a number, so that JSON stays valid, and otherwise the letter x.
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
	sum := sha256.Sum256(strconv.AppendBool([]byte(m.word+" "), m.beforeEllipsis))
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
