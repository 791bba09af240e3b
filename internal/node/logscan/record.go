package logscan

import (
	"bytes"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// noSeverity is the severity of a line without the header of a log, such as the output of kubectl.
const noSeverity = 0

// A record is one entry of a log, or one event or field of kubectl: a line, and the lines that continue it.
type record struct {
	line   int    // of its start, from 1
	prefix []byte // see splitLine
	text   []byte // without escapes, and with a newline between lines
	skeleton
	// severity is klog's letter: I, W, E or F. It is noSeverity if the line has no header with a severity.
	severity byte
	// isTruncated is set if it ends within quotes or has the mark of a cut, and isAlone if it is the only line of the input.
	isTruncated, isAlone bool
	// isPrompt is set if it is a command that somebody typed, and afterEmptyLine if an empty line comes before it.
	isPrompt, afterEmptyLine bool
}

var (
	// journalPrefix matches a time, a host and a process, as in "Mar 03 09:00:00 node-a kubelet[900]: ".
	journalPrefix = lazyregexp.New(`^[> ]*(?:(?:\S+ +){0,5}[\w.()/-]+\[\d+\]|(?:` + timePattern + `) \S+ [\w.-]+): ?`)
	logrusLevel   = lazyregexp.New(`\blevel"?[=:]"?(\w)`)
)

// severityOf returns the severity of a log line in the format of klog, logrus or JSON, as klog's letter: I, W, E or F.
// It returns noSeverity for any other line.
func severityOf(text []byte) byte {
	if findKlogHeader(head(text)) == 0 {
		return text[0]
	}
	if !bytes.Contains(text, []byte("msg")) { // both logrus and JSON have this field
		return noSeverity
	}
	if initial := firstGroup(logrusLevel(), head(text)); initial != "" {
		return strings.ToUpper(initial)[0]
	}
	if isKubeletJSON := bytes.Contains(head(text), []byte(`"ts":`)); !isKubeletJSON {
		return noSeverity
	}
	// The kubelet's JSON has no severity, but its errors are the entries without a verbosity.
	if bytes.Contains(text, []byte(`"v":`)) {
		return 'I'
	}
	return 'E'
}

var (
	plainQuotes = strings.NewReplacer("“", `"`, "”", `"`)
	// escape matches an escape at any depth: errors are quoted once by klog, again in an event, and again in JSON.
	escape    = lazyregexp.New(`\\[\\\n]*(?:[nt"'/]|u00(?:26|3c|3e)|$)`)
	unescaped = strings.NewReplacer(`\`, "", "\n", "", "n", " ", "t", " ", "u0026", "&", "u003c", "<", "u003e", ">")
)

// setText stores raw as the record's text, with typographic quotes made plain and backslash escapes undone. It also
// notes whether the text is truncated, and extracts the letters in which messages are searched.
func (r *record) setText(raw []byte) {
	const startOfTypographicQuote = "\xe2\x80" // in UTF-8
	if bytes.Contains(raw, []byte(startOfTypographicQuote)) {
		raw = []byte(plainQuotes.Replace(string(raw)))
	}
	hasOpenQuote := r.endsInQuotes(raw) // before escaped quotes become plain ones
	if bytes.IndexByte(raw, '\\') >= 0 {
		raw = escape().ReplaceAllFunc(raw, func(sequence []byte) []byte { return []byte(unescaped.Replace(string(sequence))) })
	}
	r.text = bytes.TrimRight(raw, blanks)
	r.isTruncated = hasOpenQuote || hasCutMark(r.text)
	r.skeleton.reset(r.text)
}

// endsInQuotes reports whether the record's raw text leaves a quote open, as a truncated or wrapped line may. The quote can begin in
// the prefix, because k0s wraps each line of the kubelet in msg="…".
func (r *record) endsInQuotes(raw []byte) bool {
	startsInQuotes := bytes.HasSuffix(r.prefix, []byte(`"`)) && hasOddQuotes(r.prefix)
	return startsInQuotes != hasOddQuotes(raw)
}

// hasOddQuotes reports whether a text has an odd number of unescaped quotes.
func hasOddQuotes(raw []byte) bool {
	raw = bytes.ReplaceAll(raw, []byte("\n"), nil)
	return (bytes.Count(raw, []byte(`"`))-bytes.Count(raw, []byte(`\"`)))%2 == 1
}

// hasCutMark reports whether a text shows that part of it is missing: it has an ellipsis, or ends with the ">" with
// which a pager cuts a line.
func hasCutMark(text []byte) bool {
	if bytes.Contains(text, []byte("...")) || bytes.Contains(text, []byte("…")) {
		return true
	}
	if !bytes.HasSuffix(text, []byte(">")) {
		return false
	}
	lastWord := text[bytes.LastIndexAny(text, blanks)+1:]
	closesBracket := bytes.ContainsRune(lastWord, '<') // as in "<nil>"
	endsLongValueOfKlog := bytes.HasSuffix(text, []byte("\n >"))
	return !closesBracket && !endsLongValueOfKlog
}

// hasWords reports whether the record contains some words, ignoring case, spaces and punctuation. letters must be those words in lower
// case with only their letters and digits, such as "failedto".
func (r *record) hasWords(letters string) bool { return bytes.Contains(r.letters, []byte(letters)) }
