package termtext

import (
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// JSON makes a JSON text safe for a terminal without changing its meaning. It replaces each invisible character with a JSON escape.
// Line breaks and tabs stay, because in JSON they occur only between values.
//
// A text that is already safe is returned unchanged.
func JSON(text []byte) []byte {
	i := 0
	for i < len(text) && plainASCII(text[i]) {
		i++
	}
	if i == len(text) {
		return text
	}
	out := append(make([]byte, 0, len(text)+16), text[:i]...)
	for i < len(text) {
		r, n := utf8.DecodeRune(text[i:])
		switch {
		case isVisible(r), r == '\n', r == '\t':
			out = append(out, text[i:i+n]...)
		case r <= 0xffff:
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		}
		i += n
	}
	return out
}

func plainASCII(c byte) bool { return (' ' <= c && c < 0x7f) || c == '\n' || c == '\t' }

// JSONWriter returns a writer that applies [JSON] to its input and writes the result to w. Each Write must contain whole characters,
// as those of a json.Encoder do.
func JSONWriter(w io.Writer) io.Writer { return jsonWriter{w} }

type jsonWriter struct{ w io.Writer }

func (j jsonWriter) Write(p []byte) (int, error) {
	if _, err := j.w.Write(JSON(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}
