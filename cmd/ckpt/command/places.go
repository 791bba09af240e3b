package command

import (
	"bufio"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// places are the nodes to check, found in the directories and archives on the command line.
type places struct {
	all   iter.Seq[place]
	found *host.Places // nil: no path was searched
}

// place says where to read one node. If err is set, it stands instead for a part of the input that could not be read,
// and may have had nodes.
type place struct {
	host.Options
	path string // see host.Place
	err  error
	// several: it is one of several.
	several bool
}

// givenPlaces yields a place for each of nodes, without searching any path.
func givenPlaces(nodes ...host.Options) iter.Seq[place] {
	return func(yield func(place) bool) {
		for _, w := range nodes {
			if !yield(place{Options: w, path: w.Root}) {
				return
			}
		}
	}
}

// findNodes searches the directories and archives at paths for nodes. It returns nil if there are none, or if paths
// name single state files. For the path "-" it puts a buffer before the command's standard input, so that the bytes it
// has looked at can be read again.
func findNodes(cmd *cobra.Command, where host.Options, paths []string) *places {
	stdin := bufio.NewReader(cmd.InOrStdin())
	if slices.Contains(paths, input.Stdin) {
		cmd.SetIn(stdin)
	}
	found := host.FindPlaces(where, stdin, paths)
	if found == nil {
		return nil
	}
	return &places{found: found, all: func(yield func(place) bool) {
		found.All(func(p host.Place) bool { return yield(place{Options: p.Options, path: p.Path, err: p.Err}) })
	}}
}

// fractionRead returns how much of the archives has been read, from 0 to 1, or 0 if there are none. The unused
// parameter makes it fit newProgress.
func (p *places) fractionRead(int) float64 {
	if p.found == nil {
		return 0
	}
	return p.found.Progress()
}

// markMultiple yields the same places, with the field several set if there is more than one node. To know that, it
// holds the first node back until a second one comes or the sequence ends.
func markMultiple(all iter.Seq[place]) iter.Seq[place] {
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
			if p.err == nil && len(waiting) > 0 {
				several = true
			}
			waiting = append(waiting, p)
			holdBack := !several && waiting[0].err == nil
			if !holdBack && !flush() {
				return
			}
		}
		flush()
	}
}
