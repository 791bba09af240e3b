package systemd

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/text/unitwords"
)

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
		value, text = unitwords.CutValue(text[nameEnd+1:])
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

// skipComment removes the comment at the start of text, and returns what follows, beginning with the line break. If continued
// is set, a backslash before a line break extends the comment to the next line.
func skipComment(text string, continued bool) string {
	for i := 0; i < len(text); i++ {
		if unitwords.IsNewline(text[i]) {
			return text[i:]
		}
		if continued && text[i] == '\\' {
			i++
		}
	}
	return ""
}

const space = unitwords.Space

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func isAlphanumeric(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

var errNotText = errors.New("it is not UTF-8 text")

// isText reports whether s is valid UTF-8 without NUL.
func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
