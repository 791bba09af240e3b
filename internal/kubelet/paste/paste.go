// Package paste finds state files in text that was copied from a terminal or a web page, or
// saved by an editor, and says what was done to them.
//
// Any JSON object with a checksum counts as a state file, and the caller verifies it. In a text
// without any checksum, an object with a policy counts.
//
// The package is pure, and takes time and memory in proportion to its input.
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

	edits       edits // what had to be undone to get Files
	fenced      bool  // the input has a Markdown code fence
	textBefore  bool  // other text comes before the first file
	textBetween bool  // other text comes between two files
	textAfter   bool  // other text comes after the last file
}

// MaxSize is the largest input that is searched. The search makes several copies of it.
const MaxSize = 4 << 20

// Limits of the search: the number of objects that it looks at, and the number of bytes that it may scan again
// after failed attempts.
const maxObjects, maxRescan = 5000, 16 << 20

// objectStart is a brace that may start an object with members: not an empty one, not one within a
// JSON string, and not that of ${VAR} or {cpu,memory} in a command.
var objectStart = regexp.MustCompile(`\{[^}\\\w.]`)

// Find returns the state files in blob, a text that may have been pasted or edited. It returns nil if blob is valid JSON
// or has no state file. It also returns nil if the signs point to damage on disk rather than to pasting.
func Find(blob []byte) *Text {
	if len(blob) > MaxSize || json.Valid(blob) {
		return nil
	}
	t := &Text{}
	around := t.collectFiles(t.decode(blob))
	head := around[0] // around has one piece more than there are files, so it is never empty
	if t.Files == nil || isBinary(head) {
		return nil
	}
	t.classifySurroundings(around)
	// On disk, an untouched file can be followed by binary data, or by the end of the older file that it overwrote.
	tail := bytes.TrimSpace(around[len(around)-1])
	isOneUntouchedFile := t.Appended() && len(t.Files) == 1 && !t.Incomplete
	if isOneUntouchedFile && (isBinary(tail) || olderEnd.Match(tail)) {
		return nil
	}
	return t
}

// collectFiles finds the state files in text, and adds them to t.Files.
// It returns the text that surrounds them: the piece before each file, and then the piece after the last.
//
// It sets t.Incomplete if it meets broken JSON or reaches its limits, because it may then have missed a file. Broken
// JSON before the first file ends the search.
func (t *Text) collectFiles(text []byte) (around [][]byte) {
	position, lastFileEnd := 0, 0
	isStateFile := hasChecksum
	if !bytes.Contains(text, []byte("hecksum")) { // guides often shorten a file in this way
		isStateFile = func(object []byte) bool { return hasChecksum(object) || hasPolicy(object) }
	}
	rescanBudget := len(text) + maxRescan
	for objects := 0; ; objects++ {
		match := objectStart.FindIndex(text[position:])
		if match == nil {
			break
		}
		if objects == maxObjects || rescanBudget < 0 {
			t.Incomplete = true
			break
		}
		start := position + match[0]
		object, length, undone := objectAt(text[start:], lastLine(text[position:start]))
		if object == nil {
			// A brace that is followed by "name": starts broken JSON. Any other brace may belong to a shell command.
			t.Incomplete = t.Incomplete || firstMember.Match(text[start:])
			if t.Incomplete && t.Files == nil {
				break // a wrong bracket can make the rest of a damaged file look like a whole file
			}
			// Go on after this brace. The rest of the text may then be scanned again, and the budget limits how often.
			position = start + 1
			rescanBudget -= len(text[start:])
			continue
		}
		position = start + length
		if isStateFile(object) {
			t.Files = append(t.Files, object)
			around = append(around, text[lastFileEnd:start])
			lastFileEnd = position
			t.edits.add(undone)
		}
	}
	return append(around, text[lastFileEnd:])
}

// lastLine returns what follows the last line break in text, or all of text if it has none.
func lastLine(text []byte) []byte { return text[bytes.LastIndexByte(text, '\n')+1:] }

var (
	// firstMember distinguishes broken JSON from a brace in a shell command.
	firstMember = regexp.MustCompile(`^\{\s*"\w+"\s*:`)
	// olderEnd is what remains of a longer file that was overwritten in place.
	olderEnd = regexp.MustCompile(`(^|[\d"}\]]\s*)\}$`)
	fence    = regexp.MustCompile("(```|~~~)[`~]*\\w*")
	// escape is a terminal's control sequence or window title.
	escape = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*\a)`)
)

func isBinary(b []byte) bool { return bytes.IndexByte(b, 0) >= 0 }

// objectAt returns the object that text starts with as valid JSON, and how many bytes of text it takes. undone counts
// the edits, such as comments or wrapped lines, that had to be undone. The object is nil if it cannot be mended. margin
// is the text before the object on its line, which later lines may repeat.
func objectAt(text, margin []byte) (object []byte, length int, undone edits) {
	if n := int(jsonfault.FirstObject(text)); n > 0 { // the first n bytes are already a valid JSON object
		return text[:n:n], n, undone
	}
	s := scanner{rest: text, margin: margin}
	var compact bytes.Buffer
	if !s.object() || json.Compact(&compact, s.out) != nil {
		return nil, 0, undone
	}
	return compact.Bytes(), len(text) - len(s.rest), s.edits
}

// hasChecksum reports whether the JSON object has a checksum or dataChecksum member, in any letter case.
func hasChecksum(object []byte) bool {
	var sums struct{ Checksum, DataChecksum json.RawMessage }
	return json.Unmarshal(object, &sums) == nil && (sums.Checksum != nil || sums.DataChecksum != nil)
}

// hasPolicy reports whether the JSON object has the policy and the state of the CPU or memory manager.
func hasPolicy(object []byte) bool {
	var file struct{ PolicyName, DefaultCPUSet, MachineState json.RawMessage }
	return json.Unmarshal(object, &file) == nil && file.PolicyName != nil && (file.DefaultCPUSet != nil || file.MachineState != nil)
}

// decode returns blob as plain UTF-8 without terminal control sequences, and counts what it has undone in t.edits.
func (t *Text) decode(blob []byte) []byte {
	switch encoding := charset.Detect(blob); {
	case encoding.IsUTF16():
		t.edits[savedAsUTF16]++
	case encoding == charset.MarkedUTF8:
		t.edits[byteOrderMark]++
	}
	blob = charset.Decode(blob)
	if escape.Match(blob) {
		blob = escape.ReplaceAllFunc(blob, func([]byte) []byte {
			t.edits[coloured]++
			return nil
		})
	}
	return blob
}

// classifySurroundings notes in t whether there is a Markdown code fence, and whether other text comes before, between or
// after the files. around is the text before each file, followed by the text after the last.
func (t *Text) classifySurroundings(around [][]byte) {
	for i, text := range around {
		t.fenced = t.fenced || fence.Match(text)
		switch {
		case len(bytes.Trim(fence.ReplaceAll(text, nil), " \t\r\n")) == 0: // only fences and white space
		case i == 0:
			t.textBefore = true
		case i == len(around)-1:
			t.textAfter = true
		default:
			t.textBetween = true
		}
	}
}

// Appended reports whether the input starts with an untouched state file, so that any extra text was appended to it.
func (t *Text) Appended() bool { return !t.textBefore && !t.fenced && t.edits == edits{} }

// Ambiguous reports whether it is unclear which state the input stands for. That is so if it contains state files that
// differ, or further JSON that could not be read and may be another state file.
func (t *Text) Ambiguous() bool {
	return t.Incomplete || slices.ContainsFunc(t.Files, func(f []byte) bool { return !bytes.Equal(f, t.Files[0]) })
}

// Evident reports whether the input was certainly pasted or edited. That is so if it has extra text, another encoding, or
// more than one edit. A single edit, such as one changed quotation mark, could also be a damaged byte. The caller then
// needs a matching checksum to confirm the edit.
func (t *Text) Evident() bool {
	total := 0
	for _, n := range t.edits {
		total += n
	}
	hasExtraText := len(t.Files) > 1 || t.fenced || t.textBefore || t.textAfter
	wasReencoded := t.edits[savedAsUTF16] > 0 || t.edits[byteOrderMark] > 0
	return hasExtraText || wasReencoded || total > 1
}

// Cause describes how the input differs from a plain state file, in one sentence without a full stop. It quotes
// nothing from the input, because text from a terminal may contain secrets.
func (t *Text) Cause() string {
	var parts []string
	subject := "the JSON"
	switch n := len(t.Files); {
	case n > 1 && t.Ambiguous():
		parts = append(parts, fmt.Sprintf("the file contains %d state files in a row", n))
		subject = "them"
	case n > 1:
		parts = append(parts, fmt.Sprintf("the file contains the same state %d times", n))
		subject = "the copies"
	}
	if t.fenced {
		parts = append(parts, "a Markdown code fence surrounds "+subject)
	}
	where := t.otherTextPosition()
	if t.Incomplete {
		parts = append(parts, "text that may be part of another state file comes "+where+" "+subject)
	} else if where != "" {
		parts = append(parts, "other text, such as a shell prompt, comes "+where+" "+subject)
	}
	for edit, count := range t.edits {
		if count > 0 {
			parts = append(parts, editNames[edit])
		}
	}
	return strings.Join(parts, ", and ")
}

// otherTextPosition says where other text is in relation to the state files, or returns "" if there is none. Text between
// the files is mentioned only if there is none before or after them.
func (t *Text) otherTextPosition() string {
	switch {
	case t.textBefore && t.textAfter:
		return "before and after"
	case t.textBefore:
		return "before"
	case t.textAfter:
		return "after"
	case t.textBetween:
		return "between"
	}
	return ""
}
