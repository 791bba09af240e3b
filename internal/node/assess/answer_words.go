package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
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
}

// An answerer puts an answer into words, and adds warnings about what the simulation does not cover.
type answerer struct{ checker }

// wordAnswer returns the English text of an answer, with notes on containers that could not be checked.
func (an answerer) wordAnswer(a *Answer) Wording {
	var w Wording
	switch a.Outcome {
	case Bad:
		w = wordBad(a)
	case Unknown:
		w = an.wordUnknown(a.Gap)
	default:
		w.Notes = append(an.notesOnPlannedChange(), an.notesOnEditedConfig()...)
	}
	w.FirstLine = an.firstLine(a)
	w.Notes = addOnce(w.Notes, an.restartNotes()...)
	if a.Outcome != Bad {
		w.Notes = addOnce(w.Notes, an.evict.pinningNotes()...)
	}
	w.Notes = addOnce(w.Notes, an.kubeadmNote(a))
	an.adviseOnSpecs(&w, a)
	containersMatter := an.File == "" && an.hasStaticPolicy()
	speaksOfPods := a.Gap == nil && !a.Stops
	// Unreadable cgroups get a note if the answer would otherwise seem to vouch for the pods that the node has had.
	if g := an.Node.Gaps.Find(gap.Cgroups); g != nil && containersMatter && speaksOfPods && (an.Node.HadPods || hasAssignments(an.Node)) {
		w.Notes = append(w.Notes, uncheckedNote(g))
	}
	if g := an.Node.Gaps.Find(gap.Runtime); g != nil && g != a.Gap && containersMatter {
		w.Notes = append(w.Notes, "some containers were not checked: "+g.Err.Error())
	}
	return w
}

// wordBad returns the rows of a bad outcome: causes, costs and instructions. If the first line sums up several
// reasons, each is a cause.
func wordBad(a *Answer) Wording {
	w := Wording{Fix: instructionTexts(a.Actions), Costs: a.advice.costs}
	var stopHeadlines, lossHeadlines []string
	all := mergeGateProblems(a.Problems)
	isSummedUp := len(mainReasons(a)) > 1
	for _, p := range all {
		if p.Stops {
			stopHeadlines = addOnce(stopHeadlines, p.headline)
		} else {
			lossHeadlines = addOnce(lossHeadlines, p.headline)
		}
		if isSummedUp && p.Stops == a.Stops && !p.sumsUpDetails {
			w.Causes = addOnce(w.Causes, headlineAsRow(p))
		}
		if !p.general || len(all) == 1 {
			w.Causes = addOnce(w.Causes, p.cause)
		}
		w.Causes = addOnce(w.Causes, p.details...)
		w.Notes = addOnce(w.Notes, p.note)
	}
	w.Notes = addOnce(w.Notes, a.advice.notes...)
	if slices.ContainsFunc(a.Actions, func(do Action) bool { return do.AllowLoss }) {
		w.Notes = addOnce(w.Notes, a.NoteBeforeLoss())
	}
	w.Clauses = addOnce(slices.Clone(stopHeadlines), lossHeadlines...)
	if a.Gap != nil {
		w.Notes = append(w.Notes, uncheckedNote(a.Gap))
	}
	return w
}

// headlineAsRow returns the headline of p as a clause that stands by itself. The headline of a harm to pods continues
// "the kubelet will start, but", and so may lack a subject.
func headlineAsRow(p Problem) string {
	if p.Stops || p.aboutPods || p.headline == "" {
		return p.headline
	}
	return "the kubelet " + p.headline
}

// uncheckedNote returns the note that says what a gap has kept from being checked, such as
// "not checked against the machine: REASON".
func uncheckedNote(g *gap.Gap) string {
	if isDoubtAboutPods(g) {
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
	return "not checked any further: " + g.Err.Error()
}

// wordUnknown returns the rows of an outcome that is unknown because of the gap g: what is missing, and how to get it.
func (an answerer) wordUnknown(g *gap.Gap) Wording {
	why := g.Err.Error()
	w := Wording{Clauses: []string{why}, Causes: []string{why}}
	// Of the next steps below, each overrides the one before. Asking on the node cannot close a gap in ckpt's own
	// model.
	nodeShowsMore := (an.Copied && an.lacksLiveEvidence()) || !an.Node.Live
	if nodeShowsMore && g.Part != gap.Model {
		w.Next = an.command.verifyOnNode()
	}
	if g.Part == gap.Config && g.Path == node.ConfigFile && !an.Copied {
		w.Next = an.command.verify() + " --config FILE"
	}
	if an.Node.FilesOnlyGap() != nil && an.Node.AllFilesIntact() {
		w.Notes = []string{"the state files that were found are intact"}
	}
	w.Next = cmp.Or(g.Next, w.Next)
	return w
}

// notesOnPlannedChange returns the notes of a good outcome: on flags that override a --set change, and on what a planned
// release changes.
func (an answerer) notesOnPlannedChange() (notes []string) {
	for _, a := range an.edit.settingActions(nil) {
		if an.Node.Source.Place(a.Field).Flag != "" {
			notes = append(notes, "a flag overrides the configuration file: "+a.Text)
		}
	}
	if release := an.Start.Release; an.Planned {
		for _, f := range an.Node.AnnouncedRefusals(release) {
			notes = append(notes, f.Message)
		}
		if own := an.Node.Kubelet.Release; own != "" && !startup.WritesEnv.Has(own) && startup.WritesEnv.Has(release) {
			notes = append(notes, "kubelet "+release+" writes the environment variables of pods to "+startup.AllocatedPods+
				" in plain text, except those from Secrets")
		}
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
