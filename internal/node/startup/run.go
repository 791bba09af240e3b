package startup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Start simulates the start of the kubelet for each selected release, and returns a result for each. If the machine or
// its memory is not known, it assumes one that fits the state files and the configuration.
//
// It returns an error for an unknown release or manager, and for a machine that is larger than Linux supports.
func Start(in Input) ([]Result, error) {
	switch {
	case in.Gaps.Has(gap.Machine):
		in.Machine = in.assumedMachine()
	case in.Gaps.Has(gap.Memory):
		in.Machine = in.withAssumedMemory()
	}
	if in.Cache != nil {
		in.Cache.Starts++
	}
	if err := in.validate(); err != nil {
		return nil, err
	}
	sh := newShared(&in)
	var results []Result
	for _, release := range Releases() {
		if in.selects(release) {
			results = append(results, newStart(sh, release).run())
		}
	}
	return results, nil
}

// validate returns an error for an unknown release or manager, or a machine that is larger than Linux supports.
func (in *Input) validate() error {
	known := Releases()
	for _, r := range in.Releases {
		if !slices.Contains(known, r) {
			return fmt.Errorf("ckpt cannot simulate the start of kubelet %q", r)
		}
	}
	if in.Only != "" && in.Only != kubelet.CPU && in.Only != kubelet.Memory {
		return fmt.Errorf("manager %q cannot be simulated alone; use \"cpu\" or \"memory\"", in.Only)
	}
	return checkMachineSize(&in.Machine)
}

// checkMachineSize returns an error for a machine with more NUMA nodes or CPUs than Linux supports. It also returns an
// error if the lists of hugepage sizes of all NUMA nodes together have more than maxPageSizes entries.
func checkMachineSize(m *machine.Machine) error {
	if n := len(m.Nodes); n > machine.MaxNodes {
		return fmt.Errorf("the machine has %d NUMA nodes, but Linux supports at most %d", n, machine.MaxNodes)
	}
	cpus, pages := 0, 0
	for _, n := range m.Nodes {
		pages += len(n.Hugepages)
		for _, c := range n.Cores {
			cpus += max(1, len(c.Threads))
		}
	}
	cpus = max(cpus, m.CPUs, m.Sockets) // every core and every socket implies at least one CPU
	if cpus > machine.MaxCPUs {
		return fmt.Errorf("the machine has %d CPUs, but Linux supports at most %d", cpus, machine.MaxCPUs)
	}
	if pages > maxPageSizes {
		return fmt.Errorf("the machine's NUMA nodes list %d hugepage sizes in total, but the limit is %d", pages, maxPageSizes)
	}
	return nil
}

// maxPageSizes bounds the number of hugepage sizes, summed over all NUMA nodes. The kernel supports fewer than ten
// sizes on any architecture.
const maxPageSizes = 16 * machine.MaxNodes

// shared is the input, and the results that the starts of several releases reuse.
type shared struct {
	input       *Input
	topology    *cpualloc.Topology
	capacity    amounts                       // what the machine has of each resource that can be reserved
	judgedFiles memo[string, kubelet.Verdict] // by file name, policy and feature gates
	replays     memo[replayKey, *memoryReplay]
	selections  memo[selectionKey, cpulist.List] // the CPUs that the kubelet chooses to reserve
}

// newShared computes the data that the simulated starts of all releases have in common.
func newShared(in *Input) *shared {
	return &shared{input: in, topology: in.topology(), capacity: capacityOf(&in.Machine)}
}

// start is the simulated start of one release, while it runs.
type start struct {
	*shared
	release string
	config  config.Effective
	result  Result

	// possibleEnds are the errors with which the kubelet may have exited so far, in order.
	possibleEnds []Step
	// ended is set once the kubelet has certainly exited, or the start has become undecided. Later checks still record
	// steps, but add nothing to possibleEnds.
	ended bool

	// reservation is the sum of kubeReserved, systemReserved and the hard eviction threshold for memory. Zero amounts are
	// left out. Its amount of CPU or memory can be trusted only if the respective flag below is set. That flag is false
	// if a setting that adds to the amount is invalid or cannot be evaluated.
	reservation            amounts
	cpuReservationKnown    bool
	memoryReservationKnown bool

	// reservedCPUs are at first the CPUs that reservedSystemCPUs names, if any. Once the static policy has confirmed
	// them or chosen its own, reservedCPUsKnown is set.
	reservedCPUs      cpulist.List
	reservedCPUsKnown bool

	options        cpuOptions                // nil if the CPU policy is not static, or the kubelet refuses its options
	reservedByNode map[int]map[string]uint64 // reservedMemory in bytes, by NUMA node and type; nil if not known
}

// newStart prepares the simulated start of one release. sh is the input, with the data that all releases have in
// common.
func newStart(sh *shared, release string) *start {
	return &start{shared: sh, release: release, config: sh.input.SettingsIn(release), result: Result{Release: release, Steps: []Step{}}}
}

// run simulates all stages of the start in the kubelet's order, and returns the result. It goes on after a
// failure, to find later faults too.
func (s *start) run() Result {
	if why := s.input.FilesOnlyGap(); why != nil {
		return s.runFilesOnly(why)
	}
	withCPU := s.input.Only != kubelet.Memory
	withMemory := s.input.Only != kubelet.CPU && s.gateOn(GateMemoryManager)
	wholeKubelet := s.input.Only == ""
	s.checkConfig()
	// check simulates a stage. If the stage needs information that is missing, it checks only the stage's state files.
	check := func(stage string, simulate func()) {
		lacksCapacity := stage == StageNodeAllocatable && s.input.Gaps.Has(gap.Machine)
		if s.config.Unreadable || lacksCapacity {
			s.checkStageWithoutConfig(stage)
		} else {
			simulate()
			s.markPassed(stage)
		}
	}

	check(StageValidation, s.checkValidation)
	check(StageReservation, s.checkReservation)
	check(StageTopology, s.checkTopologyManager)
	if wholeKubelet && s.gateOn(GateDRA) {
		check(StageDRA, func() { s.checkFiles(StageDRA) })
	}
	if withCPU {
		check(StageCPUNew, s.newCPUManager)
	}
	if withMemory {
		check(StageMemoryNew, s.newMemoryManager)
	}
	if wholeKubelet && s.gateOn(GateInPlaceResize) {
		check(StageAllocated, func() { s.checkFiles(StageAllocated) })
	}
	if withCPU {
		check(StageCPUStart, s.startCPUManager)
	}
	if withMemory {
		check(StageMemoryStart, s.startMemoryManager)
	}
	if wholeKubelet {
		check(StageNodeAllocatable, s.checkNodeAllocatable)
		check(StageDevices, s.checkDevices)
	}
	successStage := StageStarted
	if s.input.Only == kubelet.Memory && !withMemory { // a feature gate turns off the only manager that was asked about
		successStage = StageDisabled
	}
	return s.buildResult(successStage)
}

// addStep records a check without ending the start.
func (s *start) addStep(stage string, st Step) {
	st.Stage, st.Reached = stage, true
	s.result.Steps = append(s.result.Steps, st)
}

// markPassed records that a stage has passed. It does nothing if the stage has a step already, such as a fault or a
// warning.
func (s *start) markPassed(stage string) {
	for _, st := range s.result.Steps {
		if st.Stage == stage {
			return
		}
	}
	s.addStep(stage, Step{OK: true})
}

// markNotReached records that a stage, or the rest of it, is not checked.
func (s *start) markNotReached(stage string) {
	// The step's field Reached stays false, which marks it as skipped.
	s.result.Steps = append(s.result.Steps, Step{Stage: stage})
}

// stageSucceeded reports whether no step of a stage has failed or was skipped. A stage without any step counts as succeeded.
func (s *start) stageSucceeded(stage string) bool {
	for _, st := range s.result.Steps {
		if st.Stage == stage && !st.OK {
			return false
		}
	}
	return true
}

// fail records the faults, and ends the start if there are any. The kubelet reports only one of them, at random.
func (s *start) fail(stage string, faults ...Step) {
	s.mayFail(stage, faults)
	// Once the start has ended, later faults are still recorded as steps, but no longer as errors that the kubelet may print.
	s.ended = s.ended || len(faults) > 0
}

// MaxFaults bounds the faults of the configuration that one check records. The advice for each takes another simulated start.
const MaxFaults = 20

// mayFail records faults without ending the start. The kubelet may report any one of them, or none.
//
// A fault without a cause is blamed on the configuration. Such a fault is recorded only if it is among the first
// MaxFaults, because the advice for each is expensive.
func (s *start) mayFail(stage string, faults []Step) {
	for i, st := range faults {
		st.OK, st.Stage = false, stage
		if st.Cause == (finding.Row{}) {
			if i >= MaxFaults {
				continue
			}
			st.Cause = finding.ConfigRefused
			if st.Machine != "" { // the value conflicts with this machine, and may be fine on another
				st.Cause = finding.ConfigUnfit
			}
		}
		st.Prefix = cmp.Or(st.Prefix, logPrefix(s.release, st))
		s.addStep(stage, st)
		s.addPossibleEnd(st)
	}
}

// failTogether ends the start with several faults that the kubelet prints in a single log line. Each fault is recorded
// as a step. The kubelet may print the faults in varying order, so lines has each text that the log line can have.
func (s *start) failTogether(stage string, faults []Step, lines []string) {
	for _, line := range lines {
		s.addPossibleEnd(Step{Stage: stage, Error: line, Prefix: faults[0].Prefix})
	}
	s.ended = true // keeps fail from adding each fault as a separate end
	s.fail(stage, faults...)
}

// addPossibleEnd adds an error to those with which the kubelet may exit. It does nothing if the error is already
// listed, or if an earlier fault has certainly ended the start.
func (s *start) addPossibleEnd(end Step) {
	if !s.ended && !slices.ContainsFunc(s.possibleEnds, func(e Step) bool { return e.Error == end.Error }) {
		s.possibleEnds = append(s.possibleEnds, end)
	}
}

// stopUndecided ends the start without an outcome, for the reason in text.
func (s *start) stopUndecided(stage, text string) {
	if !s.ended {
		s.result.Undecided = text
		s.result.Stage = stage
		s.ended = true
	}
	s.addStep(stage, Step{Warning: text})
}

// buildResult derives from the recorded steps whether the kubelet starts, fails, is undecided or depends on chance.
// successStage is the stage to report if the kubelet starts.
func (s *start) buildResult(successStage string) Result {
	r := &s.result
	r.Gates = s.nonDefaultGates()
	r.Gap = cmp.Or(r.Gap, s.machineGap()) // the first piece of missing information, if any
	switch {
	case len(s.possibleEnds) > 0: // the errors with which the kubelet may exit
		// A start ends either in a fault, or at a step that is undecided. Only a fault makes the failure certain. Otherwise
		// the errors depend on the order in which the kubelet checks the pods, and it may also start.
		endedInFault := s.ended && r.Undecided == ""
		r.Undecided = "" // a known error is reported even if a later step is undecided
		r.setFailure(s.possibleEnds, endedInFault)
	case r.Undecided != "": // the step that was undecided has set the stage
	case r.Gap != nil: // no check has failed, but that proves nothing while information is missing
		r.Stage = successStage
		r.Undecided = r.Gap.Err.Error()
	default:
		r.Stage = successStage
		r.Starts = true
	}
	return *r
}

// setFailure describes a start that fails or may fail. ends are the errors with which the kubelet may exit, and the first
// is the one to report. If certain is false, the kubelet may also start successfully.
func (r *Result) setFailure(ends []Step, certain bool) {
	first := ends[0]
	r.Error, r.Prefix, r.Stage = first.Error, first.Prefix, first.Stage
	r.Panics = strings.HasPrefix(r.Prefix+r.Error, "panic: ")
	r.Random = len(ends) > 1 || !certain
	if !r.Random {
		return
	}
	for _, end := range ends {
		r.Possible = append(r.Possible, end.Error)
	}
	if !certain {
		r.Possible = append(r.Possible, "") // the empty text stands for a successful start
	}
}
