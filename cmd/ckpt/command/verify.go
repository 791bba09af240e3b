package command

import (
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// verifyOptions are the flags of ckpt verify. Explain uses them too.
type verifyOptions struct {
	nodeFlags
	console
	repeatFlags
	policy, kind string
	set          []string // the FIELD=VALUE pairs of --set
	steps        bool
	output       string
	strict       bool

	// commandLine is the current command as a shell line, for answers that suggest running it again. nodeOptions builds it
	// in advance, because nodes are assessed in parallel, and visiting the flags is not safe for concurrent use.
	commandLine string
}

func newVerify(env Env) *cobra.Command {
	var o verifyOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "verify [flags] [PATH ...]",
		Short: "Check a state file, or check that a node's kubelet will start",
		Long: `verify checks a state file or a whole node. For a file, it says whether the file
is intact and which kubelets can read it. For a node, it says whether the
kubelet will start, and whether running pods keep their CPUs, memory and
devices. If something is wrong, verify gives the cause and the next step.

PATH is a state file, a directory or archive with the files of one or more
nodes, or - for standard input. Without PATH, verify checks this node.

Use --kubelet before an upgrade or a rollback, and --set before you change the
kubelet's configuration. With --kubelet, "current" is the node's release, and
"next" is the release after it. verify never changes the node.

With -o json, a script needs three fields: "outcome" (good, bad or unknown),
"answer" and "fix". For files, the output is an array with one object for each:
  ckpt verify -o json FILE | jq '.[] | .outcome, .answer, .fix'
For a node, "answer" and "fix" are in the list "answers":
  ckpt verify -o json | jq '.outcome, .answers[].answer, .answers[].fix'
"actions" has the same steps as data. No other field has steps to take.

Exit codes: 0 good; 1 a problem was found; 2 wrong usage; 3 unknown.`,
		Example: `  ckpt verify memory_manager_state
  sudo ckpt verify
  sudo ckpt verify --kubelet next
  sudo ckpt verify --set cpuManagerPolicy=static --set reservedSystemCPUs=0-3
  ckpt verify --root /host -o json
  ckpt verify nodes/    # one archive from ckpt collect for each node`,
		RunE: func(cmd *cobra.Command, args []string) error {
			isText := o.output == string(report.Text)
			verifyOnce := func() error { return o.run(cmd, args) }
			return o.repeatFlags.run(cmd, args, isText, verifyOnce)
		},
	}
	o.addFlags(cmd)
	o.repeatFlags.addFlags(cmd)
	f := cmd.Flags()
	f.StringArrayVar(&o.set, "set", nil, "check what would happen with `FIELD=VALUE` in the kubelet's configuration; can be repeated")
	f.BoolVar(&o.steps, "steps", false, "show each check that the kubelet makes when it starts, with its error messages")
	f.BoolVar(&o.strict, "strict", false, "also exit with code 1 if there is a warning")
	var formats []string
	for _, format := range report.Formats() {
		formats = append(formats, string(format))
	}
	outputFlag(cmd, &o.output, formats...)
	return cmd
}

// addFlags defines the flags that verify shares with explain.
func (o *verifyOptions) addFlags(cmd *cobra.Command) {
	o.nodeFlags.addFlags(cmd)
	o.console.addFlags(cmd)
	f := cmd.Flags()
	f.Lookup("kubelet").Usage = "check for these kubelet `RELEASES`, such as 1.36,1.37 or next " +
		"(default: the node's release; for a file outside a node, the releases that write its format)"
	o.addPodsFlag(cmd)
	f.StringVar(&o.policy, "policy", "", policyUsage)
	f.StringVar(&o.kind, "kind", "", kindUsage())
}

// run runs ckpt verify once. Without paths it checks this node, and otherwise the nodes or single files at paths.
func (o *verifyOptions) run(cmd *cobra.Command, paths []string) error {
	format := report.Format(o.output)
	where := host.Options{Root: o.root}
	if len(paths) == 0 {
		return o.verifyNodes(cmd, nil /* found */, format)
	}
	paths = o.pathsBelowRoot(cmd, paths)
	found := host.FindPlaces(where, pipesOf(cmd), paths)
	if found == nil || o.hasSingleFileFlags() {
		return o.verifyFiles(cmd, host.WithNodesBelow(where, paths), format)
	}
	return o.verifyNodes(cmd, found, format)
}

// hasSingleFileFlags reports whether --kind or --policy is given. These flags apply only to files without their node.
func (o *verifyOptions) hasSingleFileFlags() bool { return o.kind != "" || o.policy != "" }

// fileOptions returns the options for printing the answers to q. An answer may suggest a command, which must repeat some
// of the user's flags, and those are put into the field Asked.
func (o *verifyOptions) fileOptions(cmd *cobra.Command, q judgement.Question) report.Options {
	show := o.reportOptions()
	show.Root, show.Pod = o.root, q.PodName
	// For a file that the user may not read, the answer suggests the same command with sudo.
	show.Asked.Sudo = o.withPodsOfAnyNode(commandWithSudo(cmd))
	show.Asked.Flags = o.flagsForSuggestedFix(q.Gates)
	show.Asked.Release = judgement.FixRelease(q.Releases)
	return show
}

// flagsForSuggestedFix returns the user's flags that a suggested ckpt fix must repeat to see the same node and pods. It
// leaves out --root, which package report adds itself. gates may include those of --set, which ckpt fix does not have.
func (o *verifyOptions) flagsForSuggestedFix(gates map[string]bool) string {
	withoutRoot := o.nodeFlags
	withoutRoot.root = ""
	for name, on := range sorted.All(gates) {
		withoutRoot.gates = collections.AppendUnique(slices.Clip(withoutRoot.gates), name+"="+strconv.FormatBool(on))
	}
	flags := withoutRoot.sameNodeArgs().String()
	if pipename.Is(o.pods) { // the list is not repeated, because it would need kubectl before the command
		return flags
	}
	return o.withPodsOfAnyNode(flags)
}

// withPodsOfAnyNode adds the user's --pods to a suggested command about files, whose node is not known.
func (o *verifyOptions) withPodsOfAnyNode(command string) string {
	return assess.RepeatPodList(command, o.pods, nil /* node */, false /* runsOnNode */)
}
