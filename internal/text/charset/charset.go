// Package charset turns text into plain UTF-8 that Windows editors and PowerShell have saved with a byte order mark,
// in UTF-8 or UTF-16.
//
// It is for files that only ckpt reads, such as a list of pods. A file that the kubelet reads is judged as it is, and
// [Detect] only names the cause if the kubelet refuses it.
package charset

import (
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Encoding is how text is stored.
type Encoding int

// The encodings that are recognised.
const (
	Plain      Encoding = iota // UTF-8, or no text at all
	MarkedUTF8                 // UTF-8 behind a byte order mark
	UTF16LE
	UTF16BE
)

const (
	utf8Mark = "\xef\xbb\xbf"
	headSize = 4 // what Detect looks at
)

// Detect returns the encoding of text that starts with head. It recognises UTF-16 by its byte order mark, or by two
// leading ASCII characters.
func Detect(head []byte) Encoding {
	switch {
	case bytes.HasPrefix(head, []byte(utf8Mark)):
		return MarkedUTF8
	case bytes.HasPrefix(head, []byte("\xff\xfe")):
		return UTF16LE
	case bytes.HasPrefix(head, []byte("\xfe\xff")):
		return UTF16BE
	case len(head) < headSize:
		return Plain
	case isASCII(head[1], head[0]) && isASCII(head[3], head[2]):
		return UTF16LE
	case isASCII(head[0], head[1]) && isASCII(head[2], head[3]):
		return UTF16BE
	}
	return Plain
}

// isASCII reports whether the two bytes of a UTF-16 code unit are a character of ASCII text.
func isASCII(high, low byte) bool { return high == 0 && '\t' <= low && low < 0x80 }

// IsUTF16 reports whether e is UTF-16 in either byte order.
func (e Encoding) IsUTF16() bool { return e == UTF16LE || e == UTF16BE }

// NewReader returns a reader of src as UTF-8 without a byte order mark. Text without a mark passes unchanged.
func NewReader(src io.Reader) io.Reader {
	return transform.NewReader(src, unicode.BOMOverride(transform.Nop))
}

// Decode is [NewReader] for text in memory.
func Decode(text []byte) []byte {
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), text) // invalid UTF-16 becomes U+FFFD, and is no error
	return decoded
}

// Cause returns the error to report if decoded text could not be parsed. That is normally parseErr. For UTF-16 without a
// byte order mark, which is not decoded, the error names the encoding.
func Cause(decoded []byte, parseErr error) error {
	if Detect(decoded).IsUTF16() {
		return errors.New("the text is UTF-16 without a byte order mark; convert it to UTF-8 first")
	}
	return parseErr
}
