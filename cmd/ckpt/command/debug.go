package command

import "github.com/spf13/cobra"

func newDebug(env Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "debug",
		Short: "Show details for developers of the kubelet or of ckpt",
		Args:  noSuchCommand,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newDump(env), newState(), newFormats(env), newMachine(env))
	return cmd
}
