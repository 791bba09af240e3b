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

// sets reports whether the flag sets a field, or the map or list that it is part of.
func (r row) sets(field string) bool {
	rest, found := strings.CutPrefix(field, r.field)
	return r.field != "" && found && (rest == "" || rest[0] == '.' || rest[0] == '[')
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

// maxLine bounds a command line; Linux takes no longer argument.
const maxLine = 128 << 10

// ParseLine splits a kubelet's command line into words, as a shell does. The program's name is optional. It fails only
// for bad quoting or excessive length; the flags are checked later, for each release.
func ParseLine(line string) (l Line, err error) {
	if len(line) > maxLine {
		return l, fmt.Errorf("the command line has %d bytes, but the limit is %d", len(line), maxLine)
	}
	l.words, err = SplitShellWords(line)
	if err != nil {
		return l, err
	}
	if len(l.words) > 0 && !strings.HasPrefix(l.words[0], "-") {
		l.words = l.words[1:]
	}
	return l.withPaths(), nil
}

// withPaths returns the line with its paths and Hostname filled in from its flags, even if no
// known release accepts it.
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
	set := pflag.NewFlagSet("kubelet", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
	})
	for _, row := range flagTable().in(release) {
		short := map[string]string{"v": "v", "help": "h"}[row.name]
		f := set.VarPF(&flagValue{row: row, release: release, binaryVersion: binaryVersion, values: values}, row.name, short, "")
		if row.valueIsOptional() {
			f.NoOptDefVal = "true"
		}
	}
	if err := set.Parse(l.words); err != nil {
		return values, argError{l.refusedArg(err), fmt.Errorf("failed to parse kubelet flag: %w", err)}
	}
	if set.NArg() > 0 {
		return values, argError{set.Arg(0), fmt.Errorf("unknown command %s", set.Arg(0))}
	}
	for _, f := range slices.Backward(l.Flags()) {
		if (f.Name == "help" || f.Name == "version") && values[f.Name] == true {
			return values, rewordedError{argError{l.words[f.Start], fmt.Errorf("with --%s, the kubelet only prints its %s and exits", f.Name, f.Name)}}
		}
	}
	return values, nil
}

// argError is an error of the kubelet, with the word of the command line that causes it.
type argError struct {
	word string
	error
}

func (e argError) Unwrap() error { return e.error }

// refusedArg returns the word of the line that an error of pflag is about, for [Fault.Arg]; "" for an unknown long
// flag, or if it is not found.
func (l Line) refusedArg(err error) string {
	switch e := err.(type) {
	case *pflag.NotExistError:
		if letters := e.GetSpecifiedShortnames(); letters != "" {
			return "-" + letters
		}
	case *pflag.InvalidSyntaxError:
		return e.GetSpecifiedFlag()
	case *pflag.ValueRequiredError:
		return l.words[len(l.words)-1]
	case *pflag.InvalidValueError:
		for _, f := range l.Flags() {
			if f.Name == e.GetFlag().Name && f.Value == e.GetValue() {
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
	if near := NearestName(name, flagTable().in(release).names()); near != "" && words.Distance(name, near) <= 2 {
		return "--" + near
	}
	return ""
}

// Misspells reports whether the line has an unknown flag that is probably meant as flag, such as "--max-pods".
func (l Line) Misspells(flag string) bool {
	newest := NewestRelease()
	return slices.ContainsFunc(l.Flags(), func(f Flag) bool { return SuggestFlag(newest, f.Name) == flag })
}
