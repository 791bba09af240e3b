package doctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// notRun are commands that this test does not run, and why. Each must be in
// use.
var notRun = map[string]string{
	"go test ./...": "is what runs this test",
	"bash .ci/run":  "runs this test",
	"go test ./checkpoint/kubelet ./cmd/ckpt ./cmd/ckpt/command ./cmd/ckpt/internal/report -update": "rewrites goldens",
	"go run -C tools ./fuzz -time 1h":            "takes hours; CI runs the same program",
	"go run -C tools/release .":                  "takes minutes; CI runs the same program",
	"go run -C tools ./changes -w 1.37.2 1.38.0": "needs the network, and writes into the checkout",
	"go run -C tools ./live 1.35 1.37":           "builds kubelets, and needs root; CI runs the same program",

	"go test ./filestore ./checkpoint -run 'Crash|Fault'":                                           "is a part of go test ./...",
	"go test ./checkpoint/kubelet -run '^$' -fuzz '^FuzzJudge$' -fuzztime 30s -fuzzminimizetime 5x": "takes minutes to build; .ci/daily runs every fuzz target",
}

// mayRun are the beginnings of commands that a document may run: none of them
// writes to the checkout.
var mayRun = []string{"ckpt ", "go run ./cmd/ckpt ", "cat ", "cmp ", "cp -r examples/broken-node /tmp/node", "cd $(mktemp -d)", "echo ", "sed s", "stat "}

// command is one command of a console block with what it should print.
type command struct {
	text string
	want []string
}

// answersFile has what ckpt says of made nodes.
const answersFile = "cmd/ckpt/command/testdata/answers.txt"

func answers(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, answersFile))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func commands(b block) ([]command, error) {
	var list []command
	more := false
	for _, line := range b.lines {
		text, isCommand := strings.CutPrefix(line, "$ ")
		switch {
		case more:
			list[len(list)-1].text += "\n" + line
			more = strings.HasSuffix(line, `\`)
		case isCommand:
			list = append(list, command{text: text})
			more = strings.HasSuffix(line, `\`)
		case len(list) == 0:
			return nil, fmt.Errorf("%s: begins with output, want a line that begins with \"$ \"", b)
		default:
			last := &list[len(list)-1]
			last.want = append(last.want, line)
		}
	}
	return list, nil
}

// mark stands alone on a line behind the output of each command.
const mark = "\x01"

// runConsole runs the block's commands in one shell and compares.
func runConsole(t *testing.T, b block, used map[string]bool) {
	list, err := commands(b)
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	var run []command
	for _, c := range list {
		if question, ok := strings.CutPrefix(c.text, "sudo "); ok { // of a node that other tests make
			if answer := "$ " + question + "\n" + strings.Join(trim(c.want), "\n") + "\n\n"; !strings.Contains(answers(t), answer) {
				t.Errorf("%s: no such answer in %s:\n%s", b, answersFile, answer)
			}
			continue
		}
		if _, ok := notRun[c.text]; ok {
			used[c.text] = true
			continue
		}
		if !slices.ContainsFunc(mayRun, func(begin string) bool { return strings.HasPrefix(c.text, begin) }) {
			t.Fatalf("%s: $ %s\nis not a command that a document may run; see notRun", b, c.text)
		}
		run = append(run, c)
		text := c.text
		if args, ok := strings.CutPrefix(text, "go run ./cmd/ckpt "); ok { // is built already
			text = "ckpt " + args + ` || (echo "exit status $?"; exit 1)`
		}
		// The mark must not change what a next "echo $?" prints.
		fmt.Fprintf(&script, "%s\nckpt_rc=$?; printf '\\n%s\\n'; (exit $ckpt_rc)\n", text, mark)
	}
	if run == nil {
		return
	}
	tmp := t.TempDir() + "/"
	// The exit code is that of the last command, which may well be a failure.
	out, _ := shell(strings.ReplaceAll(script.String(), "/tmp/", tmp))
	out = strings.ReplaceAll(out, tmp, "/tmp/")
	outputs := strings.Split(out, "\n"+mark+"\n")
	if len(outputs) != len(run)+1 {
		t.Fatalf("the shell stopped early and printed\n%s", out)
	}
	for i, c := range run {
		got := splitLines(outputs[i])
		if !matches(c.want, got) {
			t.Errorf("%s: $ %s\nprints\n%s\nthe document says\n%s", b, c.text, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func shell(script string) (string, error) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = root
	// Documents show what a plain terminal-less run prints.
	cmd.Env = append(os.Environ(), "NO_COLOR=", "COLUMNS=", "TERM=dumb")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// splitLines drops trailing blanks, which an author cannot see, and trailing
// empty lines.
func splitLines(text string) []string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " \r")
	}
	return trim(lines)
}

func trim(lines []string) []string {
	for len(lines) > 0 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// matches compares lines; "..." stands for any number of them.
func matches(want, got []string) bool {
	want = trim(want)
	if len(want) == 0 {
		return len(got) == 0
	}
	if want[0] == "..." {
		for i := range len(got) + 1 {
			if matches(want[1:], got[i:]) {
				return true
			}
		}
		return false
	}
	return len(got) > 0 && strings.TrimRight(want[0], " ") == got[0] && matches(want[1:], got[1:])
}

func TestMatches(t *testing.T) {
	tests := []struct {
		want, got string
		ok        bool
	}{
		{"a\nb", "a\nb", true},
		{"a", "a\nb", false},
		{"a\nb", "a", false},
		{"a\n...", "a\nb\nc", true},
		{"a\n...\nc", "a\nb\nc", true},
		{"a\n...\nc", "a\nc", true},
		{"a\n...\nd", "a\nb\nc", false},
		{"...\nc", "a\nb\nc", true},
		{"", "", true},
		{"", "a", false},
		{"...", "", true},
	}
	for _, tt := range tests {
		if ok := matches(strings.Split(tt.want, "\n"), splitLines(tt.got)); ok != tt.ok {
			t.Errorf("matches(%q, %q) = %t, want %t", tt.want, tt.got, ok, tt.ok)
		}
	}
}
