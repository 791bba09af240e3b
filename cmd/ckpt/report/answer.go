package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Outcome says whether the kubelet will start and running pods keep their assignments.
type Outcome int

// The outcomes. Their values are the command's exit codes.
const (
	Good    = Outcome(assess.Good) // it starts, and pods keep their assignments
	Bad     = Outcome(assess.Bad)
	Unknown = Outcome(assess.Unknown)
)

// Told is the answer for one kubelet release in words: a sentence, and the labelled rows below it.
type Told struct {
	Outcome Outcome
	// Stops is set if the kubelet does not start. Unseen is set if the machine is not known.
	Stops, Unseen bool
	Release       string
	Problems      []string // one clause for each problem
	Fix           []string // instructions, in order
	// Sentence is the first line without its subject, such as " will start."
	Sentence string
	Rows     []page.Row

	// These fields are zero in a Told that a caller has built.
	oneLine   string // Sentence with all its reasons
	reason    string // the one reason in Sentence, if the outcome is bad
	next      string // the step that gets missing evidence
	causes    []string
	notes     int    // how many of the last Rows are notes
	group     int    // equal for releases whose answers are printed as one
	withSpecs string // the command that asks again with a list of pods
	undecided bool   // it is not known whether the kubelet starts
}

// isLike reports whether the answers for two releases can be printed as one. They need the same group, outcome and
// sentence. A group above 0 was assigned by AnswerOf, which has already compared the answers; their rows may then
// differ in the release that they name. Without a group, the rows must be equal too.
func (t Told) isLike(other Told) bool {
	sameRows := t.group > 0 || slices.Equal(t.Rows, other.Rows)
	return t.group == other.group && t.Outcome == other.Outcome && t.Sentence == other.Sentence && sameRows
}

// toldOf puts the answer for one release into words: its sentence, and rows labelled cause, impact, fix, then, next
// and note.
func toldOf(a *assess.Answer) Told {
	t := Told{Outcome: Outcome(a.Outcome), Stops: a.Stops, Unseen: a.Gap != nil && a.Gap.Part == gap.Machine,
		Release: a.Release, Problems: a.Clauses, Fix: a.Fix, Sentence: a.Sentence,
		reason: a.Reason, next: a.Next,
		oneLine: a.SentenceWithReasons, causes: a.Causes, withSpecs: a.WithSpecs, undecided: a.Start.Undecided != ""}
	var rows output.Rows
	rows.Add("cause", a.Causes...)
	rows.Add("impact", a.Costs...)
	first := min(len(a.Fix), 1)
	rows.Add("fix", a.Fix[:first]...)
	rows.Add("then", a.Fix[first:]...)
	rows.Add("next", a.Next, a.WithSpecs)
	beforeNotes := len(rows)
	rows.Add("note", a.Notes...)
	t.Rows = rows
	t.notes = len(rows) - beforeNotes
	return t
}

// AnswerOf converts the result of assessing a node to a NodeAnswer, from which every form of output is written.
func AnswerOf(r *assess.Result) NodeAnswer {
	a := NodeAnswer{Node: r.Snapshot, Name: r.Snapshot.Name, result: r}
	if r.Denied != "" {
		a.Denied = "sudo ckpt verify" + r.Options.Flags
		a.Undecided = r.Denied + " cannot be read: permission denied"
		return a
	}
	a.OwnUnknown = r.AnyRelease
	a.Preflight = Preflight{Report: r.Report, Plan: r.Options.Settings, Now: r.Unchanged, Files: sorted.Keys(r.Snapshot.Files)}
	for i := range r.Answers {
		a.Answers = append(a.Answers, r.Answers[i].Start)
		t := toldOf(&r.Answers[i])
		t.group = firstLikeAnswer(r.Answers, i) + 1 // 0 would mean no group
		a.Told = append(a.Told, t)
	}
	return a
}

// firstLikeAnswer returns the index of the first answer that can be printed as one with answers[i].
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
		texts = append(texts, a.result.WithPodNames(f.Message))
	}
	return append(texts, rest...)
}

// firstOfEachCode returns the first maxAlike findings of each code, and for each code that has more a text that counts
// them.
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

// mainAnswer returns the answer, among those for each release, that decides the node's outcome. Package assess normally
// chooses it. If there is no assessment, or access was denied, it is the last of the worst answers, or an unknown one
// if there are none.
func (a *NodeAnswer) mainAnswer() Told {
	if a.result != nil && a.Denied == "" {
		return toldOf(a.result.Main)
	}
	worst := Told{Outcome: Unknown}
	for i, t := range a.Told {
		atLeastAsBad := Outcome(assess.Worse(assess.Outcome(worst.Outcome), assess.Outcome(t.Outcome))) == t.Outcome
		if i == 0 || atLeastAsBad {
			worst = t
		}
	}
	return worst
}

// overallOutcome returns the node's outcome, which is at best unknown if part of the input was not read.
func (a *NodeAnswer) overallOutcome() assess.Outcome {
	o := assess.Outcome(a.mainAnswer().Outcome)
	if a.result != nil {
		o = a.result.Outcome
	}
	if a.Undecided != "" {
		return assess.Worse(o, assess.Unknown)
	}
	return o
}

// onlyWarns reports whether the outcome is bad only because warnings count, as with --strict: the overall outcome is
// bad although the main answer is not.
func (a *NodeAnswer) onlyWarns() bool {
	return a.overallOutcome() == assess.Bad && a.mainAnswer().Outcome != Bad
}
