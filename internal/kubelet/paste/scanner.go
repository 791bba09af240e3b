package paste

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// What editors, terminals and web pages do to JSON.
const (
	savedAsUTF16 = iota
	byteOrderMark
	coloured
	prefixed
	commented
	trailingComma
	wrapped
	spaced
	requoted
)

var editNames = [...]string{
	savedAsUTF16:  "the file was saved as UTF-16",
	byteOrderMark: "the file starts with a byte order mark",
	coloured:      "terminal colour codes were added",
	prefixed:      "each line has a prefix",
	commented:     "comments were added",
	trailingComma: "a comma was added before a closing bracket",
	wrapped:       "long lines were wrapped",
	spaced:        "non-breaking or invisible spaces were added",
	requoted:      "plain double quotes were replaced by other quotation marks",
}

// edits counts the occurrences of each kind of edit.
type edits [len(editNames)]int

func (e *edits) add(more edits) {
	for i, n := range more {
		e[i] += n
	}
}

const (
	curlyQuotes = "\u201c\u201d"
	oddSpaces   = "\u00a0\u200b\ufeff"
	literals    = "0123456789+-.Eaeflnrstu" // of numbers, true, false and null
)

// scanner copies one JSON object and undoes edits on the way. It does not check the grammar.
type scanner struct {
	rest   []byte // the input that has not been read yet
	margin []byte // the prefix of the first line, which later lines may repeat
	out    []byte // the JSON so far, with the edits undone
	edits  edits
}

// next consumes the first character of the remaining input, and returns it.
func (s *scanner) next() rune {
	r, n := utf8.DecodeRune(s.rest)
	s.rest = s.rest[n:]
	return r
}

// skip consumes prefix if the remaining input starts with it, and reports whether it did.
func (s *scanner) skip(prefix string) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte(prefix))
	return found
}

// object copies the JSON object at the start of s.rest to s.out. On the way it undoes what an editor or a terminal may
// have done, and counts that in s.edits. It reports whether it reached the closing brace.
func (s *scanner) object() bool {
	for depth := 0; len(s.rest) > 0; {
		switch r := s.next(); {
		case r == '{' || r == '[':
			depth++
			s.out = append(s.out, byte(r))
		case r == '}' || r == ']':
			s.dropTrailingComma()
			s.out = append(s.out, byte(r))
			depth--
			if depth == 0 {
				return true
			}
		case strings.ContainsRune(`"'`+curlyQuotes, r):
			s.copyString(r)
		case r == '\r' || r == '\n':
			s.joinLines()
			if s.isWithinLiteral() { // a line break between two tokens is valid JSON, and not an edit
				s.edits[wrapped]++
			}
		case r == '#' || (r == '/' && s.skip("/")): // a comment up to the end of the line
			line, _, _ := bytes.Cut(s.rest, []byte("\n"))
			s.rest = s.rest[len(line):]
			s.edits[commented]++
		case r == '/' && s.skip("*"): // a block comment
			_, s.rest, _ = bytes.Cut(s.rest, []byte("*/"))
			s.edits[commented]++
		case strings.ContainsRune(oddSpaces, r):
			s.edits[spaced]++
		case strings.ContainsRune(literals+":, \t", r):
			s.out = append(s.out, byte(r))
		default:
			return false
		}
	}
	return false
}

// dropTrailingComma removes a comma at the end of the output, with the blanks after it, and counts that as an edit.
func (s *scanner) dropTrailingComma() {
	if out, found := bytes.CutSuffix(bytes.TrimRight(s.out, " \t"), []byte(",")); found {
		s.out = out
		s.edits[trailingComma]++
	}
}

// isWithinLiteral reports whether the scanner is in the middle of a number or of true, false or null. The output must
// not be empty.
func (s *scanner) isWithinLiteral() bool {
	isLiteral := func(c byte) bool { return strings.IndexByte(literals, c) >= 0 }
	return len(s.rest) > 0 && isLiteral(s.rest[0]) && isLiteral(s.out[len(s.out)-1])
}

// copyString copies a string from s.rest to s.out, up to and including its closing quotation mark. open is the opening
// mark, which the caller has already consumed. Single or curly quotes around the string become plain double quotes, and
// lines that were wrapped within the string are joined.
func (s *scanner) copyString(open rune) {
	s.writeQuote(open)
	for escaped := false; len(s.rest) > 0; {
		r := s.next()
		// The closing mark may differ from open, as in a pair of curly quotes, or if only one of the two marks was replaced.
		// A single quote counts only in a string that it has opened.
		isQuoteMark := r == open || strings.ContainsRune(`"`+curlyQuotes, r)
		switch {
		case r == '\r' || r == '\n':
			// One space beside the break belongs to the string; more are indentation or padding.
			if s.joinLines() == " " {
				s.out = append(s.out, ' ')
			}
			s.edits[wrapped]++
			continue
		case isQuoteMark:
			s.writeQuote(r)
			if !escaped { // after a backslash, the mark is a part of the string
				return
			}
		default:
			s.out = utf8.AppendRune(s.out, r)
		}
		escaped = r == '\\' && !escaped
	}
}

// writeQuote writes a plain double quote in place of the quotation mark r. If r is another mark, that counts as an edit.
func (s *scanner) writeQuote(r rune) {
	if r != '"' {
		s.edits[requoted]++
	}
	s.out = append(s.out, '"')
}

// joinLines joins a wrapped line to the previous one. It drops the line break, the prefix that each line repeats
// (s.margin), and the blanks on both sides of the break. It returns the dropped blanks.
func (s *scanner) joinLines() (blanks string) {
	s.rest = bytes.TrimLeft(s.rest, "\r\n")
	if rest, found := bytes.CutPrefix(s.rest, s.margin); found {
		s.rest = rest
		if len(bytes.Trim(s.margin, " \t")) > 0 {
			s.edits[prefixed]++
		}
	}
	out, rest := bytes.TrimRight(s.out, " \t"), bytes.TrimLeft(s.rest, " \t")
	blanksBefore, blanksAfter := s.out[len(out):], s.rest[:len(s.rest)-len(rest)]
	s.out, s.rest = out, rest
	return string(blanksBefore) + string(blanksAfter)
}
