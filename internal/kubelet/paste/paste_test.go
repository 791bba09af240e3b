package paste

import (
	"encoding/json"
	"strings"
	"testing"
)

const (
	first  = `{"policyName":"static","entries":{"a b":{"data":"1-2"}},"checksum":12345}`
	second = `{"policyName":"none","checksum":6}`
)

var cases = []struct {
	name, in  string
	files     int
	ambiguous bool
}{
	{"valid JSON", "\r\n  " + first + "\r\n", 0, false},
	{"truncated", first[:60], 0, false},
	{"end of an older file", first + `{"data":"3"}},"checksum":7}`, 0, false},
	{"last byte of an older file", first + "}", 0, false},
	{"unwritten blocks", first + "\x00\x00", 0, false},
	{"archive", "name\x00\x00" + first + "\x00" + second, 0, false},
	{"space within a number", strings.Replace(first, "234", "2 4", 1), 0, false},
	{"braces in the command", `$ cat ${DIR}/{cpu,x}_state | awk '{ print "{" }'` + "\n" + first, 1, false},
	{"other JSON", `{"level":"info"}` + "\n" + first, 1, false},
	{"wrapped at a space", strings.Replace(first, " ", " \n", 1), 1, false},
	{"padded and indented", strings.Replace(first, "static", "sta   \n    tic", 1), 1, false},
	{"twice", first + first, 2, false},
	{"two", first + second, 2, true},
	{"two with NUL between", first + "\x00" + second, 2, true},
	{"second truncated", first + "\n" + second[:20], 1, true},
	{"missing brace", strings.Replace(first, "}}", "}", 1), 0, false},
	{"past the limit", strings.Repeat(first, maxObjects) + second, maxObjects, true},
}

func TestFind(t *testing.T) {
	for _, c := range cases {
		switch got := Find([]byte(c.in)); {
		case got == nil && c.files == 0:
		case got == nil:
			t.Errorf("%s: nothing found", c.name)
		case len(got.Files) != c.files || string(got.Files[0]) != first || got.Ambiguous() != c.ambiguous:
			t.Errorf("%s: %d files, first %s, ambiguous %t", c.name, len(got.Files), got.Files[0], got.Ambiguous())
		}
	}
}

func FuzzFind(f *testing.F) {
	for _, c := range cases[:len(cases)-1] {
		f.Add([]byte(c.in))
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		before := string(blob)
		got := Find(blob)
		if string(blob) != before {
			t.Error("the input was changed")
		}
		if got == nil {
			return
		}
		if got.Cause() == "" {
			t.Error("no cause")
		}
		for _, file := range got.Files {
			if !json.Valid(file) {
				t.Errorf("%q is not JSON", file)
			}
		}
	})
}
