package command

//lint:file-ignore SA1019 The deprecated commands share their code with the deprecated functions.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
)

// deprecatedCommands are those of release c5f55ee, for its scripts. docs/upgrading.md lists
// where they differ from it.
func deprecatedCommands(env Env) []*cobra.Command {
	return []*cobra.Command{
		deprecate(newDump(env), "ckpt debug dump"),
		deprecate(newState(env), "ckpt debug state"),
		deprecate(newFormats(env), "ckpt debug formats"),
		deprecate(newMachine(env), "ckpt debug machine"),
		deprecate(newPreflight(env), "ckpt verify"),
		deprecate(newRepair(env), "ckpt fix FILE"),
		deprecate(newMigrate(env), "ckpt fix --kubelet RELEASE"),
		deprecate(newAdopt(env), "ckpt fix"),
	}
}

// deprecate does not use cobra's Deprecated, which would print into the JSON on standard output.
func deprecate(cmd *cobra.Command, successor string) *cobra.Command {
	cmd.Hidden, cmd.Long, cmd.Example = true, cmd.Short+".\n\nDeprecated: use "+successor+".", ""
	cmd.PersistentPreRun = func(cmd *cobra.Command, _ []string) { noteDeprecated(cmd, cmd.Name(), successor) }
	return cmd
}

func noteDeprecated(cmd *cobra.Command, what, successor string) {
	note(cmd, what+" is deprecated: use "+successor)
}

func hiddenBool(f *pflag.FlagSet, name string) *bool {
	value := f.Bool(name, false, "deprecated")
	f.Lookup(name).Hidden = true
	return value
}

func newPreflight(env Env) *cobra.Command {
	var o verifyOptions
	var plan bool
	forms := []string{"table", "json", "npd", "prom"}
	cmd := &cobra.Command{
		Use:   "preflight [flags]",
		Short: "Say whether the kubelet will start",
		Args:  noPaths("preflight"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case !slices.Contains(forms, o.output):
				return unknown("--output", o.output, forms)
			case len(o.set) > 0 && !plan:
				return errors.New("--set only asks what would happen: add --plan")
			case o.output == "table":
				o.output, o.steps = string(report.Text), true
			}
			return o.run(cmd, env, nil)
		},
	}
	o.nodeFlags.addFlags(cmd)
	o.addColorFlag(cmd)
	f := cmd.Flags()
	f.BoolVar(&plan, "plan", false, "compare with the changes of --set")
	f.StringArrayVar(&o.set, "set", nil, "with --plan: another `FIELD=VALUE` in the configuration")
	f.BoolVar(&o.strict, "strict", false, "exit with 1 after a warning, too")
	outputFlag(cmd, &o.output, forms...)
	return cmd
}

func (o *verifyOptions) addDeprecatedFlags(cmd *cobra.Command) {
	quick := hiddenBool(cmd.Flags(), "quick")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if o.output == "table" || o.output == "wide" {
			noteDeprecated(cmd, "-o "+o.output, "-o text, or -o tsv for columns")
			o.output = string(report.Text)
		}
		if !*quick {
			return nil
		}
		if len(o.releases)+len(o.gates) > 0 || o.policy+o.containers != "" {
			return errors.New("--quick excludes --kubelet, --gates, --policy and --containers: use ckpt verify without it")
		}
		noteDeprecated(cmd, "--quick", "ckpt verify without it; files are checked in full either way")
		return nil
	}
}

// searchDeep widens a search, and returns a context without a time limit.
func searchDeep(cmd *cobra.Command, o *kubelet.DiagnoseOptions) context.Context {
	o.Deep = true
	return cmd.Context()
}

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

// writeMatrix lists, for the files of each kubelet, which others accept, reduce or refuse them.
func writeMatrix(cmd *cobra.Command) error {
	short := strings.NewReplacer(kubelet.GatePodLevelResourceManagers, "P", kubelet.GateExclusiveCPUResize, "X")
	names := func(all ...kubelet.Kubelet) (list string) {
		for _, k := range all {
			list += " " + k.Release + short.Replace(strings.Join(k.Gates, ""))
		}
		return list
	}
	p := page.New(0, false)
	p.Prose("P: with " + kubelet.GatePodLevelResourceManagers + ", X: with " + kubelet.GateExclusiveCPUResize + ".")
	for _, c := range kubelet.Compatibilities() {
		for _, row := range c.Rows {
			p.Heading(row.Format + ", written by" + names(row.Writers...))
			var rows summaryRows
			for _, verdict := range []kubelet.Outcome{kubelet.Accepted, kubelet.Lossy, kubelet.Refused} {
				var readers []kubelet.Kubelet
				for i, a := range row.Answers {
					if a.Verdict == verdict {
						readers = append(readers, c.Readers[i])
					}
				}
				rows.add(string(verdict), strings.TrimSpace(names(readers...)))
			}
			p.Rows(rows...)
		}
	}
	_, err := p.WriteTo(cmd.OutOrStdout())
	return undecided(err)
}

func onePath(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%s takes one PATH, got %d", cmd.Name(), len(args))
	}
	return nil
}
