// Package termtext makes untrusted text safe to print on a terminal, and measures its width for tables.
//
// Anybody who can create a pod or write a checkpoint file controls names and values in that file. Printed raw, they could move the
// cursor, change colours, retitle the window, reorder letters, or imitate another name. Sanitize leaves only visible characters, and
// shows everything else as a Go-style escape:
//
//	control characters, DEL       \x1b  \x00  \n is \x0a
//	bytes that are not UTF-8      \xff
//	C1 controls                   \u009b
//	everything else not visible   \u202e  \u200b  \U000e0041
//
// The last line is for bidirectional overrides, zero-width and other default
// ignorable characters, variation selectors, line and paragraph separators,
// private use, and what this version of Go's Unicode tables does not know yet.
// Emoji joined by U+200D thereby fall apart.
//
// A backslash stays a backslash, so the result is for reading and cannot be
// turned back. Letters that only look alike are not found, and any number of
// visible combining marks may sit on a letter.
package termtext

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Sanitize escapes every character in s that is not visible. Plain text is returned unchanged.
func Sanitize(s string) string { return sanitize(s, "") }

// SanitizeLines is Sanitize for text of several lines: "\n" and "\t" stay.
func SanitizeLines(s string) string { return sanitize(s, "\n\t") }

func sanitize(s, keep string) string {
	for _, r := range s {
		if !isVisible(r) || r == utf8.RuneError {
			return string(appendVisible(make([]byte, 0, len(s)+16), s, keep))
		}
	}
	return s
}

func appendVisible(dst []byte, s, keep string) []byte {
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && n == 1:
			dst = fmt.Appendf(dst, `\x%02x`, s[i])
		case isVisible(r), strings.ContainsRune(keep, r):
			dst = append(dst, s[i:i+n]...)
		case r < utf8.RuneSelf:
			dst = fmt.Appendf(dst, `\x%02x`, r)
		case r <= 0xffff:
			dst = fmt.Appendf(dst, `\u%04x`, r)
		default:
			dst = fmt.Appendf(dst, `\U%08x`, r)
		}
		i += n
	}
	return dst
}

func isVisible(r rune) bool {
	if r < utf8.RuneSelf {
		return ' ' <= r && r < 0x7f
	}
	return unicode.IsGraphic(r) &&
		!unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}
