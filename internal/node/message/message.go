// Package message is the catalogue of what kubelets, runtimes and DRA drivers say when CPUs, memory,
// devices or claims keep a kubelet from starting or a pod from running.
//
// Package startup prints its errors from these texts, package logscan finds them in logs and events,
// and the tables of docs/errors.md are generated from them.
package message

import (
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Topic is a group of messages that call for the same action. It is a section of docs/errors.md.
type Topic struct {
	Title  string
	Effect Effect
	// Next is the command to run on the node, and Codes are the findings with which ckpt verify may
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
	// Says is a clause that puts the message in plain words. It may use the values of the texts,
	// those that Derive adds, and {file}, the state file that the line names.
	Says Text
	// Cause says why this happens, or what to change.
	Cause  string
	Next   Text
	Codes  []finding.Row
	Rank   Rank
	Derive func(Values)
}

// Say puts a message of this entry in plain words, given the values found in it. A final clause whose value is missing,
// such as ": {error}", is left out.
func (e *Entry) Say(values Values) string {
	all := Values{"file": "a state file"}
	maps.Copy(all, values)
	if e.Derive != nil {
		e.Derive(all)
	}
	return strings.TrimSuffix(e.Says.Fill(all), ": "+Omitted)
}

// Effect is what a fault does to the kubelet or to a pod, such as stop it from starting.
type Effect string

// The effects.
const (
	Stops   Effect = "stops"   // the kubelet does not start
	Ignores Effect = "ignores" // the kubelet starts without something that it was given
	Rejects Effect = "rejects" // the kubelet does not admit a pod
	Blocks  Effect = "blocks"  // a pod cannot start or end until its claim is dealt with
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
	// Wrapper is what a kubelet puts around a cause. It counts if no cause is recognised.
	Wrapper
	// Common is a text that healthy kubelets or other programs print too. It counts only in a
	// fatal error, or in a line that was pasted without its header.
	Common
)

// Topics returns the catalogue, with the defaults of each topic filled into its entries.
func Topics() []Topic {
	all := []Topic{damagedFileTopic(), changedMachineTopic(), otherReleaseTopic(), changedConfigTopic(),
		wrongConfigTopic(), wrongFlagTopic(), ignoredInputTopic(), rejectedPodTopic(), stuckClaimTopic(), harmlessTopic()}
	for _, t := range all {
		for i := range t.Entries {
			e := &t.Entries[i]
			if e.Next == "" {
				e.Next = t.Next
			}
			if e.Codes == nil {
				e.Codes = t.Codes
			}
		}
	}
	return all
}

// codes returns its arguments as a slice, to keep the catalogue short.
func codes(rows ...finding.Row) []finding.Row { return rows }

// Text is a message with a {name} for each value. {error} is another program's error, and {} is
// text that is of no use or may be secret.
type Text string

// FreeText is the name of the only value that may have several words.
const FreeText = "error"

// Values are the CPUs, amounts and names in a message.
type Values map[string]string

// Omitted stands for a value that is not known.
const Omitted = "…"

var placeholder = regexp.MustCompile(`\{(\w*)\}`)

// Split splits the text at its placeholders. names are those in braces, and literals the texts around them, so there is
// one more literal than names.
func (t Text) Split() (literals, names []string) {
	rest := string(t)
	for {
		at := placeholder.FindStringSubmatchIndex(rest)
		if at == nil {
			return append(literals, rest), names
		}
		literals, names = append(literals, rest[:at[0]]), append(names, rest[at[2]:at[3]])
		rest = rest[at[1]:]
	}
}

// Fill returns the text with the values, and [Omitted] for those that are missing.
func (t Text) Fill(values Values) string {
	return placeholder.ReplaceAllStringFunc(string(t), func(name string) string {
		if value, known := values[strings.Trim(name, "{}")]; known {
			return value
		}
		return Omitted
	})
}

// Verbatim is a value that a kubelet puts between quotes without escaping it.
type Verbatim string

// With returns the text as a kubelet prints it with these values, in order. A value that stands between quotes is
// escaped as by %q, unless it is [Verbatim].
func (t Text) With(values ...any) string {
	var out strings.Builder
	rest := string(t)
	for _, value := range values {
		before, after, _ := strings.Cut(rest, "{")
		_, rest, _ = strings.Cut(after, "}")
		text := fmt.Sprint(value)
		if _, verbatim := value.(Verbatim); !verbatim && strings.HasSuffix(before, `"`) {
			quoted := strconv.Quote(text)
			text = quoted[1 : len(quoted)-1]
		}
		out.WriteString(before + text)
	}
	return out.String() + rest
}
