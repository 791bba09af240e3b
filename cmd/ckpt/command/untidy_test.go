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

func TestUTF16WithoutMarkIsNamed(t *testing.T) {
	inUTF16 := func(text string) []byte { return []byte(toUTF16(text)[len("\xff\xfe"):]) }
	n, root := newFakeNode(t), t.TempDir()
	n.Files[fakenode.CPUFile] = inUTF16(string(n.Files[fakenode.CPUFile]))
	n.Write(root)
	t.Chdir(t.TempDir())
	for name, content := range map[string][]byte{"cpu_manager_state": n.Files[fakenode.CPUFile], "text": inUTF16(`{"items": []}`)} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"verify cpu_manager_state", "fix --dry-run cpu_manager_state", "fix --dry-run --reseal cpu_manager_state",
		"explain text", "verify --root ROOT", "verify --root ROOT --pods text", "verify --root ROOT --containers text",
		"verify --root ROOT --machine text", "explain --root ROOT --fits text"} {
		code, out, errs := runCkpt(strings.Fields(strings.Replace(line, "ROOT", root, 1))...)
		if said := out + errs; code == exitGood || !strings.Contains(said, "UTF-16") || strings.Contains(said, "power cut") {
			t.Errorf("%s: exit code %d, want UTF-16 as the cause:\n%s", line, code, said)
		}
	}
}
