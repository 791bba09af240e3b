package logscan

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// maxLine is the length from which a line is read in pieces.
const maxLine = 64 << 10

// nextElement separates the objects of a JSON array. Within a string, the quote would be escaped.
var nextElement = lazyregexp.New(`\}, ?\{"`)

// readLines calls visit with each line of a text and its number, and returns the last number. The objects of a JSON
// array and the lines within a JSON string count as lines of their own, but share a number.
func readLines(in io.Reader, visit func(line []byte, number int)) (number int, err error) {
	splitter := lineSplitter{atLineStart: true}
	pieces := bufio.NewScanner(in)
	// With a maximum of 0, the scanner uses only this buffer, and never grows it.
	pieces.Buffer(make([]byte, 2*maxLine), 0)
	pieces.Split(splitter.nextPiece)
	unpacker := unpacker{visit: func(line []byte) { visit(line, splitter.lineNumber) }}
	for pieces.Scan() {
		piece := pieces.Bytes()
		// The splitter cuts a very long line into pieces of maxLine bytes, which lack the line break.
		lineGoesOn := len(piece) >= maxLine && !splitter.atLineStart
		unpacker.add(bytes.TrimRight(piece, "\r\n"), !lineGoesOn)
	}
	unpacker.flush()
	return splitter.lineNumber, pieces.Err()
}

// A lineSplitter cuts its input into pieces of bounded length, and counts the lines.
type lineSplitter struct {
	lineNumber  int  // of the latest piece
	atLineStart bool // the next piece begins a line
	inArray     bool // the current line is a JSON array of objects
}

// nextPiece is a [bufio.SplitFunc] that also counts the lines. Normally a piece is one line with its line break. A line
// that is longer than maxLine comes in pieces of that length. A line that is a JSON array, as some log collectors export
// it, gives one piece for each object.
func (s *lineSplitter) nextPiece(data []byte, atEOF bool) (advance int, piece []byte, err error) {
	piece = data[:min(len(data), maxLine)]
	mayGrow := !atEOF && len(piece) < maxLine
	if end := bytes.IndexByte(piece, '\n'); end >= 0 {
		piece = piece[:end+1]
	} else if len(piece) == 0 || mayGrow {
		return 0, nil, nil // ask for more data
	}
	if s.atLineStart {
		s.lineNumber++
		s.inArray = bytes.HasPrefix(piece, []byte(`[{"`))
	}
	if s.inArray {
		if separator := nextElement().FindIndex(piece); separator != nil {
			piece = piece[:separator[0]+len("},")]
		}
	}
	s.atLineStart = piece[len(piece)-1] == '\n'
	return len(piece), piece, nil
}

var colourCode = lazyregexp.New(`\x1b\[[0-?]*[ -/]*[@-~]`)

// splitLine separates the text that a program wrote from the prefix that the journal, an export or anything else has
// added. It also removes terminal colours.
func splitLine(line []byte) (prefix, text []byte) {
	if bytes.IndexByte(line, '\x1b') >= 0 {
		line = colourCode().ReplaceAll(line, nil)
	}
	exportPrefix, text := fromExport(line)
	// The program's own text begins at klog's header, or else after the journal's prefix.
	textStart := findKlogHeader(text)
	if textStart < 0 {
		textStart = len(journalPrefix().Find(head(text)))
	}
	return append(exportPrefix, text[:textStart]...), text[textStart:]
}

// fromExport unpacks a line that was exported as JSON or CSV. Any other line is returned as it is, with a nil prefix.
func fromExport(line []byte) (prefix, text []byte) {
	if prefix, text := fromJSON(line); prefix != nil {
		return prefix, text
	}
	return fromCSV(line)
}

var hostField = lazyregexp.New(`"[\w.]*(?i:host|node|instance|computer)[\w.]*" ?: ?(?:\{"name": ?)?"([\w.-]+)"`)

// fromJSON unpacks a line that journalctl or a log collector has exported as JSON. It builds the prefix that the line
// would have in a journal: "TIME HOST PROGRAM[0]: ". Other lines, such as events and the kubelet's own JSON, are
// returned as they are, with a nil prefix.
func fromJSON(line []byte) (prefix, text []byte) {
	object := bytes.Trim(line, "[], \x1e") // the punctuation of an array, and the separator of json-seq
	// systemd 239 and older put a space after the brace, and around each colon.
	isObject := bytes.HasPrefix(object, []byte(`{"`)) || bytes.HasPrefix(object, []byte(`{ "`))
	if !isObject || bytes.Contains(object, []byte(`"msg":`)) { // "msg" marks the kubelet's own JSON
		return nil, line
	}
	var row struct {
		Message, Line, Log, TextPayload string // each collector has its own name for the text

		Reason  string // only a Kubernetes event has one
		Program string `json:"SYSLOG_IDENTIFIER"`
		Micros  int64  `json:"__REALTIME_TIMESTAMP,string"`
	}
	_ = json.Unmarshal(object, &row) // a field of another type leaves the rest usable
	text = []byte(strings.TrimSuffix(cmp.Or(row.Message, row.Line, row.Log, row.TextPayload), "\n"))
	if len(text) == 0 || row.Reason != "" {
		return nil, line
	}
	if row.Micros > 0 {
		prefix = time.UnixMicro(row.Micros).UTC().AppendFormat(nil, time.RFC3339)
	}
	host := cmp.Or(firstGroup(hostField(), object), unnamed)
	program := cmp.Or(row.Program, unnamed)
	return fmt.Appendf(prefix, " %s %s[0]: ", host, program), text
}

// fromCSV unpacks a row of CSV that has a line of a log in quotes. That line is the text, and the other columns become
// its prefix. Any other line is returned as it is, with a nil prefix.
func fromCSV(line []byte) (prefix, text []byte) {
	const separators = ",;\t"
	firstQuote := bytes.IndexByte(line, '"')
	quoteOpensField := firstQuote == 0 || (firstQuote > 0 && strings.IndexByte(separators, line[firstQuote-1]) >= 0)
	if !quoteOpensField {
		return nil, line
	}
	if looksLikeLog := findKlogHeader(line) >= 0 || anyTime().Match(head(line)); !looksLikeLog {
		return nil, line
	}
	row := string(line)
	if strings.Count(row, `"`)%2 == 1 {
		row += `…"` // the row is truncated: close its quote, and mark the cut
	}
	for _, separator := range separators {
		reader := csv.NewReader(strings.NewReader(row))
		reader.Comma = separator
		if columns, err := reader.Read(); err == nil {
			i := logColumn(columns)
			text = []byte(columns[i])
			columns[i] = ""
			return []byte(strings.Join(columns, " ") + " "), text
		}
	}
	return nil, line
}

// logColumn returns the index of the column that has the line of the log: the first with klog's header, or else the
// longest.
func logColumn(columns []string) int {
	longest := 0
	for i, column := range columns {
		if findKlogHeader([]byte(column)) >= 0 {
			return i
		}
		if len(column) > len(columns[longest]) {
			longest = i
		}
	}
	return longest
}

var klogStamp = lazyregexp.New(`^[IWEF]\d{4} \d\d:\d\d:\d\d`)

// findKlogHeader returns the offset at which a line has klog's header, such as "I0303 09:00:00", or -1. For speed, it
// tries the pattern only where the two colons of the time are in place.
func findKlogHeader(line []byte) int {
	const firstColon, secondColon = len("I0303 09"), len("I0303 09:00")
	for i := range len(line) - (secondColon + 1) {
		if line[i+firstColon] == ':' && line[i+secondColon] == ':' && klogStamp().Match(line[i:]) {
			return i
		}
	}
	return -1
}

// head returns the start of a text, where its headers are. Matching only that part keeps patterns fast on long lines.
func head(text []byte) []byte {
	const headLength = 200
	return text[:min(len(text), headLength)]
}

// firstGroup returns the first group of a pattern in a text, or "".
func firstGroup(pattern *regexp.Regexp, text []byte) string {
	if m := pattern.FindSubmatch(text); m != nil {
		return string(m[1])
	}
	return ""
}
