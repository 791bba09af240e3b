package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// amendedStart returns the simulated start with what only the checks know, so that no form of output says that a kubelet
// starts if a check finds that it does not, or cannot tell. Such a cause can be a masked unit or an unusable cgroup.
func (ch checker) amendedStart(start startup.Result) startup.Result {
	if start.Error != "" { // the simulation has found a failure itself
		return start
	}
	whole := newChecker(ch.wholeNode())
	for _, p := range decisiveProblems(whole.problems()) {
		if !p.Stops {
			continue
		}
		step := startup.Step{Stage: startup.StageConfig, Reached: true, Error: p.Finding.Message, Own: true, Path: p.Path}
		if isOneOf(p, finding.ReservedCgroup, finding.ReservationEmpty) {
			step.Stage = startup.StageNodeAllocatable
		}
		start.Starts, start.Undecided, start.Stage, start.Error = false, "", step.Stage, step.Error
		start.Steps = append(slices.Clip(start.Steps), step)
		return start
	}
	if g := whole.evidence().reservedCgroupGap(); g != nil && start.Starts {
		start.Starts, start.Undecided, start.Stage = false, g.Err.Error(), startup.StageNodeAllocatable
	}
	return start
}

// mayStartByChance reports whether the kubelet accepts the memory file in only some orders, and nothing else stops it.
func (ch checker) mayStartByChance() bool {
	if !ch.Start.MaySucceed() {
		return false
	}
	stopsInAnyOrder := func(p problem.Problem) bool { return p.Stops && p.File != startup.MemoryManagerState }
	return !slices.ContainsFunc(decisiveProblems(newChecker(ch.wholeNode()).problems()), stopsInAnyOrder)
}

// amendedStartWithoutSettings is like amendedStart, for a start that was simulated without the changes of --set.
func (ch checker) amendedStartWithoutSettings(start startup.Result) startup.Result {
	snap := *ch.Node
	snap.Source, snap.Config = snap.OwnSource, snap.Configured
	unchanged := &Scenario{Options: ch.Options, Node: &snap, Start: start, Find: ch.Find}
	unchanged.Settings = nil
	return newChecker(unchanged).amendedStart(start)
}
