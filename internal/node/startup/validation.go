package startup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	resourceCPU     = "cpu"
	resourceMemory  = "memory"
	hugepagesPrefix = "hugepages-"
)

// checkValidation fails the start for values of the configuration that break the kubelet's rules. The kubelet checks
// them in three phases, which are simulated in the same order.
func (s *start) checkValidation() {
	// While the kubelet parses its flags, the first fault ends the start.
	s.failAtFirst(s.violations(config.AtFlags))

	// The validation itself reports all faults together. Those of reservedMemory are followed by a few last checks.
	groups := validateReservedMemory(s.config.ReservedMemory)
	if last := s.violations(config.AtValidationEnd); last != nil {
		groups = append(groups, faultGroup{last}) // a group with a single list keeps its order
	}
	s.recordValidation(s.violations(config.AtValidation), groups)

	// During the setup, the first fault ends the start again. A real kubelet parses kubeReserved and systemReserved between
	// these checks, but ckpt does so in the next stage. With a fault in both, it may name another error than the kubelet.
	s.failAtFirst(s.violations(config.AtSetup))
}

// fieldsOfManagers are the fields that are validated when only one manager is simulated.
var fieldsOfManagers = []string{"topologyManagerPolicy", "topologyManagerScope", "reservedSystemCPUs", "failCgroupV1"}

// violations returns a step for each rule that the configuration breaks. at selects the rules by the moment at which the
// kubelet checks them, such as when it parses its flags. The caller records the steps. If only one manager is simulated,
// only the rules about the fields in fieldsOfManagers apply.
func (s *start) violations(at config.Moment) (steps []Step) {
	for _, fault := range s.config.Violations(at, s.input.Machine.CgroupV1) {
		// Step.File is the offending value, here from the configuration.
		st := Step{Path: fault.Path, File: fault.Value, Error: fault.Text, Reason: fault.Reason}
		// The value is valid in itself, and conflicts only with this machine. So the step names the machine's cgroup
		// version instead of the value.
		if fault.Path == "failCgroupV1" {
			st.File, st.Machine = "", "cgroup v1"
		}
		if s.input.Only == "" || slices.Contains(fieldsOfManagers, fault.Path) {
			steps = append(steps, st)
		}
	}
	return steps
}

// failAtFirst fails the validation stage if there are any faults. The kubelet exits at the first fault, and prints only
// that one. Up to MaxFaults are recorded all the same, so that the user can correct them together.
func (s *start) failAtFirst(faults []Step) {
	for _, st := range faults[:min(len(faults), MaxFaults)] {
		s.fail(StageValidation, st)
	}
}

// recordValidation fails the validation stage if there are any faults. The kubelet prints all faults in one log line, and
// their order can vary. So the possible variants of that line are recorded too, up to a limit.
//
// fixed are the faults that always come first and in the same order. groups follow them. The kubelet finds the faults of
// a group by iterating over a map, so the order within a group is random.
func (s *start) recordValidation(fixed []Step, groups []faultGroup) {
	all := slices.Clone(fixed)
	for _, group := range groups {
		for _, faults := range group {
			all = append(all, faults...)
		}
	}
	if len(all) == 0 {
		return
	}
	if len(all) > MaxFaults { // too many faults to list more than one order
		fixed, groups = all, nil
	}
	const prefix = "failed to validate kubelet configuration, error: "
	suffix := ""
	if s.input.Only == "" { // only a whole kubelet logs the path
		suffix = fmt.Sprintf(", path: &TypeMeta{Kind:%s,APIVersion:%s,}", s.config.Kind, s.config.APIVersion)
	}
	var lines []string
	for _, order := range possibleOrders(fixed, groups) {
		var texts []string
		for _, st := range order {
			texts = append(texts, st.Error)
		}
		lines = append(lines, prefix+config.AggregateErrors(texts)+suffix)
	}
	for i := range all {
		all[i].Error = prefix + all[i].Error + suffix
	}
	s.failTogether(StageValidation, all, lines)
}

// faultGroup is the faults that the kubelet finds while it iterates over one map, with a list for each key. The lists
// come in random order, and each keeps its own order.
type faultGroup [][]Step

// possibleOrders returns up to config.MaxLines orders in which the kubelet may print validation faults. The faults in
// fixed come first, always in that order, and each group follows in turn. A group consists of lists of faults, and
// those lists can come in any order.
func possibleOrders(fixed []Step, groups []faultGroup) [][]Step {
	orders := [][]Step{fixed}
	for _, group := range groups {
		var longer [][]Step
		for _, prefix := range orders {
			for _, lists := range sorted.Permutations(group, config.MaxLines-len(longer)) {
				longer = append(longer, slices.Concat(prefix, slices.Concat(lists...)))
			}
		}
		orders = longer
	}
	return orders
}

// validateReservedMemory returns the faults of reservedMemory: unsupported types, zero amounts and duplicates. The
// result has a group for each faulty entry of list, and the group has a list of faults for each type of memory. The
// faults are grouped so because the kubelet checks the types of one entry in random order.
func validateReservedMemory(list []MemoryReservation) (groups []faultGroup) {
	type place struct {
		node     int32
		resource string
	}
	seen := map[place]bool{}
	for i, entry := range list {
		var ofEntry faultGroup
		for name, limit := range sorted.All(entry.Limits) {
			var ofType []Step
			addFault := func(format string, args ...any) {
				text := fmt.Sprintf(format, args...)
				ofType = append(ofType, Step{Path: fmt.Sprintf("reservedMemory[%d].limits.%s", i, name), File: limit,
					Error: "invalid configuration: " + text, Reason: text})
			}
			if name != resourceMemory && !strings.HasPrefix(name, hugepagesPrefix) {
				addFault("the limit type %q for NUMA node %d is not supported, only [memory hugepages-<HugePageSize>] is accepted",
					name, entry.NUMANode)
			}
			if q, err := quantity.Parse(limit); err == nil && q.Sign() == 0 {
				addFault("reserved memory may not be zero for NUMA node %d and resource %q", entry.NUMANode, name)
			}
			if seen[place{entry.NUMANode, name}] {
				addFault("the reserved memory has a duplicate value for NUMA node %d and resource %q", entry.NUMANode, name)
			}
			seen[place{entry.NUMANode, name}] = true
			if ofType != nil {
				ofEntry = append(ofEntry, ofType)
			}
		}
		if ofEntry != nil {
			groups = append(groups, ofEntry)
		}
	}
	return groups
}
