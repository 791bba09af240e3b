package assess

import (
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// Fit says whether the node's kubelet would admit a new pod.
type Fit struct {
	// Releases are those that the answer holds for.
	Releases []string `json:"releases"`
	admission.Fit
}

// Outcome is good if the pod is admitted.
func (f Fit) Outcome() Outcome {
	return map[admission.Verdict]Outcome{admission.Admitted: Good, admission.Rejected: Bad, admission.Unknown: Unknown}[f.Verdict]
}

// Fits simulates the admission of a new pod on the node. The verdict is unknown if the simulated releases
// disagree.
func (r *Result) Fits(pod *admission.Pod, located admission.DeviceNodes) (f Fit) {
	agree := true
	for i, a := range r.Answers {
		one := a.simulateNewPod(pod, located)
		sameAsLast := one.Verdict == f.Verdict && reflect.DeepEqual(one.Containers, f.Containers)
		agree = agree && (i == 0 || sameAsLast)
		f.Fit = one
		f.Releases = append(f.Releases, a.Release)
	}
	if !agree {
		f.Fit = admission.Fit{Verdict: admission.Unknown, Why: "that depends on the release; name one with --kubelet"}
	}
	return f
}

// simulateNewPod returns whether this release would admit a new pod. The verdict is unknown if the kubelet does
// not start, a state file has a problem, or evidence is missing.
func (a *Answer) simulateNewPod(pod *admission.Pod, located admission.DeviceNodes) admission.Fit {
	why := ""
	switch {
	case a.Stops:
		why = "it will not start; ckpt verify says why"
	case slices.ContainsFunc(a.Problems, func(p Problem) bool { return p.File != "" && !isReadmission(p.Problem) }):
		why = "the state files do not show what is free; ckpt verify says why"
	case a.Gap != nil && a.Gap.Part != gap.Admission:
		why = a.Gap.Err.Error()
	default:
		q := a.scenario.startInput()
		return admission.New(&q, &a.scenario.Start).Fit(pod, located)
	}
	return admission.Fit{Verdict: admission.Unknown, Why: why}
}
