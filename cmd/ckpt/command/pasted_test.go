package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestPastedFile(t *testing.T) {
	n := newFakeNode(t)
	clean := string(n.Files[fakenode.CPUFile])
	other, err := os.ReadFile("../../../testdata/kubelets/cpu/1.29/static-1pod-1ctr.json")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "paste.txt")
	ask := func(text string, args ...string) (int, string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errs := run(0, nil, append(args, path)...)
		return code, out + errs
	}
	prompted := "$ cat cpu_manager_state\n" + clean + "$ "
	for _, c := range effort.Few(1, []struct{ text, cause, fixed string }{
		{prompted, "shell prompt", clean},
		{clean + "root@n1:~# ", "shell prompt", clean},
		{clean + string(other), "2 state files", clean + string(other)},
	}) {
		for _, args := range [][]string{{"explain"}, {"explain", "--cpu", "5"}} {
			_, want := ask(clean, args...)
			if code, got := ask(c.text, args...); code != exitBad || !strings.Contains(got, c.cause) || !strings.Contains(got, strings.TrimPrefix(want, path)) {
				t.Errorf("%v: exit %d\n%s\nwant %q and\n%s", args, code, got, c.cause, want)
			}
		}
		for _, form := range []string{"text", "json"} {
			if code, got := ask(c.text, "verify", "-o", form); code != exitBad || !strings.Contains(got, c.cause) || strings.Contains(got, "older") {
				t.Errorf("verify: exit %d\n%s", code, got)
			}
		}
		_, said := ask(c.text, "fix", "--yes")
		if got, err := os.ReadFile(path); err != nil || string(got) != c.fixed {
			t.Errorf("fix left %s, %v\n%s", got, err, said)
		}

		root := t.TempDir()
		n.Files[fakenode.CPUFile] = []byte(c.text)
		n.Write(root)
		code, got, _ := run(0, nil, "explain", "--root", root)
		if code != exitBad || !strings.Contains(got, c.cause) || c.fixed == clean && !strings.Contains(got, "8,10,12") {
			t.Errorf("on a node: exit %d\n%s", code, got)
		}
		_, said, _ = run(0, nil, "fix", "--root", root, "--yes")
		if got, err := os.ReadFile(filepath.Join(root, "var/lib/kubelet/cpu_manager_state")); err != nil || string(got) != c.fixed {
			t.Errorf("fix on a node left %s, %v\n%s", got, err, said)
		}
	}

	content := func(text string) string {
		var files []struct{ Content json.RawMessage }
		if _, out := ask(text, "explain", "-o", "json"); json.Unmarshal([]byte(out), &files) != nil || len(files) != 1 {
			t.Fatal(out)
		}
		return string(files[0].Content)
	}
	if got, want := content(prompted), content(clean); got != want || want == "" {
		t.Errorf("content is %s, want %s", got, want)
	}
	if _, got := ask(strings.ReplaceAll(prompted, "8,10,12", "8,10,13"), "explain"); !strings.Contains(got, "from 8,10,12 to 8,10,13") {
		t.Errorf("an edit within a paste is not found:\n%s", got)
	}
}
