package logscan

import (
	"bytes"
	"io"
	"regexp"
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
	kubectlField = regexp.MustCompile(fieldPattern)
	kubectlLine  = regexp.MustCompile(fieldPattern + `|` + beforeEvent + `(?:Warning|Normal) +[A-Z]|` + podRowPattern)
	// promptLine matches a shell's prompt, or a command of kubectl after any prompt.
	promptLine = regexp.MustCompile(`^(?:\[[^\]]*\] ?[$#]|\S*[$#❯]|\S+@\S+ \S+ [$#%]|PS \S+>) |^(?:\S+ +){0,5}kubectl +[-a-z]`)
	// logLine matches the start of a line that continues no other, although it lacks klog's header.
	logLine = regexp.MustCompile(`^(?:\S+: )?\{"|^[> ]*(?:time=|panic: |fatal error: |Error: |` + timePattern + `)`)
	// faultlessLine matches the lines of kubectl that contain no error, and so cannot continue on the next line.
	faultlessLine = regexp.MustCompile(podRowPattern + `|` + beforeEvent + `Normal +[A-Z]|^Events: +<none>`)
	// moreFields matches the rest of a structured entry of klog that was wrapped between its quoted values.
	moreFields = regexp.MustCompile(`^\s|^\S*(?:[="]|$| [\w.]+=)`)
)

// readRecords calls visit for each record of a text, and returns the number of lines. Visit may not keep the record.
func readRecords(in io.Reader, visit func(*record)) (int, error) {
	j := joiner{visit: visit}
	lines, err := readLines(in, j.add)
	j.record.isAlone = j.records == 1 && len(j.record.prefix) == 0 && !bytes.Contains(bytes.TrimSpace(j.raw), []byte("\n"))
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
	// length is that of the previous line, and width that of the last line that was continued.
	length, width int
}

// add takes the next line of the text, which has the given line number. If the line continues the current record, it is appended
// to that. Otherwise the current record is passed to j.visit, and the line starts a new one.
func (j *joiner) add(line []byte, number int) {
	prefix, text := splitLine(line)
	level := levelOf(text)
	if level == 0 && j.isContinuedBy(prefix, text) {
		// A terminal wraps at a fixed width, even within a word. So after two lines of the same length, join without a line
		// break.
		isWrapped := j.record.level != 0 && len(prefix) == 0 && j.length == j.width && !j.hasLongValue()
		if !isWrapped {
			j.raw = append(j.raw, '\n')
		}
		j.raw = append(j.raw, text...)
		j.width = j.length
	} else {
		j.finish()
		j.records++
		j.raw = append(j.raw[:0], text...)
		r := &j.record
		r.line, r.level, r.afterEmptyLine = number, level, j.afterEmptyLine
		r.prefix = append(r.prefix[:0], prefix...)
		r.isPrompt = level == 0 && promptLine.Match(head(text))
	}
	j.length = len(line)
	j.afterEmptyLine = isBlank(text)
}

// finish completes the record that is being read, if there is one, and passes it to j.visit.
func (j *joiner) finish() {
	if j.records > 0 {
		j.record.setText(j.raw)
		j.visit(&j.record)
	}
}

// isContinuedBy reports whether a line without a header belongs to the record being read. People paste the output of
// several commands together, and a message must not join a record about another pod.
func (j *joiner) isContinuedBy(prefix, text []byte) bool {
	r := &j.record
	isSameWrite := len(prefix) == 0 || bytes.Equal(prefix, r.prefix)
	switch {
	case j.records == 0, !isSameWrite, len(j.raw) >= maxRecord:
		return false
	case isBlank(text):
		return true
	case r.isPrompt, promptLine.Match(head(text)):
		return false
	case j.afterEmptyLine && !isBlank(j.raw):
		isInLongValue := indentOf(text) > 0 && j.hasLongValue()
		return isInLongValue || bytes.HasPrefix(text, []byte("goroutine "))
	case r.level != 0 && len(prefix) == 0 && endsInQuotes(j.raw):
		return true
	case logLine.Match(head(text)), kubectlLine.Match(head(text)):
		return false
	case r.level == 0:
		return !faultlessLine.Match(head(j.raw))
	case bytes.Contains(j.raw, []byte(` pod="`)): // the entry names a pod, so only its own further fields may join it
		return moreFields.Match(text)
	}
	return true
}

// hasLongValue reports whether the record being read is an entry of klog that has a value of several lines.
func (j *joiner) hasLongValue() bool {
	return j.record.level != 0 && bytes.Contains(j.raw, []byte(longValueStart))
}

func isBlank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

// indentOf returns the number of spaces and tabs that a line begins with.
func indentOf(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " \t")) }
