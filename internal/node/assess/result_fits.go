package assess

import (
	"reflect"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// Fits simulates the admission of a new pod on the node. The verdict is unknown if the simulated releases disagree.
//
// podArgument is used only in advice. If ckpt suggests running ckpt explain --fits on the node itself, it is printed as
// the value of that flag.
func (r *Result) Fits(spec *inventory.Spec, podArgument string) Fit {
	var fits []Fit
	var releases []string
	for _, a := range r.Answers {
		fits = append(fits, a.simulateNewPod(admission.NewPod(asCreated(spec, a.Release)), podArgument))
		releases = append(releases, a.Release)
	}
	result, agree := commonFit(fits)
	if !agree {
		result = unknownFit("the answer depends on the kubelet's release", stepsToNameRelease(r.AnyRelease))
	}
	result.Releases, result.Settings = releases, r.Options.Settings
	if HasCPUDriver(r.Snapshot) {
		result.Unchecked = append(result.Unchecked, "the CPUs that DRA driver "+dradriver.CPUDriver+" assigns through claims")
	}
	result.HasOneContainer = len(spec.Containers) == 1
	return result
}

// commonFit returns the last of the answers of several releases, provided that they all agree. If they differ only on
// an empty node, the verdict for an empty node is unknown.
func commonFit(fits []Fit) (common Fit, agree bool) {
	common = fits[len(fits)-1]
	for _, fit := range fits {
		if fit.Verdict != common.Verdict || fit.Assumes != common.Assumes || !reflect.DeepEqual(fit.Containers, common.Containers) {
			return Fit{}, false
		}
		if fit.OnEmptyNode.Verdict != common.OnEmptyNode.Verdict {
			common.OnEmptyNode = admission.Fit{Verdict: admission.Unknown}
		}
	}
	return common, true
}

// asCreated returns a pod's spec with the defaults that the API server would add on creation. The API server is at
// least as new as the kubelet's release, and from 1.37 on it fills in pod-level limits.
func asCreated(spec *inventory.Spec, release string) *inventory.Spec {
	if (kubelet.Span{From: "1.37"}).Has(release) {
		return spec.WithPodLevelLimits()
	}
	return spec
}
