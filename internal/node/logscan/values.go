package logscan

import (
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// valuesOf returns the values, such as CPUs and names, that the current record has in the placeholders of a match. A
// truncated value is left out.
func (r *matcher) valuesOf(m match) message.Values {
	values := message.Values{}
	from := 0
	for i, start := range m.starts {
		text := string(r.text[from:r.offsets[start]])
		if i == 0 {
			m.gaps[0].readLeading(text, values)
		} else {
			m.gaps[i].readBetween(text, values)
		}
		from = int(r.offsets[start+len(m.phrases[i])-1]) + 1
	}
	m.gaps[len(m.starts)].readTrailing(string(r.text[from:]), values)
	delete(values, "")
	return values
}

const (
	blanks = " \t\n"
	quotes = `"'` + "`"
	// maxName bounds a value of one word, and maxFreeText another program's error.
	maxName, maxFreeText = 4096, 400
)

// readLeading stores in values the value that a message begins with. It is the last word of text, which is all that
// precedes the message's first phrase.
func (g gap) readLeading(text string, values message.Values) {
	if len(g.names) == 0 {
		return
	}
	text = strings.TrimRight(text, blanks+g.after)
	if word := strings.TrimLeft(text[strings.LastIndexAny(text, blanks+quotes+"[")+1:], "-"); word != "" {
		setValue(values, g.names[0], word)
	}
}

// readBetween stores in values the gap's values from text, which lies between two phrases of a message. Each gets one
// word, except the last, which gets all that is left.
func (g gap) readBetween(text string, values message.Values) {
	text = strings.TrimRight(strings.TrimLeft(text, blanks+quotes+":="+g.before), blanks+quotes+","+g.after)
	for i, name := range g.names {
		value := text
		if i < len(g.names)-1 {
			value, text = cutWord(text)
			text = strings.TrimLeft(text, blanks+quotes+":,")
		}
		setValue(values, name, value)
	}
}

// readTrailing stores in values the values that a message ends with, from text, which follows its last phrase. Each is
// a quoted string, one word or, for {error}, free text. It stops at a value that is truncated.
func (g gap) readTrailing(text string, values message.Values) {
	for _, name := range g.names {
		rest := strings.TrimLeft(text, blanks+quotes+":,="+strings.Trim(g.before, "-"))
		opening := strings.TrimRight(text[:len(text)-len(rest)], blanks)
		switch {
		case name == message.FreeText:
			setFreeText(values, rest)
			return
		case strings.HasSuffix(opening, `""`): // an empty list of CPUs
			values[name], text = "", rest
		case strings.HasSuffix(opening, `"`):
			value, after, closed := strings.Cut(rest, `"`)
			if !closed {
				return
			}
			setValue(values, name, value)
			text = after
		default:
			word, after := cutWord(rest)
			if word == "" || cutMark.MatchString(word) {
				return
			}
			setValue(values, name, strings.TrimRight(word, ".,:;)]}"))
			text = after
		}
	}
}

// wrappedEnd is the end of a word that was wrapped just before the quote that closes the message.
var wrappedEnd = regexp.MustCompile(`^\n[^\s"]+"`)

// cutWord splits text after its first word. A word that was wrapped just before a closing quote includes the part on
// the next line.
func cutWord(text string) (word, rest string) {
	end := strings.IndexAny(text, blanks+quotes)
	if end < 0 {
		return text, ""
	}
	if more := wrappedEnd.FindString(text[end:]); more != "" {
		end += len(more) - len(`"`)
	}
	return text[:end], text[end:]
}

// lineBreak is where a line was wrapped, with the indentation or the mark of a Markdown quote after it.
var lineBreak = regexp.MustCompile(` *\n[\s>]*`)

// setValue stores a value without the breaks of a wrapped line, unless it is longer than maxName.
func setValue(values message.Values, name, value string) {
	if len(value) <= maxName {
		values[name] = lineBreak.ReplaceAllString(value, "")
	}
}

// errorKey is what a structured log has between a message and its error, where an event has a colon.
var errorKey = regexp.MustCompile(`^err"?[=:]"?`)

// endOfError matches what follows an error: the kubelet's own additions, or the quote that closes it before the next key.
var endOfError = regexp.MustCompile(`,\s+which\s+is\s+unexpected|[,\s]+[Pp]lease\s+drain|,\s+path:\s+&TypeMeta|` +
	`(?m)"[" ]*(\s[\w.]+=|,\s*"[\w.]+":|[,}]* *$)`)

// setFreeText stores the error that text begins with, shortened. It ends at endOfError, or else with its line.
func setFreeText(values message.Values, text string) {
	text = errorKey.ReplaceAllString(text[:min(len(text), maxName)], "")
	if end := endOfError.FindStringIndex(text); end != nil {
		text = text[:end[0]]
	} else {
		text, _, _ = strings.Cut(text, "\n")
	}
	if text := shorten(text); text != "" {
		values[message.FreeText] = text
	}
}

// shorten returns text as one line of at most maxFreeText bytes. It drops whole words, so that no secret is cut
// into a piece that masking would miss.
func shorten(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) <= maxFreeText {
		return text
	}
	return text[:strings.LastIndexByte(text[:maxFreeText], ' ')+1] + message.Omitted
}
