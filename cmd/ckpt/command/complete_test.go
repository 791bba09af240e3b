package command

import (
	"runtime"
	"strings"
	"testing"
	"weak"
)

func TestRunKeepsNothingOfItsEnv(t *testing.T) {
	out := new(strings.Builder)
	kept := weak.Make(out)
	if code := Run(Env{Stdin: strings.NewReader(""), Stdout: out, Stderr: out}, []string{"version"}); code != exitGood {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	runtime.GC()
	if kept.Value() != nil {
		t.Error("the output of a command stays in memory after it has ended")
	}
}

func TestNewOffersCompletions(t *testing.T) {
	var out strings.Builder
	root := New(Env{Stdout: &out, Stderr: &out})
	root.SetArgs([]string{"__complete", "verify", "--only", ""})
	if err := root.Execute(); err != nil || !strings.HasPrefix(out.String(), "cpu\nmemory\n") {
		t.Errorf("the shell is offered %q (%v), want cpu and memory", out.String(), err)
	}
}
