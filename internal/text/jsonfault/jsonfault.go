// Package jsonfault explains why some bytes are not a single JSON value, in terms of what may have happened to the file. The file
// may be empty or truncated, contain NUL bytes from a power cut, or have data after its end. encoding/json decides what is valid
// JSON.
package jsonfault

import (
	"bytes"
	"encoding/json"
	"strings"

	kjson "sigs.k8s.io/json"
)

// Reason is the kind of a fault.
type Reason string

// The reasons. The first one that applies is reported.
const (
	Empty     Reason = "empty"     // no byte, or white space only
	NUL       Reason = "nul-bytes" // a NUL where the text stops making sense, or nothing else
	Truncated Reason = "truncated" // it ends too early, be it within an escape, literal or number
	Trailing  Reason = "trailing-data"
	Syntax    Reason = "syntax" // anything else
)

// Fault is why bytes are not one JSON value.
type Fault struct {
	Reason Reason
	// Offset is the number of bytes before the fault: all of them for Truncated, the
	// length of the first object for Trailing.
	Offset int64
	Err    error // what encoding/json of Go 1.26 says
}

// Find returns why blob is not a JSON value, or nil if it is one.
func Find(blob []byte) *Fault {
	if json.Valid(blob) {
		return nil
	}
	// This fork has the texts and offsets that kubelets up to 1.37 report, and the cases below rely on them.
	err := kjson.UnmarshalCaseSensitivePreserveInts(blob, new(json.RawMessage))
	if err == nil {
		return nil
	}
	_, read := kjson.SyntaxErrorOffset(err)
	f := &Fault{Reason: Syntax, Offset: max(read-1, 0), Err: err}
	switch {
	case len(bytes.TrimSpace(blob)) == 0:
		f.Reason, f.Offset = Empty, 0
	case len(bytes.Trim(blob, "\x00")) == 0:
		f.Reason, f.Offset = NUL, 0
	case strings.HasPrefix(err.Error(), "unexpected end"), cutWithinToken(blob, read, err):
		f.Reason, f.Offset = Truncated, int64(len(blob))
	case f.Offset < int64(len(blob)) && blob[f.Offset] == 0:
		f.Reason = NUL
	default:
		if end := FirstObject(blob); end > 0 {
			f.Reason, f.Offset = Trailing, end
		}
	}
	return f
}

// cutWithinToken reports whether the text ends in the middle of an escape, a literal
// or a number. The scanner of encoding/json puts a space where a text ends and then
// complains of that.
func cutWithinToken(blob []byte, read int64, err error) bool {
	return read == int64(len(blob)) && blob[len(blob)-1] != ' ' &&
		strings.HasPrefix(err.Error(), "invalid character ' '")
}

// FirstObject returns the length of the whole JSON object that blob begins with, or 0.
func FirstObject(blob []byte) int64 {
	d := json.NewDecoder(bytes.NewReader(blob))
	var first json.RawMessage
	if d.Decode(&first) != nil || len(first) == 0 || first[0] != '{' {
		return 0
	}
	return d.InputOffset()
}
