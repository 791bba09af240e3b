package command

import (
	"iter"

	"github.com/kubeckpt/ckpt/internal/host"
)

// place is a node to check, or a part of the input that could not be read.
type place struct {
	host.Place
	// several is set if the input has more than one node. It has no meaning if the place is an error.
	several bool
}

// markIfSeveralNodes passes on the places in all, and marks each node with whether the input has several nodes. A place
// is a node, or an error from searching for nodes. The mark is needed because a single node gets a full answer, while
// several nodes get a summary.
//
// The nodes are found one by one, so it is not known at the first node whether a second will follow. The first node,
// and any errors after it, therefore wait until a second node is found or the input ends.
func markIfSeveralNodes(all iter.Seq[host.Place]) iter.Seq[place] {
	return func(yield func(place) bool) {
		nodes := 0
		var pending []host.Place
		yieldPending := func() (wantsMore bool) {
			for _, p := range pending {
				if !yield(place{Place: p, several: nodes > 1}) {
					return false
				}
			}
			pending = nil
			return true
		}
		for p := range all {
			pending = append(pending, p)
			if isNode := p.Err == nil; isNode {
				nodes++
			}
			if nodes == 1 { // wait to see whether there is a second
				continue
			}
			if !yieldPending() {
				return
			}
		}
		yieldPending()
	}
}
