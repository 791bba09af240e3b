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

// Start says how kubelets would start. It fails for a machine beyond what
// Linux can be built for, and for a release that is not known.
func Start(q Input) ([]Result, error) {
	switch {
	case q.Gaps.Has(gap.Machine):
		q.Machine = q.assumedMachine()
	case q.Gaps.Has(gap.Memory):
		q.Machine = q.assumedMemory()
	}
	if q.Cache != nil {
		q.Cache.Starts++
	}
	if err := q.check(); err != nil {
		return nil, err
	}
	sh := shared{q: &q, topology: cpualloc.NewTopology(&q.Machine), restored: map[string]restored{}, booked: map[bookedKey]*booked{},
		distributed: map[distributedKey]distributedCPUs{}}
	var answers []Result
	for _, r := range kubelet.Releases() {
		if !(kubelet.Span{From: oldest}).Has(r.Name) || len(q.Releases) > 0 && !slices.Contains(q.Releases, r.Name) {
			continue
		}
		s := newStart(&sh, r.Name)
		answers = append(answers, s.run())
	}
	return answers, nil
}

func (q *Input) check() error {
	for _, r := range q.Releases {
		if known := (kubelet.Release{Name: r}); !slices.ContainsFunc(kubelet.Releases(), func(k kubelet.Release) bool {
			return k.Name == known.Name && (kubelet.Span{From: oldest}).Has(r)
		}) {
			return fmt.Errorf("how kubelet %q starts is not known", r)
		}
	}
	if q.Only != "" && q.Only != kubelet.CPU && q.Only != kubelet.Memory {
		return fmt.Errorf("there is no manager %q that starts alone, only \"cpu\" and \"memory\"", q.Only)
	}
	if n := len(q.Machine.Nodes); n > machine.MaxNodes {
		return fmt.Errorf("the machine has %d NUMA nodes, more than the %d that Linux can have", n, machine.MaxNodes)
	}
	cpus, pages := 0, 0
	for _, n := range q.Machine.Nodes {
		pages += len(n.Hugepages)
		for _, c := range n.Cores {
			cpus += max(1, len(c.Threads))
		}
	}
	if cpus = max(cpus, q.Machine.CPUs, q.Machine.Sockets); cpus > machine.MaxCPUs {
		return fmt.Errorf("the machine has %d CPUs, more than the %d that Linux can have", cpus, machine.MaxCPUs)
	}
	if pages > maxPageSizes {
		return fmt.Errorf("the machine lists %d sizes of hugepages over all nodes, more than %d", pages, maxPageSizes)
	}
	return nil
}

// maxPageSizes is for all nodes together. The kernel knows less than ten on
// any architecture.
const maxPageSizes = 16 * machine.MaxNodes

// shared is what the releases have in common.
type shared struct {
	q        *Input
	topology *cpualloc.Topology
	restored map[string]restored
	booked   map[bookedKey]*booked

	distributed map[distributedKey]distributedCPUs
}

// start is one kubelet on its way.
type start struct {
	*shared
	release string
	config  config.Effective
	answer  Result

	// ends are those met so far, in order; no more are added once the start has
	// certainly ended.
	ends  []Step
	ended bool

	resources      resources // as far as they are known
	cpuKnown       bool
	memoryKnown    bool
	reservedKnown  bool
	reserved       cpulist.List
	options        cpuOptions
	systemReserved map[int]map[string]uint64 // nil if not known
}

func (s *start) run() Result {
	if why := s.q.FilesOnly(); why != nil {
		return s.runFilesOnly(why)
	}
	cpu := s.q.Only != kubelet.Memory
	memory := s.q.Only != kubelet.CPU
	all := s.q.Only == ""
	s.checkConfig()
	// Of a configuration that cannot be read, nothing follows: the defaults would
	// blame the files. Nor does an assumed machine have a capacity.
	check := func(stage string, make func()) {
		if s.config.Unreadable || stage == StageNodeAllocatable && s.q.Gaps.Has(gap.Machine) {
			s.checkStageAlone(stage)
		} else {
			make()
		}
	}
	check(StageValidation, s.checkValidation)
	check(StageReservation, s.checkReservation)
	check(StageTopology, s.checkTopologyManager)
	if all && s.on(GateDRA) {
		check(StageDRA, func() { s.checkFile(StageDRA, DRAManagerState) })
	}
	if cpu {
		check(StageCPUNew, s.newCPUManager)
	}
	disabled := memory && !s.on(GateMemoryManager)
	if memory && !disabled {
		check(StageMemoryNew, s.newMemoryManager)
	}
	if all && s.on(gateInPlaceResize) {
		check(StageAllocated, s.checkAllocated)
	}
	if cpu {
		check(StageCPUStart, s.startCPUManager)
	}
	if memory && !disabled {
		check(StageMemoryStart, s.startMemoryManager)
	}
	if all {
		check(StageNodeAllocatable, s.checkNodeAllocatable)
		check(StageDevices, s.checkDevices)
	}
	last := StageStarted
	if disabled && !all {
		last = StageDisabled
	}
	return s.finish(last)
}

// step notes a check that stops nothing.
func (s *start) step(stage string, st Step) {
	st.Stage, st.Reached = stage, true
	s.answer.Steps = append(s.answer.Steps, st)
}

// passed records success for a stage with no other step.
func (s *start) passed(stage string) {
	for _, st := range s.answer.Steps {
		if st.Stage == stage {
			return
		}
	}
	s.step(stage, Step{OK: true})
}

// notReached notes that a stage, or what is left of it, is not judged.
func (s *start) notReached(stage string) {
	s.answer.Steps = append(s.answer.Steps, Step{Stage: stage})
}

// came reports whether a stage was judged and found good.
func (s *start) came(stage string) bool {
	return !slices.ContainsFunc(s.answer.Steps, func(st Step) bool { return st.Stage == stage && !st.OK })
}

// fail notes a fault that ends the start.
func (s *start) fail(stage string, st Step) { s.failOneOf(stage, []Step{st}, false) }

// failOneOf notes faults of which any may be the first, or, if mayPass, none. One without
// a cause is a fault of the configuration.
func (s *start) failOneOf(stage string, faults []Step, mayPass bool) {
	for _, st := range faults {
		st.OK, st.Stage = false, stage
		if st.cause == (finding.Row{}) {
			if st.cause = finding.ConfigRefused; st.Machine != "" {
				st.cause = finding.ConfigUnfit
			}
		}
		st.Prefix = cmp.Or(st.Prefix, logPrefix(s.release, st))
		s.step(stage, st)
		s.meet(st)
	}
	s.ended = s.ended || !mayPass && len(faults) > 0
}

// meet notes an end, once.
func (s *start) meet(end Step) {
	if !s.ended && !slices.ContainsFunc(s.ends, func(e Step) bool { return e.Error == end.Error }) {
		s.ends = append(s.ends, end)
	}
}

// undecided ends the start with a question that has no answer here.
func (s *start) undecided(stage, text string) {
	if !s.ended {
		s.answer.Undecided = text
		s.answer.Stage = stage
		s.ended = true
	}
	s.step(stage, Step{Warning: text})
}

// show puts a value into the answer, if the kubelet comes so far.
func (s *start) show(field *string, value string) {
	if !s.ended {
		*field = value
	}
}

func (s *start) finish(last string) Result {
	a := &s.answer
	a.Gates, a.Gap = s.askedGates(), cmp.Or(a.Gap, s.machineGap())
	if a.Undecided != "" && len(s.ends) > 0 {
		a.Undecided, a.Stage = "", "" // an earlier end is known to be possible
	} else if a.Undecided != "" {
		return *a
	}
	a.Starts = len(s.ends) == 0
	a.Stage = last
	if a.Starts && a.Gap != nil {
		a.Starts, a.Undecided = false, a.Gap.Err.Error()
		return *a
	}
	if !a.Starts {
		first := s.ends[0]
		a.Error, a.Prefix, a.Stage = first.Error, first.Prefix, first.Stage
		a.Panics = strings.HasPrefix(a.Prefix+a.Error, "panic: ")
	}
	if !s.ended && len(s.ends) > 0 {
		s.ends = append(s.ends, Step{}) // or it succeeds
	}
	if a.Random = len(s.ends) > 1; a.Random {
		for _, end := range s.ends {
			a.Possible = append(a.Possible, end.Error)
		}
	}
	return *a
}
