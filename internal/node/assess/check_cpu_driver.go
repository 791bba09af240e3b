package assess

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// cpuDriverCheck warns if both the kubelet and a DRA driver pin containers to CPUs.
type cpuDriverCheck struct{ baseCheck }

func (ch cpuDriverCheck) find() []problem.Problem {
	if !ch.settings().StaticCPU() || !HasCPUDriver(ch.Node) {
		return nil
	}
	return []problem.Problem{{Warning: true, Finding: finding.CPUDriverConflict.At("", dradriver.CPUDriver)}}
}

// HasCPUDriver reports whether a DRA driver assigns CPUs on the node. ckpt does not see which CPUs it has assigned.
func HasCPUDriver(n *node.Snapshot) bool {
	switch n.ClaimEvidence.Sockets[dradriver.CPUDriver] {
	case dradriver.SocketListening, dradriver.SocketPresent:
		return true
	}
	return len(podsWithCPUClaims(n)) > 0
}

// podsWithCPUClaims returns the UIDs of the pods that get CPUs from a claim.
func podsWithCPUClaims(n *node.Snapshot) (uids []string) {
	state := n.ClaimState()
	if state == nil {
		return nil
	}
	for _, claim := range state.List() {
		if _, isForCPUs := claim.DriverState[dradriver.CPUDriver]; isForCPUs {
			uids = slices.AppendSeq(uids, maps.Keys(claim.PodUIDs))
		}
	}
	return uids
}
