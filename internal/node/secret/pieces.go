package secret

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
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
	// quote matches a double quote. It may be escaped, as in JSON within a JSON string, or curly, as a word processor
	// writes it.
	quote = lazyregexp.New(`\\*["“”]`)
	// syntax matches what can stand between two JSON strings, at the start of a text.
	syntax     = lazyregexp.New(`^(?:[{}\[\],:\s]|\\n|-?\d{1,20}\b|true|false|null)*`)
	base64Text = lazyregexp.New(`^[A-Za-z0-9+/=]*$`)
	// resizeStatus is a value of resizeStatusEntries, whose keys are UIDs.
	resizeStatus = lazyregexp.New(`^(Proposed|InProgress|Deferred|Infeasible)$`)
	// unwrap removes the line breaks that a terminal has put into a long line.
	unwrap = strings.NewReplacer("\r", "", "\n", "")
)

// piece is a part of a state file between two quotes: either the content of a JSON string, or what separates two strings.
type piece struct {
	text         []byte
	start        int    // the offset of text in the file
	kept         int    // text[:kept] is what a kubelet can have written at this place, and needs no mask
	messageField string // if text is a protobuf message in base64, the key that it belongs to, such as podList
}

// cutAtQuotes splits a state file into the pieces between its quotes, and decides how much of each piece can stay unmasked. It
// does not parse the JSON, because the file may be damaged. The pieces share the bytes of blob.
//
// A key or value that a kubelet can have written stays whole. Of any other piece, only the JSON syntax at its start stays. A
// piece with a protobuf message gets messageField set instead, so that the caller masks it field by field.
//
// vouched are the words of the file if its checksum is valid. A device ID that consists of them stays, even if it looks random.
func cutAtQuotes(blob []byte, vouched Words) []piece {
	pieces := splitAtQuotes(blob)
	lastKey := ""
	for i := range pieces {
		p := &pieces[i]
		at := positionOf(pieces, i)
		// A terminal may have wrapped the line, and a truncated file may end in the middle of an escape.
		text := strings.TrimSuffix(unwrap.Replace(string(p.text)), `\`)
		switch {
		case at.isKey && isPlausibleKey(text):
			p.kept, lastKey = len(p.text), text
		case at.followsKey && messageFields.Has(lastKey) && base64Text().MatchString(text):
			p.messageField = lastKey
		case isPlausibleValue(text, lastKey, at, vouched):
			p.kept = len(p.text)
		default:
			p.kept = syntaxLength(string(p.text))
			if at.isKey { // no kubelet writes this key, so nothing is known about its value
				lastKey = ""
			}
		}
	}
	return pieces
}

// splitAtQuotes returns the pieces of blob before, between and after its quotes. They share the bytes of blob.
func splitAtQuotes(blob []byte) (pieces []piece) {
	start := 0
	for _, match := range quote().FindAllIndex(blob, -1) {
		quoteStart, quoteEnd := match[0], match[1]
		pieces = append(pieces, piece{text: blob[start:quoteStart], start: start})
		start = quoteEnd
	}
	return append(pieces, piece{text: blob[start:], start: start})
}

// position says what a string is in a JSON text, judging by the punctuation around it. In a damaged text, several can apply.
type position struct{ isKey, followsKey, isListItem bool }

// positionOf guesses whether pieces[i] is a key, the value of a key, or an item of a list. The pieces are the texts between the
// quotes of a JSON file, so the neighbours of a string are punctuation. For example, {"a":["b"]} has these pieces:
//
//	{  a  :[  b  ]}
func positionOf(pieces []piece, i int) position {
	var before, after string
	if i > 0 {
		before = strings.TrimSpace(string(pieces[i-1].text))
	}
	if i+1 < len(pieces) {
		after = strings.TrimSpace(string(pieces[i+1].text))
	}
	opensMember := strings.HasSuffix(before, "{") || strings.HasSuffix(before, ",")
	precedesColon := strings.HasPrefix(after, ":")
	lacksOnlyComma := precedesColon && i > 1 && (before == "" || strings.HasSuffix(before, "}") || strings.HasSuffix(before, "]"))
	return position{
		isKey:      lacksOnlyComma || (opensMember && (precedesColon || after == "")), // a truncated file may end in a key
		followsKey: strings.HasSuffix(before, ":"),
		isListItem: strings.HasSuffix(before, "[") || before == ",",
	}
}

// isPlausibleKey reports whether a kubelet can have written text as a key in a state file: a field, a UID, or the name of a
// container or a resource.
func isPlausibleKey(text string) bool {
	return isObjectName(text) || IsName(text) || isResourceName(text)
}

// isPlausibleValue reports whether a kubelet can have written the string text at this position under key. A device ID is also
// accepted if all its words are in vouched, the words of a file whose checksum is valid.
func isPlausibleValue(text, key string, at position, vouched Words) bool {
	inDeviceList := at.isListItem && listsDevices(key)
	if inDeviceList && (IsID(text) || vouched.Covers(text)) {
		return true
	}
	isValue := at.followsKey || at.isListItem
	return isValue && isValueOf(key, text)
}

// listsDevices reports whether the list under this key in a state file has the IDs of devices.
func listsDevices(key string) bool {
	isNUMANode := key != "" && IsNumbers(key)
	isResourceOrDriver := strings.ContainsAny(key, "./") // such as nvidia.com/gpu
	return strings.HasSuffix(key, "DeviceIDs") || isNUMANode || isResourceOrDriver
}

// isValueOf reports whether text has the form of the strings that a kubelet writes under this field of a state file.
func isValueOf(field, text string) bool {
	switch {
	case objectFields.Has(field): // such as PodUID and ContainerName
		return isObjectName(text)
	case constantFields.Has(field): // such as version and kind
		return IsName(text)
	case strings.EqualFold(field, "ResourceName"):
		return isResourceName(text) || isObjectName(text)
	case strings.EqualFold(field, "policyName"):
		return vocabulary().Covers(text)
	}
	// Any other string is a cpuset, a quantity, or the status of a pod's resize.
	return IsNumbers(text) || resizeStatus().MatchString(text)
}

// syntaxLength returns how many bytes at the start of text are JSON syntax, and so need no mask. text is a piece of a state file
// between two quotes. It may be what separates two strings, such as `:12,`, or the content of a string.
func syntaxLength(text string) int {
	const punctuation = "{}[],:"
	prefix := syntax().FindString(text) // punctuation, white space, numbers, true, false and null
	// What separates two strings always has punctuation. A bare number is the content of a string, and may be a secret.
	isAllSyntax := len(prefix) == len(text) && strings.ContainsAny(text, punctuation)
	if isAllSyntax {
		return len(text)
	}
	// Keep the prefix only up to its last punctuation. A number after that may be the start of a secret.
	return strings.LastIndexAny(prefix, punctuation) + 1
}
