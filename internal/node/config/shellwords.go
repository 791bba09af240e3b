package config

import (
	"errors"
	"strings"
)

// escapedInQuotes are the characters that a backslash escapes within double quotes.
const escapedInQuotes = "\"\\$`"

// SplitShellWords splits a line as a shell does: at white space, but not within quotes
// or after a backslash. Nothing is expanded.
func SplitShellWords(line string) ([]string, error) {
	var all []string
	var word strings.Builder
	inWord := false
	quote := rune(0)
	escaped := false
	for _, c := range line {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune(escapedInQuotes, c) {
				word.WriteByte('\\')
			}
			word.WriteRune(c)
			escaped = false
		case c == '\\' && quote != '\'':
			escaped, inWord = true, true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case strings.ContainsRune(" \t\r\n", c):
			if inWord {
				all = append(all, word.String())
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
		all = append(all, word.String())
	}
	return all, nil
}
