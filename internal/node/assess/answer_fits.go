package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// simulateNewPod returns whether this release would admit a new pod. assumes is a clause that says what the verdict
// takes for granted, or "". The verdict is unknown if the kubelet does not start, a state file has a problem, or
// evidence is missing.
func (a *Answer) simulateNewPod(pod *admission.Pod) (fit admission.Fit, assumes string) {
	s := a.scenario
	hasSettings := len(s.Settings) > 0
	hasBadFile := slices.ContainsFunc(a.Problems, func(p Problem) bool { return spoilsStateFile(p.Problem) })
	// If only the --set changes make the files unfit, assume that the operator adapts them with ckpt fix or a drain.
	if hasSettings && hasBadFile && hasGoodFilesWithoutSettings(s) {
		if prepared, preparation := a.prepareForSettings(); prepared != nil {
			return offerPod(prepared, pod), preparation
		}
	}
	verify := "ckpt verify"
	if hasSettings {
		verify += " with the same --set"
	}
	switch {
	case a.Stops:
		return unknownFit("the kubelet will not start; " + verify + " says why"), ""
	case hasBadFile:
		return unknownFit("the state files do not show what is free; " + verify + " says why"), ""
	case a.Gap != nil && a.Gap.Part != gap.Admission: // a doubt about admitting the running pods does not block the simulation
		return unknownFit(a.Gap.Err.Error()), ""
	case hasSettings && len(a.Problems) > 0:
		assumes = "all running pods stay, although the change may affect some of them; " + verify + " names those pods"
	}
	return offerPod(s, pod), assumes
}

func unknownFit(why string) admission.Fit { return admission.Fit{Verdict: admission.Unknown, Why: why} }

// offerPod simulates the admission of a new pod once the kubelet has started.
func offerPod(s *Scenario, pod *admission.Pod) admission.Fit {
	q := s.startInput()
	return admission.New(&q, &s.Start).Fit(pod, s.Node.DeviceNodes)
}

// spoilsStateFile reports whether a problem means that a state file cannot be trusted to show what is free. Every
// problem of a file does, except a pod's rejection or move at admission.
func spoilsStateFile(p problem.Problem) bool { return p.File != "" && !isReadmission(p) }

// hasGoodFilesWithoutSettings reports whether the kubelet would start, and find no fault with its state files, without
// the --set changes.
func hasGoodFilesWithoutSettings(s *Scenario) bool {
	snap := *s.Node
	snap.Config = snap.Configured // the node's own configuration
	unchanged := s.derived(&snap)
	unchanged.Settings = nil
	if unchanged.simulateStart() == nil || !unchanged.Start.Starts {
		return false
	}
	problems := decisiveProblems(newChecker(unchanged).problems())
	return !slices.ContainsFunc(problems, spoilsStateFile)
}

// prepareForSettings returns the scenario after the state files have been made to fit the --set changes, and a clause
// that says how this was done. It assumes a run of ckpt fix if no pod loses anything by that, no policy changes, and no
// evidence is missing. Otherwise it assumes a drain. The scenario is nil if the kubelet would still not start.
func (a *Answer) prepareForSettings() (prepared *Scenario, assumption string) {
	s := a.scenario
	// After a change of policy, the fixed files do not show which CPUs and memory the running pods would get.
	changesPolicy := a.hasFound(finding.PolicyChanged)
	plan := s.fixPlan()
	fixesWithoutLoss := plan != nil && len(plan.Changes) > 0 && plan.After.Starts && !plan.Lossy()
	if fixesWithoutLoss && !changesPolicy && a.Gap == nil {
		return s.afterFix(plan), "ckpt fix has adapted the state files to the change"
	}
	if drained := withoutPods(s); drained != nil && drained.Start.Starts {
		return drained, "the node is drained for the change, and has no other pods"
	}
	return nil, ""
}

// withoutPods returns the scenario once every pod has left, even those that a drain leaves running, and ckpt fix has
// adapted the files. It returns nil if the start cannot be simulated.
func withoutPods(s *Scenario) *Scenario {
	everyPod := func(string) bool { return true }
	evictAll := Action{Kind: Drain, effect: func(n *node.Snapshot) { evictor{s}.removePods(n, everyPod) }}
	empty := afterActions(s, []Action{evictAll})
	if empty == nil {
		return nil
	}
	return empty.afterFix(empty.fixPlan())
}
