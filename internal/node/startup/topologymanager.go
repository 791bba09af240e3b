package startup

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Options of the topology manager.
const (
	optClosest  = "prefer-closest-numa-nodes"
	optMaxNodes = "max-allowable-numa-nodes"
	optStrategy = "numa-allocation-strategy"
	optWeights  = "numa-score-weights"
)

// defaultMaxNodes is how many NUMA nodes the policies allow by default.
const defaultMaxNodes = 8

// checkTopologyManager simulates NewManager in pkg/kubelet/cm/topologymanager: it fails the start for bad options
// or too many NUMA nodes. The policy none always passes.
func (s *start) checkTopologyManager() {
	c := &s.config
	policy := c.TopologyManagerPolicy
	if policy == topologyNone {
		s.markPassed(StageTopology)
		return
	}
	limit, faults := s.readTopologyOptions()
	s.failOneOf(StageTopology, faults, false)
	closest, _ := strconv.ParseBool(c.TopologyManagerPolicyOptions[optClosest])
	if faults == nil && closest {
		for _, n := range s.input.Machine.Nodes {
			if n.Distances == nil {
				s.addStep(StageTopology, Step{OK: true, Warning: fmt.Sprintf("NUMA node %d has no distances here; "+
					"a kubelet that finds none does not start: cannot discover NUMA topology: "+
					"error getting NUMA distances from cadvisor", n.ID)})
				break
			}
		}
	}
	if n := len(s.input.Machine.Nodes); faults == nil && n > limit {
		s.fail(StageTopology, Step{Path: "topologyManagerPolicy", File: policy, Machine: strconv.Itoa(n) + " NUMA nodes",
			capacity: words.Count(n, "NUMA node", "NUMA nodes"),
			Error:    fmt.Sprintf("unsupported on machines with more than %v NUMA Nodes", limit)})
	}
	s.markPassed(StageTopology)
}

// readTopologyOptions returns how many NUMA nodes the options allow, and what is wrong with them.
func (s *start) readTopologyOptions() (maxNodes int, faults []Step) {
	given := s.config.TopologyManagerPolicyOptions
	maxNodes = defaultMaxNodes
	for _, name := range sortedKeys(given) {
		add := func(format string, args ...any) {
			faults = append(faults, Step{Path: "topologyManagerPolicyOptions." + name, File: given[name], Error: fmt.Sprintf(format, args...)})
		}
		l, known := findLevel(topologyLevels, name, s.release)
		switch {
		case !known:
			add("unknown Topology Manager Policy option: %q", name)
		case l == alpha && !s.gateOn(gateTopologyAlpha):
			add("topology manager policy alpha-level options not enabled, but option %q provided", name)
		case l == beta && !s.gateOn(gateTopologyBeta) && lowerCaseOptionErrors.Has(s.release):
			add("topology manager policy beta-level options not enabled, but option %q provided", name)
		case l == beta && !s.gateOn(gateTopologyBeta):
			add("Topology Manager Policy Beta-level Options not enabled, but option %q provided", name)
		case name == optClosest:
			if _, err := strconv.ParseBool(given[name]); err != nil {
				add("bad value for option %q: %v", name, err)
			}
		case name == optStrategy:
			if all := []string{"least-allocated", "most-allocated", "none"}; !slices.Contains(all, given[name]) {
				add("bad value for option %q: %q must be one of %q", name, given[name], all)
			}
		case name == optWeights:
			if err := checkScoreWeights(given[name]); err != nil {
				add("bad value for option %q: %v", name, err)
			}
		case name == optMaxNodes:
			n, err := strconv.Atoi(given[name])
			if err != nil {
				add("unable to convert policy option to integer %q: %v", name, err)
			} else if n < defaultMaxNodes {
				add("the minimum value of %q should not be less than %v", name, defaultMaxNodes)
			} else {
				maxNodes = n
			}
		}
	}
	return maxNodes, faults
}
