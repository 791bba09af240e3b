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

func here(nodes ...host.Options) iter.Seq[place] {
	return func(yield func(place) bool) {
		for _, w := range nodes {
			if !yield(place{Options: w, path: w.Root}) {
				return
			}
		}
	}
}

// findNodes returns the nodes in directories and archives; nil if there are none, or if
// paths have single state files.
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

// part is how much of the archives was read.
func (p *places) part(int) float64 {
	if p.found == nil {
		return 0
	}
	return p.found.Progress()
}

// counting marks nodes that are one of several.
func counting(all iter.Seq[place]) iter.Seq[place] {
	return func(yield func(place) bool) {
		several := false
		var waiting []place // the first node, and errors after it
		told := func() bool {
			for _, p := range waiting {
				if p.several = several; !yield(p) {
					return false
				}
			}
			waiting = nil
			return true
		}
		for p := range all {
			several = several || p.err == nil && len(waiting) > 0
			if waiting = append(waiting, p); (several || waiting[0].err != nil) && !told() {
				return
			}
		}
		told()
	}
}
