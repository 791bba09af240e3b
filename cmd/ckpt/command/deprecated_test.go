package command

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// preflight has the JSON of verify, and two things that only c5f55ee printed.
func TestPreflightJSON(t *testing.T) {
	for extra, change := range map[string]func(*madeNode){"delete it and start the kubelet": edited, "\n  \"undecided\": ": func(n *madeNode) { n.noSys = true }} {
		dir := situation{make: change}.planted(t)
		want, today, _ := run(0, nil, "verify", "-o", "json", "--root", dir)
		code, old, _ := run(0, nil, "preflight", "-o", "json", "--root", dir)
		if d := cmp.Diff(parseNodeJSON(t, today), parseNodeJSON(t, old)); d != "" || code != want || !strings.Contains(old, extra) || strings.Contains(today, extra) {
			t.Errorf("%q: exit code %d, want %d\n%s", extra, code, want, cmp.Diff(today, old))
		}
	}
}

func TestAdoptOfDirectory(t *testing.T) {
	dir := situation{make: func(n *madeNode) { delete(n.files, cpuFile); n.files[cpuFile+"/old"] = nil }}.planted(t)
	if code, out, errs := run(0, nil, "adopt", "--dry-run", "--kubelet", "1.37", "--root", dir); code != exitUndecided {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}
