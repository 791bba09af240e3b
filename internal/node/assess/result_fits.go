package assess

import (
	"reflect"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// Fit says whether the node's kubelet would admit a new pod.
type Fit struct {
	// Releases are the releases that the answer applies to.
	Releases []string `json:"releases"`
	// Settings are the user's --set changes. Assumes is the condition under which the answer applies with those changes,
	// such as that the node is drained first, or that all running pods stay. It is "" if there is no such condition.
	Settings []string `json:"plan,omitempty"`
	Assumes  string   `json:"assumes,omitempty"`
	// HasOneContainer is set if the pod has a single container, so that text need not name it.
	HasOneContainer bool `json:"-"`
	admission.Fit
}

// Outcome returns Good if the pod is admitted, Bad if it is rejected, and Unknown if ckpt cannot tell.
func (f Fit) Outcome() Outcome {
	return map[admission.Verdict]Outcome{admission.Admitted: Good, admission.Rejected: Bad, admission.Unknown: Unknown}[f.Verdict]
}

// Fits simulates the admission of a new pod on the node. The verdict is unknown if the simulated releases
// disagree.
func (r *Result) Fits(spec *inventory.Spec) (result Fit) {
	result.Settings = r.Options.Settings
	result.HasOneContainer = len(spec.Containers) == 1
	releasesDisagree := false
	for i, a := range r.Answers {
		fit, assumes := a.simulateNewPod(admission.NewPod(asCreated(spec, a.Release)))
		sameAsPrevious := fit.Verdict == result.Verdict && reflect.DeepEqual(fit.Containers, result.Containers) && assumes == result.Assumes
		if i > 0 && !sameAsPrevious {
			releasesDisagree = true
		}
		result.Fit, result.Assumes = fit, assumes
		result.Releases = append(result.Releases, a.Release)
	}
	if releasesDisagree {
		result.Fit, result.Assumes = unknownFit("the answer depends on the release, so name one with --kubelet"), ""
	}
	return result
}

// asCreated returns a pod's spec with the defaults that the API server would add on creation. The API server is at
// least as new as the kubelet's release, and from 1.37 on it fills in pod-level limits.
func asCreated(spec *inventory.Spec, release string) *inventory.Spec {
	if (kubelet.Span{From: "1.37"}).Has(release) {
		return spec.WithPodLevelLimits()
	}
	return spec
}
