package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestManyUnknownGates(t *testing.T) {
	effort.Long(t)
	n, dir, gates := newFakeNode(t), t.TempDir(), map[string]bool{}
	for i := range 500 {
		gates[fmt.Sprint("Vendor", i)] = true
	}
	n.Config["featureGates"] = gates
	n.Write(dir)
	code, out, _ := run(0, nil, "verify", dir)
	answer, _, _ := strings.Cut(out, "\n")
	if named := strings.Count(answer, "Vendor"); code != exitBad || named != startup.MaxFaults {
		t.Errorf("got exit code %d and %s\nwant 1 and %d gates", code, answer, startup.MaxFaults)
	}
}

func TestDeeplyNestedStateFile(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.Files[fakenode.CPUFile] = []byte(`{"a":` + strings.Repeat("[", 500) + strings.Repeat("]", 500) + "}")
	n.Write(dir)
	if code, out, _ := run(0, nil, "verify", dir); code != exitBad || strings.Contains(out, "holds ,") {
		t.Errorf("got exit code %d and %s\nwant 1, and no kind of file named", code, out)
	}
}

func TestUnreadPartsAreCounted(t *testing.T) {
	dir := t.TempDir()
	newFakeNode(t).Write(filepath.Join(dir, "node"))
	for _, name := range []string{"a.tar (1).gz", "b.zip"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("<html>"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const want = "not all of the input could be read (2 parts)"
	if code, out, _ := run(0, nil, "verify", dir); code != exitUndecided || !strings.Contains(out, want) {
		t.Errorf("got exit code %d and %s\nwant 3 and %q", code, out, want)
	}
}
