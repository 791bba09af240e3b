package command

import (
	"bufio"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// place is a node to check, or a part of the input that could not be read.
type place struct {
	host.Place
	// several is set if the input has more than one node.
	several bool
}

// findNodes searches the directories and archives at paths for nodes. It returns nil if there are none, or if paths
// name single state files. For the path "-" it puts a buffer before the command's standard input, so that the bytes it
// has looked at can be read again.
func findNodes(cmd *cobra.Command, where host.Options, paths []string) *host.Places {
	stdin := bufio.NewReader(cmd.InOrStdin())
	if slices.Contains(paths, input.Stdin) {
		cmd.SetIn(stdin)
	}
	return host.FindPlaces(where, stdin, paths)
}

// markMultiple yields each element of all, which is a node or an error from searching for nodes. It sets the field
// several if there is more than one node. To know that, it holds the first node back until a second one comes or the
// sequence ends.
func markMultiple(all iter.Seq[host.Place]) iter.Seq[place] {
	return func(yield func(place) bool) {
		several := false
		var waiting []place // the first node, and errors after it
		flush := func() bool {
			for _, p := range waiting {
				p.several = several
				if !yield(p) {
					return false
				}
			}
			waiting = nil
			return true
		}
		for p := range all {
			if p.Err == nil && len(waiting) > 0 {
				several = true
			}
			waiting = append(waiting, place{Place: p})
			holdBack := !several && waiting[0].Err == nil
			if !holdBack && !flush() {
				return
			}
		}
		flush()
	}
}
