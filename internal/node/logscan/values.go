package logscan

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

const (
	blanks = " \t\n"
	quotes = `"'` + "`"
	// maxName bounds the length of a value that is not free text. It also bounds how far freeText looks for an error's end.
	maxName = 4096
	// maxFreeText bounds the error within a message. It is generous, since the reason comes last in a chain of errors.
	maxFreeText = 1200
	// maxQuote bounds a failure that the catalogue lacks, which may be followed by a stack.
	maxQuote = 400
)

// read turns m, a known message that was matched in the record, into a finding with the message's values and a
// quotation. The finding is vague if it lacks the cause or any value.
func (r *record) read(m match) Finding {
	if isAboutManifest(m) {
		return r.readRefusedManifest(m)
	}
	f := Finding{Entry: m.entry, Effect: m.effect, Values: message.Values{}}
	quote, lacksValue := r.readValues(m, f.Values)
	f.Quote = oneLine(quote)
	if needsFile := strings.Contains(string(m.entry.Says), "{file}"); needsFile {
		if file := r.stateFile(); file != "" {
			f.Values["file"] = file
		}
		if _, found := f.Values["file"]; !found {
			lacksValue = true
		}
	}
	// isShort means that only the first words of the message were matched. A wrapper says which step failed, but not why.
	lacksCause := m.isShort || m.entry.Rank >= message.Wrapper
	f.isVague = lacksCause || lacksValue
	f.Cut = f.isVague && r.isTruncated
	return f
}

// readValues stores the values of a matched message in values. A message alternates between gaps, which have its values,
// and literal phrases. For example, "requested {requested} cpus" has two phrases with one value in the gap between them.
// There is also a gap before the first phrase and after the last.
//
// It returns the message as the record has it, and whether any value is missing. Text that is truncated or may be secret
// is left out of both the values and the quotation.
func (r *record) readValues(m match, values message.Values) (quote string, lacksValue bool) {
	phraseEnd := 0 // where the previous phrase ends in r.text
	for i := range m.phrases {
		g := m.gaps[i] // the gap before this phrase
		from, to := r.span(m, i)
		gapText := string(r.text[phraseEnd:from])
		if i == 0 {
			gapText = g.leadingPart(gapText)
		}
		g.readWords(gapText, values)
		quote += g.quotable(gapText, values) + string(r.text[from:to])
		lacksValue = lacksValue || g.lacksValueIn(values)
		phraseEnd = to
	}
	lastGap := m.gaps[len(m.phrases)]
	trailingText := lastGap.readTrailing(r, string(r.text[phraseEnd:]), values)
	return quote + lastGap.quotable(trailingText, values), lacksValue || lastGap.lacksValueIn(values)
}

// quotable returns text, which a record has in this gap, if it may be shown to the user. It returns an ellipsis instead
// if one of the gap's values is missing from values, or if text may be secret.
func (g gap) quotable(text string, values message.Values) string {
	// The empty name stands for a value that may be secret.
	mayShowSecret := slices.Contains(g.names, "") && onlyLetters(text) != ""
	if g.lacksValueIn(values) || mayShowSecret {
		return " " + message.Omitted + " "
	}
	return text
}

// lacksValueIn reports whether any named value of the gap is missing from values.
func (g gap) lacksValueIn(values message.Values) bool {
	for _, name := range g.names {
		if _, found := values[name]; !found && name != "" {
			return true
		}
	}
	return false
}

// stateFile returns the name of the state file that the record's words point to, or "" if they point to none.
func (r *record) stateFile() string {
	for _, sign := range fileSigns {
		if r.hasWords(sign.letters) {
			return sign.file
		}
	}
	return ""
}

// fileSigns are the skeletons that show which state file a record is about. The most reliable sign comes first.
var fileSigns = []struct{ letters, file string }{
	{"dramanagerstate", "dra_manager_state"},
	{"allocatedpodsstate", "allocated_pods_state"},
	{"actuatedpodsstate", "actuated_pods_state"},
	{"podstatusmanagerstate", "pod_status_manager_state"},
	{"kubeletinternalcheckpoint", "kubelet_internal_checkpoint"},
	{"cpumanager", "cpu_manager_state"},
	{"memorymanager", "memory_manager_state"},
	{"getorcreateoncheckpoint", "dra_manager_state"},
}

// leadingPart returns what a record has of a message before the message's first literal phrase: a value, or punctuation. That is a
// suffix of beforePhrase, the record's whole text up to that phrase. g is the message's first gap. For example:
//
//   - for the message "{flag} is unknown", the text "error: --x " gives "--x ";
//   - for the message "[memorymanager] failed", the text "error: [" gives "[".
func (g gap) leadingPart(beforePhrase string) string {
	punctuation := g.after // what the catalogue's text has directly before the first phrase
	withoutPunctuation := strings.TrimRight(beforePhrase, blanks+punctuation)
	if beginsWithValue := g.names != nil; beginsWithValue { // the value is the last word before the phrase
		wordStart := strings.LastIndexAny(withoutPunctuation, " \t"+quotes+"[") + 1
		return beforePhrase[wordStart:]
	}
	// Keep the punctuation before the phrase, but no more of it than the message begins with.
	trailingLength := len(beforePhrase) - len(withoutPunctuation)
	keptLength := min(trailingLength, len(punctuation))
	return beforePhrase[len(beforePhrase)-keptLength:]
}

// readWords stores the values of a gap, the part of a message between two literal phrases, in values. text is what the
// log has at that place. Each name of the gap gets one word, except the last name, which gets all that is left.
func (g gap) readWords(text string, values message.Values) {
	// Remove the punctuation around the values, both that of the message and that of the log's format.
	text = strings.TrimLeft(text, blanks+quotes+":=-"+g.before)
	text = strings.TrimRight(text, blanks+quotes+","+g.after)
	for i, name := range g.names {
		value := text
		if isLast := i == len(g.names)-1; !isLast {
			value = word().FindString(text)
			text = strings.TrimLeft(text[len(value):], blanks+quotes+":,")
		}
		setValue(values, name, value)
	}
}

var (
	// word matches one value. It continues across a line break if the value then ends with a quote, a comma or the end of the line.
	word = lazyregexp.New(`^(?:[^\s"']+(?:\n[^\s"',]+)+["',]|[^\s"']+\n[\w-]+(?:\n|$)|[^\s"']*)`)
	// emptyValue is an empty list of CPUs, but not the doubled quote of CSV.
	emptyValue = lazyregexp.New(`^[\s:]*""+(?:[^\w"]|$)`)
	quotedWord = lazyregexp.New(`^[^"]*"`)
	// errorKey is what a structured log has between a message and its error, where an event has a colon.
	errorKey = lazyregexp.New(`^err"?[=:]"?`)
	// endOfError matches what follows an error: the kubelet's own additions, the end of a long value of klog, or a
	// closing quote and the next field.
	endOfError = lazyregexp.New(`,\s+which\s+is\s+unexpected|[,\s]+[Pp]lease\s+drain|,\s+path:\s+&TypeMeta|\n >(?: |$)|` +
		`"[" ]*(?:\s[\w.]+=|,\s*"[\w.]+":)`)
	// endOfQuotedError also matches a quote at the end of a line.
	endOfQuotedError = lazyregexp.New(endOfError().String() + `|(?m)"[" ]*[,}]* *$`)
)

// readTrailing reads the values that a message ends with, as in "unknown flag: {flag}", and stores them in values. g has
// their names, and text is the rest of the record r after the message's last literal phrase. No phrase marks where the
// message ends, so each value is one word, unless it is quoted, a list or free text.
//
// It returns the prefix of text that it has read. That becomes a part of the log excerpt that the user sees.
// Reading stops after a list, free text or an empty value (""). It also stops at a value that may be truncated, which is
// returned in the excerpt but is not stored.
func (g gap) readTrailing(r *record, text string, values message.Values) string {
	// These characters are skipped before each value. They include the message's own punctuation, except for a dash,
	// with which a value may begin.
	separators := blanks + quotes + ":,=" + strings.Trim(g.before, "-")
	end := 0 // text[:end] has been read
	for _, name := range g.names {
		start := len(text) - len(strings.TrimLeft(text[end:], separators)) // of this value
		switch {
		case name == message.List: // a list is stored even if it is empty
			values[name] = r.freeText(text[start:])
			return text[:start] + values[name]
		case name == message.FreeText:
			start += len(errorKey().FindString(text[start:]))
			errorText := r.freeText(text[start:])
			if errorText != "" {
				values[name] = errorText
			}
			return text[:start] + errorText
		case emptyValue().MatchString(text[end:]): // such as an empty list of CPUs; the words after "" are not the value
			values[name] = ""
			beforeQuotes, _, _ := strings.Cut(text, `""`) // the first "" is this value, unless an earlier one has doubled quotes
			return beforeQuotes + `""`
		}
		value := firstValue(text[end:start], text[start:])
		if name == "flag" { // keep only the flag's name, since its value may be secret
			value, _, _ = strings.Cut(value, "=")
		}
		end = start + len(value)
		if value == "" || r.mayHaveCut(value, text[end:]) {
			return text[:end]
		}
		setValue(values, name, strings.TrimRight(value, quotes+".,:;)]}"))
	}
	return text[:end]
}

// mayHaveCut reports whether a value in the record may be truncated. rest is the text that follows the value.
func (r *record) mayHaveCut(value, rest string) bool {
	hasClosingQuote := strings.HasSuffix(value, `"`) // so the value is complete, even at the end of a truncated record
	endsAtCut := r.isTruncated && rest == "" && !hasClosingQuote
	return endsAtCut || hasCutMark([]byte(value))
}

// firstValue returns the value at the start of text, which is normally one word. If the punctuation that precedes text
// opens a quote, the value reaches up to and including the closing quote.
func firstValue(punctuation, text string) string {
	if strings.HasSuffix(strings.TrimRight(punctuation, blanks), `"`) {
		return quotedWord().FindString(text)
	}
	return word().FindString(text)
}

// lineBreak is where a line was wrapped, with the indentation or the mark of a Markdown quote after it.
var lineBreak = lazyregexp.New(` *\n[\s>]*`)

// setValue stores value under name, without the line breaks of a wrapped line. It stores nothing if name is empty, or if the value
// is too long or shows a sign of truncation such as "...".
func setValue(values message.Values, name, value string) {
	if name != "" && len(value) <= maxName && !hasCutMark([]byte(value)) {
		values[name] = lineBreak().ReplaceAllString(value, "")
	}
}

// freeText returns the error message at the start of rest, as one line of limited length. rest must be the end of the
// record's text. The message ends at a sign such as a closing quote. Without such a sign, it includes all following
// lines that continue it.
func (r *record) freeText(rest string) string {
	before := r.text[:len(r.text)-len(rest)]
	// If a quote precedes the error, as in err="…", a quote at the end of a line closes it. That does not apply to klog's
	// values of several lines, which are not quoted.
	mayBeQuoted := bytes.ContainsRune(before, '"') && !bytes.Contains(before, []byte(longValueStart))
	ending := endOfError
	if mayBeQuoted {
		ending = endOfQuotedError
	}
	rest = rest[:min(len(rest), maxName)] // to bound the time of the search
	if end := ending().FindStringIndex(rest); end != nil {
		return shorten(rest[:end[0]], maxFreeText)
	}
	lines := strings.Split(rest, "\n")
	count := 1
	for count < len(lines) && r.continuesError(lines[count]) {
		count++
	}
	return shorten(strings.Join(lines[:count], " "), maxFreeText)
}

// afterError matches the lines that follow an error and are no part of it: an empty line, the end of a block of
// Markdown, and a stack.
var afterError = lazyregexp.New("^\\s*$|^[> ]*```|^goroutine |^\\[signal ")

// continuesError reports whether a further line of the record belongs to the error before it. Normally it does, unless
// afterError matches it. If the record begins with a field of kubectl's output, such as "Message:" in kubectl describe,
// the line must also be indented more than that field. Otherwise it is the next field.
func (r *record) continuesError(line string) bool {
	if afterError().MatchString(line) {
		return false
	}
	field := kubectlField().Find(head(r.text))
	if field == nil {
		return true
	}
	fieldIndent := len(field) - len(bytes.TrimLeft(field, " -")) // the dash of a YAML list counts as indentation
	return indentOf([]byte(line)) > fieldIndent
}

// oneLine replaces each run of white space in text, including line breaks, with one space, and trims both ends.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// shorten returns text as one line. If that has more than limit bytes, the end is replaced by an ellipsis. It drops
// whole words, so that no secret is cut into a piece that masking would miss.
func shorten(text string, limit int) string {
	text = oneLine(text)
	if len(text) <= limit {
		return text
	}
	lastSpace := strings.LastIndexByte(text[:limit], ' ')
	return text[:lastSpace+1] + message.Omitted
}
