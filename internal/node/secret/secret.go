// Package secret decides which text from a node may be shown, and masks the rest.
//
// A secret cannot be recognised by its appearance. So this package works the other way round: it knows what is harmless in each
// place, such as numbers, names and paths, and masks everything else. Other packages say what a place should contain: config does
// for flags and fields, and kubepod for the fields of a pod.
//
// Flags and configuration are masked as they are read, so that a node and its archive get the same answer. A kubelet would treat the
// masked text the same way as the original. State files are masked only when they leave their node. Answers show their keys and
// values, except for data from pods and plugins.
package secret

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Hidden stands in for what is masked.
const Hidden = "********"

// redacted begins a mask within a kubelet's settings. Unlike Hidden, it is valid wherever a word is, also in YAML.
const redacted = "REDACTED-"

// HasMask reports whether a part of text was masked by this package, with asterisks or with a numbered placeholder.
func HasMask(text string) bool {
	return strings.Contains(text, "***") || strings.Contains(text, redacted)
}

// Path returns text if it is a path. Otherwise it masks the text, and keeps only a leading path that is followed by a space.
func Path(text string) string {
	if IsPath(text) {
		return text
	}
	if end := strings.IndexFunc(text, unicode.IsSpace); end > 0 && IsPath(text[:end]) {
		return text[:end] + " " + Hidden
	}
	if strings.HasPrefix(text, "/") { // an absolute path stays absolute
		return "/" + Hidden
	}
	return Hidden
}

// redactor masks words within flags and configuration, and leaves their syntax. Equal texts get equal masks and others
// get different ones, so that keys stay distinct and aliases keep their anchors.
type redactor struct {
	public Words             // the words that need no mask, in addition to those of vocabulary
	masks  map[string]string // by the text that they replace; a caller may preset one
}

func newRedactor(public Words) redactor { return redactor{public, map[string]string{}} }

// settingRun splits flags and configuration into the runs of text that are kept or masked as a whole. It matches one of:
//   - An escaped character, such as \n. This is the first group.
//   - The prefix "hugepages-", which the kubelet demands, so that it is not masked with what follows.
//   - Words up to the next white space, quote, bracket or separator.
var settingRun = lazyregexp.New(`(\\u[02]0..|\\x..|\\[^uU])|hugepages-|\\?[\pL\pN](?:[^\s"'\\:,=<>;{}\[\]]|\\u0026)*`)

// redact masks text piece by piece, and keeps the quotes, brackets and other syntax between the pieces. A piece stays if each of
// its words is in r.public, is one of the kubelet's own words, or is a small amount. Any other piece becomes a placeholder such as
// REDACTED-1. r remembers the placeholders, so that equal pieces get the same one.
//
// An IPv6 address stays whole, even if its zone is masked. Otherwise Addresses could not replace it.
func (r redactor) redact(text string) string { return replaceAroundV6(text, r.redactPieces) }

// redactPieces is redact for text without IPv6 addresses.
func (r redactor) redactPieces(text string) string {
	isPublic := func(word string) bool { return r.public.Has(word) || vocabulary().allows(word) }
	return settingRun().ReplaceAllStringFunc(text, func(run string) string {
		if isEscapeSequence(run) || allWords(run, isPublic) {
			return run
		}
		if r.masks[run] == "" {
			r.masks[run] = redacted + strconv.Itoa(len(r.masks)+1)
		}
		return r.masks[run]
	})
}

// isEscapeSequence reports whether run, a match of settingRun, is an escaped character such as \n, and not a run of words. The
// first group of that expression matches such escapes.
func isEscapeSequence(run string) bool {
	return run[0] == '\\' && settingRun().FindStringSubmatch(run)[1] != ""
}

// keepInvalid makes sure that name, an invalid name in the configuration, is still invalid after masking. It tells r to
// replace the secret words of name with Hidden, which is not valid in a name. The usual numbered mask could turn name into
// a valid one, and the masked configuration would then no longer be refused.
func (r redactor) keepInvalid(name string) {
	for _, run := range settingRun().FindAllString(name, -1) {
		r.masks[run] = Hidden
	}
}
