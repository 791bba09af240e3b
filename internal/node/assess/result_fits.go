package assess

import (
	"reflect"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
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
		fit := a.simulateNewPod(admission.NewPod(asCreated(spec, a.Release)), podArgument)
		fit.Steps.NoteOnName = NoteOnSubstituteName(r.Snapshot, fit.Steps.Next, fit.Steps.Then)
		fits = append(fits, fit)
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
	created := asCreated(spec, releases[len(releases)-1])
	// The kubelet counts memory and hugepages only when it starts. Memory gets no note, because every pod requests it.
	if result.Verdict == admission.Admitted && r.Snapshot.Kubelet.Running && admission.NewPod(created).NeedsHugePages() {
		result.Unchecked = append(result.Unchecked,
			"whether hugepages were added after the kubelet started; the kubelet counts such hugepages only after it restarts")
	}
	result.HasOneContainer = len(spec.Containers) == 1
	if len(result.Containers) > 0 && r.mainChecker().settings().StaticCPU() {
		result.WhyShared = whyNewPodIsShared(created)
	}
	return result
}

// whyNewPodIsShared returns the reason if a pod requests whole CPUs, but is not Guaranteed. Otherwise it returns "".
func whyNewPodIsShared(spec *inventory.Spec) string {
	pod := kubelet.PodResources{PodLevelResources: spec.Resources, ContainerResources: map[string]kubelet.Requirements{}}
	requestsWholeCPUs := false
	for _, c := range spec.Containers {
		pod.ContainerResources[c.Name] = c.Resources
		withoutLimits := kubelet.Requirements{Requests: c.Resources.Requests} // a wrong limit is one of the reasons
		requestsWholeCPUs = requestsWholeCPUs || holdings.WholeCPUs(withoutLimits, false /* needsLimit */) > 0
	}
	if !requestsWholeCPUs || holdings.IsGuaranteed(pod) {
		return ""
	}
	return "the pod would get no exclusive CPUs: it is not Guaranteed, because " + whyNotGuaranteed(pod)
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
