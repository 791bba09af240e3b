package startup

import (
	"fmt"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// newCPUManager simulates NewManager in pkg/kubelet/cm/cpumanager: it records a failure for a bad policy, options
// or reservation. The state file is not read yet.
func (s *start) newCPUManager() {
	policy := s.config.CPUManagerPolicy
	discoversTopology := discoversAlways.Has(s.release) || policy == config.CPUPolicyStatic
	if discoversTopology && s.topology.Err != "" {
		s.fail(StageCPUNew, Step{Cause: finding.NoCPUs, Error: s.topology.Err, Path: "numCores", Machine: fmt.Sprint(s.input.Machine.CPUs)})
	}
	switch policy {
	case config.CPUPolicyNone:
		if given := s.config.CPUManagerPolicyOptions; len(given) > 0 {
			s.fail(StageCPUNew, Step{Path: "cpuManagerPolicyOptions",
				Error: "new none policy error: " + message.OptionsWithoutPolicy.With(given)})
		}
	case config.CPUPolicyStatic:
		s.checkSystemZ(StageCPUNew, "cpuManagerPolicy", policy)
		s.newStaticPolicy()
	default:
		s.fail(StageCPUNew, Step{Path: "cpuManagerPolicy", File: policy, Error: message.UnknownPolicy.With(message.Verbatim(policy))})
	}
}

const staticPolicyPrefix = "new static policy error: "

// newStaticPolicy simulates the kubelet's NewStaticPolicy: it checks and stores the policy options, then reserves
// CPUs. Failures are recorded as steps. No CPUs are reserved if the options, the reservation or the topology are
// invalid or unknown.
func (s *start) newStaticPolicy() {
	amount, isReserved := s.reservation[resourceCPU]
	if s.cpuReservationKnown && !isReserved {
		s.fail(StageCPUNew, Step{Path: "systemReserved.cpu", Error: message.NoCPUReserved.With()})
	}
	options, faults := s.readCPUOptions()
	for i := range faults { // the kubelet wraps these errors; reason keeps the bare text
		faults[i].Reason = faults[i].Error
		faults[i].Error = staticPolicyPrefix + faults[i].Error
	}
	s.fail(StageCPUNew, faults...)
	s.options = options
	if options[cpualloc.OptionBySocket] {
		s.checkAlignBySocket()
	}

	mustChooseCPUs := len(s.reservedCPUs) == 0 // reservedSystemCPUs does not name them
	missingTopology := s.input.Gaps.Find(gap.Cores)
	switch {
	case mustChooseCPUs && s.input.Gaps.Has(gap.Machine): // the machine's real CPUs are unknown, so none can be chosen
		s.markNotReached(StageCPUNew)
	case missingTopology != nil:
		s.stopAtGap(StageCPUNew, missingTopology)
	case len(faults) > 0 || !s.cpuReservationKnown: // the options or the reservation are invalid
		s.markNotReached(StageCPUNew)
	case s.topology.Err != "" || !isReserved: // each of these has already been recorded as a failure
	default:
		s.reserveCPUs(amount)
	}
}

// checkAlignBySocket checks that the option align-by-socket can be used. It fails the start if the topology manager's
// policy is single-numa-node, or if the machine has more sockets than NUMA nodes.
func (s *start) checkAlignBySocket() {
	// t.Err is set if the kubelet refuses the machine's topology, which newCPUManager has reported already.
	switch t := s.topology; {
	case s.config.TopologyManagerPolicy == topologySingleNode:
		s.fail(StageCPUNew, Step{Path: "topologyManagerPolicy", File: topologySingleNode,
			Error: staticPolicyPrefix + message.SocketsAndSingleNode.With()})
	case t.Err == "" && t.NumSockets > t.NumNodes:
		s.fail(StageCPUNew, Step{Path: "cpuManagerPolicyOptions." + cpualloc.OptionBySocket,
			Machine: fmt.Sprintf("%d sockets, %d NUMA nodes", t.NumSockets, t.NumNodes),
			Error:   staticPolicyPrefix + message.MoreSocketsThanNodes.With()})
	}
}

// reserveCPUs decides which CPUs the static policy reserves, and stores them in s.reservedCPUs. The kubelet uses the CPUs
// in reservedSystemCPUs if that is set, and otherwise chooses them. amount is the configured CPU reservation, and is
// rounded up to give their number.
//
// reserveCPUs fails the start if the machine has too few CPUs or the kubelet would panic. It leaves the start undecided if
// the choice cannot be simulated.
func (s *start) reserveCPUs(amount quantity.Quantity) {
	milli, ok := amount.Scaled(resource.Milli)
	if !ok {
		s.stopUndecided(StageCPUNew, fmt.Sprintf("a reservation of %s CPUs is too large for the kubelet to represent", amount))
		return
	}
	number := int(math.Ceil(float64(milli) / 1000))
	reserved := s.reservedCPUs
	var err error
	if len(reserved) == 0 {
		reserved, err = s.selectReservedCPUs(number)
	}
	switch {
	case err == cpualloc.ErrDivideByZero:
		s.fail(StageCPUNew, Step{Error: err.Error(), Path: "systemReserved.cpu"})
		return
	case err != nil:
		s.stopUndecided(StageCPUNew, err.Error())
		return
	case len(reserved) != number: // the machine has too few CPUs
		total := len(s.topology.CPUs)
		s.fail(StageCPUNew, Step{
			Path:     "systemReserved.cpu",
			File:     amount.String(),                   // the value in the configuration
			Machine:  fmt.Sprintf("%d CPUs", total),     // for the JSON output
			capacity: words.Count(total, "CPU", "CPUs"), // for the sentence of Step.Because, which needs the singular too
			Error:    staticPolicyPrefix + message.TooManyCPUsReserved.With(reserved, number),
		})
		return
	}
	s.reservedCPUs, s.reservedCPUsKnown = reserved, true
	if !s.ended { // report the CPUs only if no earlier fault has stopped the kubelet
		s.result.ReservedCPUs = reserved.String()
	}
}

// selectReservedCPUs chooses which CPUs the kubelet reserves if the configuration gives only their number. Releases
// that use the same algorithm share a cached result.
func (s *start) selectReservedCPUs(number int) (cpulist.List, error) {
	selector := s.topology.Selector(s.release, s.options)
	key := selectionKey{number: number, selector: selector}
	return s.selections.try(key, func() (cpulist.List, error) { return selector.SelectReserved(number) })
}

// selectionKey is all that the choice of reserved CPUs depends on.
type selectionKey struct {
	number   int
	selector cpualloc.Selector
}

// startCPUManager simulates the CPU manager loading and validating cpu_manager_state. It records failures as steps, and
// an accepted state in the result. If the reserved CPUs or the topology are unknown, it checks only that the file is
// consistent in itself.
func (s *start) startCPUManager() {
	policy := s.config.CPUManagerPolicy
	if policy != config.CPUPolicyNone && policy != config.CPUPolicyStatic { // an earlier stage has refused the policy
		s.markNotReached(StageCPUStart)
		return
	}
	empty := &kubelet.CPUState{PolicyName: policy, Entries: map[string]map[string]string{}}
	st, _ := s.restoreFile(StageCPUStart, CPUManagerState, policy, empty).(*kubelet.CPUState)
	if st == nil { // the kubelet refuses the file, or the answer is unknown
		return
	}
	if policy == config.CPUPolicyNone {
		s.result.CPU = st
		return
	}
	if !s.reservedCPUsKnown || s.topology.Err != "" {
		s.checkCPUConsistency(st)
		s.markNotReached(StageCPUStart)
		return
	}
	earlierSteps := len(s.result.Steps)
	checked := s.checkCPUState(st)
	refused := slices.ContainsFunc(s.result.Steps[earlierSteps:], func(step Step) bool { return !step.OK })
	if refused {
		return
	}
	s.result.AllocatableCPUs = s.topology.CPUs.Minus(s.reservedCPUs).String()
	s.result.CPU = checked
}

// checkCPUConsistency fails the start for faults that do not depend on the machine or the reservation: an empty default
// cpuset in a file that has assignments, or assignments that overlap the default cpuset. The machine's CPUs serve only
// as the expected value that a fault names.
func (s *start) checkCPUConsistency(st *kubelet.CPUState) {
	if len(cpulist.Of(st.DefaultCPUSet)) == 0 {
		s.checkEmptyDefaultCPUSet(st, s.topology.CPUs)
	}
	s.fail(StageCPUStart, overlapFaults(st)...)
}

// checkCPUState simulates the static policy's validateState: it records a failure for each conflict between st, the
// reserved CPUs and the machine.
//
// It returns the state with which the CPU manager would go on. Normally that is st, even if there are conflicts. If the
// default cpuset is empty, it is a copy with that cpuset filled in, or nil if the kubelet refuses to fill it in.
func (s *start) checkCPUState(st *kubelet.CPUState) *kubelet.CPUState {
	expected := s.topology.CPUs
	if !s.config.SharesReserved() {
		expected = expected.Minus(s.reservedCPUs)
	}
	defaults := cpulist.Of(st.DefaultCPUSet)
	if len(defaults) == 0 {
		if refused := s.checkEmptyDefaultCPUSet(st, expected); refused {
			return nil
		}
		filled := *st
		filled.DefaultCPUSet = expected.String()
		// The kubelet also writes the filled-in state to its file.
		s.result.CPUWritten = true
		return &filled
	}
	reservedInDefault := s.reservedCPUs.Intersect(defaults)
	refusal := ""
	switch {
	case s.options[cpualloc.OptionStrictReservation] && len(reservedInDefault) > 0: // no reserved CPU may be shared
		refusal = message.ReservedStillShared.With(reservedInDefault, defaults)
	case s.config.SharesReserved() && len(reservedInDefault) < len(s.reservedCPUs): // all reserved CPUs must be shared
		refusal = message.ReservedNotShared.With(s.reservedCPUs, defaults)
	}
	if refusal != "" {
		s.fail(StageCPUStart, Step{Cause: finding.ReservedCPUs, Path: "defaultCpuSet", File: st.DefaultCPUSet,
			Machine: s.reservedCPUs.String(), Error: refusal})
	}
	s.fail(StageCPUStart, overlapFaults(st)...)
	s.checkCPUTotal(st, expected)
	return st
}

// checkCPUTotal fails the start unless the default cpuset and the assignments in st add up to exactly the expected
// CPUs. Some vendors' kubelets treat reserved CPUs differently, and compare with all online CPUs instead.
func (s *start) checkCPUTotal(st *kubelet.CPUState, expected cpulist.List) {
	inFile := cpulist.Of(st.DefaultCPUSet)
	for _, containers := range st.Entries {
		for _, cpus := range containers {
			inFile = append(inFile, cpulist.Of(cpus)...)
		}
	}
	if s.gateOn(gatePodManagers) {
		for _, cpus := range st.PodEntries {
			inFile = append(inFile, cpulist.Of(cpus)...)
		}
	}
	switch s.config.Reserved { // how the vendor's kubelet treats reserved CPUs
	case config.ReservedUnchecked: // this kubelet accepts a file with or without the reserved CPUs
		expected = s.topology.CPUs
		inFile = append(inFile, s.reservedCPUs...)
	case config.ReservedCounted: // this kubelet always expects them in the file
		expected = s.topology.CPUs
	}
	total := cpulist.New(inFile)
	if total.String() == expected.String() {
		return
	}
	fault := Step{Cause: finding.CPUsChanged, Path: "defaultCpuSet", File: total.String(), Machine: expected.String(),
		Error: message.CPUsDiffer.With(expected, total)}
	listsReserved := len(total.Intersect(s.reservedCPUs)) > 0
	if listsReserved && s.config.Reserved == config.ReservedExcluded { // this kubelet refuses a file that lists them
		fault.Cause, fault.File, fault.Machine = finding.ReservedCPUs, st.DefaultCPUSet, s.reservedCPUs.String()
	}
	s.fail(StageCPUStart, fault)
}

// checkEmptyDefaultCPUSet reports whether the kubelet refuses st, a CPU state whose default cpuset is empty. The kubelet
// refuses such a state if it assigns CPUs to containers. Newer releases also refuse it if it has baselines, which the
// kubelet records for in-place resizes.
//
// A refusal fails the start. expected is the default cpuset that the file should have, and is shown in the fault.
func (s *start) checkEmptyDefaultCPUSet(st *kubelet.CPUState, expected cpulist.List) (refused bool) {
	knowsBaselines := checksBaselines.Has(s.release)
	hasAssignments := len(st.Entries) > 0
	hasBaselines := knowsBaselines && s.gateOn(gateCPUResize) && len(st.Baselines) > 0
	if !hasAssignments && !hasBaselines {
		return false
	}
	text := message.SharedPoolEmpty.With()
	switch { // only the releases that know baselines say in their error what they have found
	case !hasAssignments:
		text += " when baselines exist and assignments don't exist"
	case knowsBaselines:
		text += " when assignments exist"
	}
	s.fail(StageCPUStart, Step{Cause: finding.SharedEmpty, Path: "defaultCpuSet", File: st.DefaultCPUSet, Machine: expected.String(),
		Error: text})
	return true
}

// overlapFaults returns a fault for each container that has CPUs of the default cpuset.
func overlapFaults(st *kubelet.CPUState) (faults []Step) {
	defaults := cpulist.Of(st.DefaultCPUSet)
	for pod, containers := range sorted.All(st.Entries) {
		for name, cpus := range sorted.All(containers) {
			if set := cpulist.Of(cpus); len(set.Intersect(defaults)) > 0 {
				faults = append(faults, Step{Cause: finding.Overlap, Path: "entries." + pod + "." + name,
					File: cpus, Machine: st.DefaultCPUSet,
					Error: message.AssignmentOverlaps.With(pod, name, set, defaults)})
			}
		}
	}
	return faults
}
