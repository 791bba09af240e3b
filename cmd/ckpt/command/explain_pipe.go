package command

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/internal/host/input"
)

// descriptorPath matches the path that a shell passes for <(COMMAND). It excludes the standard streams, because
// reading ckpt's own output would never end.
var descriptorPath = regexp.MustCompile(`^/(dev|proc/self)/fd/([3-9]|[1-9]\d+)$`)

// pipeAsStdin supports ckpt explain <(COMMAND). It makes the first pipe from the shell among paths the command's
// standard input, and returns paths with "-" in its place. It changes nothing if standard input is already in use.
// Other named pipes are not opened, since one among a node's files could block for ever.
func pipeAsStdin(cmd *cobra.Command, paths []string) (newPaths []string, closePipe func()) {
	stdinInUse := slices.Contains(paths, input.Stdin)
	cmd.Flags().Visit(func(f *pflag.Flag) { stdinInUse = stdinInUse || f.Value.String() == input.Stdin })
	i := slices.IndexFunc(paths, isShellPipe)
	if stdinInUse || i < 0 {
		return paths, func() {}
	}
	// The inherited descriptor is used as it is, because opening a pipe anew can wait for a writer.
	descriptor, _ := strconv.Atoi(filepath.Base(paths[i])) // isShellPipe accepts only a path that ends in a number
	pipe := os.NewFile(uintptr(descriptor), paths[i])
	cmd.SetIn(&cancellableReader{ctx: cmd.Context(), r: pipe})
	newPaths = slices.Clone(paths)
	newPaths[i] = input.Stdin
	return newPaths, func() { pipe.Close() }
}

// isShellPipe reports whether path is a pipe that a shell has made for <(COMMAND), such as /dev/fd/63.
func isShellPipe(path string) bool {
	if !descriptorPath.MatchString(path) {
		return false
	}
	info, err := os.Stat(path)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}
