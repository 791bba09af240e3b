package command

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// machineOptions are the flags of ckpt debug machine.
type machineOptions struct {
	machineFlags
	console
	root   string
	output string
}

func newMachine(env Env) *cobra.Command {
	var o machineOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "machine [flags]",
		Short: "Show the machine as the kubelet sees it",
		Long: `machine shows NUMA nodes, CPUs, memory and hugepages as the kubelet sees them
when it starts. It does not need root privileges.

-o json prints a description of the machine. Pass that description to --machine
to check this node's files on another machine.

Exit codes: 0 good; 1 the kubelet would find no CPUs; 2 wrong usage; 3 the
machine cannot be read.`,
		Example: `  ckpt debug machine
  ckpt debug machine --root /host -o json > machine.json
  ckpt debug machine --machine machine.json`,
		Args: noPaths,
		RunE: o.run,
	}
	cmd.Flags().StringVar(&o.root, "root", "", "read the node's sys and proc below `DIR`, such as /host")
	o.machineFlags.addFlags(cmd)
	o.addColorFlag(cmd)
	outputFlag(cmd, &o.output, "table", "json")
	return cmd
}

// run runs ckpt debug machine: it prints the machine as a table or JSON, and ends with exit code 1 if a kubelet would
// find no CPU.
func (o *machineOptions) run(cmd *cobra.Command, _ []string) error {
	if err := o.machineFlags.checkConflicts(); err != nil {
		return err
	}
	where := host.Options{Root: o.root, Pipes: pipesOf(cmd), Machine: o.description, Sysfs: o.sysDir, Procfs: o.procDir}
	read, err := host.ReadMachine(where)
	if err != nil {
		return asUndecided(err)
	}
	m := report.Machine{Machine: read.Machine, NoNUMA: read.NoNUMA, Notes: read.Notes}
	if read.Lost != nil { // the kubelet would fail to read the CPU topology
		m.Lost = read.Lost.Error()
	}
	// A copy of /sys may lack the cores or the memory of the NUMA nodes. Fail then, instead of describing them as empty.
	// A copy without any NUMA node can be described: it is shown as a machine without NUMA, whose CPU packages count as nodes.
	unreadErr := cmp.Or(read.Unknown.Cores, read.Unknown.Memory)
	hasNUMANodes := !read.NoNUMA
	if unreadErr != nil && hasNUMANodes {
		return asUndecided(unreadErr)
	}
	if err := o.printMachine(cmd, m); err != nil {
		return asUndecided(err)
	}
	if kubeletFindsNoCPU := m.Lost != "" || m.CPUs == 0; kubeletFindsNoCPU {
		return exitWith(exitBad)
	}
	return nil
}

// printMachine prints m as a table or as JSON. The JSON has no place for notes, so they go to standard error.
func (o *machineOptions) printMachine(cmd *cobra.Command, m report.Machine) error {
	if o.output == "table" {
		return report.MachineTable(cmd.OutOrStdout(), m, o.reportOptions())
	}
	if m.Lost != "" {
		printNote(cmd, "the kubelet cannot read the CPU topology: "+m.Lost)
	}
	for _, note := range m.Notes {
		printNote(cmd, note)
	}
	return report.MachineJSON(cmd.OutOrStdout(), m)
}

// noPaths rejects any argument, with a clearer message than cobra.NoArgs.
func noPaths(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%s takes no PATH, but got %q", cmd.Name(), args[0])
	}
	return nil
}

// onePath is a cobra argument check that requires exactly one PATH.
func onePath(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%s takes one PATH, but got %d", cmd.Name(), len(args))
	}
	return nil
}

// machineFlags say where to read the description of the machine.
type machineFlags struct {
	description     string // --machine: the path of a file that describes the machine
	sysDir, procDir string // --sysfs and --procfs
}

func (o *machineFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.description, "machine", "", "read a description of the machine from `FILE` instead of /sys and /proc; - for standard input")
	f.StringVar(&o.sysDir, "sysfs", "", "read `DIR` instead of /sys")
	f.StringVar(&o.procDir, "procfs", "", "read `DIR` instead of /proc")
}

// checkConflicts refuses flags that contradict each other.
func (o *machineFlags) checkConflicts() error {
	if o.description != "" && (o.sysDir != "" || o.procDir != "") {
		return errors.New("--machine cannot be combined with --sysfs or --procfs")
	}
	return nil
}

// printProse writes text to standard output, wrapped at the terminal's width.
func (o *console) printProse(cmd *cobra.Command, text string) error {
	p := page.New(o.env.Columns, false /* color */)
	p.Prose(text)
	_, err := p.WriteTo(cmd.OutOrStdout())
	return err
}

// printNote writes a line of commentary to standard error.
func printNote(cmd *cobra.Command, text string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "ckpt: %s\n", termtext.Sanitize(text))
}
