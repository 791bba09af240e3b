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
	inEnvironment dialect = iota // in Environment=: escapes as in C, and an unknown one is an error
	inCommand                    // in ExecStart= and the like: escapes as in C, and an unknown one stays as it is
	inVariable                   // in the value of $NAME: a backslash quotes the next byte, and no text is invalid
)

var (
	errQuote  = errors.New("a quote is not closed")
	errEscape = errors.New("an escape sequence is not valid")
)

// cutWord splits off the first word of text, and removes its quotes and escapes as systemd does. systemd's rules depend on
// where the text is, and d says which apply. rest is the text after the word, without leading space.
func cutWord(text string, d dialect) (word, rest string, err error) {
	var out []byte
	var quote byte // the quote character that is open, or 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			value, size, err := d.unescape(text[i+1:])
			if err != nil {
				return "", "", err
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
	if quote != 0 && d != inVariable { // systemd tolerates an unclosed quote only in the value of a variable
		return "", "", errQuote
	}
	return string(out), "", nil
}

// unescape decodes an escape sequence by the rules of d, one of systemd's ways to split text into words. text is what
// follows the backslash. value is what the sequence stands for, and size is the number of bytes that it takes in text.
func (d dialect) unescape(text string) (value string, size int, err error) {
	firstByte := text[:min(1, len(text))]
	if d == inVariable { // in the value of a variable, a backslash only quotes the next byte
		return firstByte, len(firstByte), nil
	}
	value, size = decodeEscape(text)
	if size > 0 {
		return value, size, nil
	}
	// The sequence is not valid. That is an error in Environment=, while a command keeps it as it is.
	if d == inEnvironment {
		return "", 0, errEscape
	}
	return `\` + firstByte, len(firstByte), nil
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
	const longestSequence = len("U0010FFFF")
	text = text[:min(len(text), longestSequence)]
	r, multibyte, tail, err := strconv.UnquoteChar(`\`+text, 0)
	size = len(text) - len(tail)
	switch {
	case err != nil || r == 0:
		return "", 0
	case multibyte:
		return string(r), size
	}
	return string([]byte{byte(r)}), size // a sequence such as \xff stands for one byte, not for a character
}

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func isAlphanumeric(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

var errNotText = errors.New("it is not UTF-8 text")

// isText reports whether s is valid UTF-8 without NUL.
func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
