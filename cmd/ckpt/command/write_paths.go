package command

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// This file decides what a PATH stands for in the commands that write, which are fix and migrate.

// isDirectory reports whether a PATH argument is a directory.
func (o *rootFlag) isDirectory(cmd *cobra.Command, name string) bool {
	info, err := o.newReader(cmd).Stat(name)
	return name != input.Stdin && err == nil && info.IsDir()
}

// writableNodeIn returns the one node in dir, a directory below root, or nil if there is none. It fails for several nodes, and
// for a node in an archive.
func writableNodeIn(cmd *cobra.Command, root, dir string) (*host.Options, error) {
	found, err := onlyNode(cmd, root, dir)
	if found != nil && found.Archive != nil {
		return nil, fmt.Errorf("the node in %q is in an archive: run ckpt %s on the node itself", dir, cmd.Name())
	}
	return found, err
}

// filesIn returns the files in a directory that is not a whole node. It fails if the directory has none, or cannot be listed.
func (o *rootFlag) filesIn(cmd *cobra.Command, dir string) (files []string, err error) {
	for item := range o.newReader(cmd).Expand([]string{dir}) {
		if item.Name == dir { // such an item only carries the directory's error
			_, err := item.Load(nil)
			return nil, asUndecided(err)
		}
		files = append(files, item.Name)
	}
	return files, nil
}

func archiveError(cmd *cobra.Command, name string) error {
	return fmt.Errorf("%q is an archive: run ckpt %s on the node", name, cmd.Name())
}
