package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const exampleArchive, exampleNode = "../../../examples/healthy-node.tar.gz", "../../../examples/broken-node"

// A text that does not look like a log is still meant as one if it is given with a node. It gets no all-clear.
func TestExplainTextBesideNode(t *testing.T) {
	for text, says := range map[string]string{"": "the file is empty", "the container could not start\n": "no known error"} {
		file := filepath.Join(t.TempDir(), "error.txt")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			args []string
			code int
			node string
		}{
			{[]string{file, exampleNode}, exitBad, "will not start"},
			{[]string{file, file, exampleNode}, exitBad, "will not start"},
			{[]string{"--root", exampleNode, file}, exitBad, "will not start"},
			{[]string{exampleArchive, file}, exitUndecided, "will start"},
		} {
			code, out, errs := runCkpt(append([]string{"explain"}, tt.args...)...)
			if code != tt.code || !strings.Contains(out, says) || !strings.Contains(out, "kubelet 1.34 "+tt.node) {
				t.Errorf("%q with the text %q: exit code %d, want %d, %q and the node's answer:\n%s%s", tt.args, text, code, tt.code, says, out, errs)
			}
		}
	}
}

func TestStateFileBesideNode(t *testing.T) {
	_, out, errs := runCkpt("verify", "../../../examples/valid/memory_manager_state", exampleNode)
	if !strings.Contains(out, "broken-node/var/lib/kubelet/cpu_manager_state") || strings.Contains(out, "does not exist") || strings.Contains(out, "without a file") {
		t.Errorf("want an answer for each of the node's files, and no other:\n%s%s", out, errs)
	}
}

// If ssh fails in a pipe, ckpt diff gets a node and an empty input.
func TestDiffOfNodeAndEmptyInput(t *testing.T) {
	var out strings.Builder
	code := Run(Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out}, []string{"diff", exampleArchive, "-"})
	if code != exitUndecided || !strings.Contains(out.String(), "is empty; check the command") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
