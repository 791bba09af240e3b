package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// missingManifestsCheck is for static pods that run although staticPodPath is not set or does not exist. A single
// missing manifest gets only a note, because removing its manifest is the usual way to stop a static pod.
type missingManifestsCheck struct{ baseCheck }

// find returns a problem if the directory of static pod manifests is missing, so that the kubelet will stop static
// pods. The problem's Was is the configured staticPodPath.
func (ch missingManifestsCheck) find() []problem.Problem {
	if ch.Node.Specs.ManifestDir != inventory.DirMissing || ch.Node.Only != "" {
		return nil
	}
	pods := podsLackingManifest(ch.pods())
	if pods == nil {
		return nil
	}
	return []problem.Problem{{Was: ch.Node.Source.StaticPodPath(), Pods: pods,
		Finding: finding.ManifestsMissing.At("staticPodPath", strings.Join(podNames(ch.Node, pods), ", "))}}
}

// describe names the static pods that the kubelet will stop. p.Was is the configured staticPodPath.
func (ch missingManifestsCheck) describe(p problem.Problem) Problem {
	cause := "staticPodPath is not set"
	if p.Was != "" {
		cause = "staticPodPath " + p.Was + " does not exist"
	}
	return Problem{headline: "will stop " + podsPhrase(ch.Node, p.Pods), cause: cause}
}

// candidates returns the only solution for static pods without a directory of manifests: the operator sets staticPodPath.
func (ch missingManifestsCheck) candidates(problem.Problem) []candidate {
	set := Action{Kind: Manual, Text: "set staticPodPath to the directory with their manifests"}
	return []candidate{changing(ch.edit.choosing(set, "staticPodPath"))}
}

// invalidManifestCheck is for a running static pod whose manifest the kubelet refuses. Nobody stops a pod in that way on purpose.
type invalidManifestCheck struct{ baseCheck }

// find returns a problem for each such pod. The problem's Arg is the path of the manifest, and its Is says what is wrong.
func (ch invalidManifestCheck) find() (all []problem.Problem) {
	if ch.Node.Only != "" {
		return nil
	}
	for _, m := range ch.Node.Specs.InvalidManifests {
		if !m.IsRefusedBy(ch.Start.Release) {
			continue
		}
		all = append(all, problem.Problem{Arg: m.File, Is: m.Why, Pods: []startup.Holder{{Pod: m.Pod}},
			Finding: finding.ManifestInvalid.At(m.File, podName(ch.Node, m.Pod), m.Why)})
	}
	return all
}

func (ch invalidManifestCheck) describe(p problem.Problem) Problem {
	return Problem{headline: "will stop " + podsPhrase(ch.Node, p.Pods), cause: "the manifest " + p.Arg + " is invalid: " + p.Is}
}

func (ch invalidManifestCheck) candidates(p problem.Problem) []candidate {
	return []candidate{changing(Action{Kind: Manual, Text: "correct " + p.Arg})}
}

// podsWithDeletedManifest returns the static pods that the kubelet stops, apart from those whose manifest is invalid.
func (ch checker) podsWithDeletedManifest() []startup.Holder {
	return filter(podsLackingManifest(ch.pods()), func(h startup.Holder) bool {
		return !slices.ContainsFunc(ch.Node.Specs.InvalidManifests, func(m inventory.InvalidManifest) bool { return m.Pod == h.Pod })
	})
}

func podsLackingManifest(inv *inventory.Inventory) (pods []startup.Holder) {
	for _, p := range inv.Pods {
		if p.LacksManifest {
			pods = append(pods, startup.Holder{Pod: p.UID})
		}
	}
	return pods
}
