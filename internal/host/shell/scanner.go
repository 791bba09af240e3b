package shell

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// scanner splits a script into statements and expands their words.
type scanner struct {
	*Shell
	rest, file string

	argv             []Word
	word             []byte
	from             string // the file of the last variable in word
	inWord           bool   // there is a word, though it may be empty
	isRedirectTarget bool   // the word is the target of a redirection

	delimiters []string // of the here-documents that begin after this line
}

var (
	operator     = regexp.MustCompile(`^(&&|\|\||[;&|\n()])`)
	redirection  = regexp.MustCompile(`^[\d&]?[<>]+&?`)
	hereDocument = regexp.MustCompile(`^<<-?[ \t]*['"\\]?([\w.-]+)['"]?`)
	mktemp       = regexp.MustCompile(`^\s*(/usr)?(/bin/)?mktemp\b[^;&|\n]*$`)
	variable     = regexp.MustCompile(`^\$(?:([A-Za-z_]\w*|[@1-9])|\{([A-Za-z_]\w*|[@1-9])(?::-([\w/.=, -]*))?\})`)
)

// scanStatement consumes the script up to the next control operator, and returns the expanded words and that
// operator.
func (s *scanner) scanStatement() (argv []Word, end string) {
	s.argv = nil
	quoted := false
	for s.rest != "" && end == "" && s.budget >= 0 {
		switch c := s.rest[0]; {
		case c == '\\' && len(s.rest) > 1:
			s.scanEscape(quoted)
		case !quoted && s.atEmptyArgs():
			s.takeEnclosed(`"`) // no word at all, not an empty one
		case c == '"':
			s.take(1)
			quoted = !quoted
			s.inWord = true
		case c == '`':
			s.substituteCommand(s.takeEnclosed("`"))
		case c == '$':
			s.expandDollar(quoted || s.inAssignment())
		case quoted:
			s.appendToWord(s.take(1))
		default:
			end = s.scanUnquoted()
		}
	}
	s.endWord()
	s.unsupported = s.unsupported || quoted || end == "(" || end == ")"
	return s.argv, end
}

// scanEscape consumes a backslash and the byte after it, and appends what they stand for to the current word.
func (s *scanner) scanEscape(quoted bool) {
	const escapableInQuotes = "\"\\$`\n" // before any other byte, a backslash in double quotes stays
	if pair := s.take(2); quoted && !strings.Contains(escapableInQuotes, pair[1:]) {
		s.appendToWord(pair)
	} else if pair[1] != '\n' { // an escaped line break only continues the line
		s.appendToWord(pair[1:])
	}
}

// atEmptyArgs reports whether the next word starts with "$@" in quotes, and it is known that there are no arguments.
func (s *scanner) atEmptyArgs() bool {
	return !s.inWord && len(s.args) == 0 && !s.unsupported && !s.mayRunLater() &&
		(strings.HasPrefix(s.rest, `"$@"`) || strings.HasPrefix(s.rest, `"${@}"`))
}

// mayRunLater reports whether the current statement may be in the body of a function or a trap. Such code runs later, so
// the arguments and variables that it will see are not known yet.
func (s *scanner) mayRunLater() bool {
	opensGroup := len(s.argv) > 0 && s.argv[0].Text == "{"
	return s.defersCode && (s.depth > 0 || opensGroup)
}

// scanUnquoted consumes one token of the script outside double quotes. If that token ends the statement, it returns the
// control operator, such as ";" or a line break. Otherwise it returns "".
func (s *scanner) scanUnquoted() (end string) {
	switch c := s.rest[0]; {
	case c == '\'':
		s.appendToWord(s.takeEnclosed("'"))
	case c == '#' && !s.inWord:
		_, s.rest, _ = strings.Cut(s.rest, "\n")
		return "\n"
	case c == ' ' || c == '\t':
		s.take(1)
		s.endWord()
	case c == '<' && hereDocument.MatchString(s.rest):
		s.endWord()
		m := hereDocument.FindStringSubmatch(s.rest)
		s.take(len(m[0]))
		s.delimiters = append(s.delimiters, m[1])
	case (!s.inWord || c == '<' || c == '>') && redirection.MatchString(s.rest):
		s.endWord()
		hasInlineText := strings.Contains(s.take(len(redirection.FindString(s.rest))), "<<")
		s.isRedirectTarget = true
		s.unsupported = s.unsupported || hasInlineText
	case strings.HasPrefix(s.rest, "()") && !s.inAssignment(): // the body of a function is a group
		s.argv, s.word, s.inWord = nil, nil, false
		s.defersCode = true
		return s.take(2)
	case operator.MatchString(s.rest):
		return s.take(len(operator.FindString(s.rest)))
	default:
		s.appendToWord(s.take(1))
	}
	return ""
}

// take consumes and returns the next n bytes of the script.
func (s *scanner) take(n int) (text string) {
	text, s.rest = s.rest[:n], s.rest[n:]
	return text
}

// takeEnclosed consumes a quoted or bracketed part of the script, and returns the text inside it. The part starts with the
// next byte, and ends with the string closing. If that string never comes, the script is marked unsupported.
func (s *scanner) takeEnclosed(closing string) (text string) {
	var closed bool
	text, s.rest, closed = strings.Cut(s.rest[1:], closing)
	s.unsupported = s.unsupported || !closed
	return text
}

// takeParenthesised consumes a "(" and everything through the matching ")", and returns the text between them. Without
// that ")", the script is marked unsupported.
func (s *scanner) takeParenthesised() string {
	open := 0
	for i, c := range s.rest {
		switch c {
		case '(':
			open++
		case ')':
			open--
		}
		if open == 0 {
			return s.take(i + 1)[1:i]
		}
	}
	s.unsupported = true
	return s.take(len(s.rest))
}

// skip records text of the script that is not evaluated.
func (s *scanner) skip(text string) {
	if text != "" {
		s.Skipped = append(s.Skipped, Word{Text: text, File: s.file})
	}
}

// skipHereDocuments consumes the here-documents of the line that has just ended. One without an end marks the script
// unsupported.
func (s *scanner) skipHereDocuments() {
	for _, delimiter := range s.delimiters {
		size, ended := 0, false
		for line := range strings.Lines(s.rest) {
			size += len(line)
			if strings.Trim(line, "\t\n") == delimiter {
				ended = true
				break
			}
		}
		s.skip(s.take(size))
		s.unsupported = s.unsupported || !ended
	}
	s.delimiters = nil
}

// substituteCommand handles a command substitution such as $(code) without running it. It appends a placeholder for the
// output to the current word: a temporary path if code calls mktemp, and otherwise Unknown.
func (s *scanner) substituteCommand(code string) {
	s.skip(code)
	if mktemp.MatchString(code) {
		s.appendToWord(temporary)
	} else {
		s.appendToWord(Unknown)
	}
}

func (s *scanner) appendToWord(text string) {
	s.word = append(s.word, text...)
	s.inWord = true
}

// endWord adds the current word to the statement, unless it is the target of a redirection.
func (s *scanner) endWord() {
	if s.inWord && !s.isRedirectTarget && s.spendBudget(0) { // even an empty word counts against the limit on the shell's work
		s.argv = append(s.argv, Word{Text: string(s.word), File: cmp.Or(s.from, s.file)})
	}
	s.isRedirectTarget = s.isRedirectTarget && !s.inWord // after "> ", the target is still to come
	s.word, s.from, s.inWord = s.word[:0], "", false
}

// inAssignment reports whether the current word is NAME=… at the start of a statement or after export, local or readonly.
// Its value is not split.
func (s *scanner) inAssignment() bool {
	mayAssign := len(s.argv) == 0 || slices.Contains([]string{"export", "local", "readonly"}, s.argv[0].Text)
	const maxName = 256 // keeps the match cheap for a long word
	return mayAssign && assignment.Match(s.word[:min(len(s.word), maxName)])
}

// expandDollar consumes a $ expansion and appends its value to the current word, split at spaces unless quoted. What
// it cannot evaluate, such as $(...), becomes Unknown.
func (s *scanner) expandDollar(quoted bool) {
	m := variable.FindStringSubmatch(s.rest)
	if m == nil {
		s.skipUnknownExpansion()
		return
	}
	whole, bareName, bracedName, fallback := m[0], m[1], m[2], m[3]
	s.take(len(whole))
	for i, value := range s.lookUp(cmp.Or(bareName, bracedName)) {
		if i > 0 {
			s.endWord()
		}
		text := cmp.Or(value.Text, fallback)
		if !s.spendBudget(len(text)) {
			return
		}
		s.inWord = s.inWord || quoted
		for j := range len(text) {
			if !quoted && strings.IndexByte(" \t\n", text[j]) >= 0 {
				s.endWord()
				continue
			}
			s.appendToWord(text[j : j+1])
			s.from = value.File
		}
	}
}

// skipUnknownExpansion consumes a $ and any (...) or {...} after it, and appends Unknown. If that may assign a
// variable, the script is marked unsupported.
func (s *scanner) skipUnknownExpansion() {
	s.take(1)
	switch {
	case strings.HasPrefix(s.rest, "("):
		isArithmetic := strings.HasPrefix(s.rest, "((")
		s.unsupported = s.unsupported || isArithmetic
		s.substituteCommand(s.takeParenthesised())
		return
	case strings.HasPrefix(s.rest, "{"):
		assigns := strings.ContainsAny(s.takeEnclosed("}"), "={")
		s.unsupported = s.unsupported || assigns
	}
	s.appendToWord(Unknown)
}

// lookUp returns the value of the shell variable name, or of the argument $1 to $9. For the name "@" it returns all
// arguments, and marks the script as unsupported if that happens in an assignment. In a function or a trap, what is not set
// yet is Unknown, because it may be set by the time that code runs.
func (s *scanner) lookUp(name string) []Word {
	switch position := int(name[0] - '0'); { // 1 to 9 for $1 to $9, and more than 9 for any other name
	case s.unsupported: // Var returns Unknown
	case name == "@" && len(s.args) == 0 && s.mayRunLater():
		return []Word{{Text: Unknown}}
	case name == "@":
		s.unsupported = s.inAssignment()
		return s.args
	case position <= 9 && position <= len(s.args):
		return s.args[position-1 : position]
	}
	if _, set := s.env[name]; !set && s.mayRunLater() {
		return []Word{{Text: Unknown}}
	}
	return []Word{s.Var(name)}
}
