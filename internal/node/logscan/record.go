package logscan

import (
	"bytes"
	"regexp"
	"strings"
)

// A record is one entry of a log, or one event or field of kubectl: a line, and the lines that continue it.
type record struct {
	line   int    // of its start, from 1
	prefix []byte // see splitLine
	text   []byte // without escapes, and with a newline between lines
	skeleton
	// level is klog's letter for the severity: I, W, E or F. It is 0 if the line has no header with a severity.
	level byte
	// isCut is set if it ends within quotes or has the mark of a cut, and isAlone if it is the only line of the input.
	isCut, isAlone bool
	// isPrompt is set if it is a command that somebody typed, and afterEmptyLine if an empty line comes before it.
	isPrompt, afterEmptyLine bool
}

var (
	// journalPrefix matches a time, a host and a process, as in "Mar 03 09:00:00 node-a kubelet[900]: ".
	journalPrefix = regexp.MustCompile(`^[> ]*(?:(?:\S+ +){0,5}[\w.()/-]+\[\d+\]|(?:` + timePattern + `) \S+ [\w.-]+): ?`)
	logrusLevel   = regexp.MustCompile(`\blevel"?[=:]"?(\w)`)
)

// levelOf returns klog's letter for a line of klog, logrus or JSON, and 0 for other lines.
func levelOf(text []byte) byte {
	if findKlogHeader(head(text)) == 0 {
		return text[0]
	}
	if !bytes.Contains(text, []byte("msg")) {
		return 0
	}
	switch level := find(logrusLevel, head(text)); {
	case level != "":
		return strings.ToUpper(level)[0]
	case !bytes.Contains(head(text), []byte(`"ts":`)):
		return 0
	case bytes.Contains(text, []byte(`"v":`)): // the kubelet's errors have no verbosity
		return 'I'
	}
	return 'E'
}

var (
	plainQuotes = strings.NewReplacer("“", `"`, "”", `"`)
	// escape matches an escape at any depth: errors are quoted once by klog, again in an event, and again in JSON.
	escape    = regexp.MustCompile(`\\[\\\n]*(?:[nt"'/]|u00(?:26|3c|3e)|$)`)
	unescaped = strings.NewReplacer(`\`, "", "\n", "", "n", " ", "t", " ", "u0026", "&", "u003c", "<", "u003e", ">")
)

// setText gives the record its text, with all quoting undone.
func (r *record) setText(raw []byte) {
	if bytes.Contains(raw, []byte("\xe2\x80")) {
		raw = []byte(plainQuotes.Replace(string(raw)))
	}
	r.isCut = endsInQuotes(raw)
	if bytes.IndexByte(raw, '\\') >= 0 {
		raw = escape.ReplaceAllFunc(raw, func(e []byte) []byte { return []byte(unescaped.Replace(string(e))) })
	}
	r.text = bytes.TrimRight(raw, blanks)
	r.isCut = r.isCut || hasCutMark(r.text)
	r.reset(r.text)
}

// endsInQuotes reports whether a text has an odd number of unescaped quotes, as a truncated or wrapped line may have.
func endsInQuotes(raw []byte) bool {
	raw = bytes.ReplaceAll(raw, []byte("\n"), nil)
	return (bytes.Count(raw, []byte(`"`))-bytes.Count(raw, []byte(`\"`)))%2 == 1
}

// hasCutMark reports whether a pager, systemctl or a person shows that some of a text is missing. The > of "<nil>" is
// no such mark, nor is the one on a line of its own with which klog ends a long value.
func hasCutMark(text []byte) bool {
	lastWord := text[bytes.LastIndexAny(text, blanks)+1:]
	endsAtPager := bytes.HasSuffix(text, []byte(">")) && !bytes.ContainsRune(lastWord, '<') && !bytes.HasSuffix(text, []byte("\n >"))
	return endsAtPager || bytes.Contains(text, []byte("...")) || bytes.Contains(text, []byte("…"))
}

// has reports whether the record contains some words, ignoring case, spaces and punctuation. letters must be those words in lower
// case with only their letters and digits, such as "failedto".
func (r *record) has(letters string) bool { return bytes.Contains(r.letters, []byte(letters)) }
