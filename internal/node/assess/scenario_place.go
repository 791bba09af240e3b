package assess

import "github.com/kubeckpt/ckpt/internal/node/gap"

// A place is where a command has to run.
type place int

const (
	here         place = iota // where the current command runs, even if that reads a copy of the node
	atFiles                   // where the kubelet's own files can be reached, which may be through a mount
	inNodeShell               // in the node's own file system
	onNodeItself              // on the node, which shows more than the current command has seen
	inNamedDir                // here, on the directory that the user has given as a PATH; see [Scenario.canFixNamedDir]
)

// onNode starts an instruction that cannot be followed where ckpt runs.
const onNode = "on the node: "

// isRemote reports whether the operator has to go to the node to get to a place.
func (s *Scenario) isRemote(p place) bool {
	switch p {
	case atFiles:
		return s.isCopy()
	case inNodeShell:
		return s.isCopy() || s.Node.IsBelowRoot()
	}
	return p == onNodeItself
}

// where returns the words before a command that has to run in a place.
func (s *Scenario) where(p place) string {
	if s.isRemote(p) {
		return onNode
	}
	return ""
}

// whereToStep is like where, for a step of a solution. In an answer about several nodes, "on the node" goes without saying.
func (s *Scenario) whereToStep(p place) string {
	if s.Several {
		return ""
	}
	return s.where(p)
}

// neverGetsGoodAnswer reports whether the answer for the node stays unknown whatever is repaired.
func (s *Scenario) neverGetsGoodAnswer() bool {
	return s.cannotBeSimulated() || s.Node.Gaps.Has(gap.Limit)
}

// cannotBeSimulated reports whether ckpt cannot simulate this kubelet even on its node, as for a release that it does not know.
func (s *Scenario) cannotBeSimulated() bool {
	return s.Node.Gaps.Has(gap.Model) || (s.Node.Gaps.Has(gap.Config) && s.Node.Live && !s.lacksLiveEvidence())
}
