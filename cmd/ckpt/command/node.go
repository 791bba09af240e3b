package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/setup"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// nodeFlags say which node to read, and can replace parts of it: its configuration, its kubelet's flags and release,
// its machine, and the lists of its pods and containers.
type nodeFlags struct {
	rootFlag
	machineFlags
	config, configDir string
	kubeletFlags      kubeletFlags
	releases, gates   []string // the values of --kubelet and --gates, not yet validated
	containers, pods  string   // the paths of the lists that --containers and --pods name
	only              string   // --only: "cpu" or "memory", or "" to check all state files
	// readAllFiles reads all state files even with --only, since each has evidence about the others.
	readAllFiles bool
	// noConfig is set if the user gave an empty --config.
	noConfig bool
}

func (o *nodeFlags) addFlags(cmd *cobra.Command) {
	o.rootFlag.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.config, "config", "",
		"the kubelet's configuration `FILE`, or \"\" for none (default: from the kubelet's flags, or "+node.ConfigFile+" if no flags are found)")
	f.StringVar(&o.configDir, "config-dir", "", "the `DIR` with the configuration's drop-in files (default: from the kubelet's flags)")
	o.kubeletFlags.addTo(cmd, "the kubelet's `FLAGS`, as one argument (default: from the kubelet's service); "+
		"if they have no --config, ckpt may still read "+node.ConfigFile+", unless you add --config ''")
	f.StringSliceVar(&o.releases, "kubelet", nil,
		"check for these kubelet `RELEASES`, such as 1.36,1.37 (default: the node's release, or all known releases if that is not found)")
	f.StringSliceVar(&o.gates, "gates", nil, gatesUsage)
	f.StringVar(&o.containers, "containers", "", containersUsage)
	f.StringVar(&o.only, "only", "", "check only one `MANAGER`, cpu or memory, and treat unknown fields in the configuration as errors")
	o.machineFlags.addFlags(cmd)
}

func (o *nodeFlags) addPodsFlag(cmd *cobra.Command) {
	cmd.Flags().Var(podListFlag{cmd, &o.pods}, "pods",
		"read the names, specs and statuses of pods from `FILE`, the output of \"kubectl get pods -A -o json\" (or yaml); - for standard input")
}

// podListFlag is the value of --pods. The last value counts, as for any flag, but a user may expect the lists to be merged.
type podListFlag struct {
	cmd  *cobra.Command
	path *string
}

func (f podListFlag) Type() string   { return "string" }
func (f podListFlag) String() string { return *f.path }

func (f podListFlag) Set(path string) error {
	if *f.path != "" && *f.path != path {
		printNote(f.cmd, fmt.Sprintf("--pods takes one list, so %q is not read", *f.path))
	}
	*f.path = path
	return nil
}

// hostOptions validates the flags, and converts them to the options with which package host reads the node. settings
// are the FIELD=VALUE pairs of --set.
//
// An empty value has a meaning for two flags: --config "" says that the kubelet has no configuration file, and
// --kubelet-flags "" that it has no flags. ckpt then does not look for them on the node. hostOptions sets o.noConfig,
// so that suggested commands repeat the empty --config.
func (o *nodeFlags) hostOptions(cmd *cobra.Command, settings []string) (opts host.Options, err error) {
	if o.kubeletFlags.err != nil { // checkKubeletFlags lets ckpt fix --boot get this far
		return opts, o.kubeletFlags.err
	}
	opts = setup.Reading(host.Options{
		Root: o.root, Pipes: pipesOf(cmd),
		Config: o.config, ConfigDir: o.configDir, Flags: o.kubeletFlags.line, Settings: settings,
		Machine: o.description, Sysfs: o.sysDir, Procfs: o.procDir,
		Containers: o.containers, Pods: o.pods,
		Only: kubelet.Kind(o.only), Whole: o.readAllFiles,
		Versions:    o.releases, // as they were typed, which may include a patch version
		ShowSecrets: showsSecrets(cmd),
	})
	if pipename.IsStdin(o.pods) && isTerminal(cmd.InOrStdin()) {
		command := commandWithSudo(cmd, cmd.Flags().Args()...)
		return opts, errors.New("--pods - needs a pipe, as in: " + assess.WithPodList(command, nil /* node */, false /* runsOnNode */))
	}
	opts.Releases, err = parseSimulatedReleases(o.releases, host.Current, host.Next)
	if err != nil {
		return opts, err
	}
	opts.Gates, err = parseGates(o.gates, checkNodeGate)
	if err != nil {
		return opts, err
	}
	if opts.Only != "" && opts.Only != kubelet.CPU && opts.Only != kubelet.Memory {
		return opts, unknownValueError("--only", o.only, []string{"cpu", "memory"})
	}
	o.noConfig = o.config == "" && cmd.Flags().Changed("config")
	opts.NoConfig = o.noConfig
	return opts, o.machineFlags.checkConflicts()
}

// readNode reads the snapshot of a node, and fails if it has no kubelet. The error carries its exit code.
func readNode(ctx context.Context, where host.Options) (*node.Snapshot, error) {
	snap, err := host.ReadKubelet(ctx, where)
	return snap, readError(err)
}

// readError gives exit code 3 to an error from reading a node. A host.SettingError is returned without an exit code,
// which makes it a usage error. It returns nil for nil.
func readError(err error) error {
	if _, isUsage := errors.AsType[*host.SettingError](err); isUsage {
		return err
	}
	return asUndecided(err)
}

// sameNodeArgs returns the flags that a suggested command needs to read the same node, such as --root. --pods is left out,
// because its value may have come through a pipe.
func (o *nodeFlags) sameNodeArgs() assess.NodeFlags {
	arg := func(name, value string) string {
		if isGiven := value != "" || (name == "config" && o.noConfig); !isGiven {
			return ""
		}
		return " --" + name + " " + termtext.ShellPath(value)
	}
	return assess.NodeFlags{
		Local: arg("root", o.root) + arg("config", o.config) + arg("config-dir", o.configDir) + arg("containers", o.containers) +
			arg("machine", o.description) + arg("sysfs", o.sysDir) + arg("procfs", o.procDir),
		Kubelet:      o.kubeletFlags.line,
		GatesAndOnly: arg("gates", strings.Join(o.gates, ",")) + arg("only", o.only),
	}
}

// namedDir says how a suggested ckpt fix reaches the node in the directory dir, which the user has given as a PATH.
func (o *nodeFlags) namedDir(env Env, dir string) *assess.NamedDir {
	withoutRoot := *o
	withoutRoot.root = ""
	return &assess.NamedDir{Path: dir, Flags: withoutRoot.sameNodeArgs().Local, Sudo: env.runsUnderSudo()}
}

// parseSimulatedReleases returns the releases that the values of --kubelet name, without duplicates. It fails for a
// release whose start ckpt cannot simulate. keywords are further values to accept, such as "next".
func parseSimulatedReleases(names []string, keywords ...string) (found []string, err error) {
	for _, name := range names {
		release, known := host.ParseRelease(name, keywords...)
		if !known {
			return nil, unknownValueError("--kubelet", name, startup.Releases())
		}
		found = collections.AppendUnique(found, release)
	}
	return found, nil
}

// checkNodeGate returns an error if none of the kubelet releases that ckpt simulates has a feature gate of this name.
// If only some releases lack the gate, there is no error, because the answers for those releases report it.
func checkNodeGate(name string) error {
	all := startup.Releases()
	if !slices.ContainsFunc(all, func(release string) bool { return config.KnowsGate(release, name) }) {
		return fmt.Errorf("--gates: kubelets %s have no feature gate %q", strings.Join(startup.ReleaseRanges(all), ", "), name)
	}
	return nil
}

// oneNodeIn finds out whether the PATH arguments of a command stand for exactly one node, and returns the options for
// reading that node. If paths is empty, the node is this machine's, below --root. A single path stands for the node in
// that directory or archive, and is an error if it has several nodes.
//
// The result is nil, without an error, if there are several paths, or one path without a node, such as a state file.
func (o *rootFlag) oneNodeIn(cmd *cobra.Command, paths []string) (*host.Options, error) {
	switch len(paths) {
	case 0:
		return &host.Options{Root: o.root}, nil
	case 1:
		return onlyNode(cmd, o.root, paths[0])
	}
	return nil, nil
}
