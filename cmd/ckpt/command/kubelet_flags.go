package command

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// kubeletFlags is the value of --kubelet-flags.
type kubeletFlags struct {
	cmd   *cobra.Command
	typed string
	// line is nil if the flag is not given.
	line *config.Line
	// err says why the value is refused. Set does not return it, because pflag would quote the value with its secrets.
	err error
}

func (f *kubeletFlags) addTo(cmd *cobra.Command, usage string) {
	f.cmd = cmd
	cmd.Flags().Var(f, "kubelet-flags", usage)
}

// kubeletFlagsOf returns the command's --kubelet-flags, or nil if that flag is not given.
func kubeletFlagsOf(cmd *cobra.Command) *kubeletFlags {
	if !cmd.Flags().Changed("kubelet-flags") {
		return nil
	}
	return cmd.Flag("kubelet-flags").Value.(*kubeletFlags)
}

func (f *kubeletFlags) Type() string { return "string" }

func (f *kubeletFlags) String() string {
	if f.line == nil {
		return ""
	}
	return f.line.String()
}

func (f *kubeletFlags) Set(value string) error {
	if f.line != nil && f.typed != value {
		printNote(f.cmd, "--kubelet-flags is given more than once, and an earlier value is not read; put all flags into one value")
	}
	line, err := config.ParseLine(value)
	if err != nil {
		err = fmt.Errorf("--kubelet-flags: %w\ngive all of the kubelet's flags as --kubelet-flags='--NAME=VALUE --NAME=VALUE'", err)
	}
	f.typed, f.line, f.err = value, &line, err
	return nil
}

// checkKubeletFlags refuses a value that cannot be read, even if the command needs no node. ckpt fix --boot reports that
// error itself, because it must exit 0.
func checkKubeletFlags(cmd *cobra.Command) error {
	isBoot, _ := cmd.Flags().GetBool("boot")
	if flags := kubeletFlagsOf(cmd); flags != nil && !isBoot {
		return flags.err
	}
	return nil
}
