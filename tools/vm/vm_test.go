//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestParseScenario(t *testing.T) {
	got, err := parseScenario("one\n#boot -numa 1 -hugepages 0\ntwo\n")
	if want := []boot{{2, 2, 2048, 128, "one"}, {1, 2, 2048, 0, "two\n"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := parseScenario("one\n#boot numa=1\n"); err == nil {
		t.Error("misspelt hardware was ignored")
	}
}

func TestScenariosAreValid(t *testing.T) {
	files, _ := filepath.Glob("scenarios/*.sh")
	if len(files) == 0 {
		t.Fatal("no scenarios")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			_, err = parseScenario(string(text))
		}
		if err == nil {
			err = command(t.Context(), "bash", "-n", file)
		}
		if err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestFollow(t *testing.T) {
	if failures, err := follow(strings.NewReader("ok   a\r\nFAIL b\r\nPOWER OFF\r\n"), io.Discard); len(failures) != 1 || err != nil {
		t.Errorf("got %v, %v", failures, err)
	}
	if _, err := follow(strings.NewReader("ok   a\r\n"), io.Discard); err == nil {
		t.Error("a guest that died has passed")
	}
}
