package config

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/internal/text/words"
)

// flagText has a line for each flag of a kubelet on Linux.
//
//go:embed flags.txt
var flagText string

var flagTable = tableOf(flagText)

// valueIsOptional reports whether the flag stands alone, so that the next argument is never its value.
func (r row) valueIsOptional() bool { return r.kind == "bool" || r.kind == "version" }

// sets reports whether the flag of this row sets a field. The field may also be a key or an item within what the flag
// sets, such as "systemReserved.cpu" or "reservedMemory[0]".
func (r row) sets(field string) bool {
	rest, hasPrefix := strings.CutPrefix(field, r.field)
	if r.field == "" || !hasPrefix {
		return false
	}
	return rest == "" || rest[0] == '.' || rest[0] == '['
}

// Line is a kubelet's command line.
type Line struct {
	words []string
	// Config, DropInDir, RootDir, Hostname and Kubeconfig are --config, --config-dir, --root-dir,
	// --hostname-override and --kubeconfig.
	Config, DropInDir, RootDir, Hostname, Kubeconfig string
	// NoConfig is set if --config is given with an empty value.
	NoConfig bool
}

// withPaths returns the line with its fields, such as Config and RootDir, filled in from its flags. It does not
// validate the flags, so it also works for a line that the kubelet refuses.
func (l Line) withPaths() Line {
	for _, f := range l.Flags() {
		switch f.Name {
		case "config":
			l.Config = f.Value
			l.NoConfig = f.Value == ""
		case "config-dir":
			l.DropInDir = f.Value
		case "root-dir":
			l.RootDir = cmp.Or(f.Value, ".") // an empty value means the working directory, not the default
		case "hostname-override":
			l.Hostname = f.Value
		case "kubeconfig":
			l.Kubeconfig = f.Value
		}
	}
	return l
}

// With returns the line with another word at its end.
func (l Line) With(word string) Line {
	l.words = append(slices.Clip(l.words), word)
	return l.withPaths()
}

// parseFlags returns the values of the flags by name, as the kubelet of a release parses them, or the kubelet's error.
// --help and --version count as errors, since the kubelet then exits. binaryVersion is the kubelet's full version,
// against which --version=vX is checked, or "" if that is not known.
func (l Line) parseFlags(release, binaryVersion string) (values map[string]any, err error) {
	values = map[string]any{}
	set := newFlagSet(release, binaryVersion, values)
	if err := set.Parse(l.words); err != nil {
		return values, argError{l.refusedArg(err), fmt.Errorf("failed to parse kubelet flag: %w", err)}
	}
	if set.NArg() > 0 {
		return values, argError{set.Arg(0), fmt.Errorf("unknown command %s", set.Arg(0))}
	}
	// If a flag is repeated, values has its last value. The search runs backwards so that the error is about that word.
	for _, f := range slices.Backward(l.Flags()) {
		makesKubeletExit := (f.Name == "help" || f.Name == "version") && values[f.Name] == true
		if makesKubeletExit {
			err := fmt.Errorf("with --%s, the kubelet only prints its %s and exits", f.Name, f.Name)
			return values, rewordedError{argError{l.words[f.Start], err}}
		}
	}
	return values, nil
}

// newFlagSet returns a parser with the flags of a kubelet release. It stores what it parses in values, by the name of
// the flag. binaryVersion is the kubelet's full version, or "" if that is not known.
func newFlagSet(release, binaryVersion string, values map[string]any) *pflag.FlagSet {
	set := pflag.NewFlagSet("kubelet", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName { // the kubelet accepts _ for -
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
	})
	shorthands := map[string]string{"v": "v", "help": "h"}
	const noUsage = ""
	for _, row := range flagTable().in(release) {
		value := &flagValue{row: row, release: release, binaryVersion: binaryVersion, values: values}
		flag := set.VarPF(value, row.name, shorthands[row.name], noUsage)
		if row.valueIsOptional() {
			flag.NoOptDefVal = "true"
		}
	}
	return set
}

// argError is an error of the kubelet, with the word of the command line that causes it.
type argError struct {
	word string
	error
}

func (e argError) Unwrap() error { return e.error }

// refusedArg returns the word of the line that err, an error of pflag, is about. It returns "" if that word is not
// found, and for an unknown long flag, which the error itself names.
func (l Line) refusedArg(err error) string {
	switch e := err.(type) {
	case *pflag.NotExistError:
		if letters := e.GetSpecifiedShortnames(); letters != "" {
			return "-" + letters
		}
	case *pflag.InvalidSyntaxError:
		return e.GetSpecifiedFlag()
	case *pflag.ValueRequiredError:
		// A flag lacks its value only if no word follows it.
		return l.words[len(l.words)-1]
	case *pflag.InvalidValueError:
		for _, f := range l.Flags() {
			if f.Name == e.GetFlag().Name && f.Value == e.GetValue() {
				// The value is in the flag's last word, which is either VALUE or --flag=VALUE.
				return l.words[f.End-1]
			}
		}
	}
	return ""
}

// SuggestFlag returns the flag of a release that name is probably a misspelling of, such as "--max-pods" for
// "--max-pod". It returns "" if no flag is near, or if some release has this name.
func SuggestFlag(release, name string) string {
	name = strings.TrimPrefix(name, "--")
	if (Flag{Name: name}).Upstream() { // another release has it
		return ""
	}
	if near := NearestName(name, flagTable().in(release).names()); near != "" && words.Distance(name, near) <= maxTypos {
		return "--" + near
	}
	return ""
}

// Misspells reports whether the line has an unknown flag that is probably a misspelling of flag, which is a name such
// as "--max-pods".
func (l Line) Misspells(flag string) bool {
	newest := NewestRelease()
	return slices.ContainsFunc(l.Flags(), func(f Flag) bool { return SuggestFlag(newest, f.Name) == flag })
}
