package secret

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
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

// allows reports whether a word need not be masked: it is in the set, or is an amount that is too short to be a password.
func (w Words) allows(word string) bool { return w.Has(word) || smallAmount().MatchString(word) }

// Covers reports whether text has only words of the set and small numbers.
func (w Words) Covers(text string) bool { return allWords(text, w.allows) }

// Mask returns text if it has only words of the set and small numbers, and otherwise [Hidden].
func (w Words) Mask(text string) string {
	if w.Covers(text) {
		return text
	}
	return Hidden
}

// isSeparator reports whether r separates words: it is neither a letter nor a digit.
func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

func isDigits(word string) bool { return strings.Trim(word, "0123456789") == "" }

// allWords reports whether every word of a text satisfies isHarmless.
func allWords(text string, isHarmless func(word string) bool) bool {
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if !isHarmless(word) {
			return false
		}
	}
	return true
}

var (
	// phrase matches the text between white space, quotes, brackets and commas, without any ".", ":" or ";" at its ends.
	// A phrase is kept or masked as a whole, so that no piece of a token remains.
	phrase = lazyregexp.New(`[^\s"'\\()\[\]{},.:;]([^\s"'\\()\[\]{},]*[^\s"'\\()\[\]{},.:;])?`)
	// generatedID is a UID, or the hash in the name of a Deployment's pod.
	generatedID = lazyregexp.New(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|-[b-df-hj-np-tv-z24-9]{8,10}-`)
)

// Text masks the tokens and credentials in free text, such as a line of a log. It keeps plain words, numbers, UIDs and
// the known words, such as those of a pod's name.
func Text(text string, known ...Words) string {
	isHarmless := func(word string) bool {
		return isPlainWord(word) || slices.ContainsFunc(known, func(w Words) bool { return w.Has(word) })
	}
	// First mask what is secret because of its context, whatever it looks like.
	text = maskYAMLValue(text)
	text = maskCredentials(text)
	// Then judge each phrase (the text between spaces, quotes and brackets) as a whole, so that no piece of a token remains.
	return phrase().ReplaceAllStringFunc(text, func(onePhrase string) string {
		withoutUIDs := generatedID().ReplaceAllString(onePhrase, "-") // UIDs and the hashes in pod names look random, but are harmless
		// A token that has only letters would pass for harmless words.
		if allWords(withoutUIDs, isHarmless) && !tokenInPath().MatchString(onePhrase) {
			return onePhrase
		}
		return Hidden
	})
}

// isPlainWord reports whether a word of free text, such as a log line, can be shown. It can if it looks like a part of a name. A
// number with more digits than a checksum can be shown only if it is a multiple of 1024, as an amount of memory is.
func isPlainWord(word string) bool {
	const maxDigits, kibibyte = 10, 1024
	if len(word) > maxDigits && isDigits(word) {
		n, err := strconv.ParseUint(word, 10, 64)
		return err == nil && n%kibibyte == 0
	}
	return isNameWord(word)
}

var (
	// yamlValue matches a YAML parser's message. Its first group is the part that quotes the document. That part may be a
	// secret even if the parser calls it a name: a password that begins with "*" is read as an alias, and one in braces
	// as a key.
	yamlValue = lazyregexp.New("(?s)(?:^|[^.])yaml: [^'\"`{]*(.*['\"`}])")
	// yamlWords are the parser's own words that can occur within that part.
	yamlWords = WordsOf("or not a as interface nil character found value contains itself int str float bool map")
)

// maskYAMLValue looks in text for the error message of a YAML parser, and masks the part in which the parser quotes the document.
// The parser's own words in that part are kept.
func maskYAMLValue(text string) string {
	match := yamlValue().FindStringSubmatchIndex(text)
	if match == nil {
		return text
	}
	start, end := match[2], match[3] // of the first group, which is the quoted part
	masked := phrase().ReplaceAllStringFunc(text[start:end], yamlWords.Mask)
	return text[:start] + masked + text[end:]
}

// ParseError wraps the error of a parser, and masks anything in its message that may be a secret quoted from the user's document.
// It returns nil if err is nil.
func ParseError(err error) error {
	if err == nil {
		return nil
	}
	return maskedError{Text(err.Error()), err}
}

// maskedError has the masked text of its cause.
type maskedError struct {
	text  string
	cause error
}

func (e maskedError) Error() string { return e.text }

func (e maskedError) Unwrap() error { return e.cause }
