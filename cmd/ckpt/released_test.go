package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Not -update: what was released does not change with the goldens.
var recordRelease = flag.Bool("record-release", false, "add this tree's commands, flags and output forms to the released ones")

const (
	releaseRecord = "cmd/ckpt/testdata/released.txtar"
	// releasedInputs has archives that ckpt collect of 5ea0ab1 made, and a directory for each later release. Never make them again.
	releasedInputs = "cmd/ckpt/testdata/released"
)

// Whatever a script could use of any release is still there. More may be.
func TestReleased(t *testing.T) {
	t.Chdir("../..")
	released, err := txtar.ParseFile(releaseRecord)
	if err != nil {
		t.Fatal(err)
	}
	placeholders := strings.NewReplacer(
		"NODE", "--root testdata/preflight/node --kubelet 1.37 --machine testdata/preflight/machine.json",
		"FILES", "checkpoint/kubelet/testdata/node",
		"BAD", "cmd/ckpt/testdata/damaged",
		"INPUTS", releasedInputs,
		"TMP", writableNodes(t),
	)
	addAnswerSections(t, released)
	if effort.Quick() { // the sections with TMP depend on each other, and those with a pattern are slow
		quick := slices.DeleteFunc(released.Files, func(f txtar.File) bool { return strings.Contains(f.Name, "TMP") || strings.Contains(f.Name, "*") })
		released.Files = effort.Few(15, quick)
	}
	for i, section := range released.Files {
		var has []string
		switch words := strings.Fields(placeholders.Replace(section.Name)); words[0] {
		case "commands":
			root := command.New(command.Env{Getenv: os.Getenv})
			root.InitDefaultHelpCmd()
			root.InitDefaultCompletionCmd()
			has = commandsAndFlags("ckpt", root)
		case "answer":
			has = answerFor(t, words[1])
		case "messages":
			has = messagesIn(t, words[1])
		default:
			for _, args := range expandPattern(words) {
				has = append(has, exitAndShape(t, args)...)
			}
		}
		checkSection(t, section, has)
		slices.Sort(has)
		released.Files[i].Data = []byte(strings.Join(slices.Compact(has), "\n") + "\n")
	}
	if *recordRelease && !t.Failed() {
		if err := os.WriteFile(releaseRecord, txtar.Format(released), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// corrected follows a recorded line that was wrong, and is followed by the reason.
const corrected = " # corrected: "

// checkSection compares the lines that a release has recorded with those that this tree has.
func checkSection(t *testing.T, section txtar.File, has []string) {
	for line := range strings.Lines(string(section.Data)) {
		want, reason, isCorrected := strings.Cut(strings.TrimSpace(line), corrected)
		switch holds := slices.Contains(has, want); {
		case isCorrected && holds:
			t.Errorf("%s: %q is back, although it was corrected: %s", section.Name, want, reason)
		case !isCorrected && !holds:
			t.Errorf("%s: a release has %q, this tree does not; if the release was wrong, see the top of %s", section.Name, want, releaseRecord)
		}
	}
}

// writableNodes returns a directory with the example node in "broken", and each released archive
// unpacked in "unpacked".
func writableNodes(t *testing.T) string {
	tmp := t.TempDir()
	if err := os.CopyFS(filepath.Join(tmp, "broken"), os.DirFS("examples/broken-node")); err != nil {
		t.Fatal(err)
	}
	archives, _ := filepath.Glob(releasedInputs + "/*.tar.gz") // the pattern is valid
	for _, archive := range archives {
		dir := filepath.Join(tmp, "unpacked", strings.TrimSuffix(filepath.Base(archive), ".tar.gz"))
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("tar", "-xzf", archive, "--strip-components=1", "-C", dir).CombinedOutput(); err != nil {
			t.Fatalf("cannot unpack %s: %v\n%s", archive, err, out)
		}
	}
	return tmp
}

// expandPattern returns one command line for each file that matches the last argument.
func expandPattern(args []string) (lines [][]string) {
	last := len(args) - 1
	if !strings.Contains(args[last], "*") {
		return [][]string{args}
	}
	matches, _ := filepath.Glob(args[last]) // without a match, the recorded exit code is missed
	for _, match := range matches {
		lines = append(lines, slices.Concat(args[:last], []string{match}))
	}
	return lines
}

func commandsAndFlags(path string, c *cobra.Command) []string {
	all := []string{path}
	add := func(f *pflag.Flag) {
		value := ""
		if f.NoOptDefVal == "" {
			value = " VALUE"
		}
		all = append(all, path+" --"+f.Name+value)
		if f.Shorthand != "" {
			all = append(all, path+" -"+f.Shorthand+value)
		}
	}
	c.InheritedFlags().VisitAll(add)
	c.LocalFlags().VisitAll(add)
	for _, sub := range c.Commands() {
		for _, name := range append([]string{sub.Name()}, sub.Aliases...) {
			all = append(all, commandsAndFlags(path+" "+name, sub)...)
		}
	}
	return all
}

// exitAndOutput runs a command line, and returns the line for its exit code, and its output.
func exitAndOutput(t *testing.T, args ...string) (exit []string, out string) {
	var stdout bytes.Buffer
	env := command.Env{Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: t.Output(), Getenv: func(string) string { return "" }, Patience: time.Minute}
	code := command.Run(env, args)
	return []string{fmt.Sprint("exit ", code)}, stdout.String()
}

// exitAndShape runs a command line, and returns its exit code and what a program relies on in its output.
func exitAndShape(t *testing.T, args []string) []string {
	exit, out := exitAndOutput(t, args...)
	if i := slices.Index(args, "--write"); i >= 0 {
		written, err := os.ReadFile(args[i+1])
		if err != nil {
			t.Errorf("%s wrote no file: %v", args, err)
		}
		out = string(written)
	}
	switch {
	case slices.Contains(args, "prom"):
		return append(exit, metricsAndLabels(out)...)
	case slices.Contains(args, "tsv"):
		return append(exit, tsvColumns(out)...)
	}
	return append(exit, jsonShape(out)...)
}

var metricLabel = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)

// metricsAndLabels returns the type of each metric, and its name with each of its labels.
func metricsAndLabels(out string) (all []string) {
	for line := range strings.Lines(out) {
		if nameAndType, ok := strings.CutPrefix(line, "# TYPE "); ok {
			all = append(all, strings.TrimSpace(nameAndType))
		}
		if strings.HasPrefix(line, "#") {
			continue
		}
		name, labels, _ := strings.Cut(line, "{")
		for _, label := range metricLabel.FindAllStringSubmatch(labels, -1) {
			all = append(all, name+"{"+label[1]+"}")
		}
	}
	return all
}

// tsvColumns returns the number of columns in each line, and the values of those that are not prose or paths.
func tsvColumns(out string) (all []string) {
	for line := range strings.Lines(out) {
		columns := strings.Split(line, "\t")
		all = append(all, fmt.Sprintf("%d columns, after the first %q", len(columns), columns[1:min(4, len(columns))]))
	}
	return all
}

// jsonShape returns the fields of all JSON values at the start of out, with their types.
func jsonShape(out string) (all []string) {
	for values := json.NewDecoder(strings.NewReader(out)); ; {
		var value any
		if values.Decode(&value) != nil {
			return all
		}
		all = append(all, jsonFields("$", value)...)
	}
}

func jsonFields(path string, value any) (all []string) {
	kind := "null"
	switch value := value.(type) {
	case map[string]any:
		kind = "object"
		for name, member := range value {
			all = append(all, jsonFields(path+"."+name, member)...)
		}
	case []any:
		kind = "array"
		for _, element := range value {
			all = append(all, jsonFields(path+"[]", element)...)
		}
	case float64:
		kind = "number"
	case string, bool:
		kind = fmt.Sprintf("%T", value)
	}
	return append(all, path+" "+kind)
}
