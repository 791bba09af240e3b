package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// matcher finds the catalogue's messages in log records. It keeps the current record and its skeleton, and reuses their
// buffers for the next one.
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

// isCredible reports whether a match is really the catalogue's message, and not other text with the same letters. A
// message of rank Common counts only in a kubelet's fatal error, or pasted alone. A partial match counts only if it is
// long enough.
func (r *matcher) isCredible(m match) bool {
	first := r.originalPhrase(m, 0)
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

// originalPhrase returns the text of the current record that matched phrase i, the i-th literal part of the message,
// with its case and punctuation.
func (r *matcher) originalPhrase(m match, i int) []byte {
	return r.text[r.offsets[m.starts[i]] : r.offsets[m.starts[i]+len(m.phrases[i])-1]+1]
}

// isPodStatus reports whether a match of a one-word message is spelt as a pod's status is: OutOfmemory, but neither
// "out of memory" nor OutOfMemoryError. It allows the spaces that old kubelets put between the parts.
func (r *matcher) isPodStatus(m match) bool {
	literals, names := m.text.Split()
	if string(bytes.ReplaceAll(r.originalPhrase(m, 0), []byte(" "), nil)) != literals[0] {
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

// isBare reports whether a record has neither a log level nor a prefix from the journal or syslog, as when someone
// pastes only the message.
func (r *record) isBare() bool { return r.level == 0 && len(r.prefix) == 0 }

// cutMark is how a pager or a person shows that a line goes on.
var cutMark = regexp.MustCompile(`(>|\.\.\.|…)\s*$`)

// isCutShort reports whether the record ends with ">", "..." or "…", by which a pager or a person shows that a line was
// truncated.
func (r *record) isCutShort() bool {
	const tailLength = 16 // room for the mark and some blanks after it
	return cutMark.Match(r.text[max(0, len(r.text)-tailLength):])
}
