package command

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/internal/node/assess"
)

const (
	goodFile = "../../../testdata/kubelets/cpu/1.37/static-3pods.json"
	badFile  = "../../../testdata/edited/cpu-rewritten.json"
)

// run runs args in an Env with a terminal of that many columns (0: none) and
// the variables vars.
func run(columns int, vars map[string]string, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	code = Run(Env{
		Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs,
		Getenv:   func(name string) string { return vars[name] },
		Columns:  columns,
		Patience: time.Minute, // so that answers do not depend on the load
	}, args)
	return code, out.String(), errs.String()
}

func TestColour(t *testing.T) {
	tests := []struct {
		name    string
		columns int
		vars    map[string]string
		args    []string
		want    bool
	}{
		{"terminal", 80, nil, nil, true},
		{"no terminal", 0, map[string]string{"TERM": "xterm-256color"}, nil, false},
		{"NO_COLOR", 80, map[string]string{"NO_COLOR": "1"}, nil, false},
		{"empty NO_COLOR is not set", 80, map[string]string{"NO_COLOR": ""}, nil, true},
		{"TERM=dumb", 80, map[string]string{"TERM": "dumb"}, nil, false},
		{"--no-color", 80, nil, []string{"--no-color"}, false},
	}
	for _, tt := range tests {
		for _, cmd := range []string{"verify", "explain"} {
			t.Run(tt.name+"/"+cmd, func(t *testing.T) {
				code, out, errs := run(tt.columns, tt.vars, append([]string{cmd, goodFile}, tt.args...)...)
				if code != exitGood || errs != "" {
					t.Fatalf("exit code %d, stderr %q", code, errs)
				}
				if got := strings.Contains(out, "\x1b["); got != tt.want {
					t.Errorf("colour: %t, want %t", got, tt.want)
				}
			})
		}
	}
}

func TestWidth(t *testing.T) {
	for _, columns := range []int{60, 80, 200} {
		_, out, _ := run(columns, map[string]string{"TERM": "dumb"}, "verify", goodFile, badFile)
		for line := range strings.Lines(out) {
			hasCommand := strings.HasPrefix(line, "  fix ") || strings.HasPrefix(line, "  or ") // which is never wrapped
			if n := len([]rune(strings.TrimRight(line, "\n"))); n > columns && !hasCommand {
				t.Errorf("%d columns: a line has %d: %s", columns, n, line)
			}
		}
	}
}

// TestWholeNames: what a program searches has whole names, wherever they end.
func TestWholeNames(t *testing.T) {
	_, out, _ := run(0, nil, "verify", goodFile, badFile)
	for _, name := range []string{goodFile, badFile} {
		if !strings.Contains(out, name+" is ") {
			t.Errorf("%s is not in %s", name, out)
		}
	}
}

// brokenWriter takes a number of bytes and then no more, like a full disk.
type brokenWriter struct{ left int }

var errFull = errors.New("no space left on device")

func (w *brokenWriter) Write(p []byte) (int, error) {
	if len(p) > w.left {
		n := w.left
		w.left = 0
		return n, errFull
	}
	w.left -= len(p)
	return len(p), nil
}

// An answer that could not be written was not given.
func TestWriteError(t *testing.T) {
	commands := [][]string{
		{"verify", goodFile}, {"verify", "-o", "json", goodFile}, {"verify", "-o", "jsonl", goodFile},
		{"verify", "-o", "npd", goodFile}, {"verify", "-o", "prom", goodFile},
		{"explain", goodFile}, {"explain", goodFile, goodFile}, {"explain", "-o", "json", goodFile},
		{"debug", "dump", goodFile}, {"debug", "dump", "-o", "raw", goodFile}, {"debug", "dump", "-o", "json", goodFile},
		{"debug", "formats"}, {"debug", "formats", "cpu"}, {"debug", "formats", "-o", "json"}, {"version"},
	}
	for _, args := range commands {
		t.Run(strings.Join(args, " "), func(t *testing.T) {
			_, whole, _ := run(0, nil, args...)
			if len(whole) == 0 {
				t.Fatal("printed nothing")
			}
			for _, left := range []int{0, 1, len(whole) / 2, len(whole) - 1} {
				var errs strings.Builder
				code := Run(Env{
					Stdin: strings.NewReader(""), Stdout: &brokenWriter{left}, Stderr: &errs,
					Getenv: func(string) string { return "" },
				}, args)
				if code != exitUndecided || !strings.Contains(errs.String(), errFull.Error()) {
					t.Errorf("after %d of %d bytes: exit code %d, stderr %q", left, len(whole), code, errs.String())
				}
			}
		})
	}
}

func TestRawDumpAvoidsTerminals(t *testing.T) {
	code, out, errs := run(80, nil, "debug", "dump", "-o", "raw", goodFile)
	if code != exitUsage || out != "" || !strings.Contains(errs, "cannot be printed to a terminal") {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, out, errs)
	}
}

// A wrong command line is told before anything is read.
func TestFlagsFirst(t *testing.T) {
	const none = "no-such-file"
	for _, args := range [][]string{
		{"verify", "-o", "xml"},
		{"verify", "--kind", "gpu"},
		{"explain", "-o", "xml"},
		{"explain", "--kubelet", "2.0"},
		{"debug", "state", "--as", "2.0", goodFile},
		{"debug", "state", goodFile},
		{"fix", "--kubelet", "2.0"},
		{"fix", "--kubelet", "1.36,1.37"},
		{"fix", "-o", "xml"},
		{"fix", "--undo", "a", "b"},
	} {
		code, out, errs := run(0, nil, append(args, "--containers", none)...)
		if code != exitUsage || out != "" || strings.Contains(errs, none+"\"") {
			t.Errorf("%q: exit code %d, stdout %q, stderr %q", args, code, out, errs)
		}
	}
}

func TestWorse(t *testing.T) {
	order := []exitCode{exitGood, exitUndecided, exitBad}
	for i, a := range order {
		for j, b := range order {
			if got, want := assess.Worse(a, b), order[max(i, j)]; got != want {
				t.Errorf("Worse(%d, %d) = %d, want %d", a, b, got, want)
			}
		}
	}
}

// Every command in the documents exists, with its flags.
func TestManual(t *testing.T) {
	files, err := filepath.Glob("../../../docs/*.md")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	shown := regexp.MustCompile("(?m)(?:^sudo |(?:`|\\$ |-- |\\| )(?:sudo )?)ckpt ([^`|;#\\n]+)")
	tableRow := regexp.MustCompile(`(?m)^\|.*`)
	for _, file := range append(files, "../../../README.md") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text = tableRow.ReplaceAllFunc(text, func(row []byte) []byte { // its bars are not pipes
			return []byte(strings.ReplaceAll(string(row), "| ckpt ", "| "))
		})
		for _, m := range shown.FindAllStringSubmatch(string(text), -1) {
			cmd, args, err := New(Env{}).Find(strings.Fields(m[1]))
			if err == nil {
				err = cmd.ParseFlags(args)
			}
			if err == nil && cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
				err = errors.New("no such command")
			}
			_, onlyNamesFlag := errors.AsType[*pflag.ValueRequiredError](err)
			if err != nil && !errors.Is(err, pflag.ErrHelp) && !onlyNamesFlag {
				t.Errorf("%s: ckpt %s: %v", file, m[1], err)
			}
		}
	}
}
