package secret

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Words is a set of words that are known to be harmless. A word is a run of letters and digits.
type Words map[string]bool

// WordsOf returns the words of the texts.
func WordsOf(texts ...string) Words {
	words := Words{}
	for _, text := range texts {
		words.Add(text)
	}
	return words
}

// Add adds the words of a text.
func (w Words) Add(text string) {
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		w[strings.ToLower(word)] = true
	}
}

// Has reports whether the set has a word, in any case.
func (w Words) Has(word string) bool { return w[strings.ToLower(word)] }

// Covers reports whether text has only words of the set and small numbers.
func (w Words) Covers(text string) bool {
	return allWords(text, func(word string) bool { return w.Has(word) || smallAmount.MatchString(word) })
}

func anyHas(sets []Words, word string) bool {
	return slices.ContainsFunc(sets, func(w Words) bool { return w.Has(word) })
}

// isSeparator reports whether r separates words: it is neither a letter nor a digit.
func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// allWords reports whether every word of a text satisfies isHarmless.
func allWords(text string, isHarmless func(word string) bool) bool {
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if !isHarmless(word) {
			return false
		}
	}
	return true
}

// messageText has the words that the kubelet uses in its messages about its start, its managers and admission.
//
//go:embed words.txt
var messageText string

var messageWords = sync.OnceValue(func() Words { return WordsOf(messageText) })

var (
	// phrase is what stands between spaces and quotes. It is kept or masked as a whole, so that no piece of a token remains.
	phrase = regexp.MustCompile(`[^\s"'\\]+`)
	// logHeader is the severity and date with which klog begins a line.
	logHeader = regexp.MustCompile(`^[IWEF]\d{4}$`)
)

// Text masks free text, such as a line of a log. It keeps numbers, the words of the kubelet's own messages and the
// known words, such as those of a pod's name. All else becomes [Hidden].
func Text(text string, known ...Words) string {
	isHarmless := func(word string) bool {
		return anyHas(known, word) || messageWords().Has(word) || isAmount(word) || logHeader.MatchString(word)
	}
	return maskPhrases(phrase, text, isHarmless)
}

// maskPhrases replaces each match of phrases in text with [Hidden], unless all its words are harmless.
func maskPhrases(phrases *regexp.Regexp, text string, isHarmless func(word string) bool) string {
	return phrases.ReplaceAllStringFunc(text, func(p string) string {
		if allWords(p, isHarmless) {
			return p
		}
		return Hidden
	})
}
