package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// A matcher finds the messages in one record after the other.
type matcher struct {
	*record
	skeleton
}

// messagesIn returns the matches that count in a record: the best one, and all further specific ones that do not
// overlap a better one. The matcher keeps the record, for later calls such as valuesOf.
func (r *matcher) messagesIn(rec *record) []match {
	r.record = rec
	r.reset(rec.text)
	all := slices.DeleteFunc(findMatches(r.letters), func(m match) bool { return !r.isCredible(m) })
	slices.SortStableFunc(all, compareMatches)
	var chosen []match
	for _, m := range all {
		if len(chosen) == 0 || (m.isSpecific() && !slices.ContainsFunc(chosen, m.overlaps)) {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// isSpecific reports whether a match names a cause with all its values.
func (m match) isSpecific() bool { return m.entry.Rank == message.Specific && m.isComplete() }

// compareMatches sorts the more informative match first: by rank, then complete before cut short, then by length if
// both are of rank Specific, and otherwise by their order in the catalogue.
func compareMatches(a, b match) int {
	switch {
	case a.entry.Rank != b.entry.Rank:
		return cmp.Compare(a.entry.Rank, b.entry.Rank)
	case a.isComplete() && !b.isComplete():
		return -1
	case b.isComplete() && !a.isComplete():
		return 1
	case a.entry.Rank == message.Specific:
		return cmp.Compare(b.length(), a.length()) // the longer first
	}
	return cmp.Compare(a.order, b.order)
}

// How many letters of a message must be left of it, in a line that shows that it is cut short and in any other.
const minBeforeCutMark, minWithoutCutMark = 16, 30

// isCredible reports whether a match is really the message, and not other text with the same letters. A common text
// counts only where a kubelet fails with it or it was pasted alone, and a partial match only if enough of it is there.
func (r *matcher) isCredible(m match) bool {
	first := r.phrase(m, 0)
	start := int(r.offsets[m.starts[0]])
	switch {
	case start > 0 && isAlphanumeric(r.text[start-1]): // within a word
		return false
	case isOneWord(m.text):
		return r.isPodStatus(m)
	case m.entry.Rank == message.Common:
		return m.isComplete() && !r.isOfOtherProgram() && (r.isFatal() || r.isBare())
	case m.isComplete():
		return true
	case !bytes.ContainsRune(first, ' '): // the name of a flag or a field, such as cpuManagerPolicyOptions
		return false
	}
	return m.length() >= minWithoutCutMark || (m.length() >= minBeforeCutMark && r.isCutShort())
}

func isOneWord(text message.Text) bool { return !bytes.ContainsRune([]byte(text), ' ') }

// phrase returns a phrase of a match as the record has it.
func (r *matcher) phrase(m match, i int) []byte {
	return r.text[r.offsets[m.starts[i]] : r.offsets[m.starts[i]+len(m.phrases[i])-1]+1]
}

// isPodStatus reports whether a match of one word is written as a pod's status is: OutOfmemory, but neither
// "out of memory" nor OutOfMemoryError. Old kubelets have spaces between its parts.
func (r *matcher) isPodStatus(m match) bool {
	literals, names := m.text.Split()
	if string(bytes.ReplaceAll(r.phrase(m, 0), []byte(" "), nil)) != literals[0] {
		return false
	}
	var next byte
	if after := int(r.offsets[m.end()-1]) + 1; after < len(r.text) {
		next = r.text[after]
	}
	if len(names) > 0 { // a resource follows
		return 'a' <= next && next <= 'z'
	}
	return !isAlphanumeric(next)
}

// isBare reports whether a record has neither a header nor a prefix.
func (r *record) isBare() bool { return r.level == 0 && len(r.prefix) == 0 }

// cutMark is how a pager or a person shows that a line goes on.
var cutMark = regexp.MustCompile(`(>|\.\.\.|…)\s*$`)

// isCutShort reports whether the record ends with a cutMark.
func (r *record) isCutShort() bool {
	const tailLength = 16 // room for the mark and some blanks after it
	return cutMark.Match(r.text[max(0, len(r.text)-tailLength):])
}
