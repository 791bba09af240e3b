package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Wording is an answer in English. It is for people, and may change.
type Wording struct {
	FirstLine
	// Clauses name the problems, or what is unknown.
	Clauses []string
	// Causes explain the problems. Fix has the instructions in order, and Costs has their impact on running pods.
	Causes, Costs, Fix []string
	// Next is how to get the evidence that is missing.
	Next string
	// WithSpecs is the line that asks again with a list of pods.
	WithSpecs string
	Notes     []string
	// ManifestNotes are those of the Notes that are about the manifests of static pods.
	ManifestNotes []string

	// reasons are those of the Causes that SentenceWithReasons has too.
	reasons []string
}

// CausesBeyondReasons returns the causes to print below SentenceWithReasons, the form of the first line that names all
// reasons. It leaves out the causes which that line already names.
func (w *Wording) CausesBeyondReasons() []string {
	return slices.DeleteFunc(slices.Clone(w.Causes), func(cause string) bool { return slices.Contains(w.reasons, cause) })
}

// An answerer puts an answer into words, and adds warnings about what the simulation does not cover.
type answerer struct{ checker }

func (an answerer) wordAnswer(a *Answer) Wording {
	var w Wording
	switch {
	case a.hasProblems():
		w = wordProblems(a)
	case a.OnlyDevicesAreUnknown():
		w = an.wordUncheckedDevices(a.Gap)
	case a.Outcome == Unknown:
		w = an.wordUnknown(a.Gap)
		if an.Node.Source.DropsThresholdsFlag() { // the answer is about other thresholds, which return only if the flag goes too
			w.Notes = append(w.Notes, an.notesOnPlannedChange()...)
		}
	default:
		w.Notes = append(an.notesOnPlannedChange(), an.notesOnEditedConfig()...)
	}
	w.FirstLine = an.firstLine(a)
	w.Notes = addOnce(w.Notes, an.noteOnOtherFailure(a))
	w.Notes = addOnce(w.Notes, an.restartNotes()...)
	w.ManifestNotes = an.manifestNotes()
	w.Notes = addOnce(w.Notes, w.ManifestNotes...)
	if !a.hasProblems() { // otherwise the solution has this note
		w.Notes = addOnce(w.Notes, an.evict.pinningNote())
	}
	if slices.ContainsFunc(a.Actions, func(step Action) bool { return step.isReload }) {
		w.Notes = addOnce(w.Notes, an.command.reloadWarning())
	}
	w.Notes = addOnce(w.Notes, an.noteOnOverwriting(a))
	w.Notes = addOnce(w.Notes, a.NotesOnUndoneEdits()...)
	an.adviseOnSpecs(&w, a)
	an.adviseOnAdmissionDoubt(&w, a)
	w.Notes = append(w.Notes, an.uncheckedContainerNotes(a)...)
	return w
}

// uncheckedContainerNotes returns notes on containers that ckpt could not check, because it could not read the cgroups
// or ask the container runtime. That matters only under a static policy, and not for a question about a single file.
func (an answerer) uncheckedContainerNotes(a *Answer) (notes []string) {
	if an.File != "" || !an.hasStaticPolicy() {
		return nil
	}
	// If the kubelet starts and the answer names no gap, a reader would assume that the running pods were checked too.
	seemsToVouchForPods := a.Gap == nil && !a.Stops
	if g := an.Node.Gaps.Find(gap.Cgroups); g != nil && seemsToVouchForPods {
		if mayHavePods := an.Node.HadPods || hasAssignments(an.Node); mayHavePods {
			notes = append(notes, uncheckedNote(g))
		}
	}
	if g := an.Node.Gaps.Find(gap.Runtime); g != nil && g != a.Gap { // the answer names its own gap already
		notes = append(notes, "some containers were not checked: "+g.Err.Error())
	}
	return notes
}

func wordProblems(a *Answer) Wording {
	w := Wording{Fix: instructionTexts(a.Actions), Costs: a.advice.costs}
	problems := mergeGateProblems(a.Problems)
	w.Clauses = distinctHeadlines(problems)
	firstLineIsSummary := len(mainReasons(a)) > 1
	for _, p := range mergeDamagedFiles(problems) {
		if a.isStoppedByOtherProblem() { // the first line names none of the file's problems
			w.Causes = addOnce(w.Causes, asRowOfItsOwn(p, true /* kubeletStops */))
			continue
		}
		if p.causeIsGeneral && len(problems) > 1 { // a general explanation is printed only for a node's sole problem
			p.cause = ""
		}
		w.addCauseOf(p, a.advice.stops, firstLineIsSummary)
		w.Causes = addOnce(w.Causes, p.details...)
	}
	separate := mergeGateProblems(a.advice.separate)
	for _, p := range mergeDamagedFiles(separate) {
		if row := asRowOfItsOwn(p, a.advice.nodeStops); row != "" {
			w.Causes = addOnce(w.Causes, separateProblem+row)
		}
	}
	w.Causes = addOnce(w.Causes, a.advice.againstRepair...)
	for _, p := range slices.Concat(problems, separate) {
		w.Notes = addOnce(w.Notes, p.note.String())
	}
	for _, n := range a.advice.notes {
		w.Notes = addOnce(w.Notes, n.String())
	}
	w.Notes = addOnce(w.Notes, noteOnRestartByFix(a.Actions))
	if a.advice.keepsUnknownFields && slices.ContainsFunc(a.Actions, func(action Action) bool { return action.AllowLoss }) {
		w.Notes = addOnce(w.Notes, a.NoteBeforeLoss())
	}
	// Once the impact says which pods are in doubt after the fix, a second set of figures would only confuse.
	isSuperseded := a.Gap != nil && isDoubtAboutPods(a.Gap) && a.advice.doubtAfterFix != nil && isDoubtAboutPods(a.advice.doubtAfterFix)
	switch {
	case a.Outcome == Unknown: // the gap is the reason why the problems may not matter
		w.Causes = append(w.Causes, a.Gap.Err.Error())
		if n := a.scenario.Node; n.Running.HasRunningPods() || hasAssignments(n) {
			w.Notes = append(w.Notes, a.Gap.Next)
		}
	case a.hasFound(finding.BrokenLink): // the gap would only repeat that problem
	case a.Gap != nil && !isSuperseded:
		w.Notes = append(w.Notes, uncheckedNote(a.Gap))
	}
	return w
}

// distinctHeadlines returns each headline of the problems once. Those of problems that stop the kubelet come first.
func distinctHeadlines(problems []Problem) []string {
	var stopHeadlines, lossHeadlines []string
	for _, p := range problems {
		if p.Stops {
			stopHeadlines = addOnce(stopHeadlines, p.headline)
		} else {
			lossHeadlines = addOnce(lossHeadlines, p.headline)
		}
	}
	return addOnce(stopHeadlines, lossHeadlines...)
}

// addCauseOf adds the row that explains the problem p. The row has one of these forms:
//   - "CAUSE" is the normal form, since the answer's first line has the headline.
//   - "HEADLINE: CAUSE", or "HEADLINE" if there is no cause, is for a headline that the first line replaces with a summary.
//   - "a separate problem: once it starts, the kubelet HEADLINE, because CAUSE" is for harm to pods while the kubelet does
//     not start. Alone, the cause would seem to be why it does not.
//
// kubeletStops is set if the kubelet does not start. firstLineIsSummary is set if the first line has one phrase for
// several problems, such as "the machine has changed".
func (w *Wording) addCauseOf(p Problem, kubeletStops, firstLineIsSummary bool) {
	// The first line is about the problems that stop the kubelet. If it starts, the line is about those that harm pods.
	isTopicOfFirstLine := p.Stops == kubeletStops
	isHiddenBySummary := isTopicOfFirstLine && firstLineIsSummary
	detailsReplaceHeadline := p.sumsUpDetails // the caller adds a row for each detail
	needsHeadline := isHiddenBySummary && !detailsReplaceHeadline
	harmsPodsOnceStarted := kubeletStops && !p.Stops
	var row string
	switch {
	case p.headline == "": // there is nothing to put before the cause
		row = p.cause
	case needsHeadline && p.cause == "":
		row = headlineAsRow(p)
		// SentenceWithReasons has this headline too. Record that, so that the row is not printed below that sentence.
		w.reasons = append(w.reasons, row)
	case needsHeadline:
		row = headlineAsRow(p) + ": " + p.cause
	case harmsPodsOnceStarted && p.cause != "":
		row = separateProblem + p.headlineOnceStarted() + ", because " + p.cause
	default:
		row = p.cause
	}
	w.Causes = addOnce(w.Causes, row)
}

// asRowOfItsOwn words a problem that the first line does not mention. It returns "" for a problem without any words.
func asRowOfItsOwn(p Problem, kubeletStops bool) string {
	causes := addOnce(addOnce(nil, p.cause), p.details...)
	switch {
	case p.headline == "":
		return strings.Join(causes, "; ")
	case kubeletStops && !p.Stops:
		return p.lossOnceStarted()
	case len(causes) == 0:
		return headlineAsRow(p)
	}
	return headlineAsRow(p) + ": " + strings.Join(causes, "; ")
}

// headlineAsRow returns the headline of p as a complete clause, for a line of its own. Some headlines, such as "may move
// pods to other CPUs", are written to follow "the kubelet will start, but". Those get "the kubelet" as their subject.
func headlineAsRow(p Problem) string {
	hasSubject := p.Stops || p.aboutPods
	if hasSubject {
		return p.headline
	}
	return "the kubelet " + p.headline
}

// uncheckedNote returns the note that says what a gap has kept from being checked, such as
// "not checked against the machine: REASON".
func uncheckedNote(g *gap.Gap) string {
	if isDoubtAboutPods(g) { // these pods were checked, and the error itself says what may happen to them
		return "as the node is now, " + g.Err.Error()
	}
	switch g.Part {
	case gap.Machine, gap.Cores, gap.Memory:
		return "not checked against the machine: " + g.Err.Error()
	case gap.Cgroups, gap.Pods, gap.Runtime:
		return "not checked against running containers: " + g.Err.Error()
	case gap.Config:
		return "not checked against the configuration: " + g.Err.Error()
	}
	return "ckpt could not check everything: " + g.Err.Error()
}

// wordUnknown returns the rows of an outcome that is unknown because of the gap g: what is missing, and how to get it.
func (an answerer) wordUnknown(g *gap.Gap) Wording {
	why := g.Err.Error()
	w := Wording{Clauses: []string{why}, Causes: []string{why}}
	w.reasons = []string{why} // SentenceWithReasons ends with this text, so it is not printed again below that line
	switch k0sStep := an.command.k0sConfigAction(g); {
	case g.Next != "":
		w.Next = g.Next
	case k0sStep != nil:
		w.Next = k0sStep.Text
	case an.needsConfigFlag(g):
		w.Next = an.command.verify() + " --config FILE"
	case an.nodeShowsMore() && g.Part != gap.Model: // asking on the node cannot close a gap in ckpt's own model
		w.Next = an.command.verifyOnNode()
		w.Notes = []string{"on the node, ckpt can also see " + an.whatNodeAdds()}
	case g.Part == gap.Pods && an.Node.Running != nil && an.Node.Gaps.Has(gap.Pods): // all pods were found, but not all containers
		w.Next = an.stepForUnseenContainers()
		w.Notes = []string{"a sandboxed runtime such as Kata or gVisor is a possible cause, because its containers do not run in cgroups of their own"}
	}
	if an.Node.FilesOnlyGap() != nil && an.Node.AllFilesIntact() {
		w.Notes = append(w.Notes, "the state files that were found are intact")
	}
	return w
}

// stepForUnseenContainers says how to go on if the containers of some Guaranteed pods could not be inspected.
func (an answerer) stepForUnseenContainers() string {
	if an.File != "" || an.Node.Only != "" { // whether a start is safe depends on the other files too
		return "check the whole node: " + an.command.check(an.command.releaseFlag()).String()
	}
	e := an.evidence()
	hasOtherDoubt := cmp.Or(e.possibleDeletionGap(), e.deviceFileGap(), e.admissionGap(), e.evictionGap()) != nil
	recorded := an.Node.RecordedAssignments()
	withoutMemory := recorded
	withoutMemory.Memory = nil // a memory entry would cover the pod even if its requests or the CPU file are missing
	mayLackEntries := func(p running.Pod) bool {
		return p.Unknown != "" && (!recorded.Covers(p.UID) || (an.settings().StaticCPU() && !withoutMemory.Covers(p.UID)))
	}
	if an.Node.Kubelet.Running || hasOtherDoubt || slices.ContainsFunc(an.Node.Running.Pods, mayLackEntries) {
		return "check again in a minute, because the container may be starting or ending; " + adviceAfterNextStart(an.Node)
	}
	return "the state files list the pod, so start the kubelet, and then check again: " + an.command.verify()
}

// whatNodeAdds names the evidence that a copy lacks, and that its node has.
func (an answerer) whatNodeAdds() string {
	gaps := an.Node.Gaps
	var parts []string
	if gaps.Has(gap.Config) {
		parts = append(parts, "the kubelet's configuration")
	}
	if gaps.Has(gap.Machine) || gaps.Has(gap.Cores) || gaps.Has(gap.Memory) {
		parts = append(parts, "the hardware")
	}
	if gaps.Has(gap.Cgroups) || gaps.Has(gap.Pods) {
		return words.And(append(parts, "the resources of the running containers")...)
	}
	return words.And(append(parts, "what the container runtime and the kubelet report")...)
}

// notesOnPlannedChange returns the notes of a good outcome: on flags that override a --set change, and on what a planned
// release changes.
func (an answerer) notesOnPlannedChange() (notes []string) {
	var noOtherActions []Action
	edits := an.edit.settingActions(noOtherActions)
	if route := an.Node.EditRoute(); route.Delivery == "" && slices.ContainsFunc(edits, an.edit.editsSource) {
		notes = addOnce(notes, route.Note) // such an edit disrupts the node by itself
	}
	// The notes are for flags that the kubelet has now. The edits can also add a flag, or repeat the change in a file.
	flagEdits := filter(edits, func(a Action) bool {
		return a.edit != nil && a.edit.Place.Flag != "" && an.Node.Source.Place(a.Field).Flag != ""
	})
	for _, a := range withEditedFlags(flagEdits) {
		notes = append(notes, "a flag overrides the configuration file: "+a.Text)
	}
	for _, a := range edits {
		removesItsFlag := func(other Action) bool { return other.Kind == RemoveConfig && other.Field == a.Field }
		if a.Flag == "" && slices.ContainsFunc(flagEdits, removesItsFlag) {
			notes = append(notes, "without that flag, the value in a file applies, so change that too: "+a.Text)
		}
	}
	if slices.ContainsFunc(flagEdits, an.command.editsUnit) {
		notes = addOnce(notes, "after you edit the unit, run "+reloadCommand, an.command.reloadWarning())
	}
	if !an.Planned {
		return notes
	}
	installed, planned := an.Node.Kubelet.Release, an.Start.Release
	for _, refusal := range an.Node.AnnouncedRefusals(planned) {
		notes = append(notes, refusal.Message)
	}
	beginsToWriteEnv := installed != "" && !startup.WritesEnv.Has(installed) && startup.WritesEnv.Has(planned)
	if beginsToWriteEnv {
		notes = append(notes, "kubelet "+planned+" writes the environment variables of pods to "+startup.AllocatedPods+
			" in plain text, except those from Secrets")
	}
	return notes
}

// dependsOnRelease returns the unknown answer for a node whose release is not known, if the known releases get
// different answers. It quotes the worst of those as an example.
func dependsOnRelease(worst *Answer) *Answer {
	const why = "the answer depends on the kubelet's release, which is unknown"
	example := fmt.Sprintf("%s (for %s, %s)", why, worst.Release, strings.Join(worst.Clauses, ", and "))
	return &Answer{Outcome: Unknown, Gap: &gap.Gap{Part: gap.Release, Err: errors.New(why)},
		Wording: Wording{FirstLine: fixedFirstLine(" cannot be judged: " + why + "."), Clauses: []string{example}}}
}
