package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// releaseAnswer is the answer for one kubelet release in words: a sentence, and the labelled rows below it.
type releaseAnswer struct {
	Outcome assess.Outcome
	// Stops is set if the kubelet does not start. Unseen is set if the machine is not known.
	Stops, Unseen bool
	Release       string
	Problems      []string // one clause for each problem
	Fix           []string // instructions, in order
	// Sentence is the first line without its subject, such as " will start."
	Sentence string
	Rows     []page.Row

	fullSentence   string   // Sentence with all its reasons
	reason         string   // the one reason that Sentence gives, if the outcome is bad
	next           string   // the step that gets missing evidence
	causes         []string // the causes that fullSentence does not name
	impact         []string // what pods may lose by the fix
	fixSummary     string   // the main step of the fix, in a few words
	noteOnFix      string   // what can undo an edit that the steps advise
	manifestNotes  []string // the notes on the manifests of static pods
	noteRows       int      // how many of the last Rows are notes
	group          int      // equal for releases whose answers are printed as one
	podListCommand string   // the command that repeats the check with a list of pods
	stopsByChance  bool     // Stops is set, but only some starts fail
	startIsUnknown bool     // it is not known whether the kubelet starts

	onlyDevicesAreUnknown bool // the answer would be good, if the devices of all pods could be checked
}

// toldOf puts the answer for one release into words: its sentence, and rows labelled cause, impact, fix, then, next
// and note.
func toldOf(a *assess.Answer) releaseAnswer {
	var rows, notes output.Rows
	rows.Add("cause", a.Causes...)
	rows.Add("impact", a.Costs...)
	if len(a.Fix) > 0 {
		rows.Add("fix", a.Fix[0])
		rows.Add("then", a.Fix[1:]...)
	}
	rows.Add("next", a.Next)
	if a.WithSpecs != "" {
		rows.Add("next", "to narrow this down, give ckpt the specs of the pods: "+a.WithSpecs)
	}
	notes.Add("note", a.Notes...)
	machineIsUnknown := a.Gap != nil && a.Gap.Part == gap.Machine
	return releaseAnswer{
		Release:               a.Release,
		Outcome:               a.Outcome,
		Stops:                 a.Stops,
		Unseen:                machineIsUnknown,
		Sentence:              a.Sentence,
		Problems:              a.Clauses,
		Fix:                   a.Fix,
		Rows:                  append(rows, notes...),
		manifestNotes:         a.ManifestNotes,
		noteRows:              len(notes),
		reason:                a.Reason,
		causes:                a.CausesBeyondReasons(),
		impact:                a.Costs,
		fixSummary:            summaryOfFix(a.Actions),
		noteOnFix:             assess.NoteOnAdaptedFile(a),
		next:                  a.Next,
		fullSentence:          a.SentenceWithReasons,
		onlyDevicesAreUnknown: a.OnlyDevicesAreUnknown(),
		podListCommand:        a.WithSpecs,
		stopsByChance:         a.ByChance,
		startIsUnknown:        a.Start.Undecided != "",
	}
}

// AnswerOf converts the result of assessing a node to a NodeAnswer, from which every form of output is written. It has
// one answer for each kubelet release. If access to the files was denied, it only has that reason and the command to
// run instead.
func AnswerOf(r *assess.Result) NodeAnswer {
	a := NodeAnswer{Node: r.Snapshot, Name: r.Snapshot.Name, result: r}
	if deniedPath := r.Denied; deniedPath != "" {
		commandToRunInstead := "sudo ckpt verify" + r.Options.Flags.String()
		a.Denied = commandToRunInstead
		a.Undecided = deniedPath + " cannot be read: permission denied"
		return a
	}
	a.OwnUnknown = r.AnyRelease // the node's own release is unknown, so r has an answer for each release
	a.simulation = simulation{
		Report: r.Report,
		Plan:   r.Options.Settings, // the changes of --set
		Now:    r.Unchanged,        // the simulated starts without those changes
		Files:  sorted.Keys(r.Snapshot.Files),
	}
	a.main = toldOf(r.Main)
	for i := range r.Answers {
		a.Answers = append(a.Answers, r.Answers[i].Start)
		t := toldOf(&r.Answers[i])
		// Releases with like answers get the same group number, and are printed together.
		t.group = firstLikeAnswer(r.Answers, i)
		a.Told = append(a.Told, t)
	}
	return a
}

// firstLikeAnswer returns the index of the first answer that says the same as answers[i], so that the two can be printed
// as one. It returns i if no earlier answer does.
func firstLikeAnswer(answers []assess.Answer, i int) int {
	for earlier := range i {
		if answers[earlier].IsLike(&answers[i]) {
			return earlier
		}
	}
	return i
}

// warningMessages returns the texts of the node's warnings, with the names of pods in place of their UIDs. Of many
// warnings with the same code, it returns the first few and a count of the rest.
func (a *NodeAnswer) warningMessages() (texts []string) {
	if a.result == nil {
		return nil
	}
	shown, rest := firstOfEachCode(a.result.Warnings)
	for _, f := range shown {
		texts = collections.AppendUnique(texts, a.result.WithPodNames(f.Message))
	}
	return append(texts, rest...)
}

// runningInitWarning returns the warning that a restart may end the work of an init container, or nil. Unlike most warnings, it is
// also shown among many nodes.
func (a *NodeAnswer) runningInitWarning() *kubelet.Finding {
	if a.result == nil {
		return nil
	}
	return a.result.RunningInitWarning()
}

// firstOfEachCode shortens a list of findings for printing. shown has the first maxAlike findings of each code. rest
// has one text for each code with more findings than that, which says how many were left out.
func firstOfEachCode(all []kubelet.Finding) (shown []kubelet.Finding, rest []string) {
	alike := map[string]int{}
	for _, f := range all {
		alike[f.Code]++
		if alike[f.Code] <= maxAlike {
			shown = append(shown, f)
		}
	}
	for _, code := range sorted.Keys(alike) {
		if n := alike[code] - maxAlike; n > 0 {
			rest = append(rest, fmt.Sprintf("%d more with the code %s; -o json lists them", n, code))
		}
	}
	return shown, rest
}

// warningHints returns the advice for the node's warnings, without duplicates. It returns nil if the node's main answer
// is bad, because that answer already says what to do.
func (a *NodeAnswer) warningHints() (hints []string) {
	if a.result == nil || a.result.Main.Outcome == assess.Bad {
		return nil
	}
	for _, w := range a.result.Warnings {
		if w.Hint != "" && !slices.Contains(hints, w.Hint) {
			hints = append(hints, w.Hint)
		}
	}
	return hints
}

// mainAnswer returns the answer that decides the node's outcome. A node has one answer for each kubelet release that
// was checked, and the assessment says which is the main one.
//
// If there are no answers, as when access was denied, the result has only the outcome Unknown.
func (a *NodeAnswer) mainAnswer() releaseAnswer {
	if len(a.Told) == 0 {
		return releaseAnswer{Outcome: assess.Unknown}
	}
	return a.main
}

// overallOutcome returns the node's outcome, which is at best unknown if part of the input was not read.
func (a *NodeAnswer) overallOutcome() assess.Outcome {
	outcome := a.mainAnswer().Outcome
	if a.result != nil { // the assessment also covers what is not part of one release's answer, such as warnings with --strict
		outcome = a.result.Outcome
	}
	if a.Undecided != "" {
		return assess.Worse(outcome, assess.Unknown)
	}
	return outcome
}

// isBadOnlyByWarnings reports whether the node counts as bad only because it has warnings. With --strict, for example,
// a warning makes the overall outcome bad, although the answer for the kubelet's start is not.
func (a *NodeAnswer) isBadOnlyByWarnings() bool {
	return a.overallOutcome() == assess.Bad && a.mainAnswer().Outcome != assess.Bad
}
