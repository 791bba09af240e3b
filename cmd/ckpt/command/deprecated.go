package command

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
)

// deprecatedCommands returns the hidden commands that keep existing scripts working.
// docs/upgrading.md lists their successors and what differs.
func deprecatedCommands(env Env) []*cobra.Command {
	return []*cobra.Command{
		deprecate(newDump(env), "ckpt debug dump"),
		deprecate(newState(), "ckpt debug state"),
		deprecate(newFormats(env), "ckpt debug formats"),
		deprecate(newMachine(env), "ckpt debug machine"),
		deprecate(newPreflight(env), "ckpt verify --steps"),
		deprecate(newRepair(env), "ckpt fix FILE"),
		deprecate(newAdopt(env), "ckpt fix"),
	}
}

// deprecate hides cmd from the help, and makes it print a note on standard error that names its successor. It returns
// cmd. Cobra's own field Deprecated is not used, because its note would go into the JSON on standard output.
func deprecate(cmd *cobra.Command, successor string) *cobra.Command {
	cmd.Hidden = true
	cmd.Long = cmd.Short + ".\n\nDeprecated: use " + successor + "."
	cmd.Example = ""
	// Cobra checks flags and arguments before any PreRun, and a usage error needs the note too.
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		noteDeprecated(cmd, cmd.Name(), successor)
		return noSuchFlag(cmd, err)
	})
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		noteDeprecated(cmd, cmd.Name(), successor)
		if check == nil {
			return nil
		}
		return check(cmd, args)
	}
	return cmd
}

// noteDeprecated says on standard error that a command or flag is deprecated, and what to use instead.
func noteDeprecated(cmd *cobra.Command, name, successor string) {
	printNote(cmd, name+" is deprecated: use "+successor)
}

// hiddenBool defines a deprecated boolean flag that the help does not show.
func hiddenBool(f *pflag.FlagSet, name string) *bool {
	value := f.Bool(name, false, "deprecated")
	f.Lookup(name).Hidden = true
	return value
}

// newPreflight returns the deprecated preflight command, which runs verify on this node with the older flags and
// output forms.
func newPreflight(env Env) *cobra.Command {
	o := verifyOptions{asPreflight: true}
	o.env = env
	var plan bool
	cmd := &cobra.Command{
		Use:   "preflight [flags]",
		Short: "Say whether the kubelet will start",
		Args:  noPaths,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(o.set) > 0 && !plan {
				return errors.New("--set only asks what would happen: add --plan")
			}
			if o.output == "table" { // the table of preflight is now the text of verify --steps
				o.output, o.steps = string(report.Text), true
			}
			return o.run(cmd, nil /* paths */)
		},
	}
	o.nodeFlags.addFlags(cmd)
	o.addColorFlag(cmd)
	f := cmd.Flags()
	f.BoolVar(&plan, "plan", false, "compare with the changes of --set")
	f.StringArrayVar(&o.set, "set", nil, "with --plan: another `FIELD=VALUE` in the configuration")
	f.BoolVar(&o.strict, "strict", false, "also exit with code 1 if there is a warning")
	outputFlag(cmd, &o.output, "table", "json", "npd", "prom")
	return cmd
}

// addDeprecatedFlags keeps --quick, -o table and -o wide working for verify, each with a deprecation note. It
// overwrites cmd.PreRunE, whose check of -o would reject table and wide. Other values of -o are checked later, when the
// command runs.
func (o *verifyOptions) addDeprecatedFlags(cmd *cobra.Command) {
	quick := hiddenBool(cmd.Flags(), "quick")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if o.output == "table" || o.output == "wide" {
			noteDeprecated(cmd, "-o "+o.output, "-o text, or -o tsv for columns")
			o.table, o.output = &fileTable{wide: o.output == "wide"}, string(report.Text)
		}
		if !*quick {
			return nil
		}
		// --quick has no effect on how files are checked. It only causes this error or the note below.
		if len(o.releases) > 0 || len(o.gates) > 0 || o.policy != "" || o.containers != "" {
			return errors.New("--quick excludes --kubelet, --gates, --policy and --containers: use ckpt verify without it")
		}
		noteDeprecated(cmd, "--quick", "ckpt verify without it; files are checked in full either way")
		return nil
	}
}

// enableDeepSearch changes the options of a diagnosis for --deep: it tries more kinds of damage, and prints its
// progress on standard error.
func enableDeepSearch(cmd *cobra.Command, o *kubelet.DiagnoseOptions) {
	name := cmp.Or(o.FileName, "-")
	//lint:ignore SA1019 The deprecated flag forwards to it.
	o.Deep, o.Progress = true, func(stage string) { printNote(cmd, name+": looking for "+stage) }
}

// addDeprecatedFlags adds the hidden --deep and --matrix to explain, and wraps cmd.RunE to handle them.
func (o *explainOptions) addDeprecatedFlags(cmd *cobra.Command) {
	deep, matrix := hiddenBool(cmd.Flags(), "deep"), hiddenBool(cmd.Flags(), "matrix")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, paths []string) error {
		switch {
		case *matrix && (len(paths) > 0 || o.output != "text"):
			return errors.New("--matrix takes no PATH and prints only text")
		case *matrix:
			noteDeprecated(cmd, "--matrix", "docs/compatibility.md, or ckpt verify --kubelet RELEASE")
			return writeMatrix(cmd)
		case *deep:
			noteDeprecated(cmd, "--deep", "ckpt explain without it, or ckpt fix on the node")
			o.deep = true
		}
		return run(cmd, paths)
	}
}

// addChanges adds a row "PATH: OLD → NEW" for each change. An empty value is shown as "".
func addChanges(rows *output.Rows, changes []kubelet.Change) {
	for _, c := range changes {
		rows.Add("change", c.Path+": "+cmp.Or(c.Old, `""`)+" → "+cmp.Or(c.New, `""`))
	}
}
