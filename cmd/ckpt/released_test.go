package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

// Not -update: what was released does not change with the goldens.
var recordRelease = flag.Bool("record-release", false, "record this tree's commands, flags and JSON fields as released")

// Whatever a script could use of the last release is still there. More may be.
func TestReleased(t *testing.T) {
	const record = "cmd/ckpt/testdata/released.txtar"
	t.Chdir("../..")
	released, err := txtar.ParseFile(record)
	if err != nil {
		t.Fatal(err)
	}
	for i, section := range released.Files {
		var has []string
		if section.Name == "commands" {
			root := command.New(command.Env{Getenv: os.Getenv})
			root.InitDefaultHelpCmd()
			root.InitDefaultCompletionCmd()
			has = commandsAndFlags("ckpt", root)
		} else {
			has = exitAndFields(t, section.Name)
		}
		if *recordRelease {
			slices.Sort(has)
			released.Files[i].Data = []byte(strings.Join(slices.Compact(has), "\n") + "\n")
			continue
		}
		for want := range strings.SplitSeq(strings.TrimSpace(string(section.Data)), "\n") {
			if !slices.Contains(has, want) {
				t.Errorf("%s: the release has %q, this tree does not", section.Name, want)
			}
		}
	}
	if *recordRelease {
		if err := os.WriteFile(record, txtar.Format(released), 0o644); err != nil {
			t.Fatal(err)
		}
	}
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

// exitAndFields runs a command line, and returns its exit code and the fields of any JSON it prints.
func exitAndFields(t *testing.T, line string) []string {
	args := strings.NewReplacer(
		"NODE", "--root testdata/preflight/node --kubelet 1.37 --machine testdata/preflight/machine.json",
		"FILES", "checkpoint/kubelet/testdata/node", "BAD", "cmd/ckpt/testdata/damaged",
	).Replace(line)
	var out bytes.Buffer
	env := command.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: t.Output(), Getenv: func(string) string { return "" }, Patience: time.Minute}
	all := []string{fmt.Sprint("exit ", command.Run(env, strings.Fields(args)))}
	for values := json.NewDecoder(&out); ; {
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
