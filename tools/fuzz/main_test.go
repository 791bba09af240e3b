package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFind(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":               "module m",
		"a/a_test.go":          "package a\n\nfunc FuzzB(f *testing.F) {}\nfunc FuzzA(f *testing.F) {}\n",
		"a/a.go":               "package a\n\nfunc FuzzNoTest(int) {}\n",
		"other/go.mod":         "module other",
		"other/o_test.go":      "package o\n\nfunc FuzzOther(f *testing.F) {}\n",
		"a/testdata/t_test.go": "package t\n\nfunc FuzzData(f *testing.F) {}\n",
		"a/b/nothing_test.go":  "package b\n\nfunc TestX(t *testing.T) {}\n",
		".hidden/hide_test.go": "package h\n\nfunc FuzzHidden(f *testing.F) {}\n",
	} {
		path := filepath.Join(root, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := find(root)
	if err != nil {
		t.Fatal(err)
	}
	if want := []target{{"./a", "FuzzB"}, {"./a", "FuzzA"}}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

func TestAFailureShowsTheOutputOfTheLastRun(t *testing.T) {
	exit := errors.New("exit status 1")
	for _, c := range []struct {
		out  string
		err  error
		runs int
	}{
		{"fuzz: elapsed: 2s, gathering baseline coverage: 56/204 completed\n", nil, 3},
		{"context deadline exceeded\n", exit, 3},
		{"Failing input written to testdata/fuzz/FuzzA/1\n", exit, 1},
	} {
		runs := 0
		err := fuzz(target{"./a", "FuzzA"}, time.Second, func(time.Duration) (string, error) {
			runs++
			return fmt.Sprintf("run %d\n%s", runs, c.out), c.err
		})
		if want := fmt.Sprintf("run %d\n%s", c.runs, c.out); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got the error %v, want one that ends with %q", err, want)
		}
	}
}

func TestNewInputs(t *testing.T) {
	const (
		begun   = "fuzz: elapsed: 0s, gathering baseline coverage: 0/204 completed\n"
		halfway = "fuzz: elapsed: 2s, gathering baseline coverage: 56/204 completed\n"
		warm    = "fuzz: elapsed: 2s, gathering baseline coverage: 204/204 completed, now fuzzing with 2 workers\n"
		stalled = "fuzz: elapsed: 3s, execs: 204 (68/sec), new interesting: 0 (total: 204)\n"
		fuzzed  = "fuzz: elapsed: 6s, execs: 704 (166/sec), new interesting: 3 (total: 207)\n"
	)
	for out, want := range map[string]int{
		"":                              0,
		begun + halfway:                 0,
		begun + warm + stalled:          0,
		begun + warm + stalled + fuzzed: 500,
	} {
		if got := newInputs(out); got != want {
			t.Errorf("%d new inputs, want %d:\n%s", got, want, out)
		}
	}
}
