package secret

import (
	"bytes"
	"regexp"
	"strings"
)

// This file tells what a kubelet has written in a state file from all other text: unknown fields, a pasted terminal, a
// different file. A damaged file cannot be parsed, so it is cut at its quotes, and each piece is judged by its neighbours.

// nameFields are the fields of state files whose values are names or IDs, or lists of them.
var nameFields = WordsOf(`version kind apiVersion policyName type name request
	PodUID PodUIDs ContainerName ResourceName DeviceIDs ClaimUID ClaimName Namespace ClassName DriverName
	PoolName DeviceName ShareID RequestNames CDIDeviceIDs`)

var (
	// quote also matches those of a document within a string.
	quote = regexp.MustCompile(`\\*"`)
	// syntax is JSON without strings.
	syntax     = regexp.MustCompile(`^(?:[{}\[\],:\s]|\\n|-?\d{1,20}\b|true|false|null)*`)
	base64Text = regexp.MustCompile(`^[A-Za-z0-9+/=]*$`)
	// resizeStatus is a value of resizeStatusEntries, whose keys are UIDs.
	resizeStatus = regexp.MustCompile(`^(Proposed|InProgress|Deferred|Infeasible)$`)
)

// piece is the text between two quotes. Its first kept bytes are what a kubelet writes at that place.
type piece struct {
	start, kept int
	text        string
	isMessage   bool // in base64, which maskEmbedded masks
}

// cutAtQuotes splits a state file at its quotes, and decides how much of each piece a kubelet can have written: all of
// a plausible key or value, and of other pieces only the JSON syntax at their start.
func cutAtQuotes(blob []byte) (pieces []piece) {
	start := 0
	for _, at := range append(quote.FindAllIndex(blob, -1), []int{len(blob), len(blob)}) {
		pieces = append(pieces, piece{start: start, text: string(blob[start:at[0]])})
		start = at[1]
	}
	misfits := map[string]bool{}
	eachMisfit(blob, func(text string, _ kind) { misfits[text] = true })
	field := "" // the last key
	for i := range pieces {
		p := &pieces[i]
		before, after := "", ":" // a truncated file may end in a key
		if i > 0 {
			before = strings.TrimSpace(pieces[i-1].text)
		}
		if i+1 < len(pieces) {
			after = strings.TrimSpace(pieces[i+1].text)
		}
		opensValue := strings.HasSuffix(before, ":") || strings.HasSuffix(before, "[")
		opensMember := strings.HasSuffix(before, "{") || strings.HasSuffix(before, ",")
		isKey := opensMember && (strings.HasPrefix(after, ":") || after == "")
		p.isMessage = opensValue && isMessageField(field) && base64Text.MatchString(p.text)
		followsKey := strings.HasSuffix(before, ":")
		switch {
		case misfits[p.text] && isKey:
			field = ""
		case misfits[p.text]:
		case isKey && IsID(p.text):
			p.kept, field = len(p.text), p.text
		case p.isMessage, (opensValue || before == ",") && isValueOf(field, p.text, followsKey):
			p.kept = len(p.text)
		case isKey:
			p.kept, field = syntaxLength(p.text), ""
		default:
			p.kept = syntaxLength(p.text)
		}
	}
	return pieces
}

// isMessageField reports whether a field of a state file holds a protobuf message in base64.
func isMessageField(field string) bool {
	return strings.EqualFold(field, "podList") || strings.EqualFold(field, "AllocResp")
}

// isValueOf reports whether a kubelet can have written the string text under field: directly after the key if
// followsKey is set, and else as an item of a list.
func isValueOf(field, text string, followsKey bool) bool {
	// Lists of devices are keyed by NUMA node, resource or driver.
	listsDevices := !followsKey && (IsNumbers(field) || strings.ContainsAny(field, "./"))
	isName := (nameFields.Has(field) || listsDevices) && IsID(text)
	return isName || IsNumbers(text) || resizeStatus.MatchString(text)
}

// syntaxLength returns how many bytes at the start of a piece are JSON between two strings.
func syntaxLength(text string) int {
	prefix := syntax.FindString(text)
	if len(prefix) == len(text) && strings.ContainsAny(text, "{}[],:") {
		return len(text)
	}
	return strings.LastIndexAny(prefix, "{}[],:") + 1 // a number behind that is part of the foreign text
}

// structuralWords returns the words of a state file's keys and values that a kubelet can have written at their place.
func structuralWords(blob []byte) Words {
	words := WordsOf("true false null")
	for _, p := range cutAtQuotes(withoutNULs(blob)) {
		if !p.isMessage {
			words.Add(p.text[:p.kept])
		}
	}
	return words
}

// withoutNULs removes all NUL bytes, which turns ASCII text in UTF-16 into plain ASCII.
func withoutNULs(blob []byte) []byte { return bytes.ReplaceAll(blob, []byte{0}, nil) }

// maskForeign returns a copy of a state file in which the words that no kubelet can have written are overwritten, unless
// they are in public.
func maskForeign(blob []byte, public Words) []byte {
	text, overwriter := withoutNULs(blob), NewOverwriter(public)
	for _, p := range cutAtQuotes(text) {
		copy(text[p.start+p.kept:], overwriter.Overwrite([]byte(p.text[p.kept:])))
	}
	// Put the masked text back between the NUL bytes.
	masked := bytes.Clone(blob)
	for i, c := range masked {
		if c != 0 {
			masked[i], text = text[0], text[1:]
		}
	}
	return masked
}
