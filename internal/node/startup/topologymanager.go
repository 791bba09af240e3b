package startup

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Options of the topology manager.
const (
	optClosest  = "prefer-closest-numa-nodes"
	optMaxNodes = "max-allowable-numa-nodes"
	optStrategy = "numa-allocation-strategy"
	optWeights  = "numa-score-weights"
)

// DefaultMaxNUMANodes is how many NUMA nodes the topology manager allows without the option max-allowable-numa-nodes.
const DefaultMaxNUMANodes = 8

// checkTopologyManager simulates NewManager in pkg/kubelet/cm/topologymanager: it fails the start for bad options or
// too many NUMA nodes, and warns if prefer-closest-numa-nodes lacks a node's distances. The policy none always passes.
func (s *start) checkTopologyManager() {
	policy := s.config.TopologyManagerPolicy
	if policy == topologyNone {
		return
	}
	maxNodes, faults := s.readTopologyOptions()
	if len(faults) > 0 {
		s.fail(StageTopology, faults...)
		return
	}
	nodes := s.input.Machine.Nodes
	if needsDistances, _ := strconv.ParseBool(s.config.TopologyManagerPolicyOptions[optClosest]); needsDistances {
		for _, node := range nodes {
			if node.Distances == nil {
				s.addStep(StageTopology, Step{OK: true, Warning: fmt.Sprintf("ckpt found no distances for NUMA node %d; "+
					`if the kubelet finds none either, it fails with "cannot discover NUMA topology: `+
					`error getting NUMA distances from cadvisor"`, node.ID)})
				break
			}
		}
	}
	if len(nodes) > maxNodes {
		s.fail(StageTopology, Step{Path: "topologyManagerPolicy", File: policy, Machine: strconv.Itoa(len(nodes)) + " NUMA nodes",
			capacity: words.Count(len(nodes), "NUMA node", "NUMA nodes"),
			Error:    message.TooManyNUMANodes.With(maxNodes)})
	}
}

// readTopologyOptions validates topologyManagerPolicyOptions. It returns how many NUMA nodes the options allow, and a
// fault for each option that the kubelet refuses.
func (s *start) readTopologyOptions() (maxNodes int, faults []Step) {
	maxNodes = DefaultMaxNUMANodes
	for name, value := range sorted.All(s.config.TopologyManagerPolicyOptions) {
		var refusal string
		level, known := findMaturity(topologyLevels, name, s.release)
		switch {
		case !known:
			refusal = message.UnknownTopologyOption.With(name)
		case s.isGatedOff(level) && !lowerCaseOptionErrors.Has(s.release): // an older wording; those releases have no alpha option
			refusal = message.TopologyOptionGatedOld.With("Beta", name)
		case s.isGatedOff(level):
			refusal = message.TopologyOptionGated.With(level.name, name)
		default:
			refusal = refuseTopologyValue(name, value)
		}
		if refusal != "" {
			faults = append(faults, Step{Path: "topologyManagerPolicyOptions." + name, File: value, Error: refusal})
		} else if name == optMaxNodes {
			maxNodes, _ = strconv.Atoi(value) // it has just been validated
		}
	}
	return maxNodes, faults
}

// refuseTopologyValue returns the kubelet's error text if value is not valid for the topology manager option called
// name. It returns "" for a valid value.
func refuseTopologyValue(name, value string) string {
	switch name {
	case optClosest:
		if _, err := strconv.ParseBool(value); err != nil {
			return message.BadOptionValue.With(name, err)
		}
	case optStrategy:
		strategies := []string{"least-allocated", "most-allocated", "none"}
		if !slices.Contains(strategies, value) {
			return message.BadOptionValue.With(name, fmt.Sprintf("%q must be one of %q", value, strategies))
		}
	case optWeights:
		if err := checkScoreWeights(value); err != nil {
			return message.BadOptionValue.With(name, err)
		}
	case optMaxNodes:
		maxNodes, err := strconv.Atoi(value)
		if err != nil {
			return message.OptionNotANumber.With(name, err)
		}
		if maxNodes < DefaultMaxNUMANodes {
			return message.OptionTooSmall.With(name, DefaultMaxNUMANodes)
		}
	}
	return ""
}
