package command

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of ckpt",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return printVersion(cmd) },
	}
}

func printVersion(cmd *cobra.Command) error {
	_, err := fmt.Fprintln(cmd.OutOrStdout(), versionLine())
	return asUndecided(err)
}

// versionLine returns the line that ckpt version prints: the version of ckpt, the Go version, and the platform. ckpt's
// version is the one that the Go tool recorded in the binary, which is a tag or is derived from the commit.
func versionLine() string {
	v := "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		v = info.Main.Version
	}
	return fmt.Sprintf("ckpt %s %s %s/%s", v, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
