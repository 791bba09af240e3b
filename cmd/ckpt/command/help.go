package command

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the column at which the descriptions of flags wrap.
const helpWidth = 80

// flagGroup is a heading in the help, and the names of the flags below it, in order.
type flagGroup struct {
	title string
	names []string
}

// flagGroups lists the flags of all commands, the most common ones first. A flag that is in no group is shown under
// otherFlags.
var flagGroups = []flagGroup{
	{"Common flags", []string{"yes", "dry-run", "allow-loss", "undo", "pod", "cpu", "numa", "fits", "as",
		"kubelet", "format", "set", "gates", "pods", "root", "output", "in-place"}},
	{"Flags for a single file", []string{"reseal", "policy", "kind", "with", "containers"}},
	{"Flags for monitoring and automation", []string{"strict", "every", "write", "boot"}},
	{"Flags that override what ckpt finds on the node", []string{"config", "config-dir", "kubelet-flags", "machine", "sysfs", "procfs"}},
}

const otherFlags = "Other flags"

// maxUngroupedFlags is the number of flags that are easy to read as one list.
const maxUngroupedFlags = 8

// printUsage prints the part of a command's help that follows its description. It replaces cobra's own function, which
// neither groups nor wraps the flags.
func printUsage(cmd *cobra.Command) error {
	var help strings.Builder
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&help, "Usage:\n  %s COMMAND [flags]\n", cmd.CommandPath())
		writeCommandList(&help, cmd)
	} else {
		fmt.Fprintf(&help, "Usage:\n  %s\n", cmd.UseLine())
	}
	if cmd.HasExample() {
		fmt.Fprintf(&help, "\nExamples:\n%s\n", cmd.Example)
	}
	writeFlagGroups(&help, cmd.Flags())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&help, "\nRun \"%s COMMAND --help\" for more information about a command.\n", cmd.CommandPath())
	}
	// Despite its name, OutOrStderr returns the writer given to SetOut if there is one, and New sets that to standard output.
	_, err := io.WriteString(cmd.OutOrStderr(), help.String())
	return err
}

// writeCommandList lists the visible subcommands of parent.
func writeCommandList(help *strings.Builder, parent *cobra.Command) {
	help.WriteString("\nCommands:\n")
	for _, cmd := range parent.Commands() {
		if cmd.IsAvailableCommand() {
			fmt.Fprintf(help, "  %-*s %s\n", cmd.NamePadding(), cmd.Name(), cmd.Short)
		}
	}
}

// writeFlagGroups lists the visible flags under the headings of flagGroups, or under one heading if they are few.
func writeFlagGroups(help *strings.Builder, flags *pflag.FlagSet) {
	var remaining []*pflag.Flag
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			remaining = append(remaining, f)
		}
	})
	if len(remaining) <= maxUngroupedFlags {
		writeFlags(help, "Flags", remaining)
		return
	}
	for _, group := range flagGroups {
		var members []*pflag.Flag
		for _, name := range group.names {
			if i := slices.Index(remaining, flags.Lookup(name)); i >= 0 {
				members = append(members, remaining[i])
				remaining = slices.Delete(remaining, i, i+1)
			}
		}
		writeFlags(help, group.title, members)
	}
	writeFlags(help, otherFlags, remaining)
}

// writeFlags lists flags in the given order below a heading. It writes nothing if there are none.
func writeFlags(help *strings.Builder, title string, flags []*pflag.Flag) {
	if len(flags) == 0 {
		return
	}
	set := pflag.NewFlagSet(title, pflag.ContinueOnError)
	set.SortFlags = false
	for _, f := range flags {
		set.AddFlag(flagForHelp(f))
	}
	fmt.Fprintf(help, "\n%s:\n%s", title, set.FlagUsagesWrapped(helpWidth))
}

// flagForHelp returns f as it is to be listed in the help. From v1.1 on, pflag prints "[=true|false]" after each
// boolean flag. So for a boolean flag, the result is a copy that does not tell pflag its type. That keeps the help
// short, and the same with every version of pflag.
func flagForHelp(f *pflag.Flag) *pflag.Flag {
	if f.Value.Type() != "bool" {
		return f
	}
	listed := *f
	listed.Value, listed.NoOptDefVal = untypedValue{f.Value}, ""
	return &listed
}

// untypedValue hides the type of a flag's value from pflag. flagForHelp says why.
type untypedValue struct{ pflag.Value }

func (untypedValue) Type() string { return "" }
