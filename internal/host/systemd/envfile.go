package systemd

import "strings"

// ParseEnvFile returns the variables of an EnvironmentFile, as systemd 254 and later
// read them. os-release(5) has the same grammar.
func ParseEnvFile(text string) (map[string]string, error) {
	const continueComments = false // a backslash at the end of a comment has no effect
	return parseEnvFile(text, continueComments)
}

// parseEnvFile returns the variables of an EnvironmentFile. With continueComments it reads as systemd did before 254,
// where a backslash at the end of a comment made the next line a part of it.
func parseEnvFile(text string, continueComments bool) (map[string]string, error) {
	if strings.Contains(text, "\x00") {
		return nil, errNotText
	}
	vars := map[string]string{}
	for {
		text = strings.TrimLeft(text, space)
		if text == "" {
			return vars, nil
		}
		if isComment(text) {
			text = skipComment(text, continueComments)
			continue
		}
		// The name ends at "=" or at the end of the line. Its first byte is not searched: systemd takes even "=" there as the name.
		moreNameBytes := strings.IndexAny(text[1:], "=\r\n")
		if moreNameBytes < 0 { // the last line has no assignment
			return vars, nil
		}
		nameEnd := 1 + moreNameBytes
		if text[nameEnd] != '=' { // a line without an assignment
			text = text[nameEnd:]
			continue
		}
		name := strings.TrimRight(text[:nameEnd], space)
		var value string
		value, text = cutValue(text[nameEnd+1:])
		if !isText(name) || !isText(value) {
			return nil, errNotText
		}
		if variableName.MatchString(name) { // this skips "export X=…", as systemd does
			vars[name] = value
		}
	}
}

// isComment reports whether line starts with "#" or ";".
func isComment(line string) bool { return line != "" && (line[0] == '#' || line[0] == ';') }

func isNewline(c byte) bool { return c == '\n' || c == '\r' }

// skipComment removes the comment at the start of text, and returns what follows, beginning with the line break. If continued
// is set, a backslash before a line break extends the comment to the next line.
func skipComment(text string, continued bool) string {
	for i := 0; i < len(text); i++ {
		if isNewline(text[i]) {
			return text[i:]
		}
		if continued && text[i] == '\\' {
			i++
		}
	}
	return ""
}

// cutValue reads the value of an assignment in an environment file from the start of text, and returns it unquoted. A
// value is any number of quoted parts, and then a bare part to the end of the line. Unlike in a shell, quotes within
// the bare part are ordinary characters.
func cutValue(text string) (value, rest string) {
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
		case isNewline(c):
			return string(out[:trimmedLen]), text[i:]
		case c == '\\':
			i++
			if i < len(text) && !isNewline(text[i]) {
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
