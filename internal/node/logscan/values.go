package logscan

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

const (
	blanks = " \t\n"
	quotes = `"'` + "`"
	// maxName bounds a value of one word.
	maxName = 4096
	// maxFreeText bounds the error within a message. It is generous, since the reason comes last in a chain of errors.
	maxFreeText = 1200
	// maxQuote bounds a failure that the catalogue lacks, which may be followed by a stack.
	maxQuote = 400
)

// read turns m, a known message that was matched in the record, into a finding. It extracts the message's values from the gaps
// between its phrases, and quotes the message as the record has it. Text that may be secret or is truncated is left out of both
// the values and the quotation.
func (r *record) read(m match) Finding {
	f := Finding{Entry: m.entry, Effect: m.effect, Values: message.Values{}, isVague: m.isShort || m.entry.Rank == message.Wrapper}
	isMissing := func(name string) bool { _, has := f.Values[name]; return !has && name != "" }
	end := 0 // of the previous phrase in r.text
	for i, g := range m.gaps {
		var text, phrase string
		if i == len(m.phrases) {
			text = g.readTrailing(r, string(r.text[end:]), f.Values)
		} else {
			from, to := r.span(m, i)
			text = string(r.text[end:from])
			phrase = string(r.text[from:to])
			end = to
			if i == 0 {
				text = g.leadingPart(text)
			}
			g.readWords(text, f.Values)
		}
		lacksValue := slices.ContainsFunc(g.names, isMissing)
		// The empty name stands for a value that is never kept, so its text must not be quoted either.
		if lacksValue || (slices.Contains(g.names, "") && onlyLetters(text) != "") {
			text = " " + message.Omitted + " "
		}
		f.Quote += text + phrase
		f.isVague = f.isVague || lacksValue
	}
	f.Quote = oneLine(f.Quote)
	if strings.Contains(string(m.entry.Says), "{file}") {
		for _, sign := range fileSigns {
			if r.has(sign.letters) {
				f.Values["file"] = sign.file
			}
		}
		f.isVague = f.isVague || isMissing("file")
	}
	f.Cut = f.isVague && r.isCut
	return f
}

// fileSigns are the skeletons that show which state file a record is about. The most reliable sign comes last.
var fileSigns = []struct{ letters, file string }{
	{"getorcreateoncheckpoint", "dra_manager_state"},
	{"memorymanager", "memory_manager_state"},
	{"cpumanager", "cpu_manager_state"},
	{"kubeletinternalcheckpoint", "kubelet_internal_checkpoint"},
	{"podstatusmanagerstate", "pod_status_manager_state"},
	{"actuatedpodsstate", "actuated_pods_state"},
	{"allocatedpodsstate", "allocated_pods_state"},
	{"dramanagerstate", "dra_manager_state"},
}

// leadingPart returns the end of text that belongs to a message, where text is all that precedes the message's first literal
// phrase. If the message begins with a value, that is the last word of text. Otherwise it is only the message's opening
// punctuation.
func (g gap) leadingPart(text string) string {
	rest := strings.TrimRight(text, blanks+g.after)
	if g.names != nil {
		return text[strings.LastIndexAny(rest, " \t"+quotes+"[")+1:]
	}
	return text[max(len(rest), len(text)-len(g.after)):]
}

// readWords extracts the values of a gap from text, which is what a log has at that place of a message, and stores them in values.
// Each name of the gap gets one word, except the last, which gets all that is left.
func (g gap) readWords(text string, values message.Values) {
	text = strings.TrimRight(strings.TrimLeft(text, blanks+quotes+":=-"+g.before), blanks+quotes+","+g.after)
	for i, name := range g.names {
		value := text
		if i < len(g.names)-1 {
			value = word.FindString(text)
			text = strings.TrimLeft(text[len(value):], blanks+quotes+":,")
		}
		setValue(values, name, value)
	}
}

var (
	// word matches one value. It continues across a line break if the value then ends with a quote, a comma or the end of the line.
	word = regexp.MustCompile(`^(?:[^\s"']+(?:\n[^\s"',]+)+["',]|[^\s"']+\n[\w-]+(?:\n|$)|[^\s"']*)`)
	// emptyValue is an empty list of CPUs, but not the doubled quote of CSV.
	emptyValue = regexp.MustCompile(`^[\s:]*""+(?:[^\w"]|$)`)
	quotedWord = regexp.MustCompile(`^[^"]*"`)
	// errorKey is what a structured log has between a message and its error, where an event has a colon.
	errorKey = regexp.MustCompile(`^err"?[=:]"?`)
	// endOfError matches what follows an error: the kubelet's own additions, the end of a long value of klog, or a
	// closing quote and the next field.
	endOfError = regexp.MustCompile(`,\s+which\s+is\s+unexpected|[,\s]+[Pp]lease\s+drain|,\s+path:\s+&TypeMeta|\n >(?: |$)|` +
		`"[" ]*(?:\s[\w.]+=|,\s*"[\w.]+":)`)
	// endOfQuotedError also matches a quote at the end of a line.
	endOfQuotedError = regexp.MustCompile(endOfError.String() + `|(?m)"[" ]*[,}]* *$`)
)

// readTrailing stores the values that a message ends with, from the text after its last phrase, and returns the part
// of that text which has them. It stops at a value that may be truncated.
func (g gap) readTrailing(r *record, text string, values message.Values) string {
	rest := text
	for _, name := range g.names {
		// start is the text from the value on, and opening the punctuation before it.
		start := strings.TrimLeft(rest, blanks+quotes+":,="+strings.Trim(g.before, "-"))
		opening := strings.TrimRight(rest[:len(rest)-len(start)], blanks)
		var value string
		switch {
		case name == message.List: // which may be empty
			values[name] = r.freeText(start)
			return text[:len(text)-len(start)] + values[name]
		case name == message.FreeText:
			start = start[len(errorKey.FindString(start)):]
			value = r.freeText(start)
			if value != "" {
				values[name] = value
			}
			return text[:len(text)-len(start)] + value
		case emptyValue.MatchString(rest):
			values[name] = ""
			return text[:strings.Index(text, `""`)+len(`""`)]
		case strings.HasSuffix(opening, `"`):
			value = quotedWord.FindString(start)
		default:
			value = word.FindString(start)
		}
		if name == "flag" { // its value may be secret
			value, _, _ = strings.Cut(value, "=")
		}
		rest = start[len(value):]
		endsWithCut := r.isCut && rest == "" && !strings.HasSuffix(value, `"`)
		if value == "" || endsWithCut || hasCutMark([]byte(value)) {
			break
		}
		setValue(values, name, strings.TrimRight(value, quotes+".,:;)]}"))
	}
	return text[:len(text)-len(rest)]
}

// lineBreak is where a line was wrapped, with the indentation or the mark of a Markdown quote after it.
var lineBreak = regexp.MustCompile(` *\n[\s>]*`)

// setValue stores value under name, without the line breaks of a wrapped line. It stores nothing if name is empty, or if the value
// is too long or shows a sign of truncation such as "...".
func setValue(values message.Values, name, value string) {
	if name != "" && len(value) <= maxName && !hasCutMark([]byte(value)) {
		values[name] = lineBreak.ReplaceAllString(value, "")
	}
}

// freeText returns the error message at the start of text, as one line of limited length. text is the rest of the record's text.
// The message ends at the first sign of its end, such as a closing quote. Without such a sign, it includes the following lines
// that continue it.
func (r *record) freeText(text string) string {
	before := r.text[:len(r.text)-len(text)]
	isInLongValue := bytes.Contains(before, []byte(longValueStart))
	ending := endOfError
	if bytes.ContainsRune(before, '"') && !isInLongValue {
		ending = endOfQuotedError
	}
	text = text[:min(len(text), maxName)]
	if end := ending.FindStringIndex(text); end != nil {
		return shorten(text[:end[0]], maxFreeText)
	}
	lines := strings.Split(text, "\n")
	count := 1
	for count < len(lines) && r.continuesError(lines[count]) {
		count++
	}
	return shorten(strings.Join(lines[:count], " "), maxFreeText)
}

// afterError matches the lines that follow an error and are no part of it: an empty line, the end of a block of
// Markdown, and a stack.
var afterError = regexp.MustCompile("^\\s*$|^[> ]*```|^goroutine |^\\[signal ")

// continuesError reports whether a further line of the record belongs to the error before it. In a field of kubectl,
// only the lines that are indented more than the field do; the others are the next fields.
func (r *record) continuesError(line string) bool {
	if afterError.MatchString(line) {
		return false
	}
	field := kubectlField.Find(head(r.text))
	if field == nil {
		return true
	}
	fieldIndent := len(field) - len(bytes.TrimLeft(field, " -"))
	return indentOf([]byte(line)) > fieldIndent
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// shorten returns text as one line of at most limit bytes. It drops whole words, so that no secret is cut
// into a piece that masking would miss.
func shorten(text string, limit int) string {
	text = oneLine(text)
	if len(text) <= limit {
		return text
	}
	return text[:strings.LastIndexByte(text[:limit], ' ')+1] + message.Omitted
}
