// Package unitwords splits text into words as systemd does in units, environment files and variables.
package unitwords

import (
	"errors"
	"strconv"
	"strings"
)

// Space is what systemd takes for white space.
const Space = " \t\r\n"

// Dialect is one of the three ways in which systemd splits text into words.
type Dialect int

// The dialects.
const (
	InEnvironment Dialect = iota // in Environment=: escapes as in C, and an unknown one is an error
	InCommand                    // in ExecStart= and the like: escapes as in C, and an unknown one stays as it is
	InVariable                   // in the value of $NAME: a backslash quotes the next byte, and no text is invalid
)

var (
	errQuote  = errors.New("a quote is not closed")
	errEscape = errors.New("an escape sequence is not valid")
)

// CutWord splits off the first word of text, and removes its quotes and escapes as systemd does. systemd's rules depend on
// where the text is, and d says which apply. rest is the text after the word, without leading space.
func CutWord(text string, d Dialect) (word, rest string, err error) {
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
			return string(out), strings.TrimLeft(text[i:], Space), nil
		default:
			out = append(out, c)
		}
	}
	if quote != 0 && d != InVariable { // systemd tolerates an unclosed quote only in the value of a variable
		return "", "", errQuote
	}
	return string(out), "", nil
}

// Fields splits the value of a variable into arguments at unquoted white space, as systemd does for $NAME in a command.
func Fields(value string) (fields []string) {
	for rest := strings.TrimLeft(value, Space); rest != ""; {
		var word string
		word, rest, _ = CutWord(rest, InVariable) // this never fails for the value of a variable
		fields = append(fields, word)
	}
	return fields
}

// unescape decodes an escape sequence by the rules of d, one of systemd's ways to split text into words. text is what
// follows the backslash. value is what the sequence stands for, and size is the number of bytes that it takes in text.
func (d Dialect) unescape(text string) (value string, size int, err error) {
	firstByte := text[:min(1, len(text))]
	if d == InVariable { // in the value of a variable, a backslash only quotes the next byte
		return firstByte, len(firstByte), nil
	}
	value, size = decodeEscape(text)
	if size > 0 {
		return value, size, nil
	}
	// The sequence is not valid. That is an error in Environment=, while a command keeps it as it is.
	if d == InEnvironment {
		return "", 0, errEscape
	}
	return `\` + firstByte, len(firstByte), nil
}

func isSpace(c byte) bool { return strings.IndexByte(Space, c) >= 0 }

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
