package paste

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// fileStart matches the start of any kind of state file, to find one among other JSON.
var fileStart = regexp.MustCompile(`\{[\s>]*["“](?:policyName|[dD]ata|version|allocationEntries)["”]\s*:`)

// fileEnd matches the end of any kind of state file: the field "checksum", "Checksum" or "dataChecksum", and the closing
// brace soon after it. The value between them may be damaged.
var fileEnd = regexp.MustCompile(`(?s)[cC]hecksum.{0,20}\}`)

// dataString matches the start of a file whose content is a JSON document within a string.
var dataString = regexp.MustCompile(`^\{\s*"([dD]ata)"\s*:\s*"`)

// Readable returns the surviving part of a truncated state file as valid JSON, without the value that was cut. It
// returns nil if blob contains no truncated state file. No checksum protects the result.
func Readable(blob []byte) []byte {
	if len(blob) > MaxSize {
		return nil
	}
	text := new(Text).decode(blob) // the Text only counts what was undone, which is not needed here
	match := fileStart.FindIndex(text)
	if match == nil {
		return nil
	}
	start := match[0]
	s := scanner{rest: text[start:], margin: lastLine(text[:start])}
	isClosed := s.object()
	fault := jsonfault.Find(s.out)
	if fault == nil {
		return nil // the JSON is complete
	}
	var kept, afterBreak []byte
	if fault.Reason == jsonfault.Truncated {
		kept, afterBreak = s.out, s.rest
	} else {
		// The scanner has copied past a syntax error. It does so for "...", because it takes dots for parts of a number.
		kept, afterBreak = s.out[:fault.Offset], s.out[fault.Offset:]
	}
	// A file whose end is present is not truncated. The exception is a file in which somebody has replaced a part by "...",
	// for example to shorten it for a bug report.
	isElided := bytes.HasPrefix(afterBreak, []byte("..."))
	hasEnd := isClosed || fileEnd.Match(text[start:])
	if hasEnd && !isElided {
		return nil // the file is not truncated, but damaged in another way
	}
	if name, embedded, ok := cutEmbeddedJSON(kept); ok {
		return wrapData(name, closeAfterValue(embedded))
	}
	return closeAfterValue(kept)
}

// cutEmbeddedJSON handles a file that was truncated within the string that embeds its JSON. It returns the name of that
// member and the part of the embedded JSON that is left. It returns false for any other file.
func cutEmbeddedJSON(file []byte) (name string, embedded []byte, ok bool) {
	match := dataString.FindSubmatch(file) // matches a start such as {"data":", and captures the name
	if match == nil {
		return "", nil, false
	}
	openingQuote := len(match[0]) - 1
	unclosed := bytes.TrimRight(file[openingQuote:], `\`) // a backslash at the end would escape the closing quote
	var content string
	if json.Unmarshal(slices.Concat(unclosed, []byte(`"`)), &content) != nil {
		return "", nil, false
	}
	return string(match[1]), []byte(content), true
}

// wrapData rebuilds a state file around document, the JSON that was recovered from a truncated file. The result has one
// member with the given name, whose value is document as a string.
//
// If document starts with "entries", it comes from a file of allocated resources. That kind of file is recognised only if
// it has a checksum member, so the result also gets a checksum of 0.
func wrapData(name string, document []byte) []byte {
	quoted := jsontree.Quote(string(document))
	if bytes.HasPrefix(document, []byte(`{"entries"`)) {
		return fmt.Appendf(nil, `{%q:%s,"checksum":0}`, name, quoted)
	}
	return fmt.Appendf(nil, `{%q:%s}`, name, quoted)
}

// closeAfterValue closes truncated JSON. If the text ends with a complete string, that string is kept, unless the result
// would be invalid JSON.
func closeAfterValue(text []byte) []byte {
	text = bytes.TrimSpace(text)
	if bytes.HasSuffix(text, []byte(`"`)) {
		// CloseTruncated drops a last value that may be incomplete. A comma shows that the string is complete.
		if closed := jsonfault.CloseTruncated(append(bytes.Clone(text), ',')); json.Valid(closed) {
			return closed
		}
	}
	return jsonfault.CloseTruncated(text)
}
