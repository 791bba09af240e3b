package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// Each deprecated command and flag is hidden, and names its successor once, even after a usage error.
func TestDeprecatedNamesSuccessor(t *testing.T) {
	t.Chdir(t.TempDir())
	want := map[string]string{
		"verify --quick missing":  "--quick is deprecated: use ckpt verify",
		"verify -o table missing": "-o table is deprecated: use -o text",
		"verify -o wide missing":  "-o wide is deprecated: use -o text",
		"explain --deep missing":  "--deep is deprecated: use ckpt explain",
		"explain --matrix":        "--matrix is deprecated: use docs/compatibility.md",
	}
	_, help, _ := run(0, nil, "--help")
	for line, successor := range map[string]string{
		"dump missing":                                  "debug dump",
		"state --as 1.37 missing":                       "debug state",
		"formats":                                       "debug formats",
		"machine --root missing":                        "debug machine",
		"preflight --root missing":                      "verify --steps",
		"repair --dry-run missing":                      "fix FILE",
		"adopt --dry-run --kubelet 1.37 --root missing": "fix",
	} {
		name := strings.Fields(line)[0]
		for _, extra := range []string{"", " too many", " --mistyped"} {
			want[line+extra] = name + " is deprecated: use ckpt " + successor + "\n"
		}
		if strings.Contains(help, "\n  "+name+" ") {
			t.Errorf("the help lists %s", name)
		}
	}
	for line, note := range want {
		if _, out, errs := run(0, nil, strings.Fields(line)...); !strings.HasPrefix(errs, "ckpt: "+note) || strings.Count(out+errs, "deprecated") != 1 {
			t.Errorf("%s: want %q once, got %s%s", line, note, out, errs)
		}
	}
	for command, hidden := range map[string]string{"verify": `--quick|\b(table|wide)\b`, "explain": "--deep|--matrix"} {
		if _, help, _ := run(0, nil, command, "--help"); regexp.MustCompile(hidden).MatchString(help) {
			t.Errorf("the help of %s has %s", command, hidden)
		}
	}
}

// preflight has the JSON of verify, and two things that only c5f55ee printed.
func TestPreflightJSON(t *testing.T) {
	for extra, change := range map[string]func(*fakenode.Node){"delete it and start the kubelet": fakenode.EditCPUNumber, "\n  \"undecided\": ": func(n *fakenode.Node) { n.NoSys = true }} {
		dir := fakenode.Situation{Make: change}.Tree(t, runCkpt)
		want, today, _ := run(0, nil, "verify", "-o", "json", "--root", dir)
		code, old, _ := run(0, nil, "preflight", "-o", "json", "--root", dir)
		if d := cmp.Diff(parseNodeJSON(t, today), parseNodeJSON(t, old)); d != "" || code != want || !strings.Contains(old, extra) || strings.Contains(today, extra) {
			t.Errorf("%q: exit code %d, want %d\n%s", extra, code, want, cmp.Diff(today, old))
		}
	}
}

func TestAdoptOfDirectory(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { delete(n.Files, fakenode.CPUFile); n.Files[fakenode.CPUFile+"/old"] = nil }}.Tree(t, runCkpt)
	if code, out, errs := run(0, nil, "adopt", "--dry-run", "--kubelet", "1.37", "--root", dir); code != exitUndecided {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// If adopt refuses one file, it writes none. The kubelet then still fails on the file that could have been adapted.
func TestAdoptSimulatesUnchangedFilesAfterRefusal(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.CPUs[1] = fakenode.CPURange(8, 18)                                  // adopt follows this change
		n.Config["reservedMemory"] = []any{fakenode.ReservedMemory(0, "2Gi")} // adopt refuses this change
	}}.Tree(t, runCkpt)
	for _, mode := range []string{"--dry-run", "--in-place"} {
		code, out, errs := run(0, nil, "adopt", mode, "--kubelet", "1.37", "--root", dir)
		if code != exitBad || !strings.Contains(out, "cpu_manager_state can be adopted") || !strings.Contains(out, "current set of available CPUs") {
			t.Errorf("%s: exit code %d, want %d and the kubelet's error about its CPUs:\n%s%s", mode, code, exitBad, out, errs)
		}
	}
}
