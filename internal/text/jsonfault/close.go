package jsonfault

import "slices"

// CloseTruncated turns truncated JSON into valid JSON. It drops the incomplete value at the end, and closes the open brackets. It
// returns nil if the brackets do not match.
func CloseTruncated(text []byte) []byte {
	var open []byte // the brackets that have to be closed; each change of it also moves the cut
	cut, quoted, escaped := 0, false, false
	for i, c := range text {
		switch {
		case !quoted && (c == '\n' || c == '\r' || c == '\t'): // the text is indented
		case c < ' ': // blocks that were never written
			return appendClosingBrackets(text[:cut], open)
		case escaped:
			escaped = false
		case quoted:
			escaped = c == '\\'
			quoted = c != '"'
		case c == '"':
			quoted = true
		case c == ',':
			cut = i
		case c == '{', c == '[':
			open = append(open, c+2) // in ASCII, the closing bracket is two places after the opening one
			cut = i + 1
		case c == '}', c == ']':
			if len(open) == 0 || open[len(open)-1] != c {
				return nil
			}
			open = open[:len(open)-1]
			cut = i + 1
		}
	}
	return appendClosingBrackets(text[:cut], open)
}

// appendClosingBrackets returns text followed by the brackets in open, innermost first. It reverses open in place.
func appendClosingBrackets(text, open []byte) []byte {
	slices.Reverse(open)
	return slices.Concat(text, open)
}
