package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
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
	for _, m := range ch.refusedManifests() {
		if m.Pod == "" {
			continue
		}
		p := problem.Problem{Arg: m.File, Is: ch.whyRefused(m), Pods: []startup.Holder{{Pod: m.Pod}}}
		p.Finding = finding.ManifestInvalid.At(m.File, podName(ch.Node, m.Pod), p.Is)
		if m.References != nil {
			p.Cause = refersToAPI
		}
		all = append(all, p)
	}
	return all
}

// refersToAPI is the Cause if a manifest is invalid only because it refers to API objects.
const refersToAPI problem.Cause = "api-reference"

func (ch invalidManifestCheck) describe(p problem.Problem) Problem {
	return Problem{headline: "will stop " + podsPhrase(ch.Node, p.Pods), cause: "the manifest " + p.Arg + " is invalid: " + p.Is}
}

func (ch invalidManifestCheck) candidates(p problem.Problem) []candidate {
	if p.Cause == refersToAPI {
		return []candidate{changing(ch.removeReferences(p.Arg))}
	}
	return []candidate{changing(Action{Kind: Manual, Text: "correct " + p.Arg})}
}

// removeReferences returns the step that frees a manifest from its references to API objects.
func (ch checker) removeReferences(file string) Action {
	text := "correct " + file + " so that it refers to no API object"
	if isOtherRelease(ch.Node, ch.Start.Release) {
		text = "before you install kubelet " + ch.Start.Release + ", " + text
	}
	return Action{Kind: Manual, Text: text, when: preparingManifests}
}

// stepsBeforeRemoving returns the steps that must precede the removal of a field. If the field is the gate that has let static
// pods refer to API objects, the steps correct those that do not run, as after a reboot. A running pod has a problem of its own.
func (ch checker) stepsBeforeRemoving(field string) (steps []Action) {
	if field != "featureGates."+inventory.GateAPIReferences {
		return nil
	}
	for _, m := range ch.refusedManifests() {
		if m.Pod == "" && m.References != nil && !m.Outlived {
			steps = append(steps, ch.removeReferences(m.File))
		}
	}
	return steps
}

// refusedManifests returns the manifests that this kubelet refuses, each once, and at most one for each running pod.
func (ch checker) refusedManifests() (refused []inventory.InvalidManifest) {
	for _, m := range ch.Node.Specs.InvalidManifests {
		// If this kubelet has started with the manifest and still runs its pod, it has accepted the manifest.
		isAccepted := m.Outlived && m.Pod != "" && !isOtherRelease(ch.Node, ch.Start.Release)
		isRepeat := hasManifestOf(refused, m.Pod)
		if m.Pod == "" {
			isRepeat = slices.ContainsFunc(refused, func(other inventory.InvalidManifest) bool { return other.File == m.File })
		}
		if !isAccepted && !isRepeat && m.IsRefusedBy(ch.settings()) {
			refused = append(refused, m)
		}
	}
	return refused
}

func (ch checker) whyRefused(m inventory.InvalidManifest) string {
	if m.References == nil {
		return m.Why
	}
	return "kubelet " + ch.Start.Release + " refuses static pods that refer to API objects, as in " + words.And(m.References...)
}

func hasManifestOf(manifests []inventory.InvalidManifest, uid string) bool {
	return slices.ContainsFunc(manifests, func(m inventory.InvalidManifest) bool { return m.Pod == uid })
}

// withoutRefused returns the pods without those whose manifest this kubelet refuses.
func (ch checker) withoutRefused(pods []startup.Holder) []startup.Holder {
	refused := ch.refusedManifests()
	return filter(pods, func(h startup.Holder) bool { return !hasManifestOf(refused, h.Pod) })
}

// podsWithDeletedManifest returns the static pods that the kubelet stops, apart from those whose manifest is invalid.
func (ch checker) podsWithDeletedManifest() []startup.Holder {
	return filter(podsLackingManifest(ch.pods()), func(h startup.Holder) bool { return !hasManifestOf(ch.Node.Specs.InvalidManifests, h.Pod) })
}

// manifestNotes returns notes on the manifests that no problem names: those that the kubelet refuses without stopping
// a pod, those that describe the same pod, and those that no kubelet has read since their edit.
func (ch checker) manifestNotes() (notes []string) {
	if ch.File != "" || ch.Node.Only != "" {
		return nil
	}
	unread := slices.Clone(ch.Node.Specs.UnreadManifests)
	for _, m := range ch.refusedManifests() {
		unread = slices.DeleteFunc(unread, func(file string) bool { return file == m.File })
		if m.Pod == "" {
			notes = append(notes, "the kubelet will skip the manifest "+m.File+", which is invalid: "+ch.whyRefused(m))
		}
	}
	notes = addOnce(notes, ch.noteOnCopies())
	if n := len(unread); n > 0 {
		notes = append(notes, "no kubelet has read "+words.And(unread...)+words.Plural(n, " since it was", " since they were")+
			" edited, and ckpt has checked only a part of "+words.Plural(n, "it", "them"))
	}
	return notes
}

// noteOnCopies says which file the kubelet runs for each pod with several manifests. It returns "" if there is no such pod.
func (ch checker) noteOnCopies() string {
	var choices []string
	for _, copies := range ch.Node.Specs.ManifestCopies {
		chosen := copies.ChosenBy(ch.settings())
		if chosen < 0 {
			continue
		}
		var others []string
		for _, c := range slices.Concat(copies.Files[:chosen], copies.Files[chosen+1:]) {
			others = append(others, c.File)
		}
		choices = append(choices, copies.Files[chosen].File+" instead of "+words.And(others...))
	}
	if choices == nil {
		return ""
	}
	return "the kubelet runs " + strings.Join(choices, ", and ") +
		", because the last valid manifest by name wins for each pod. Keep backups outside the directory, " +
		"but note that moving any of these files can restart the pod"
}

func podsLackingManifest(inv *inventory.Inventory) (pods []startup.Holder) {
	for _, p := range inv.Pods {
		if p.LacksManifest {
			pods = append(pods, startup.Holder{Pod: p.UID})
		}
	}
	return pods
}
