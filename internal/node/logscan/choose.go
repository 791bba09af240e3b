package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// choose selects which of the known messages that match a record are reported: the most informative one, and any further causes
// that do not overlap it. who is the program that wrote the record, and isFatal is set if the record is the error with which that
// program ended.
func (r *record) choose(all []match, who speaker, isFatal bool) (chosen []match) {
	all = slices.DeleteFunc(all, func(m match) bool { return !r.isSpeltRight(m) })
	slices.SortStableFunc(all, func(a, b match) int {
		return cmp.Or(cmp.Compare(a.entry.Rank, b.entry.Rank), cmp.Compare(b.length, a.length))
	})
	for _, m := range all {
		isBesideOthers := m.entry.Rank != message.Wrapper && !slices.ContainsFunc(chosen, m.overlaps)
		if (chosen == nil || isBesideOthers) && r.counts(m, all, who, isFatal) {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// counts reports whether a match really has the meaning that the catalogue gives it. That depends on which program wrote the record,
// and on the record's other matches. isFatal is set if the record is the error with which that program ended.
//
// A message of rank Common has words that other programs print too. Unless it is the whole input, it needs more evidence: the kubelet
// as the speaker if it is about the kubelet, and otherwise a match of another rank with the same effect.
func (r *record) counts(m match, all []match, who speaker, isFatal bool) bool {
	isAboutKubelet := m.effect == message.Stops || m.effect == message.Ignores
	switch {
	case isAboutKubelet && (who == kubectl || who == otherProgram), m.effect == message.Stops && r.level == 'W':
		return false
	case m.entry.Rank != message.Common, r.isOnly(m):
		return true
	case isAboutKubelet: // these messages are about the configuration, but a state file can cause the same errors
		return who == kubelet && (isFatal || m.effect == message.Ignores) && !r.has("restorestatefromcheckpoint")
	}
	return slices.ContainsFunc(all, func(other match) bool { return other.effect == m.effect && other.entry.Rank != message.Common })
}

// isOnly reports whether the whole input is a single line that begins with the matched message, as when someone pastes it to look
// it up. If the message begins with a value, one word may come before its first literal phrase.
func (r *record) isOnly(m match) bool {
	from, _ := r.span(m, 0)
	return r.isAlone && (m.starts[0] == 0 || (m.gaps[0].names != nil && len(bytes.Fields(r.text[:from])) == 1))
}

// beforeStatus matches what comes before the reason of a pod or an event, in a field or a table.
var beforeStatus = regexp.MustCompile(`(?:(?:^|[\s"])[Rr]eason"?[:=]|Warning\s|\d/\d+\s)[\s"]*(?:Init:)?$`)

// isStatus reports whether a known message is the status of a pod or the reason of an event. Only those messages consist of a
// single word.
func isStatus(text message.Text) bool { return !strings.Contains(string(text), " ") }

// isSpeltRight rejects a match that has the right letters only by accident, such as one that starts within a word. A message of rank
// Wrapper has few words, so its letter case must match too. A pod's status, such as OutOfmemory, must also be in a place where
// kubectl prints a status.
func (r *record) isSpeltRight(m match) bool {
	from, to := r.span(m, 0)
	isWithinWord := from > 0 && isAlphanumeric(r.text[from-1])
	hasOtherCase := m.entry.Rank == message.Wrapper && !strings.HasPrefix(onlyLetters(string(m.text)), onlyLetters(string(r.text[from:to])))
	if isWithinWord || hasOtherCase {
		return false
	}
	if !isStatus(m.text) {
		return true
	}
	// A status continues with lower-case letters exactly if its message has a value there, as OutOf has in OutOfmemory.
	resourceFollows := to < len(r.text) && 'a' <= r.text[to] && r.text[to] <= 'z'
	return resourceFollows == (m.gaps[1].names != nil) && (r.isOnly(m) || beforeStatus.Match(r.text[:from]))
}

var notLetters = regexp.MustCompile(`[^A-Za-z]+`)

func onlyLetters(text string) string { return notLetters.ReplaceAllString(text, "") }
