package command

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// cluster are the nodes that are asked about together.
var cluster = []string{"A healthy node", "An upgrade", "One CPU number edited", "4 KiB less memory after a reboot",
	"The static policy turned off while pods have CPUs", "A copy without /sys", "The file of the device manager truncated", "Two problems, two fixes"}

// TestAnswers: what ckpt verify says in these situations is in testdata/answers.txt,
// for a person to read aloud.
func TestAnswers(t *testing.T) {
	if effort.Quick() {
		goldenTranscript(t, "testdata/answers.txt", answerTo)
		return
	}
	var all strings.Builder
	ask := func(title, dir, question string, args ...string) {
		all.WriteString(ask(title, dir, question, args...))
	}
	several := t.TempDir()
	all.WriteString(transcript(t, func(t *testing.T, s fakenode.Situation) string { return answerTo(t, s) }))
	for _, s := range fakenode.Situations {
		if i := slices.Index(cluster, s.Title); i >= 0 {
			n := newFakeNode(t)
			s.Make(n)
			n.Name = fmt.Sprintf("node-%02d", i+1)
			n.Write(filepath.Join(several, n.Name))
		}
	}
	ask("Several nodes", several, "DIR", several)
	packed := filepath.Join(t.TempDir(), "nodes.tar")
	if out, err := exec.Command("tar", "-cf", packed, "-C", several, ".").CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	_, want, _ := run(0, nil, "verify", several)
	want, _, _ = strings.Cut(want, "ckpt explain "+several) // an archive must be unpacked before this last step
	if _, got, errs := run(0, nil, "verify", packed); !strings.HasPrefix(got, want+"mkdir unpacked") {
		t.Errorf("of the same nodes in an archive: %s%s", got, errs)
	}
	t.Chdir("../../../testdata/edited")
	ask("Edited files", "/nowhere", "*.json", "cpu-indented.json", "../kubelets/cpu/1.13/v1-static-default-only.json", "cpu-rewritten.json", "device-trailing-comma.json")
	t.Chdir("../../cmd/ckpt/command")
	golden(t, "testdata/answers.txt", all.String())
}

// answerTo makes the node, and asks.
func answerTo(t *testing.T, s fakenode.Situation) string {
	return verifyShared(t, s).session(s.Title, s.Args)
}

func ask(title, dir, question string, args ...string) string {
	code, out, errs := run(0, nil, append([]string{"verify"}, args...)...)
	return verified{dir: dir, code: code, stdout: out, stderr: errs}.session(title, question)
}

// session shows the question and the answer as a terminal would.
func (v verified) session(title, question string) string {
	out := strings.ReplaceAll(strings.ReplaceAll(v.stdout+v.stderr, " --root "+v.dir, ""), v.dir, "DIR")
	return fmt.Sprintf("# %s: exit code %d\n$ ckpt %s\n%s\n", title, v.code, strings.TrimSpace("verify "+question), out)
}

var update = flag.Bool("update", false, "write the expected output anew")

// golden compares text with that of a file.
func golden(t *testing.T, file, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Error(diff)
	}
}
