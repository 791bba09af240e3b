package logscan

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// choose selects which of the known messages that match a record are reported: the most informative one, and any
// further causes that do not overlap it. who is the program that wrote the record, and isFatal is set if that program
// ended with it.
func (r *record) choose(all []match, who speaker, isFatal bool) (chosen []match) {
	all = slices.DeleteFunc(all, r.isAccidental)
	if i := slices.IndexFunc(all, isAboutManifest); i >= 0 { // any other match would be in the manifest that the error quotes
		return all[i : i+1]
	}
	all = slices.DeleteFunc(all, r.isOfOtherManager)
	all = withoutWordsOfDrivers(all)
	slices.SortStableFunc(all, mostInformativeFirst)
	for _, m := range all {
		isFirst := chosen == nil
		isFurtherCause := m.entry.Rank < message.Wrapper && !slices.ContainsFunc(chosen, m.overlaps)
		if (isFirst || isFurtherCause) && r.isGenuine(m, all, who, isFatal) {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// isOfOtherManager reports whether m lacks its manager's prefix, and the record points to another manager.
func (r *record) isOfOtherManager(m match) bool {
	if m.omittedManager == "" {
		return false
	}
	namesOnlyOthers := r.stateFile() != "" && !r.hasWords(m.omittedManager)
	return namesOnlyOthers || (m.entry.IsOwn != nil && !m.entry.IsOwn(r.read(m).Values))
}

// withoutWordsOfDrivers drops the matches that a message about a claim merely quotes, unless they are about claims too. For
// example, a driver that has too few CPUs uses the words with which the kubelet rejects a pod.
func withoutWordsOfDrivers(all []match) []match {
	return slices.DeleteFunc(slices.Clone(all), func(m match) bool {
		quotesIt := func(outer match) bool { return outer.entry.QuotesDriver && outer.end() <= m.starts[0] }
		return m.effect != message.Blocks && slices.ContainsFunc(all, quotesIt)
	})
}

// mostInformativeFirst orders matches by the rank of their messages. Within a rank, the longer message comes first. A
// status comes last however long it is, because it never has an error.
func mostInformativeFirst(a, b match) int {
	weight := func(m match) int {
		if isStatus(m.text) {
			return 0
		}
		return m.length
	}
	return cmp.Or(cmp.Compare(a.entry.Rank, b.entry.Rank), cmp.Compare(weight(b), weight(a)), cmp.Compare(b.length, a.length))
}

// isGenuine reports whether the match m really has the meaning that the catalogue gives to its message. all are the
// matches in the record. who is the program that wrote the record, and isFatal is set if that program ended with it.
//
// A message about the kubelet is not genuine if another program wrote it. A message of the rank Common, whose words
// other programs print too, needs further evidence unless it was pasted alone.
func (r *record) isGenuine(m match, all []match, who speaker, isFatal bool) bool {
	isAboutKubelet := m.effect == message.Stops || m.effect == message.Ignores
	isByOtherProgram := who == kubectl || who == otherProgram
	if isAboutKubelet && isByOtherProgram {
		return false
	}
	// The device manager has the same errors at admission. The message around them then says that the pod was rejected.
	wrapsIt := func(outer match) bool { return outer.effect == message.Rejects && outer.end() == m.starts[0] }
	if m.effect == message.Blocks && slices.ContainsFunc(all, wrapsIt) {
		return false
	}
	isShortened := m.omittedManager != "" || (m.isShort && !r.isTruncated)
	if isShortened && who == otherProgram { // a program that passes on the kubelet's message has all of its words
		return false
	}
	if m.effect == message.Stops && r.severity == 'W' { // a kubelet does not stop with a warning
		return false
	}
	if m.entry.Rank != message.Common || r.isPastedAlone(m) {
		return true
	}
	// Other programs print the words of a Common message too, so such a message needs more evidence.
	if isAboutKubelet {
		// A message that stops the kubelet must be its fatal error. A message about ignored input need not be.
		effectFits := isFatal || m.effect == message.Ignores
		// These messages blame the configuration. A state file can cause the same errors, so they do not count in a
		// record that is about restoring a state file.
		return who == kubelet && effectFits && !r.hasWords("restorestatefromcheckpoint")
	}
	if m.effect == message.Blocks && who == unknownSpeaker && r.isErrorOfDriver(isFatal) {
		return true
	}
	// Otherwise a Common message about a pod counts only if the record also has a distinctive message with the same effect.
	confirmsEffect := func(other match) bool { return other.effect == m.effect && other.entry.Rank != message.Common }
	return slices.ContainsFunc(all, confirmsEffect)
}

// isErrorOfDriver reports whether a record with an error about some checkpoint is a DRA driver's. isFatal is set if the program
// ended with it.
func (r *record) isErrorOfDriver(isFatal bool) bool {
	wordsOfDrivers := []string{"errorcreatingdriver", "checkpointedrccleanup", "kubeletplugins"}
	// Some drivers exit with no more than the error of the kubelet's checkpoint manager, which they use.
	errorsOfManager := []string{"checkpointunexpectedendofjsoninput", "checkpointinvalidcharacter", "checkpointjsoncannotunmarshal",
		"checkpointcheckpointisnotfound"}
	return slices.ContainsFunc(wordsOfDrivers, r.hasWords) || (isFatal && slices.ContainsFunc(errorsOfManager, r.hasWords))
}

// isPastedAlone reports whether the whole input is a single line that begins with the matched message, as when someone
// pastes the message to look it up.
func (r *record) isPastedAlone(m match) bool {
	if !r.isAlone {
		return false
	}
	if beginsWithPhrase := m.starts[0] == 0; beginsWithPhrase {
		return true
	}
	// If the message begins with a value, one word may come before its first literal phrase.
	beginsWithValue := m.gaps[0].names != nil
	phraseStart, _ := r.span(m, 0)
	return beginsWithValue && len(bytes.Fields(r.text[:phraseStart])) == 1
}

// beforeStatus matches what comes before the reason of a pod or an event, in a field or a table.
var beforeStatus = lazyregexp.New(`(?:(?:^|[\s"])[Rr]eason"?[:=]|Warning\s|\d/\d+\s)[\s"]*(?:Init:)?$`)

// isStatus reports whether a known message is the status of a pod or the reason of an event. Only those messages consist of a
// single word.
func isStatus(text message.Text) bool { return !strings.Contains(string(text), " ") }

// isAccidental reports whether the match m has the letters of its message only by accident. That can happen because the
// search ignores case, spaces and punctuation. A match is accidental if:
//
//   - it begins in the middle of a word;
//   - its message is a wrapper or a fallback, and the case differs (they are short, so they easily match by chance).
func (r *record) isAccidental(m match) bool {
	from, to := r.span(m, 0) // of the message's first phrase
	if startsWithinWord := from > 0 && isAlphanumeric(r.text[from-1]); startsWithinWord {
		return true
	}
	if m.entry.Rank >= message.Wrapper {
		wholeMessage, firstPhraseInRecord := onlyLetters(string(m.text)), onlyLetters(string(r.text[from:to]))
		if hasSameCase := strings.HasPrefix(wholeMessage, firstPhraseInRecord); !hasSameCase {
			return true
		}
	}
	return false
}

// isUsedAsStatus reports whether a match of a pod's status, such as OutOfmemory, is a whole word. The word must also
// stand where kubectl prints a status, or be pasted alone.
func (r *record) isUsedAsStatus(m match) bool {
	// A status has exactly one literal phrase, which lies between m.gaps[0] and m.gaps[1].
	from, to := r.span(m, 0)
	endsInValue := m.gaps[1].names != nil // as in "OutOf{resource}"
	letterFollows := to < len(r.text) && 'a' <= r.text[to] && r.text[to] <= 'z'
	switch {
	case endsInValue && !letterFollows: // the value is missing, as in a bare "OutOf"
		return false
	case !endsInValue && to < len(r.text) && isAlphanumeric(r.text[to]): // the match is only the start of a longer word
		return false
	}
	const maxColumn = 256 // bounds the time, because a long record can have a word such as nodeName many times
	return r.isPastedAlone(m) || beforeStatus().Match(r.text[max(0, from-maxColumn):from])
}

var notLetters = lazyregexp.New(`[^A-Za-z]+`)

// onlyLetters returns the ASCII letters of text, in their original case.
func onlyLetters(text string) string { return notLetters().ReplaceAllString(text, "") }
