package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/input"
)

// shellPipe returns the path that a shell gives for <(echo text). The command closes it.
func shellPipe(t *testing.T, text string) string {
	var ends [2]int
	if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	writer := os.NewFile(uintptr(ends[1]), "pipe")
	go func() {
		defer writer.Close()
		writer.WriteString(text) // fails if the command does not read all of it
	}()
	return fmt.Sprint("/dev/fd/", ends[0])
}

func TestExplainPipe(t *testing.T) {
	root := t.TempDir()
	if code, got := runWithInput("", "explain", shellPipe(t, emptyState), "--root", root); code != exitBad || !strings.Contains(got, "empty or truncated") {
		t.Errorf("a pipe from the shell: exit %d, want %d and the log's fault in\n%s", code, exitBad, got)
	}
	named := filepath.Join(root, "kubelet.log")
	if err := syscall.Mkfifo(named, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, got := runWithInput("", "explain", named); code != exitUndecided || !strings.Contains(got, "is a named pipe") {
		t.Errorf("a named pipe: exit %d, want %d and a refusal in\n%s", code, exitUndecided, got)
	}
}

// textOf returns the content of a file, whose path begins at the top of the repository.
func textOf(t *testing.T, path string) string {
	content, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// Each name of a pipe gives the answer that "-" gives, including the suggested commands.
func TestPipesAreLikeStandardInput(t *testing.T) {
	const trial, valid = "testdata/trials/5-005-3/", "examples/valid/memory_manager_state"
	const node, broken = " ../../../" + trial + "node.tar.gz", " --root ../../../examples/broken-node"
	corrupt, pods := textOf(t, "examples/corrupt/memory_manager_state"), textOf(t, trial+"pods.json")
	for _, test := range []struct{ args, input, want string }{
		{"verify PIPE", corrupt, "on the node: sudo ckpt fix"},
		{"verify PIPE" + broken, corrupt, "is corrupt"},
		{"verify PIPE", strings.Repeat(" ", input.MaxSize+1), "the limit is 32 MiB"},
		{"verify PIPE", textOf(t, "examples/healthy-node.tar.gz"), "will start"},
		{"verify PIPE --every 1m", corrupt, "only once"},
		{"verify PIPE PIPE", corrupt, "only once"},
		{"explain PIPE", corrupt, "is corrupt"},
		{"diff PIPE ../../../" + valid, corrupt, "does not compare checksums"},
		{"migrate --kubelet 1.37 --dry-run PIPE", textOf(t, valid), "memory/v3"},
		{"migrate --kubelet 1.37 --in-place PIPE", textOf(t, valid), "cannot be replaced"},
		{"fix PIPE", corrupt, "cannot be replaced"},
		{"verify --pods PIPE --kubelet 1.36,1.37" + node + node, pods, "kubelets"},
		{"verify --pods PIPE" + broken, `{"items":[]}`, "-o json | sudo ckpt fix"},
		{"fix --pods PIPE" + broken, `{"items":[]}`, "--pods - --yes"},
		{"collect --pods PIPE" + broken, "", "the input is empty"},
	} {
		answer := func(path string) string {
			code, out := runWithInput(test.input, strings.Fields(strings.ReplaceAll(test.args, "PIPE", path))...)
			if regexp.MustCompile(`ckpt \w.*/dev/`).MatchString(out) {
				t.Errorf("%s: a suggested command names the pipe:\n%s", test.args, out)
			}
			return fmt.Sprintf("exit %d\n%s", code, strings.NewReplacer(path, "-", "standard input", "-").Replace(out))
		}
		want := answer("-")
		for _, path := range []string{"/dev/stdin", shellPipe(t, test.input)} {
			if got := answer(path); got != want || !strings.Contains(got, test.want) {
				t.Errorf("%s with %s: %s\nwant %q in: %s", test.args, path, got, test.want, want)
			}
		}
	}
}

func TestSeveralPipes(t *testing.T) {
	const valid, corrupt = "examples/valid/memory_manager_state", "examples/corrupt/memory_manager_state"
	const node = "examples/healthy-node.tar.gz"
	for _, test := range []struct {
		command, a, b string
		want          int
	}{
		{"diff", valid, corrupt, exitBad},
		{"diff", node, node, exitGood},
		{"verify", valid, valid, exitGood},
		{"verify", node, node, exitGood},
		{"explain", valid, corrupt, exitBad},
	} {
		code, out := runWithInput("", test.command, shellPipe(t, textOf(t, test.a)), shellPipe(t, textOf(t, test.b)))
		if code != test.want {
			t.Errorf("%+v: exit %d:\n%s", test, code, out)
		}
	}
}

func TestAdviceAboutPipes(t *testing.T) {
	const root = "examples/broken-node"
	config := shellPipe(t, textOf(t, root+"/var/lib/kubelet/config.yaml"))
	for want, args := range map[string][]string{
		"ckpt explain FILE":           {"verify", shellPipe(t, emptyState)},
		"--config FILE":               {"verify", "--root", "../../../" + root, "--config", config},
		"sudo and ssh do not pass on": {"verify", "/dev/fd/999999"},
	} {
		if _, out := runWithInput("", args...); !strings.Contains(out, want) {
			t.Errorf("%v: want %q:\n%s", args, want, out)
		}
	}
}
