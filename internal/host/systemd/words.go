package systemd

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const space = " \t\r\n"

// dialect is one of the three ways in which systemd splits text into words.
type dialect int

const (
	inEnvironment dialect = iota // C escapes; an unknown one is an error
	inCommand                    // C escapes; an unknown one stays as it is
	inVariable                   // a backslash quotes the next byte; nothing is an error
)

var (
	errQuote  = errors.New("a quote is not closed")
	errEscape = errors.New("an escape sequence is not valid")
)

// cutWord splits off the first word of text, and removes its quotes and escapes as systemd does. systemd's rules depend on
// where the text is, and d says which apply. rest is the text after the word, without leading space.
func cutWord(text string, d dialect) (word, rest string, err error) {
	var out []byte
	var quote byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			next := text[i+1 : min(i+2, len(text))]
			value, size := decodeEscape(text[i+1:])
			switch {
			case d == inVariable:
				value, size = next, len(next)
			case size == 0 && d == inEnvironment:
				return "", "", errEscape
			case size == 0:
				value, size = `\`+next, len(next)
			}
			out = append(out, value...)
			i += size
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && isSpace(c):
			return string(out), strings.TrimLeft(text[i:], space), nil
		default:
			out = append(out, c)
		}
	}
	if quote != 0 && d != inVariable {
		return "", "", errQuote
	}
	return string(out), "", nil
}

func isSpace(c byte) bool { return strings.IndexByte(space, c) >= 0 }

// decodeEscape decodes the escape sequence at the start of text, which is what follows a backslash. It returns the
// sequence's value and its length in text. The length is 0 if text does not start with a valid sequence.
func decodeEscape(text string) (value string, size int) {
	if text == "" {
		return "", 0
	}
	switch text[0] {
	case 's':
		return " ", 1
	case '"', '\'':
		return text[:1], 1
	}
	// The other sequences are those of Go, except that NUL cannot be written.
	text = text[:min(len(text), len("U0010FFFF"))]
	r, multibyte, tail, err := strconv.UnquoteChar(`\`+text, 0)
	size = len(text) - len(tail)
	switch {
	case err != nil || r == 0:
		return "", 0
	case multibyte:
		return string(r), size
	}
	return string([]byte{byte(r)}), size
}

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func isAlphanumeric(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

var errNotText = errors.New("it is not UTF-8 text")

// isText reports whether s is valid UTF-8 without NUL.
func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
