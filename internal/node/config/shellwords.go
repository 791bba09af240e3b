package config

import (
	"errors"
	"strings"
)

// escapedInQuotes are the characters that a backslash escapes within double quotes.
const escapedInQuotes = "\"\\$`"

// SplitShellWords splits a line as a shell does: at white space, but not within quotes
// or after a backslash. A backslash before a line break continues the line. Nothing is expanded.
func SplitShellWords(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	inWord := false  // a word has begun, although it may be empty, as in ""
	quote := rune(0) // the quote that is open, or 0
	escaped := false // the previous character is a backslash that escapes this one
	for _, c := range strings.ReplaceAll(line, "\r\n", "\n") {
		switch {
		case escaped && c == '\n':
			escaped = false
		case escaped:
			if quote == '"' && !strings.ContainsRune(escapedInQuotes, c) { // here the backslash stands for itself
				word.WriteByte('\\')
			}
			word.WriteRune(c)
			escaped, inWord = false, true
		case c == '\\' && quote != '\'': // within single quotes, a backslash is an ordinary character
			escaped = true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case strings.ContainsRune(" \t\r\n", c):
			if inWord {
				words = append(words, word.String())
				word.Reset()
				inWord = false
			}
		default:
			word.WriteRune(c)
			inWord = true
		}
	}
	switch {
	case quote != 0:
		return nil, errors.New("a quote is not closed")
	case escaped:
		return nil, errors.New("the line ends with a backslash")
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}
