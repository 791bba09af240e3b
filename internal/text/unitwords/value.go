package unitwords

import "strings"

// IsNewline reports whether c ends a line of an environment file.
func IsNewline(c byte) bool { return c == '\n' || c == '\r' }

// CutValue reads the value of an assignment in an environment file from the start of text, and returns it unquoted. A
// value is any number of quoted parts, and then a bare part to the end of the line. Unlike in a shell, quotes within
// the bare part are ordinary characters.
func CutValue(text string) (value, rest string) {
	var out strings.Builder
	for {
		var part string
		text = strings.TrimLeft(text, " \t")
		switch {
		case strings.HasPrefix(text, "'"):
			part, text, _ = strings.Cut(text[1:], "'")
		case strings.HasPrefix(text, `"`):
			part, text = cutDoubleQuoted(text[1:])
		default:
			part, text = cutBare(text)
			return out.String() + part, text
		}
		out.WriteString(part)
	}
}

// cutDoubleQuoted unescapes text up to the closing double quote, and returns what follows as rest. The opening quote
// is already removed.
func cutDoubleQuoted(text string) (value, rest string) {
	var out []byte
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			return string(out), text[i+1:]
		case '\\':
			i++
			if i == len(text) || text[i] == '\n' { // an escaped line break only continues the line
				continue
			}
			const escapable = "\"\\`$"
			if strings.IndexByte(escapable, text[i]) < 0 { // before any other character, the backslash stays
				out = append(out, '\\')
			}
			out = append(out, text[i])
		default:
			out = append(out, text[i])
		}
	}
	return string(out), ""
}

// cutBare reads an unquoted value of an environment file from the start of text, up to the end of the line. It removes
// backslashes and trailing white space. A backslash before a line break continues the value on the next line. rest starts with
// the line break that ends the value.
func cutBare(text string) (value, rest string) {
	var out []byte
	trimmedLen := 0 // the length of out without trailing white space; space next to a backslash is kept
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case IsNewline(c):
			return string(out[:trimmedLen]), text[i:]
		case c == '\\':
			i++
			if i < len(text) && !IsNewline(text[i]) {
				out = append(out, text[i])
			}
			trimmedLen = len(out)
		default:
			out = append(out, c)
			if !isSpace(c) {
				trimmedLen = len(out)
			}
		}
	}
	return string(out[:trimmedLen]), ""
}
