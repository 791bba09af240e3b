package command

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// visitCommands calls visit for cmd and all commands below it.
func visitCommands(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, child := range cmd.Commands() {
		visitCommands(child, visit)
	}
}

func TestHelpFitsAndListsEachFlagOnce(t *testing.T) {
	visitCommands(New(Env{}), func(cmd *cobra.Command) {
		path := cmd.CommandPath()
		if cmd.Short == "" {
			t.Errorf("%s has no short description", path)
		}
		_, help, _ := runCkpt(append(strings.Fields(path)[1:], "--help")...)
		listed := map[string]int{}
		_, flagLines, _ := strings.Cut(help, "lags:\n")
		for line := range strings.Lines(help) {
			if width := len(strings.TrimSuffix(line, "\n")); width > helpWidth {
				t.Errorf("%s: a line of the help has %d characters: %s", path, width, line)
			}
		}
		for line := range strings.Lines(flagLines) {
			const nameColumn = len("  -o, ")
			if len(line) > nameColumn && strings.HasPrefix(line[nameColumn:], "--") {
				listed[strings.Fields(line[nameColumn:])[0]]++
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if count := listed["--"+f.Name]; !f.Hidden && count != 1 {
				t.Errorf("%s: the help lists --%s %d times", path, f.Name, count)
			}
		})
	})
}

func TestHelpListsCommonFlagsFirst(t *testing.T) {
	_, help, _ := runCkpt("verify", "--help")
	rest := help
	for _, want := range []string{"Common flags:", "--kubelet RELEASES", "--output FORMAT", "--policy POLICY", "--sysfs DIR", "Other flags:"} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, help)
		}
	}
}

func TestGroupedFlagsExist(t *testing.T) {
	exists := map[string]bool{}
	visitCommands(New(Env{}), func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) { exists[f.Name] = true })
	})
	for _, group := range flagGroups {
		for _, name := range group.names {
			if !exists[name] {
				t.Errorf("no command has --%s, which is listed under %q", name, group.title)
			}
		}
	}
}
