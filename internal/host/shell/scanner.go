package shell

import (
	"cmp"
	"regexp"
	"strings"
)

// scanner splits a script into statements and expands their words.
type scanner struct {
	*Shell
	rest, file string

	argv    []Word
	word    []byte
	from    string // the file of the last variable in word
	started bool   // there is a word, though it may be empty
	target  bool   // the word is the target of a redirection
}

var (
	operator    = regexp.MustCompile(`^(&&|\|\||[;&|\n()])`)
	redirection = regexp.MustCompile(`^[\d&]?[<>]+&?`)
	variable    = regexp.MustCompile(`^\$(?:([A-Za-z_]\w*|[@1-9])|\{([A-Za-z_]\w*|[@1-9])(?::-([\w/.=, -]*))?\})`)
)

// statement reads up to the next control operator.
func (s *scanner) statement() (argv []Word, end string) {
	s.argv = nil
	quoted := false
	for s.rest != "" && end == "" && s.budget >= 0 {
		switch c := s.rest[0]; {
		case c == '\\' && len(s.rest) > 1:
			if pair := s.take(2); quoted && !strings.Contains("\"\\$`\n", pair[1:]) {
				s.add(pair)
			} else if pair[1] != '\n' {
				s.add(pair[1:])
			}
		case !quoted && !s.started && len(s.args) == 0 && !s.lost && (strings.HasPrefix(s.rest, `"$@"`) || strings.HasPrefix(s.rest, `"${@}"`)):
			s.enclosed(`"`) // no word at all, not an empty one
		case c == '"':
			s.take(1)
			quoted, s.started = !quoted, true
		case c == '`':
			s.enclosed("`")
			s.add(Unknown)
		case c == '$':
			s.expand(quoted || s.assigning())
		case quoted:
			s.add(s.take(1))
		case c == '\'':
			s.add(s.enclosed("'"))
		case c == '#' && !s.started:
			_, s.rest, _ = strings.Cut(s.rest, "\n")
			end = "\n"
		case c == ' ' || c == '\t':
			s.take(1)
			s.flush()
		case (!s.started || c == '<' || c == '>') && redirection.MatchString(s.rest):
			s.flush()
			hereDocument := strings.Contains(s.take(len(redirection.FindString(s.rest))), "<<")
			s.target, s.lost = true, s.lost || hereDocument
		case strings.HasPrefix(s.rest, "()") && !s.assigning(): // the body of a function is a group
			end, s.argv, s.word, s.started = s.take(2), nil, nil, false
		case operator.MatchString(s.rest):
			end = s.take(len(operator.FindString(s.rest)))
		default:
			s.add(s.take(1))
		}
	}
	s.flush()
	s.lost = s.lost || quoted || end == "(" || end == ")"
	return s.argv, end
}

func (s *scanner) take(n int) (text string) {
	text, s.rest = s.rest[:n], s.rest[n:]
	return text
}

// enclosed takes the opening byte and everything up to the closing one.
func (s *scanner) enclosed(closing string) (text string) {
	var closed bool
	text, s.rest, closed = strings.Cut(s.rest[1:], closing)
	s.lost = s.lost || !closed
	return text
}

func (s *scanner) add(text string) { s.word, s.started = append(s.word, text...), true }

func (s *scanner) flush() {
	if s.started && !s.target && s.spend(0) {
		s.argv = append(s.argv, Word{Text: string(s.word), File: cmp.Or(s.from, s.file)})
	}
	s.target = s.target && !s.started
	s.word, s.from, s.started = s.word[:0], "", false
}

// assigning reports whether the word is an assignment, whose value is not split.
func (s *scanner) assigning() bool {
	return assignment.Match(s.word[:min(len(s.word), 256)]) && (len(s.argv) == 0 || s.argv[0].Text == "export" || s.argv[0].Text == "readonly")
}

// expand takes what starts with a dollar sign.
func (s *scanner) expand(quoted bool) {
	m := variable.FindStringSubmatch(s.rest)
	if m == nil {
		s.take(1)
		switch s.add(Unknown); {
		case strings.HasPrefix(s.rest, "("):
			nested := strings.Contains(s.enclosed(")"), "(")
			s.lost = s.lost || nested
		case strings.HasPrefix(s.rest, "{"):
			assigns := strings.ContainsAny(s.enclosed("}"), "={")
			s.lost = s.lost || assigns
		}
		return
	}
	s.take(len(m[0]))
	name := m[1] + m[2]
	values := []Word{s.Var(name)}
	switch position := int(name[0] - '0'); {
	case s.lost:
	case name == "@":
		values = s.args
		s.lost = s.assigning()
	case position <= 9 && position <= len(s.args):
		values = s.args[position-1 : position]
	}
	for i, value := range values {
		if i > 0 {
			s.flush()
		}
		text := cmp.Or(value.Text, m[3])
		if !s.spend(len(text)) {
			return
		}
		s.started = s.started || quoted
		for j := range len(text) {
			if !quoted && strings.IndexByte(" \t\n", text[j]) >= 0 {
				s.flush()
				continue
			}
			s.add(text[j : j+1])
			s.from = value.File
		}
	}
}
