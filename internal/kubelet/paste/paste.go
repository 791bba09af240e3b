// Package paste finds state files in text that was copied from a terminal or a web page, or
// saved by an editor, and says what was done to them.
//
// It knows no kind of file: any JSON object with a checksum counts, and the caller verifies
// it. It is pure, and takes time and memory in proportion to its input.
package paste

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// Text is input that is not JSON, but has state files in it.
type Text struct {
	// Files are valid JSON, in the order in which they were found. There is at least one.
	Files [][]byte
	// Incomplete is set if the input has more JSON, which is broken or beyond the limits of the search.
	Incomplete bool

	edits   edits
	fenced  bool
	ahead   bool // other text comes before the first file
	between bool
	behind  bool
}

// MaxSize is the largest input that is searched. The search makes several copies of it.
const MaxSize = 4 << 20

// Limits of the search: the number of objects that it looks at, and the number of bytes that it may scan again
// after failed attempts.
const maxObjects, maxRescan = 5000, 16 << 20

// opening is a brace that may start an object with members: not an empty one, not one within a
// JSON string, and not that of ${VAR} or {cpu,memory} in a command.
var opening = regexp.MustCompile(`\{[^}\\\w.]`)

// Find returns the state files in blob. It returns nil if blob is valid JSON, has no such file,
// or shows other damage: broken JSON in front, binary data, or the end of an older file behind
// a newer one.
func Find(blob []byte) *Text {
	if len(blob) > MaxSize || json.Valid(blob) {
		return nil
	}
	t := &Text{}
	text := t.decode(blob)
	var around [][]byte // what comes before each file, and after the last
	lastFileEnd, budget := 0, len(text)+maxRescan
	for at, n := 0, 0; ; n++ {
		match := opening.FindIndex(text[at:])
		if match == nil {
			break
		}
		if n == maxObjects || budget < 0 {
			t.Incomplete = true
			break
		}
		start := at + match[0]
		lineStart := at + bytes.LastIndexByte(text[at:start], '\n') + 1
		object, length, undone := objectAt(text[start:], text[lineStart:start])
		if object == nil {
			t.Incomplete = t.Incomplete || member.Match(text[start:])
			if t.Incomplete && t.Files == nil {
				return nil // with one wrong bracket, the end of a file looks like a file
			}
			at = start + 1
			budget -= len(text[start:])
			continue
		}
		at = start + length
		if hasChecksum(object) {
			t.Files = append(t.Files, object)
			around = append(around, text[lastFileEnd:start])
			lastFileEnd = at
			t.edits.add(undone)
		}
	}
	if t.Files == nil || isBinary(around[0]) {
		return nil
	}
	tail := bytes.TrimSpace(text[lastFileEnd:])
	t.classifySurroundings(append(around, text[lastFileEnd:]))
	// This is damage on disk, not pasting: binary data or the end of an older file follows an untouched file.
	if t.Appended() && len(t.Files) == 1 && !t.Incomplete && (isBinary(tail) || olderEnd.Match(tail)) {
		return nil
	}
	return t
}

var (
	// member distinguishes broken JSON from a brace in a shell command.
	member = regexp.MustCompile(`^\{\s*"\w+"\s*:`)
	// olderEnd is what remains of a longer file that was overwritten in place.
	olderEnd = regexp.MustCompile(`(^|[\d"}\]]\s*)\}$`)
	fence    = regexp.MustCompile("(```|~~~)[`~]*\\w*")
	// escape is a terminal's control sequence or window title.
	escape = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*\a)`)
)

func isBinary(b []byte) bool { return bytes.IndexByte(b, 0) >= 0 }

// objectAt returns the object that text starts with as valid JSON, and how many bytes of text it takes. made counts
// the edits that had to be undone. The object is nil if it cannot be mended. margin is what precedes it on its line.
func objectAt(text, margin []byte) (object []byte, length int, made edits) {
	if n := int(jsonfault.FirstObject(text)); n > 0 {
		return text[:n:n], n, made
	}
	s := scanner{rest: text, margin: margin}
	var compact bytes.Buffer
	if !s.object() || json.Compact(&compact, s.out) != nil {
		return nil, 0, made
	}
	return compact.Bytes(), len(text) - len(s.rest), s.edits
}

// hasChecksum reports whether the JSON object has a checksum or dataChecksum member, in any letter case.
func hasChecksum(object []byte) bool {
	var sums struct{ Checksum, DataChecksum json.RawMessage }
	return json.Unmarshal(object, &sums) == nil && (sums.Checksum != nil || sums.DataChecksum != nil)
}

// decode returns blob as plain UTF-8 without terminal control sequences, and counts what it has undone in t.edits.
func (t *Text) decode(blob []byte) []byte {
	switch encoding := charset.Detect(blob); {
	case encoding.IsUTF16():
		t.edits[reencoded]++
	case encoding == charset.MarkedUTF8:
		t.edits[marked]++
	}
	blob = charset.Decode(blob)
	if escape.Match(blob) {
		blob = escape.ReplaceAllFunc(blob, func([]byte) []byte { t.edits[coloured]++; return nil })
	}
	return blob
}

// classifySurroundings classifies the text before each file, and after the last.
func (t *Text) classifySurroundings(around [][]byte) {
	for i, text := range around {
		t.fenced = t.fenced || fence.Match(text)
		switch {
		case len(bytes.Trim(fence.ReplaceAll(text, nil), " \t\r\n")) == 0:
		case i == 0:
			t.ahead = true
		case i == len(around)-1:
			t.behind = true
		default:
			t.between = true
		}
	}
}

// Appended reports whether the input starts with an untouched state file, so that any extra text was appended to it.
func (t *Text) Appended() bool { return !t.ahead && !t.fenced && t.edits == edits{} }

// Ambiguous reports whether the input may stand for more than one state.
func (t *Text) Ambiguous() bool {
	return t.Incomplete || slices.ContainsFunc(t.Files, func(f []byte) bool { return !bytes.Equal(f, t.Files[0]) })
}

// Evident reports whether the signs of pasting or editing are too many to come from one damaged byte. If they are
// not, only a matching checksum can confirm them.
func (t *Text) Evident() bool {
	total := 0
	for _, n := range t.edits {
		total += n
	}
	return len(t.Files) > 1 || t.fenced || t.ahead || t.behind || total > 1 || t.edits[reencoded]+t.edits[marked] > 0
}

// Cause describes how the input differs from a plain state file, in one sentence without a full stop. It quotes
// nothing from the input, because text from a terminal may contain secrets.
func (t *Text) Cause() string {
	var parts []string
	it := "the JSON"
	switch n := len(t.Files); {
	case n > 1 && t.Ambiguous():
		parts = append(parts, fmt.Sprintf("the file contains %d state files in a row", n))
		it = "them"
	case n > 1:
		parts = append(parts, fmt.Sprintf("the file contains the same state %d times", n))
		it = "the copies"
	}
	if t.fenced {
		parts = append(parts, "a Markdown code fence surrounds "+it)
	}
	where := ""
	switch {
	case t.ahead && t.behind:
		where = "before and after"
	case t.ahead:
		where = "before"
	case t.behind:
		where = "after"
	case t.between:
		where = "between"
	}
	if t.Incomplete {
		parts = append(parts, "text that may be part of another state file comes "+where+" "+it)
	} else if where != "" {
		parts = append(parts, "other text, such as a shell prompt, comes "+where+" "+it)
	}
	for e, n := range t.edits {
		if n > 0 {
			parts = append(parts, editNames[e])
		}
	}
	return strings.Join(parts, ", and ")
}
