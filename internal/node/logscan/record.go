package logscan

import (
	"bufio"
	"bytes"
	"io"
	"regexp"
	"strconv"
)

// A record is one entry of a log or one event: a line, and the lines that continue it.
type record struct {
	text []byte // without escapes and colours, and with a newline between lines
	line int    // of its start, from 1
	// level is klog's letter: I, W, E or F; 0 if the line has no header that tells.
	level byte
	// prefix is what the journal or syslog put before the first line, if anything.
	prefix []byte
	// stamp is klog's time, which sorts as text within a year.
	stamp []byte
}

// Limits of a record. A longer line is read in pieces.
const (
	maxLine   = 64 << 10
	maxJoined = 16 << 10
)

// readRecords calls visit for each record of a text, and returns the number of lines. Visit may not keep the record.
func readRecords(in io.Reader, visit func(*record)) (lines int, err error) {
	reader := bufio.NewReaderSize(in, maxLine)
	var current record
	var cleaned []byte
	atLineStart := true
	for {
		raw, err := reader.ReadSlice('\n')
		if len(raw) > 0 {
			if atLineStart {
				lines++
			}
			atLineStart = raw[len(raw)-1] == '\n'
			cleaned = appendUnescaped(cleaned[:0], bytes.TrimRight(raw, "\r\n"))
			current.addLine(cleaned, lines, visit)
		}
		if err == nil || err == bufio.ErrBufferFull {
			continue
		}
		current.finish(visit)
		if err == io.EOF {
			err = nil
		}
		return lines, err
	}
}

// addLine appends a line, which has this line number, to the record if it continues it. Otherwise it passes the
// finished record to visit, and begins a new one with the line.
func (r *record) addLine(line []byte, number int, visit func(*record)) {
	header := findKlogHeader(line)
	var prefix []byte
	if header >= 0 {
		prefix = line[:header]
	} else {
		prefix = journalPrefix.Find(line[:min(len(line), maxPrefix)])
		line = line[len(prefix):]
	}
	otherProcess := len(prefix) > 0 && !bytes.Equal(processOf(prefix), processOf(r.prefix))
	canGrow := r.line > 0 && len(r.text) < maxJoined
	if canGrow && header < 0 && !otherProcess && !startsRecord(line) {
		r.text = append(append(r.text, '\n'), line...)
		return
	}
	r.finish(visit)
	r.line, r.text, r.prefix = number, append(r.text, line...), append(r.prefix, prefix...)
	if header >= 0 {
		r.level, r.stamp = line[header], append(r.stamp, line[header+1:header+len(klogShape)]...)
	} else {
		r.level = structuredLevel(line)
	}
}

// finish hands the record to visit, unless it is empty, and clears it.
func (r *record) finish(visit func(*record)) {
	if r.line > 0 {
		visit(r)
	}
	*r = record{text: r.text[:0], prefix: r.prefix[:0], stamp: r.stamp[:0]}
}

// klogShape is how a line of klog begins, with L for the level and 0 for a digit.
const klogShape = "L0000 00:00:00"

// findKlogHeader returns where a line has klog's header, or -1. All kinds of prefixes come before it.
func findKlogHeader(line []byte) int {
	for i := 0; i+len(klogShape) <= len(line); i++ {
		isLevel := line[i] == 'I' || line[i] == 'W' || line[i] == 'E' || line[i] == 'F'
		if isLevel && hasShape(line[i+1:], klogShape[1:]) {
			return i
		}
	}
	return -1
}

// hasShape reports whether text begins with shape, in which 0 stands for any digit. Text must be at least as long.
func hasShape(text []byte, shape string) bool {
	for i := range len(shape) {
		digitFits := shape[i] == '0' && '0' <= text[i] && text[i] <= '9'
		if !digitFits && text[i] != shape[i] {
			return false
		}
	}
	return true
}

const (
	maxPrefix = 200
	// timePattern matches the times of journalctl's formats, of syslog and of most other logs.
	timePattern = `\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d[\d.:Z+-]*|\pL{3,4}\.? +\d\d? \d\d:\d\d:\d\d|\d\d?月 +\d\d? \d\d:\d\d:\d\d`
)

var (
	// journalPrefix matches a time, a host and a process, as in "Mar 03 09:00:00 node-a kubelet[900]: ".
	journalPrefix = regexp.MustCompile(`^[> ]*(?:(?:\S+ +){0,5}[\w.()/-]+\[\d+\]|(?:` + timePattern + `) \S+ [\w.-]+): ?`)

	// recordStart matches lines that continue no other: they begin with a time, as JSON, as a fatal error or as a field of
	// kubectl's output, or are a row of its tables of events or pods.
	recordStart = regexp.MustCompile(`^(?:\S+: )?\{"|^[> ]*(?:time=|panic: |Error: |` + timePattern + `)` +
		`|^[ "-]*(?i:name|namespace|node|status|reason|message|note|events)"?:` +
		`|^\W*(?:\S+ +){0,6}(?:Warning|Normal) +[A-Z]|^(?:\S+ +){1,2}\d+/\d+ +\w`)

	logrusLevel = regexp.MustCompile(`\blevel"?[=:]"?(\w)`)
)

func startsRecord(line []byte) bool { return recordStart.Match(line[:min(len(line), maxPrefix)]) }

// processOf returns the last word of a prefix, such as "kubelet[900]:".
func processOf(prefix []byte) []byte {
	prefix = bytes.TrimSpace(prefix)
	return prefix[bytes.LastIndexByte(prefix, ' ')+1:]
}

// structuredLevel returns klog's letter for a line of the kubelet's JSON log or of logrus, and 0 for other lines.
func structuredLevel(line []byte) byte {
	head := line[:min(len(line), maxPrefix)]
	if bytes.Contains(head, []byte(`"ts":`)) && bytes.Contains(line, []byte(`"msg":`)) {
		if bytes.Contains(line, []byte(`"v":`)) { // errors have no verbosity
			return 'I'
		}
		return 'E'
	}
	if m := logrusLevel.FindSubmatch(head); m != nil && bytes.Contains(line, []byte("msg")) {
		return bytes.ToUpper(m[1])[0]
	}
	return 0
}

var colourCode = regexp.MustCompile(`^\x1b\[[0-?]*[ -/]*[@-~]`)

// appendUnescaped appends a line without terminal colours, with plain quotes for curly ones, and with quoting
// undone to any depth: errors are quoted once by klog, again in an event, and again in JSON.
func appendUnescaped(out, line []byte) []byte {
	for {
		i := bytes.IndexAny(line, "\\\x1b“”")
		if i < 0 {
			return append(out, line...)
		}
		out, line = append(out, line[:i]...), line[i:]
		switch line[0] {
		case '\\':
			out, line = appendEscape(out, bytes.TrimLeft(line, `\`))
		case '\x1b':
			line = line[max(1, len(colourCode.Find(line[:min(len(line), 32)]))):]
		default:
			out, line = append(out, '"'), line[len("“"):]
		}
	}
}

// appendEscape decodes one backslash escape. text is what follows the backslashes. It returns out with the decoded
// character appended, and the text after the escape. An escaped quote or slash is left in that rest.
func appendEscape(out, text []byte) (_, rest []byte) {
	switch {
	case len(text) == 0, text[0] == '"', text[0] == '\'', text[0] == '/', bytes.HasPrefix(text, []byte("“")), bytes.HasPrefix(text, []byte("”")):
		return out, text
	case text[0] == 'n', text[0] == 't':
		return append(out, ' '), text[1:]
	case text[0] == 'u' && len(text) > 4:
		if code, err := strconv.ParseUint(string(text[1:5]), 16, 16); err == nil {
			return append(out, string(rune(code))...), text[5:]
		}
	}
	return append(out, '\\'), text
}
