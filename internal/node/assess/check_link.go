package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// brokenLinkCheck is for a kubelet that exits because one of its directories is a symbolic link without a target.
type brokenLinkCheck struct{ baseCheck }

// find returns a problem only for a running system, because a copy of a node may just lack the target.
func (ch brokenLinkCheck) find() []problem.Problem {
	n := ch.Node
	if n.BrokenLink.Dir == "" || !n.Live || n.SOS {
		return nil
	}
	return []problem.Problem{{Stops: true, Finding: finding.BrokenLink.At(n.BrokenLink.Dir, n.BrokenLink.String())}}
}

// candidates does not propose a new, empty directory, because the kubelet would then start without the state of its pods.
func (ch brokenLinkCheck) candidates(problem.Problem) []candidate {
	text := "bring back " + ch.Node.BrokenLink.Target + " with its content, for example by mounting its disk, or correct the link"
	return []candidate{changing(Action{Kind: Manual, Text: text})}
}
