// Package message is the catalogue of what kubelets, runtimes and DRA drivers say when CPUs, memory,
// devices or claims keep a kubelet from starting or a pod from running. It also has the kubelet's errors for swap, its
// credentials and user namespaces.
//
// Package startup prints its errors from these texts, package logscan finds them in logs and events,
// and the tables of docs/errors.md are generated from them.
package message

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Topic is a group of messages that call for the same action. It is a section of docs/errors.md.
type Topic struct {
	Title  string
	Effect Effect
	// Next is the command to run on the node, if not ckpt verify, and Codes are the findings with which ckpt verify may
	// report the fault there. Both are defaults for the entries.
	Next    Text
	Codes   []finding.Row
	Entries []Entry
}

// Entry is one fault, with the ways in which releases word it.
type Entry struct {
	// ID names it in JSON, and never changes.
	ID    string
	Texts []Text
	// Short are the first words of some Texts, which identify the message in a truncated line. Only words that nothing
	// else prints can be listed.
	Short []Text
	// IsOwn is needed if only a prefix such as "[memorymanager]" distinguishes a text from that of another entry. It reports
	// whether a message without the prefix belongs to this entry.
	IsOwn func(Values) bool
	// Says is a clause that puts the message in plain words. It may use the values of the texts,
	// those that Derive adds, and {file}, the state file that the line names.
	Says Text
	// Cause says why it happens, and what to change. A reason that the message does not prove is called possible or
	// likely.
	Cause string
	// Narrow returns a more exact cause for the values of one message, or "" if they allow none.
	Narrow func(Values) string
	// Next and Codes replace those of the entry's [Topic], if they are set.
	Next  Text
	Codes []finding.Row
	Rank  Rank
	// Derive adds further values for Says, which it computes from those of a message. It may be nil.
	Derive func(Values)
	// QuotesDriver is set if the rest of the message may be a DRA driver's error. Drivers copy code from the kubelet, so
	// the kubelet's words do not have their usual meaning there.
	QuotesDriver bool
	// DelaysEnd is set if it keeps a pod from ending rather than from starting.
	DelaysEnd bool
	// MayBeEviction is set if the kubelet uses the same words when it evicts a running pod.
	MayBeEviction bool
}

// Say puts a message of this entry in plain words. It fills the template e.Says with the values found in the message,
// and with those that e.Derive computes from them. A final clause whose value is missing, such as ": {error}", is left
// out.
func (e *Entry) Say(values Values) string {
	all := Values{"file": "a state file"} // unless the message names the file
	maps.Copy(all, values)
	if e.Derive != nil {
		e.Derive(all)
	}
	return strings.TrimSuffix(e.Says.Fill(all), ": "+Omitted)
}

// CauseFor returns the cause of a message of this entry. That is the general e.Cause, unless e.Narrow finds a more
// exact one from the values in the message.
func (e *Entry) CauseFor(values Values) string {
	if e.Narrow == nil {
		return e.Cause
	}
	return cmp.Or(e.Narrow(values), e.Cause)
}

// Effect is what a fault does to the kubelet or to a pod, such as stop it from starting.
type Effect string

// The effects.
const (
	Stops   Effect = "stops"   // the kubelet does not start
	Ignores Effect = "ignores" // the kubelet starts without something that it was given
	Rejects Effect = "rejects" // the kubelet does not admit a pod
	Blocks  Effect = "blocks"  // a pod cannot start or end until its claim or device is dealt with
	Skips   Effect = "skips"   // the kubelet refuses the manifest of a static pod, and so does not run that pod
	// MayReject replaces Rejects where a log does not show whether a pod was denied, or only its resize.
	MayReject Effect = "may-reject"
	// Harmless messages look like faults, and healthy kubelets print them.
	Harmless Effect = "harmless"
)

// Rank says how much a message tells about a cause. Of several messages in one line of a log, the most telling one
// counts.
type Rank int

// The ranks, the most telling first.
const (
	// Specific messages name a cause.
	Specific Rank = iota
	// Common messages name a cause in words that other programs print too. They count only if the line shows that
	// they are the kubelet's own failure, or that they are about a pod's resources.
	Common
	// Wrapper messages say which step has failed, and a kubelet puts them around the error that says why. A wrapper is
	// reported if that error is not recognised, so its entry must be true whatever the error is.
	Wrapper
	// Fallback messages say only that a pod was rejected. They count if nothing else names the reason.
	Fallback
	// Unknown and Reasonless are the ranks of the two entries below, which are in no topic.
	Unknown
	Reasonless
)

// The failures that the catalogue has no text for.
var (
	UnknownFailure = Entry{ID: "unknown", Rank: Unknown}
	NoReason       = Entry{ID: "no-reason", Rank: Reasonless}
)

// Topics returns the catalogue of messages. An entry without its own next command or finding codes gets those of its
// topic, and the last resort for the command is ckpt verify.
func Topics() []Topic {
	topics := []Topic{damagedFile, changedMachine, otherRelease, changedConfig, wrongConfig, wrongFlag, missingPrerequisite,
		ignoredInput, rejectedPod, uncheckedRejection, refusedManifest, unscheduledPod, waitingPod, harmless}
	for i, topic := range topics {
		var entries []Entry // a copy, so that the package's variables stay as they are
		for _, entry := range topic.Entries {
			entry.Next = cmp.Or(entry.Next, topic.Next, verify)
			if entry.Codes == nil {
				entry.Codes = topic.Codes
			}
			entries = append(entries, entry)
		}
		topics[i].Entries = entries
	}
	return topics
}

// codes returns its arguments as a slice, to keep the catalogue short.
func codes(rows ...finding.Row) []finding.Row { return rows }

// Text is a message with a {name} for each value. {error} is the error that the message wraps, and {} is
// text that is of no use or may be secret.
type Text string

// The names of the values that may have several words. They can only be the last value of a text.
const (
	FreeText = "error"
	// List is the rest of a list, such as further resources. It may be empty.
	List = "list"
)

// Values are the CPUs, amounts and names in a message.
type Values map[string]string

// Omitted stands for a value that is not known.
const Omitted = "…"

var placeholder = regexp.MustCompile(`\{(\w*)\}`)

// Split splits the text at its placeholders. names are those in braces, and literals the texts around them, so there is
// one more literal than names.
func (t Text) Split() (literals, names []string) {
	for _, m := range placeholder.FindAllStringSubmatch(string(t), -1) {
		names = append(names, m[1])
	}
	return placeholder.Split(string(t), -1), names
}

var managerPrefix = lazyregexp.New(`^\[(\w+)\] `)

// CutManager removes a prefix such as "[memorymanager] ". manager is the word in brackets, or "" if there is no prefix.
func (t Text) CutManager() (manager string, rest Text) {
	prefix := managerPrefix().FindStringSubmatch(string(t))
	if prefix == nil {
		return "", t
	}
	return prefix[1], t[len(prefix[0]):]
}

// Fill returns the text with each {name} replaced by the value of that name, or by [Omitted] if there is none.
func (t Text) Fill(values Values) string {
	return placeholder.ReplaceAllStringFunc(string(t), func(nameInBraces string) string {
		return values.orOmitted(strings.Trim(nameInBraces, "{}"))
	})
}

// Verbatim is a value that a kubelet puts between quotes without escaping it.
type Verbatim string

// With returns the text as a kubelet prints it, with each {placeholder} replaced by the next of the values. A value
// that stands between quotes is escaped as by %q, unless it is [Verbatim].
func (t Text) With(values ...any) string {
	var out strings.Builder
	rest := string(t)
	for _, value := range values {
		literal, fromName, _ := strings.Cut(rest, "{")
		_, rest, _ = strings.Cut(fromName, "}")
		text := fmt.Sprint(value)
		_, isVerbatim := value.(Verbatim)
		if isInQuotes := strings.HasSuffix(literal, `"`); isInQuotes && !isVerbatim {
			quoted := strconv.Quote(text)
			text = quoted[1 : len(quoted)-1] // t has the quotes already
		}
		out.WriteString(literal + text)
	}
	return out.String() + rest
}
