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
	rest string // the part of the script that has not been consumed yet
	file string // the path of the script

	argv             []Word // the finished words of the current statement
	word             []byte // the word that is being scanned
	variableFile     string // the file that sets the last variable in word
	inWord           bool   // there is a word, though it may be empty
	isRedirectTarget bool   // the word is the target of a redirection

	assigned       map[string]bool // the variables that the words in argv may assign
	hereDelimiters []string        // the words that end the here-documents that begin after this line
}

var (
	operator     = regexp.MustCompile(`^(&&|\|\||[;&|\n()])`)
	redirection  = regexp.MustCompile(`^[\d&]?[<>]+&?`)
	hereDocument = regexp.MustCompile(`^<<-?[ \t]*['"\\]?([\w.-]+)['"]?`)
	mktemp       = regexp.MustCompile(`^\s*(/usr)?(/bin/)?mktemp\b[^;&|\n]*$`)
	// defaultAssignment matches the inside of ${NAME=value} or ${NAME:=value} with a plain value. Its group is the name.
	defaultAssignment = regexp.MustCompile(`^([A-Za-z_]\w*):?=[-\w ./]*$`)
	// variable matches $NAME, ${NAME} and ${NAME:-default}. Its groups are the bare name, the name in braces and the default.
	variable = regexp.MustCompile(`^\$(?:([A-Za-z_]\w*|[@1-9])|\{([A-Za-z_]\w*|[@1-9])(?::-([\w/.=, -]*))?\})`)
)

// scanStatement consumes the script up to the next control operator, such as ";" or "&&". It returns the statement's words,
// with quotes removed and variables expanded, and that operator. end is "" if the script or the limit on the shell's work ends
// first. An unclosed quote or a parenthesis marks the script as unsupported.
func (s *scanner) scanStatement() (argv []Word, end string) {
	s.argv, s.assigned = nil, map[string]bool{}
	inDoubleQuotes := false
	for s.rest != "" && end == "" && s.budget >= 0 {
		switch c := s.rest[0]; {
		case c == '\\' && len(s.rest) > 1:
			s.scanEscape(inDoubleQuotes)
		case !inDoubleQuotes && s.atEmptyArgs():
			s.takeEnclosed(`"`) // without arguments, "$@" gives no word at all, not an empty one
		case c == '"':
			s.take(1)
			inDoubleQuotes = !inDoubleQuotes
			s.inWord = true // even "" is a word
		case c == '`':
			s.substituteCommand(s.takeEnclosed("`"))
		case c == '$':
			keepSpaces := inDoubleQuotes || s.inAssignment()
			s.expandDollar(keepSpaces)
		case inDoubleQuotes:
			s.appendToWord(s.take(1))
		default:
			end = s.scanUnquoted()
		}
	}
	s.endWord()
	if inDoubleQuotes || end == "(" || end == ")" {
		s.unsupported = true
	}
	return s.argv, end
}

// scanEscape consumes a backslash and the byte after it, and appends what they stand for to the current word.
func (s *scanner) scanEscape(inDoubleQuotes bool) {
	const escapableInQuotes = "\"\\$`\n"
	pair := s.take(2)
	escaped := pair[1:]
	switch {
	case inDoubleQuotes && !strings.Contains(escapableInQuotes, escaped): // the backslash is an ordinary character here
		s.appendToWord(pair)
	case escaped == "\n": // this only continues the line
	default:
		s.appendToWord(escaped)
	}
}

// atEmptyArgs reports whether the next word starts with "$@" in quotes, and it is known that there are no arguments.
func (s *scanner) atEmptyArgs() bool {
	if s.inWord || len(s.args) > 0 {
		return false
	}
	argsAreKnown := !s.unsupported && !s.inBody
	return argsAreKnown && (strings.HasPrefix(s.rest, `"$@"`) || strings.HasPrefix(s.rest, `"${@}"`))
}

// scanUnquoted consumes one token of a shell script outside double quotes. If that token ends the statement, it returns the
// control operator, such as ";" or a line break. Otherwise it returns "".
func (s *scanner) scanUnquoted() (end string) {
	switch c := s.rest[0]; {
	case c == '\'':
		s.appendToWord(s.takeEnclosed("'"))
	case c == '#' && !s.inWord: // a comment, which runs to the end of the line
		_, s.rest, _ = strings.Cut(s.rest, "\n")
		return "\n"
	case c == ' ' || c == '\t':
		s.take(1)
		s.endWord()
	case c == '<' && hereDocument.MatchString(s.rest):
		s.scanHereDocumentStart()
	case s.atRedirection():
		s.scanRedirection()
	case strings.HasPrefix(s.rest, "()") && !s.inAssignment(): // NAME() defines a function, but NAME=() an array
		s.beginFunction()
		return s.take(len("()"))
	case operator.MatchString(s.rest):
		return s.take(len(operator.FindString(s.rest)))
	default:
		s.appendToWord(s.take(1))
	}
	return ""
}

// scanHereDocumentStart consumes an operator such as <<EOF, which the rest of the script must start with. The here-document
// itself begins only on the next line, so its delimiter is kept for skipHereDocuments.
func (s *scanner) scanHereDocumentStart() {
	s.endWord()
	m := hereDocument.FindStringSubmatch(s.rest)
	whole, delimiter := m[0], m[1]
	s.take(len(whole))
	s.hereDelimiters = append(s.hereDelimiters, delimiter)
}

// atRedirection reports whether the rest of the script starts with a redirection operator, such as ">" or "2>&". In the middle
// of a word, only "<" or ">" can start one: in "file2>x", the 2 belongs to the word.
func (s *scanner) atRedirection() bool {
	mayStartHere := !s.inWord || s.rest[0] == '<' || s.rest[0] == '>'
	return mayStartHere && redirection.MatchString(s.rest)
}

// scanRedirection consumes a redirection operator, and arranges for the next word, its target, to be left out of the statement.
// An operator that is followed by inline text, such as <<<, marks the script as unsupported.
func (s *scanner) scanRedirection() {
	s.endWord()
	op := s.take(len(redirection.FindString(s.rest)))
	s.isRedirectTarget = true
	if strings.Contains(op, "<<") {
		s.unsupported = true
	}
}

// beginFunction is called at the "()" of a function definition. It discards the function's name, which is not a command.
// The body then follows as an ordinary group in braces.
func (s *scanner) beginFunction() {
	s.endWord()
	beforeName := s.argv[:max(0, len(s.argv)-1)] // such as the "{" of an enclosing group
	s.argv = slices.DeleteFunc(beforeName, func(w Word) bool { return w.Text == "function" })
	s.beginBody()
}

// take consumes and returns the next n bytes of the script.
func (s *scanner) take(n int) (text string) {
	text, s.rest = s.rest[:n], s.rest[n:]
	return text
}

// takeEnclosed consumes a quoted or bracketed part of the script, and returns the text inside it. The next byte opens the
// part, and the argument is the delimiter that closes it, such as "}". If that delimiter never comes, the script is marked
// unsupported.
func (s *scanner) takeEnclosed(closing string) (text string) {
	var closed bool
	text, s.rest, closed = strings.Cut(s.rest[1:], closing)
	if !closed {
		s.unsupported = true
	}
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
			inside := s.rest[1:i]
			s.take(i + 1)
			return inside
		}
	}
	s.unsupported = true
	return s.take(len(s.rest))
}

// skip adds to s.Skipped a piece of the script that may run as code but is not evaluated, so that the caller can still search it.
func (s *scanner) skip(text string) {
	if text != "" {
		s.Skipped = append(s.Skipped, Word{Text: text, File: s.file})
	}
}

// skipHereDocuments consumes the text of the here-documents (<<EOF) that the previous line has started, and adds it to
// s.Skipped. If the delimiter of a here-document never comes, the script is marked as unsupported.
func (s *scanner) skipHereDocuments() {
	for _, delimiter := range s.hereDelimiters {
		size, ended := 0, false
		for line := range strings.Lines(s.rest) {
			size += len(line)
			if strings.Trim(line, "\t\n") == delimiter { // <<- allows tabs before the delimiter, and is not told apart from <<
				ended = true
				break
			}
		}
		s.skip(s.take(size))
		if !ended {
			s.unsupported = true
		}
	}
	s.hereDelimiters = nil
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

// appendToWord adds text to the word that is being scanned. Even empty text starts a word, as an empty pair of quotes does in a shell.
func (s *scanner) appendToWord(text string) {
	s.word = append(s.word, text...)
	s.inWord = true
}

// endWord finishes the word that is being scanned, if there is one, and adds it to the statement in s.argv. The target of a
// redirection is dropped instead. The word is attributed to the file that sets its last variable, or else to the script.
func (s *scanner) endWord() {
	if s.inWord {
		if s.isRedirectTarget {
			s.isRedirectTarget = false
		} else if s.spendBudget(minCharge) { // each word counts against the limit on the shell's work
			s.argv = append(s.argv, Word{Text: string(s.word), File: cmp.Or(s.variableFile, s.file)})
			if start := assignment.Find(s.word); start != nil {
				s.assigned[strings.TrimRight(string(start), "+=")] = true
			}
		}
	}
	s.word, s.variableFile, s.inWord = s.word[:0], "", false
}

// inAssignment reports whether the word being scanned is an assignment, NAME=…, at the start of a statement or after export,
// local or readonly. A shell does not split the value of an assignment at spaces.
func (s *scanner) inAssignment() bool {
	mayAssign := len(s.argv) == 0 || slices.Contains([]string{"export", "local", "readonly"}, s.argv[0].Text)
	const maxName = 256 // keeps the match cheap for a long word
	return mayAssign && assignment.Match(s.word[:min(len(s.word), maxName)])
}

// expandDollar consumes an expansion such as $NAME, ${NAME:-default} or $@, and appends its value to the current word. Unless
// keepSpaces is set, white space in the value starts a new word. What it cannot evaluate, such as $(...), becomes Unknown.
func (s *scanner) expandDollar(keepSpaces bool) {
	m := variable.FindStringSubmatch(s.rest)
	if m == nil {
		s.skipUnknownExpansion()
		return
	}
	whole, bareName, bracedName, defaultText := m[0], m[1], m[2], m[3]
	s.take(len(whole))
	for i, value := range s.lookUp(cmp.Or(bareName, bracedName)) {
		if i > 0 { // $@ has several values, and each is a word of its own
			s.endWord()
		}
		if value.Text == "" {
			value.Text = defaultText
		}
		if !s.spendBudget(len(value.Text)) {
			return
		}
		s.appendValue(value, keepSpaces)
	}
}

// appendValue appends the value of a variable to the current word, and notes the file in which the value was set. Unless
// keepSpaces is set, each space, tab or line break in the value ends the word.
func (s *scanner) appendValue(value Word, keepSpaces bool) {
	if keepSpaces {
		s.inWord = true // in quotes, even an empty value is a word
	}
	for i := range len(value.Text) {
		char := value.Text[i : i+1]
		if !keepSpaces && strings.Contains(" \t\n", char) {
			s.endWord()
			continue
		}
		s.appendToWord(char)
		s.variableFile = value.File
	}
}

// skipUnknownExpansion consumes an expansion that ckpt cannot evaluate: a $ and any (...) or {...} after it. It appends a
// placeholder for the unknown value to the current word. ${NAME:=value} makes that variable unknown. ${PATH:=value}, and any
// other expansion that may assign a variable, such as $((n++)), mark the script as unsupported.
func (s *scanner) skipUnknownExpansion() {
	s.take(len("$"))
	if strings.HasPrefix(s.rest, "(") {
		if isArithmetic := strings.HasPrefix(s.rest, "(("); isArithmetic {
			s.unsupported = true
		}
		s.substituteCommand(s.takeParenthesised())
		return
	}
	if strings.HasPrefix(s.rest, "{") {
		inside := s.takeEnclosed("}")
		// If PATH were only marked as unknown, ckpt would look in the default directories, and could find the wrong kubelet.
		if m := defaultAssignment.FindStringSubmatch(inside); m != nil && m[1] != "PATH" {
			s.setVar(m[1], Word{Text: Unknown, File: s.file})
		} else if strings.ContainsAny(inside, "={") { // an assignment, or a nested expansion that may contain one
			s.unsupported = true
		}
	}
	s.appendToWord(Unknown)
}

// lookUp returns the value of the shell variable name, or of the argument $1 to $9, as a list of one word. For the name "@" it
// returns all arguments.
//
// In a function or a trap, all values except paths from mktemp are Unknown. So is the A in "A=1 B=$A", because a statement is
// expanded before it is evaluated. After an unsupported construct, such as shift, all arguments are Unknown.
func (s *scanner) lookUp(name string) []Word {
	if s.assigned[name] || (s.inBody && !isTemporary(s.env[name].Text)) {
		return []Word{{Text: Unknown}}
	}
	argsAreKnown := !s.unsupported
	if argsAreKnown && name == "@" {
		return s.allArgs()
	}
	if isArgument := '1' <= name[0] && name[0] <= '9'; argsAreKnown && isArgument {
		if index := int(name[0] - '1'); index < len(s.args) {
			return []Word{s.args[index]}
		}
	}
	// An argument that is missing or cannot be trusted is treated like an unset variable from here on.
	return []Word{s.Var(name)}
}

// allArgs returns the value of $@, with one word for each argument of the script. In an assignment such as A="$@", a shell
// joins the arguments into one word. The scanner cannot do that, so it then marks the script as unsupported.
func (s *scanner) allArgs() []Word {
	if s.inAssignment() {
		s.unsupported = true
	}
	return s.args
}
