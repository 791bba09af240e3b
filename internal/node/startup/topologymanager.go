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

// DefaultMaxNUMANodes is how many NUMA nodes the policies allow by default.
const DefaultMaxNUMANodes = 8

// checkTopologyManager simulates NewManager in pkg/kubelet/cm/topologymanager: it fails the start for bad options or
// too many NUMA nodes, and warns if prefer-closest-numa-nodes lacks a node's distances. The policy none always passes.
func (s *start) checkTopologyManager() {
	c := &s.config
	policy := c.TopologyManagerPolicy
	if policy == topologyNone {
		return
	}
	limit, faults := s.readTopologyOptions()
	s.fail(StageTopology, faults...)
	closest, _ := strconv.ParseBool(c.TopologyManagerPolicyOptions[optClosest])
	if faults == nil && closest {
		for _, n := range s.input.Machine.Nodes {
			if n.Distances == nil {
				s.addStep(StageTopology, Step{OK: true, Warning: fmt.Sprintf("ckpt found no distances for NUMA node %d; "+
					`if the kubelet finds none either, it fails with "cannot discover NUMA topology: `+
					`error getting NUMA distances from cadvisor"`, n.ID)})
				break
			}
		}
	}
	if n := len(s.input.Machine.Nodes); faults == nil && n > limit {
		s.fail(StageTopology, Step{Path: "topologyManagerPolicy", File: policy, Machine: strconv.Itoa(n) + " NUMA nodes",
			capacity: words.Count(n, "NUMA node", "NUMA nodes"),
			Error:    message.TooManyNUMANodes.With(limit)})
	}
}

// readTopologyOptions returns how many NUMA nodes the options allow, and what is wrong with them.
func (s *start) readTopologyOptions() (maxNodes int, faults []Step) {
	maxNodes = DefaultMaxNUMANodes
	for name, given := range sorted.All(s.config.TopologyManagerPolicyOptions) {
		add := func(text message.Text, values ...any) {
			faults = append(faults, Step{Path: "topologyManagerPolicyOptions." + name, File: given, Error: text.With(values...)})
		}
		level, known := findMaturity(topologyLevels, name, s.release)
		switch {
		case !known:
			add(message.UnknownTopologyOption, name)
		case s.isGatedOff(level) && !lowerCaseOptionErrors.Has(s.release): // those releases have no alpha option
			add(message.TopologyOptionGatedOld, "Beta", name)
		case s.isGatedOff(level):
			add(message.TopologyOptionGated, level.name, name)
		case name == optClosest:
			if _, err := strconv.ParseBool(given); err != nil {
				add(message.BadOptionValue, name, err)
			}
		case name == optStrategy:
			if all := []string{"least-allocated", "most-allocated", "none"}; !slices.Contains(all, given) {
				add(message.BadOptionValue, name, fmt.Sprintf("%q must be one of %q", given, all))
			}
		case name == optWeights:
			if err := checkScoreWeights(given); err != nil {
				add(message.BadOptionValue, name, err)
			}
		case name == optMaxNodes:
			n, err := strconv.Atoi(given)
			if err != nil {
				add(message.OptionNotANumber, name, err)
			} else if n < DefaultMaxNUMANodes {
				add(message.OptionTooSmall, name, DefaultMaxNUMANodes)
			} else {
				maxNodes = n
			}
		}
	}
	return maxNodes, faults
}
