package command

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// commandPipes are the pipes of one run of a command. They are kept in its context, under pipesKey.
type commandPipes struct {
	byPath input.Pipes
	files  []*os.File
}

type pipesKey struct{}

// openPipes finds standard input and the pipes of <(COMMAND) among a command's paths and flags, before the command runs.
// No other pipe is ever read, because a named pipe among a node's files could block for ever.
func openPipes(cmd *cobra.Command, paths []string) {
	byDescriptor := map[int]*input.Pipe{0: input.NewPipe(cmd.InOrStdin())}
	pipes := commandPipes{byPath: input.Pipes{input.Stdin: byDescriptor[0]}}
	for _, path := range inputs(cmd, paths) {
		descriptor, ok := pipename.Descriptor(path)
		if !ok {
			continue
		}
		if byDescriptor[descriptor] == nil {
			info, err := os.Stat(path)
			if errors.Is(err, fs.ErrNotExist) {
				printNote(cmd, path+" is not open; sudo and ssh do not pass on <(COMMAND), so pipe the command into ckpt and give - as the path")
			}
			if err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
				continue
			}
			// The inherited descriptor is used as it is, because opening a pipe anew can wait for a writer.
			file := os.NewFile(uintptr(descriptor), path)
			pipes.files = append(pipes.files, file)
			byDescriptor[descriptor] = input.NewPipe(&cancellableReader{ctx: cmd.Context(), r: file})
		}
		pipes.byPath[path] = byDescriptor[descriptor]
	}
	cmd.SetContext(context.WithValue(cmd.Context(), pipesKey{}, pipes))
}

// pipesOf returns the pipes that openPipes has found.
func pipesOf(cmd *cobra.Command) input.Pipes {
	pipes, _ := cmd.Context().Value(pipesKey{}).(commandPipes)
	return pipes.byPath
}

func closePipes(cmd *cobra.Command) {
	if cmd.Context() == nil { // cobra has not run the command
		return
	}
	pipes, _ := cmd.Context().Value(pipesKey{}).(commandPipes)
	for _, file := range pipes.files {
		file.Close()
	}
}

// inputs returns paths, and the values of all flags that may name a pipe. A flag that is not given has the value "".
func inputs(cmd *cobra.Command, paths []string) []string {
	pods, _ := cmd.Flags().GetString("pods")
	return append(inputsBesidesPods(cmd, paths), pods)
}

func inputsBesidesPods(cmd *cobra.Command, paths []string) []string {
	all := slices.Clone(paths)
	for _, name := range []string{"config", "containers", "fits", "machine"} {
		value, _ := cmd.Flags().GetString(name) // "" for a command without that flag
		all = append(all, value)
	}
	return all
}
