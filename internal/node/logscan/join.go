package logscan

import (
	"bytes"
	"io"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// maxRecord is the length at which no more lines are added to a record.
const maxRecord = 16 << 10

// longValueStart is how klog begins a value of several lines. It indents them, and ends the value with " >".
const longValueStart = "=<\n"

// The lines that kubectl prints of pods and events.
const (
	fieldPattern  = `^[ "-]*(?i:name|namespace|node|status|message|note|events)"?:`
	beforeEvent   = `^\W*(?:\S+ +){0,6}`
	podRowPattern = `^(?:\S+ +){1,2}\d+/\d+ +\w`
)

var (
	kubectlField = lazyregexp.New(fieldPattern)
	kubectlLine  = lazyregexp.New(fieldPattern + `|` + beforeEvent + `(?:Warning|Normal) +[A-Z]|` + podRowPattern)
	// promptLine matches a shell's prompt, or a command of kubectl after any prompt.
	promptLine = lazyregexp.New(`^(?:\[[^\]]*\] ?[$#]|\S*[$#❯]|\S+@\S+ \S+ [$#%]|PS \S+>) |^(?:\S+ +){0,5}kubectl +[-a-z]`)
	// logLine matches the start of a line that continues no other, although it lacks klog's header.
	logLine = lazyregexp.New(`^(?:\S+: )?\{"|^[> ]*(?:time=|panic: |fatal error: |Error: |` + timePattern + `)`)
	// faultlessLine matches the lines of kubectl that contain no error, and so cannot continue on the next line.
	faultlessLine = lazyregexp.New(podRowPattern + `|` + beforeEvent + `Normal +[A-Z]|^Events: +<none>`)
	// moreFields matches the rest of a structured entry of klog that was wrapped between its quoted values.
	moreFields = lazyregexp.New(`^\s|^\S*(?:[="]|$| [\w.]+=)`)
)

// readRecords calls visit for each record of a text, and returns the number of lines. The record is reused, so visit
// must not keep it.
func readRecords(in io.Reader, visit func(*record)) (int, error) {
	j := joiner{visit: visit}
	lines, err := readLines(in, j.add)
	// Only at the end is it known whether the last record is the whole input: one bare line.
	isOneLine := j.records == 1 && !bytes.Contains(bytes.TrimSpace(j.raw), []byte("\n"))
	j.record.isAlone = isOneLine && len(j.record.prefix) == 0
	j.finish()
	return lines, err
}

// A joiner joins lines into records.
type joiner struct {
	visit func(*record)
	// record is the one being read, and raw its text so far.
	record  record
	raw     []byte
	records int
	// afterEmptyLine is set if the previous line was empty.
	afterEmptyLine bool
	// lastLength is the length of the previous line, and wrapWidth that of the last line that was continued.
	lastLength, wrapWidth int
}

// add takes the next line of the text, which has the given line number. If the line continues the current record, it is
// appended to that record. Otherwise the current record is passed to j.visit, and the line starts a new one.
func (j *joiner) add(line []byte, number int) {
	prefix, text := splitLine(line)
	severity := severityOf(text)
	if severity == noSeverity && j.isContinuedBy(prefix, text) {
		j.continueRecord(prefix, text)
	} else {
		j.finish()
		j.startRecord(prefix, text, severity, number)
	}
	j.lastLength = len(line)
	j.afterEmptyLine = isBlank(text)
}

// continueRecord appends the text of a line to the record being read. Normally it puts a line break between them. It
// leaves that out if a terminal seems to have wrapped one long log entry here, so that a split word is whole again.
func (j *joiner) continueRecord(prefix, text []byte) {
	// A terminal wraps at a fixed width, so two broken lines of equal length indicate wrapping.
	brokeAtSameWidth := j.lastLength == j.wrapWidth
	isLogEntry := j.record.severity != noSeverity
	// A wrapped line has no prefix, because a terminal does not repeat it. In a long value, the line breaks are klog's own.
	isWrapped := isLogEntry && brokeAtSameWidth && len(prefix) == 0 && !j.hasLongValue()
	if !isWrapped {
		j.raw = append(j.raw, '\n')
	}
	j.raw = append(j.raw, text...)
	j.wrapWidth = j.lastLength
}

// startRecord makes a line the start of the record being read. It reuses the buffers of the previous record.
func (j *joiner) startRecord(prefix, text []byte, severity byte, lineNumber int) {
	j.records++
	j.raw = append(j.raw[:0], text...)
	r := &j.record
	r.line = lineNumber
	r.severity = severity
	r.afterEmptyLine = j.afterEmptyLine
	r.prefix = append(r.prefix[:0], prefix...)
	r.isPrompt = severity == noSeverity && promptLine().Match(head(text))
}

// finish completes the record that is being read, if there is one, and passes it to j.visit.
func (j *joiner) finish() {
	if j.records > 0 {
		j.record.setText(j.raw)
		j.visit(&j.record)
	}
}

// isContinuedBy reports whether a line without a log header belongs to the record being read. prefix is what the
// journal put before the line's text. People paste the output of several commands together, so a line must not join a
// record that may be about another pod.
func (j *joiner) isContinuedBy(prefix, text []byte) bool {
	current := &j.record
	isLogEntry := current.severity != noSeverity
	hasOtherPrefix := len(prefix) > 0 && !bytes.Equal(prefix, current.prefix) // it is of another time or process
	noRecordYet, recordIsFull := j.records == 0, len(j.raw) >= maxRecord
	// An empty line separates only if there is text before it. The record has none if the input begins with empty lines.
	isSeparated := j.afterEmptyLine && !isBlank(j.raw)
	switch { // the first case that applies decides
	case noRecordYet, recordIsFull, hasOtherPrefix:
		return false
	case isBlank(text):
		return true
	case current.isPrompt, promptLine().Match(head(text)): // a typed command is a record by itself
		return false
	case isSeparated: // only a long value of klog or a stack trace goes on after an empty line
		isInLongValue := indentOf(text) > 0 && j.hasLongValue()
		return isInLongValue || bytes.HasPrefix(text, []byte("goroutine "))
	case isLogEntry && len(prefix) == 0 && current.endsInQuotes(j.raw): // the entry was wrapped within a quoted value
		return true
	case logLine().Match(head(text)), kubectlLine().Match(head(text)): // the line visibly starts something new
		return false
	case !isLogEntry: // in kubectl's output, only a line with an error can go on
		return !faultlessLine().Match(head(j.raw))
	case bytes.Contains(j.raw, []byte(` pod="`)): // the entry names a pod, so only its own further fields may join it
		return moreFields().Match(text)
	}
	return true
}

// hasLongValue reports whether the record being read is an entry of klog that has a value of several lines.
func (j *joiner) hasLongValue() bool {
	return j.record.severity != noSeverity && bytes.Contains(j.raw, []byte(longValueStart))
}

func isBlank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

// indentOf returns the number of spaces and tabs that a line begins with.
func indentOf(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " \t")) }
