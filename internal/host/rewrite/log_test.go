package rewrite

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// In this log, each of the repairs has changed every state file, at a cost to 250 pods.
func TestLargestLogOfANodeIsReadWhole(t *testing.T) {
	cost := &Cost{}
	for i := range 250 {
		cost.Pods = append(cost.Pods, fmt.Sprintf("%08d-0000-4000-8000-000000000000", i))
	}
	want := make([]Entry, maxEntries)
	for i := range want {
		for _, f := range kubelet.Files() {
			want[i].Files = append(want[i].Files, Change{File: f.Name, Why: fmt.Sprint(i), Is: ContentHash([]byte{}), Cost: cost})
		}
	}
	d := Open("", t.TempDir())
	if err := d.writeLog(want); err != nil {
		t.Fatal(err)
	}
	got, err := d.readLog()
	if err != nil || len(got) != len(want) || !cmp.Equal(got[0], want[0]) {
		t.Errorf("got %d entries, %v; want all %d", len(got), err, len(want))
	}
}

// Repairs of many named files can fill the log before it has maxEntries entries.
func TestFullLogIsReadAsItWasWritten(t *testing.T) {
	hash := ContentHash([]byte{})
	entry := Entry{Files: slices.Repeat([]Change{{File: "a", Why: ReasonUndo, Was: hash, Is: hash}}, 600)}
	text, err := encodeLog(slices.Repeat([]Entry{entry}, maxEntries))
	written := bytes.Count(text, []byte("\n"))
	if read := len(ParseLog(text)); err != nil || read != written || written < maxEntries/2 {
		t.Errorf("%d entries were written and %d were read: %v", written, read, err)
	}
	if _, err := encodeLog([]Entry{entry, {Files: slices.Repeat(entry.Files, 100)}}); err == nil {
		t.Error("a change that does not fit into the log was accepted")
	}
}

func TestParseLogSkipsLinesPastItsLimits(t *testing.T) {
	const ordinary = `{"files":[{"file":"a"}]}` + "\n"
	changes := func(n int) string { return `{"files":[` + strings.Repeat("{},", n-1) + "{}]}\n" }
	pods := func(n int) string {
		return `{"files":[{"cost":{"pods":[` + strings.Repeat(`"",`, n-1) + `""]}}]}` + "\n"
	}
	for title, c := range map[string]struct {
		log  string
		want int
	}{
		"too many changes":              {ordinary + changes(maxLogChanges+1) + ordinary, 2},
		"too many changes in two lines": {changes(maxLogChanges/2+1) + changes(maxLogChanges/2), 1},
		"too many pods":                 {ordinary + pods(maxLogValues+1), 1},
		"too many pods in two lines":    {pods(maxLogValues/2+1) + pods(maxLogValues/2), 1},
		"too many bytes":                {`{"padding":"` + strings.Repeat("x", maxLogSize) + `"}` + "\n" + ordinary, 1},
		"too many lines":                {strings.Repeat("{}\n", maxEntries+1), maxEntries},
		"no newline at the end":         {ordinary + "\n" + strings.TrimSpace(ordinary), 2},
	} {
		if got := len(ParseLog([]byte(c.log))); got != c.want {
			t.Errorf("%s: got %d entries, want %d", title, got, c.want)
		}
	}
}

func FuzzParseLog(f *testing.F) {
	f.Add([]byte(`{"time":"2026-01-01T00:00:00Z","files":[{"file":"a","why":"undo","cost":{"pods":["b"]}}]}` + "\n\n{"))
	f.Fuzz(func(t *testing.T, log []byte) {
		entries := ParseLog(log)
		text, err := encodeLog(entries)
		if err == nil && len(ParseLog(text)) != bytes.Count(text, []byte("\n")) {
			t.Errorf("not every line of %q is read", text)
		}
	})
}
