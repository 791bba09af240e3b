package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// Fit says whether the node's kubelet would admit a new pod.
type Fit struct {
	// Releases are the releases that the answer applies to.
	Releases []string `json:"releases"`
	// Settings are the user's --set changes. Assumes is the condition under which the answer applies with those changes,
	// such as that the node is drained first, or that no running pod is stopped. It is "" if there is no such condition.
	Settings []string `json:"plan,omitempty"`
	Assumes  string   `json:"assumes,omitempty"`
	// HasOneContainer is set if the pod has a single container, so that text need not name it.
	HasOneContainer bool `json:"-"`
	// OnEmptyNode is the verdict if the node had no other pods. It is set only if the pod is rejected.
	OnEmptyNode admission.Fit `json:"-"`
	// WhyShared says why a pod that requests whole CPUs would get no exclusive CPUs under the static policy, or is "".
	WhyShared string `json:"-"`
	// Warning says that the pod would get a reserved CPU, or is "".
	Warning string `json:"warning,omitempty"`
	// Steps say how to get a definite answer. They are set only if the verdict is unknown.
	Steps FitSteps `json:"-"`
	admission.Fit
}

// Outcome returns Good if the pod is admitted, Bad if it is rejected, and Unknown if ckpt cannot tell.
func (f Fit) Outcome() Outcome {
	return map[admission.Verdict]Outcome{admission.Admitted: Good, admission.Rejected: Bad, admission.Unknown: Unknown}[f.Verdict]
}

// KnownToBeFree names what the pod would get for itself, such as "CPUs" and "memory", if the verdict is unknown only
// because of the requests of other pods. Otherwise it returns nil.
func (f Fit) KnownToBeFree() (resources []string) {
	if f.Doubt != admission.RequestsUnrecorded {
		return nil
	}
	if slices.ContainsFunc(f.Containers, func(c admission.Placement) bool { return c.CPUs != "" }) {
		resources = append(resources, "CPUs")
	}
	if slices.ContainsFunc(f.Containers, func(c admission.Placement) bool { return len(c.MemoryNodes) > 0 }) {
		resources = append(resources, "memory")
	}
	if slices.ContainsFunc(f.Containers, func(c admission.Placement) bool { return len(c.DeviceNodes) > 0 }) {
		resources = append(resources, "devices")
	}
	return resources
}

// simulateNewPod returns whether this release would admit a new pod, and what to do if that is unknown. podArgument is the
// value of --fits for suggested commands.
//
// The verdict is unknown if the kubelet does not start, a state file has a problem, or evidence is missing. A problem that
// only --set causes is an exception: the pod is then offered to the node as it would be after that problem is solved.
func (a *Answer) simulateNewPod(pod *admission.Pod, podArgument string) Fit {
	s := a.scenario
	advise := fitAdviser{commands{s}, a, podArgument}
	hasSettings := len(s.Settings) > 0
	hasBadFile := slices.ContainsFunc(a.Problems, func(p Problem) bool { return spoilsStateFile(p.Problem) })
	// If only the --set changes make the files unfit, assume that the operator adapts them with ckpt fix or a drain.
	if hasSettings && hasBadFile && hasGoodFilesWithoutSettings(s) {
		if prepared, preparation := a.prepareForSettings(); prepared != nil {
			fit := offerPod(prepared, pod, advise)
			fit.Assumes = preparation
			return fit
		}
	}
	switch {
	case a.Stops:
		return unknownFit("the kubelet "+NotStarting(a.ByChance), advise.onProblems())
	case hasBadFile:
		return unknownFit("the state files do not show what is free", advise.onProblems())
	case a.Gap != nil && a.Gap.Part != gap.Admission && a.Gap.Part != gap.Devices: // a doubt about the running pods does not block the simulation
		return unknownFit(a.Gap.Err.Error(), advise.onGap(a.Gap))
	}
	fit := offerPod(s, pod, advise)
	if hasSettings && len(a.Problems) > 0 {
		fit.Assumes = "the new settings stop no running pod. They may do so; to check, run ckpt verify with the same --set"
	}
	return fit
}

func unknownFit(why string, steps FitSteps) Fit {
	return Fit{Fit: admission.Fit{Verdict: admission.Unknown, Why: why}, Steps: steps}
}

// offerPod simulates the admission of a new pod once the kubelet has started. After a rejection, it tries again without
// the node's other pods, to see whether moving them away can help.
func offerPod(s *Scenario, pod *admission.Pod, advise fitAdviser) Fit {
	q := s.startInput()
	k := admission.New(&q, &s.Start)
	fit := Fit{Fit: k.Fit(pod)}
	fit.Warning = answerer{newChecker(s)}.reservedCPUWarning(fit.Containers)
	switch fit.Verdict {
	case admission.Rejected:
		fit.OnEmptyNode = k.FitOnEmptyNode(pod)
	case admission.Unknown:
		fit.Steps = advise.onDoubt(fit.Doubt)
	}
	return fit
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
