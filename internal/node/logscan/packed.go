package logscan

import (
	"bytes"
	"encoding/json"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Ansible and the run commands of clouds return a whole log in one line of JSON: as a string with \n between the log's
// lines, or as an array of strings. This file calls such a line packed.

// packedEntry matches the start of a line of a log or of kubectl, after an escaped line break or as the first string of
// an array.
var packedEntry = lazyregexp.New(`(?:[^\\]\\n|\[")(?:[IWEF]\d{4} \d\d:|` + timePattern + `|\{\\"ts\\":|time=|Namespace:` +
	`| *(?:[\w./-]+ +){0,3}(?:(?:Warning|Normal) +[A-Z]|\d+/\d+ +[A-Z]))`)

// isPacked reports whether a line has a whole log packed into JSON strings. It is false for a single entry of a log that quotes
// another program's output in its error.
func isPacked(line []byte) bool {
	beforeString, _, hasString := bytes.Cut(line, []byte(`"`))
	if !hasString || findKlogHeader(beforeString) >= 0 { // after klog's header, a string is a value of one entry
		return false
	}
	mayHaveSeveralLines := bytes.Contains(line, []byte(`\n`)) || bytes.Contains(line, []byte(`["`))
	if !mayHaveSeveralLines {
		return false
	}
	isLogrusEntry := bytes.HasSuffix(beforeString, []byte("=")) // as in time="…"
	isJSONEntry := bytes.Contains(line, []byte(`"msg":`)) && bytes.Contains(line, []byte(`"ts":`))
	return !isLogrusEntry && !isJSONEntry && packedEntry().Match(line)
}

// An unpacker splits packed lines into the lines within them, and passes other lines on unchanged.
type unpacker struct {
	visit func(line []byte)
	// inPackedLine is set between the pieces of a long packed line, and pending is the text that waits for the next piece.
	inPackedLine bool
	pending      []byte
}

// add takes the next piece of an input line; isLast is set if the line ends with it. A piece of an ordinary line goes
// to u.visit unchanged. If the line has a whole log packed into JSON strings, each line of that log is visited instead.
func (u *unpacker) add(piece []byte, isLast bool) {
	if !u.inPackedLine && !isPacked(piece) {
		u.visit(piece)
		return
	}
	u.inPackedLine = !isLast
	// The end of the piece may be an incomplete line of the packed log, which waits for the next piece.
	u.pending = u.visitWholeLines(append(u.pending, piece...))
	if isLast || len(u.pending) >= maxLine {
		u.flush()
	}
}

// visitWholeLines calls u.visit with each complete line in text, which has a log within JSON strings, and returns the incomplete
// rest. A line ends at the escape \n or at a quote. After each quote it also visits an empty line, so that no record continues
// into the next string.
func (u *unpacker) visitWholeLines(text []byte) (rest []byte) {
	start := 0
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '"':
			u.visit(unescapeJSON(text[start:i]))
			u.visit(nil)
			start = i + 1
		case bytes.HasPrefix(text[i:], []byte(`\n`)):
			u.visit(unescapeJSON(text[start:i]))
			i++ // skip the n
			start = i + 1
		case text[i] == '\\':
			i++ // skip the escaped character, which may be a quote
		}
	}
	return text[start:]
}

// flush passes the incomplete line that is waiting for more input to u.visit, if there is one.
func (u *unpacker) flush() {
	if len(u.pending) > 0 {
		u.visit(unescapeJSON(u.pending))
	}
	u.pending = nil
}

// unescapeJSON decodes a line that was cut out of a JSON string, and drops the carriage return of a Windows line
// ending. It returns a malformed part as it is.
func unescapeJSON(part []byte) []byte {
	var text string
	if err := json.Unmarshal([]byte(`"`+string(part)+`"`), &text); err != nil {
		return part
	}
	return bytes.TrimSuffix([]byte(text), []byte("\r"))
}
