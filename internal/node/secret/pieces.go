package secret

import (
	"regexp"
	"strings"
)

// The code in this file separates what a kubelet has written in a state file from all other text, such as unknown fields or pasted
// terminal output. A damaged file cannot be parsed. So the file is split at its quotes, and each piece is judged by its neighbours.

// The fields of state files, grouped by what their strings contain. The strings of all other fields contain numbers.
var (
	objectFields = WordsOf(`PodUID PodUIDs ContainerName ClaimUID ClaimName Namespace ClassName DriverName PoolName DeviceName
		ShareID RequestNames name request`)
	constantFields = WordsOf("version kind apiVersion type skipNodeOperations")
	messageFields  = WordsOf("podList AllocResp")
)

var (
	// quote also matches those of a document within a string, and those of a word processor.
	quote = regexp.MustCompile(`\\*["“”]`)
	// syntax is JSON without strings.
	syntax     = regexp.MustCompile(`^(?:[{}\[\],:\s]|\\n|-?\d{1,20}\b|true|false|null)*`)
	base64Text = regexp.MustCompile(`^[A-Za-z0-9+/=]*$`)
	// resizeStatus is a value of resizeStatusEntries, whose keys are UIDs.
	resizeStatus = regexp.MustCompile(`^(Proposed|InProgress|Deferred|Infeasible)$`)
	// unwrap undoes what a terminal does to a long line.
	unwrap = strings.NewReplacer("\r", "", "\n", "")
)

// piece is the text between two quotes. Its first kept bytes are what a kubelet writes at that place.
type piece struct {
	text         []byte
	kept         int
	messageField string // set if the text is a protobuf message in base64
}

// cutAtQuotes splits a state file, which may be damaged, into the pieces between its quotes. The pieces share the bytes of blob.
// For each piece it sets kept, the number of leading bytes that need no mask. That is all of a key or value that a kubelet can
// have written, and of any other piece only the JSON syntax at its start. A piece with a protobuf message in base64 gets
// messageField instead.
//
// vouched are the words of the file if its checksum is valid. They allow device IDs that IsID would refuse.
func cutAtQuotes(blob []byte, vouched Words) (pieces []piece) {
	start := 0
	// An empty match at the end of blob closes the last piece.
	for _, at := range append(quote.FindAllIndex(blob, -1), []int{len(blob), len(blob)}) {
		pieces = append(pieces, piece{text: blob[start:at[0]]})
		start = at[1]
	}
	neighbour := func(i int) string {
		if i < 0 || i >= len(pieces) {
			return ""
		}
		return strings.TrimSpace(string(pieces[i].text))
	}
	field := "" // the last key
	for i := range pieces {
		p, before, after := &pieces[i], neighbour(i-1), neighbour(i+1)
		text := strings.TrimSuffix(unwrap.Replace(string(p.text)), `\`) // as in a truncated file
		followsKey := strings.HasSuffix(before, ":")
		isItem := strings.HasSuffix(before, "[") || before == ","
		opensMember := strings.HasSuffix(before, "{") || strings.HasSuffix(before, ",")
		isKey := opensMember && (strings.HasPrefix(after, ":") || after == "") // a truncated file may end in one
		switch {
		case isKey && (isObjectName(text) || IsName(text) || isResourceName(text)):
			p.kept, field = len(p.text), text
		case followsKey && messageFields.Has(field) && base64Text.MatchString(text):
			p.messageField = field
		case isItem && listsDevices(field) && (IsID(text) || vouched.Covers(text)), (followsKey || isItem) && isValueOf(field, text):
			p.kept = len(p.text)
		case isKey:
			p.kept, field = syntaxLength(string(p.text)), ""
		default:
			p.kept = syntaxLength(string(p.text))
		}
	}
	return pieces
}

// listsDevices reports whether a list under a key has the IDs of devices. The key may be a NUMA node, resource or driver.
func listsDevices(key string) bool {
	return strings.HasSuffix(key, "DeviceIDs") || (key != "" && IsNumbers(key)) || strings.ContainsAny(key, "./")
}

// isValueOf reports whether a kubelet can have written the string text under field.
func isValueOf(field, text string) bool {
	switch {
	case objectFields.Has(field):
		return isObjectName(text)
	case constantFields.Has(field):
		return IsName(text)
	case strings.EqualFold(field, "ResourceName"):
		return isResourceName(text) || isObjectName(text)
	case strings.EqualFold(field, "policyName"):
		return vocabulary().Covers(text)
	}
	return IsNumbers(text) || resizeStatus.MatchString(text)
}

// syntaxLength returns how many bytes at the start of text are JSON syntax, as it occurs between two strings, and so need no mask.
// text is a piece of a state file between two quotes.
func syntaxLength(text string) int {
	prefix := syntax.FindString(text)
	if len(prefix) == len(text) && strings.ContainsAny(text, "{}[],:") {
		return len(text)
	}
	return strings.LastIndexAny(prefix, "{}[],:") + 1 // a number behind that is part of the foreign text
}
