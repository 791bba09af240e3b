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
	"slices"
	"strings"
	"time"
)

// maxLine is the length from which a line is read in pieces.
const maxLine = 64 << 10

// nextElement separates the objects of a JSON array. Within a string, the quote would be escaped.
var nextElement = regexp.MustCompile(`\}, ?\{"`)

// readLines calls visit with each line of a text and its number, and returns the last number. The objects of a JSON
// array and the lines within a JSON string count as lines of their own, but share a number.
func readLines(in io.Reader, visit func(line []byte, number int)) (number int, err error) {
	// The scanner returns pieces: a line, one object of an array, or maxLine bytes of a longer line. atStart is set if the next
	// piece begins a line, and inArray if the current line is a JSON array of objects.
	atStart, inArray := true, false
	lines := bufio.NewScanner(in)
	lines.Buffer(make([]byte, 2*maxLine), 0)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		line := data[:min(len(data), maxLine)]
		if end := bytes.IndexByte(line, '\n'); end >= 0 {
			line = line[:end+1]
		} else if len(line) == 0 || (!atEOF && len(line) < maxLine) {
			return 0, nil, nil
		}
		if atStart {
			number++
			inArray = bytes.HasPrefix(line, []byte(`[{"`))
		}
		if inArray {
			if at := nextElement.FindIndex(line); at != nil {
				line = line[:at[0]+len("},")]
			}
		}
		atStart = line[len(line)-1] == '\n'
		return len(line), line, nil
	})
	unpacker := unpacker{visit: func(line []byte) { visit(line, number) }}
	for lines.Scan() {
		piece := lines.Bytes()
		unpacker.add(bytes.TrimRight(piece, "\r\n"), atStart || len(piece) < maxLine)
	}
	unpacker.flush()
	return number, lines.Err()
}

var colourCode = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]`)

// splitLine separates what a program wrote from the prefix that the journal, an export or anything else has added.
func splitLine(line []byte) (prefix, text []byte) {
	if bytes.IndexByte(line, '\x1b') >= 0 {
		line = colourCode.ReplaceAll(line, nil)
	}
	outer, text := fromJSON(line)
	if outer == nil {
		outer, text = fromCSV(line)
	}
	end := findKlogHeader(text)
	if end < 0 {
		end = len(journalPrefix.Find(head(text)))
	}
	return append(outer, text[:end]...), text[end:]
}

var hostField = regexp.MustCompile(`"[\w.]*(?i:host|node|instance|computer)[\w.]*": ?(?:\{"name": ?)?"([\w.-]+)"`)

// fromJSON unpacks a line that journalctl or a log collector has exported as JSON, and gives it the prefix that it has
// in a journal. Other lines, such as events and the kubelet's own JSON, are returned as they are.
func fromJSON(line []byte) (prefix, text []byte) {
	object := bytes.Trim(line, "[], \x1e")
	if !bytes.HasPrefix(object, []byte(`{"`)) || bytes.Contains(object, []byte(`"msg":`)) {
		return nil, line
	}
	var row struct {
		Message, Line, Log, TextPayload, Reason string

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
	return fmt.Appendf(prefix, " %s %s[0]: ", cmp.Or(find(hostField, object), unnamed), cmp.Or(row.Program, unnamed)), text
}

// fromCSV unpacks a row of CSV with a quoted line of a log. That is the column with klog's header, or else the longest one. The
// other columns become its prefix. Any other line is returned as it is, with a nil prefix.
func fromCSV(line []byte) (prefix, text []byte) {
	quote := bytes.IndexByte(line, '"')
	opensField := quote == 0 || (quote > 0 && strings.IndexByte(",;\t", line[quote-1]) >= 0)
	if !opensField || (findKlogHeader(line) < 0 && !anyTime.Match(head(line))) {
		return nil, line
	}
	row := string(line)
	if strings.Count(row, `"`)%2 == 1 {
		row += `…"` // the row is truncated: close its quote, and mark the cut
	}
	for _, separator := range ",;\t" {
		reader := csv.NewReader(strings.NewReader(row))
		reader.Comma = separator
		if columns, err := reader.Read(); err == nil {
			i := slices.IndexFunc(columns, func(c string) bool { return findKlogHeader([]byte(c)) >= 0 })
			if i < 0 {
				i = slices.Index(columns, slices.MaxFunc(columns, func(a, b string) int { return len(a) - len(b) }))
			}
			text = []byte(columns[i])
			columns[i] = ""
			return []byte(strings.Join(columns, " ") + " "), text
		}
	}
	return nil, line
}

var klogStamp = regexp.MustCompile(`^[IWEF]\d{4} \d\d:\d\d:\d\d`)

// findKlogHeader returns where a line has klog's header, or -1. It tries the pattern only where the colons fit, for speed.
func findKlogHeader(line []byte) int {
	for i := range len(line) - len("I0303 09:00:") {
		if line[i+8] == ':' && line[i+11] == ':' && klogStamp.Match(line[i:]) {
			return i
		}
	}
	return -1
}

// head returns the start of a text, where its headers are.
func head(text []byte) []byte { return text[:min(len(text), 200)] }

// find returns the first group of a pattern in a text, or "".
func find(pattern *regexp.Regexp, text []byte) string {
	if m := pattern.FindSubmatch(text); m != nil {
		return string(m[1])
	}
	return ""
}
