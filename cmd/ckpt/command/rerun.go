package command

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// commandToRepeat returns the shell line that runs the job again: the current command without --yes. It has no sudo
// for a copy that the user has read without it. If the command read a list of pods from standard input,
// the line starts with a kubectl pipe that supplies it again.
func (o *fixOptions) commandToRepeat(cmd *cobra.Command, job *repair.Job) string {
	paths := o.paths
	if o.nodeDir != "" {
		paths = []string{o.nodeDir}
	}
	command := "ckpt fix" + rerunArgs(cmd, paths)
	isNamedCopy := len(paths) > 0 && !cmd.Flags().Changed("root") && !job.OwnNode
	if !isNamedCopy || o.env.runsUnderSudo() {
		command = "sudo " + command
	}
	var snap *node.Snapshot
	if job.Plan.Assessment != nil {
		snap = job.Plan.Assessment.Before.Snapshot
	}
	runsOnNode := snap != nil && !snap.IsBelowRoot() // kubectl can then use the kubelet's credentials
	return assess.RepeatPodList(command, o.pods, snap, runsOnNode)
}

// commandWithSudo returns a shell line that repeats the current command with sudo, for the given paths. It has all
// flags that the user gave, except --yes and --pods.
func commandWithSudo(cmd *cobra.Command, paths ...string) string {
	return "sudo ckpt " + cmd.Name() + rerunArgs(cmd, paths)
}

// rerunArgs returns the arguments that repeat this command for paths, quoted for a shell: all flags that were given
// except --yes and --pods, then the paths. Each has a space before it, as in " --root /host FILE".
func rerunArgs(cmd *cobra.Command, paths []string) string {
	words := []string{""} // the empty word makes Join put a space in front
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case f.Name == "yes", f.Name == "pods":
			// These are added later where they are wanted, because --pods - needs a pipe in front of the whole command,
			// and --yes belongs only in a command that is meant not to ask.
		case f.Value.Type() == "stringArray": // such a flag is not split at commas, so it is repeated for each value
			for _, one := range f.Value.(pflag.SliceValue).GetSlice() {
				words = append(words, "--"+f.Name, termtext.ShellWord(one))
			}
		case f.Name == "kubelet-flags": // ShellPath would put "./" before the first flag
			words = append(words, "--"+f.Name, termtext.ShellWord(value))
		case f.NoOptDefVal == "": // it needs a value
			words = append(words, "--"+f.Name, termtext.ShellPath(value))
		case value == f.NoOptDefVal: // a boolean that is on
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+termtext.ShellWord(value))
		}
	})
	words = append(words, collections.MapSlice(paths, termtext.ShellPath)...)
	return strings.Join(words, " ")
}

// commandForOneNode returns the command, without a path, that answers the same question in detail for one of several nodes.
func (o *verifyOptions) commandForOneNode() string {
	command := "ckpt explain"
	if len(o.set) > 0 { // explain takes --set only with --fits
		command = "ckpt verify"
	}
	flags := o.sameNodeArgs()
	flags.Local = ""
	command += flags.String()
	if len(o.releases) > 0 {
		command += " --kubelet " + termtext.ShellWord(strings.Join(o.releases, ","))
	}
	return command + assess.SetFlags(o.set)
}
