package command

import (
	"bufio"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// places are the nodes that paths stand for.
type places struct {
	all   iter.Seq[place]
	found *host.Places // nil: no path was searched
}

// place is a node, or why some may be missing.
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

// findNodes returns the nodes in the directories and archives at paths; nil if there are none, or if paths have single
// state files. For "-" it replaces the command's standard input by a buffered one, so that what it has peeked at can
// still be read.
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

// fractionRead returns the fraction of the archives that was read; 0 without any. It ignores the count that a
// progress line passes.
func (p *places) fractionRead(int) float64 {
	if p.found == nil {
		return 0
	}
	return p.found.Progress()
}

// markMultiple sets several on each place if there is more than one node. To know that, it
// holds the first node back until a second one comes or all ends.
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
