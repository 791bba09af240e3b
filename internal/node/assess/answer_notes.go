package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// noteOnOtherFailure returns a note for the answer about one file, if something other than that file stops the kubelet.
func (an answerer) noteOnOtherFailure(a *Answer) string {
	if an.File == "" || a.hasProblems() || !an.Start.Checked(an.File) { // in the last two cases, the answer names a failure already
		return ""
	}
	wholeNode := newChecker(an.wholeNode())
	wholeNode.Find = nil // a headline does not need the slow search for a repair
	check := "check the whole node: " + an.command.verify()
	for _, p := range decisiveProblems(wholeNode.problems()) {
		if p.Stops {
			return "the kubelet " + NotStarting(wholeNode.mayStartByChance()) + ", because " + wholeNode.describe(p).headline + "; " + check
		}
	}
	if an.Node.Kubelet.Outage.IsFailure() && !an.Planned {
		return an.Node.Service + " has failed for another reason; " + check
	}
	return ""
}

// PodListNote returns a note that says why the list of pods from --pods could be used only in part. It returns "" if
// the whole list was used, or if none was given.
func PodListNote(n *node.Snapshot) string {
	switch {
	case n.Specs.NamesOnly:
		return NamesOnlyNote
	case n.Specs.ListFault == "":
		return ""
	}
	var names []string
	for _, uid := range n.Specs.Disputed {
		names = append(names, podName(n, uid))
	}
	if more := len(names) - maxNamedPods; more > 0 {
		names = append(names[:maxNamedPods], fmt.Sprint(more, " more"))
	}
	note := "the list of pods was only partly used: " + n.Specs.ListFault
	if names != nil {
		note += " (" + words.And(names...) + ")"
	}
	return note
}

// SkippedReleaseNote says that the next release was asked about, but not checked. Otherwise it is "". n may be nil.
func SkippedReleaseNote(n *node.Snapshot) string {
	if n == nil || n.SkippedRelease == "" {
		return ""
	}
	return "the next release, " + n.SkippedRelease + ", was not checked; that needs a newer version of ckpt"
}

// restartNotes returns notes on the pods and containers that the starting kubelet restarts or stops, although they lose
// no assignment. It returns nil unless the question is about the whole node, and the kubelet starts.
func (an answerer) restartNotes() (notes []string) {
	if an.File != "" || !an.Start.Starts || an.Node.Only != "" {
		return nil
	}
	outcome := an.simulateAdmission()
	noteIfAny := func(text string, pods []startup.Holder) {
		if len(pods) > 0 {
			notes = append(notes, text+namedPods(an.Node, pods))
		}
	}
	whyRestarted := "because their manifests or the kubelet's release changed"
	if isOtherRelease(an.Node, an.Start.Release) {
		whyRestarted = "which is normal when its release changes"
	}
	noteIfAny("the kubelet restarts static pods, "+whyRestarted+": ", an.withoutRefused(holdersOf(outcome.Replaced)))
	if an.Node.Specs.ManifestDir == inventory.DirRead {
		noteIfAny("the kubelet stops static pods that have no valid manifest: ", an.podsWithDeletedManifest())
	}
	if outcome.Restarts.All {
		return append(notes, "the kubelet restarts all containers, because 1.31 changed how they are compared with their specs")
	}
	const resizeNote = "the kubelet restarts containers with resizePolicy RestartContainer, because " +
		startup.ActuatedPods + " does not list them"
	if outcome.Restarts.PolicyUnknown != nil { // not all pods with that policy are known, so none is named
		notes = append(notes, resizeNote)
	} else {
		noteIfAny(resizeNote+": ", holdersOf(outcome.Restarts.Resized))
	}
	return addOnce(notes, an.newBinaryNote(outcome.Replaced))
}

// newBinaryNote returns a note on the restarts that may follow if the kubelet's binary was replaced since its last
// start, or "" if there are none. The note is conditional, because nothing records the release of the old binary.
// restarted are the UIDs of static pods that restart in any case, and that the note leaves out.
func (an answerer) newBinaryNote(restarted []string) string {
	n := an.Node
	isBinaryReplaced := n.Since.Binary
	if !isBinaryReplaced || !n.Running.HasRunningPods() {
		return ""
	}
	const replaced = "the kubelet's binary was replaced; if the old one was "
	// A kubelet restarts all containers if it hashes their specs differently from the release that started them.
	if other := admission.NeighbourWithOtherHash(an.Start.Release); other != "" {
		return replaced + other + ", the kubelet restarts all containers"
	}
	var static []startup.Holder
	for _, p := range an.pods().Pods {
		runs := p.Observed != nil && !p.LacksManifest
		if runs && running.IsStaticUID(p.UID) && !slices.Contains(restarted, p.UID) {
			static = append(static, startup.Holder{Pod: p.UID})
		}
	}
	static = an.withoutRefused(static)
	if len(static) == 0 {
		return ""
	}
	return replaced + "from another minor release, the kubelet restarts static pods: " + namedPods(n, static)
}

// notesOnEditedConfig returns notes on two things that ckpt could not check, and that an edit of the configuration may
// have broken: raised thresholds for disk space, and the container runtime's endpoint. It returns nil unless the
// configuration was edited after the kubelet's last start.
func (an answerer) notesOnEditedConfig() (notes []string) {
	n := an.Node
	isEdited := n.Since.Config != nil
	isAboutWholeNode := an.File == "" && n.Only == ""
	if !isEdited || !isAboutWholeNode {
		return nil
	}
	if thresholds := config.RaisedDiskThresholds(an.settings()); thresholds != nil {
		notes = append(notes, "ckpt does not check disk space; the kubelet evicts pods if free space falls below "+words.And(thresholds...))
	}
	if n.RuntimeSocket != "" && n.Gaps.Has(gap.Runtime) {
		notes = append(notes,
			"ckpt could not ask the container runtime; if you have edited containerRuntimeEndpoint, check it before the restart")
	}
	return notes
}

// adviseOnSpecs adds advice about --pods to w, the wording of the answer a. If a list of pods was given but could not
// be fully used, a note says why. Otherwise, if the specs of pods could settle an unknown answer, it gives the command
// that supplies them.
func (an answerer) adviseOnSpecs(w *Wording, a *Answer) {
	specs := an.Node.Specs
	if isPartlyUsed := specs.NamesOnly || specs.ListFault != ""; isPartlyUsed {
		w.Notes = append(w.Notes, PodListNote(an.Node))
		return
	}
	if !isAdmissionUnknown(a) || specs.Listed {
		return
	}
	hasOwnNextStep := a.Gap.Next != ""
	switch {
	case hasOwnNextStep || !an.evidence().specsMaySettle():
	case an.mayLackAPIServer():
		w.Notes = append(w.Notes, "if the cluster has another API server, the list of pods narrows this down: "+an.command.questionWithPodList())
	default:
		w.Notes = slices.Insert(w.Notes, 0, "kubectl needs the API server. If that is down, give --pods a list of the pods that you saved earlier")
		// The command with the list of pods (WithSpecs) replaces any general advice on how to get evidence (Next).
		w.Next, w.WithSpecs = "", an.command.questionWithPodList()
		dependsOnPlugin := func(doubt admission.UnknownOutcome) bool { return doubt.Rejection.NeedsLatePlugin() }
		if slices.ContainsFunc(an.simulateAdmission().Unknown, dependsOnPlugin) {
			w.Notes = append(w.Notes, "the list shows which pods are still on the node, but not whether a device plugin registers in time")
		}
	}
}

// adviseOnAdmissionDoubt adds advice to an answer that is unknown because pods may be rejected. If no evidence that the
// operator could supply would settle that, only the start of the kubelet can show the outcome.
func (an answerer) adviseOnAdmissionDoubt(w *Wording, a *Answer) {
	if !isAdmissionUnknown(a) {
		return
	}
	isReplaced := func(doubt admission.UnknownOutcome) bool { return doubt.Replaced }
	if an.Planned && slices.ContainsFunc(an.simulateAdmission().Unknown, isReplaced) {
		w.Notes = append(w.Notes, "to free a static pod's old assignments, you can move its manifest away before the change, "+
			"and back afterwards. The pod is down during that time")
	}
	if hasNextStep := w.Next != "" || w.WithSpecs != ""; hasNextStep {
		return
	}
	w.Next = adviceAfterNextStart(an.Node)
	if isPlannedChange := an.Planned || len(an.Settings) > 0; isPlannedChange && !an.evict.looksDrained() {
		w.Notes = slices.Insert(w.Notes, 0, "to lower the risk, drain the node before the change, and uncordon it afterwards")
	}
}

// isAdmissionUnknown reports whether the answer is unknown because the starting kubelet may reject running pods.
func isAdmissionUnknown(a *Answer) bool {
	return a.Outcome == Unknown && a.Gap != nil && a.Gap.Part == gap.Admission
}

// NamesOnlyNote says that a list of pods was too large for its specs to be kept.
const NamesOnlyNote = "the list of pods is too large, so only the pods' names were read; list fewer pods with --field-selector spec.nodeName=NODE"

// NotesOnResealed warns of each change that overwrites a file which the user has resealed.
func NotesOnResealed(snap *node.Snapshot, changes []remedy.Change) (notes []string) {
	for _, c := range changes {
		if slices.Contains(snap.Resealed, c.File) {
			notes = append(notes, "you have edited and resealed "+c.File+"; ckpt fix changes that file, and may undo your edit")
		}
	}
	return notes
}

// NoteOnSubstituteName returns a note if a kubectl command in the texts has the name of the node n, and ckpt collect has changed
// that name. Otherwise it returns "". Dozens of steps and notes can have such a command, so this looks at their finished texts.
func NoteOnSubstituteName(n *node.Snapshot, texts ...string) string {
	namesNode := func(text string) bool {
		_, arguments, _ := strings.Cut(text, "kubectl ")
		return strings.Contains(arguments, n.Name)
	}
	if !n.Collected || !secret.HasSubstitute(n.Name) || !slices.ContainsFunc(texts, namesNode) {
		return ""
	}
	return "ckpt collect has replaced the address in the node's name, so use the node's real name in the kubectl commands"
}
