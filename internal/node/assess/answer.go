package assess

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Outcome says whether the kubelet will start and running pods keep their assignments. Its values are the command's
// exit codes.
type Outcome int

// The outcomes.
const (
	Good    Outcome = 0
	Bad     Outcome = 1
	Unknown Outcome = 3
)

func (o Outcome) String() string {
	return map[Outcome]string{Good: "good", Bad: "bad", Unknown: "unknown"}[o]
}

// Worse returns the worse of two outcomes. Bad is worse than Unknown, and Unknown is worse than Good.
func Worse(a, b Outcome) Outcome {
	if a == Good || b == Bad {
		return b
	}
	return a
}

// Answer is the assessment for one release.
type Answer struct {
	Release string
	Start   startup.Result
	Outcome Outcome
	Stops   bool // the kubelet does not start
	// ByChance is set with Stops if only some starts fail, because the kubelet checks a file in random order.
	ByChance bool
	// Basis is the evidence that the kubelet starts. It is empty if the kubelet does not start, or if that is unknown.
	Basis Basis
	// Problems make the outcome bad. Some show only once others are solved.
	Problems []Problem
	// Actions solve them, in this order.
	Actions []Action
	// Simulated is set if a simulation has shown that the actions solve all problems, with only the impact that Costs names.
	Simulated bool
	// Gap is the missing evidence that makes the outcome unknown, or that may hide more problems.
	Gap *gap.Gap
	// UncheckedSettings name the changes that the question is about, and that were not simulated.
	UncheckedSettings []string
	Wording

	scenario *Scenario
	found    []problem.Problem // all that the checks found, warnings and consequences included
	advice   solution          // of a bad outcome
}

// AnswerFor returns the outcome, problems, actions and wording for one scenario.
func AnswerFor(s *Scenario) Answer {
	ch := newChecker(s)
	a := Answer{Release: ch.Start.Release, Start: ch.Start, Gap: ch.evidence().gap(), scenario: s, found: ch.problems()}
	// ch.Node.Releases holds only what the user has named with --kubelet. Without that flag, ckpt has simulated the node's
	// own release, or the nearest one that it knows. The answer names the node's own in both cases.
	userNamesRelease := len(ch.Node.Releases) > 0
	if own := ch.Node.Kubelet.Minor(); own != "" && !userNamesRelease {
		a.Release, a.Start.Release = own, own
	}
	switch {
	case len(decisiveProblems(a.found)) > 0 && ch.evidence().crashGap() == nil:
		a.advice = solveFor(ch)
		a.Outcome, a.Stops = Bad, a.advice.stops
		a.Problems, a.Actions, a.Simulated = a.advice.problems, a.advice.actions, a.advice.simulated
		a.ByChance = a.Stops && ch.mayStartByChance()
		a.Start = ch.withDoubtOfCrash(a.Start)
		for _, warning := range a.advice.routineRisks {
			a.found = withRoutineRisk(a.found, warning)
		}
		// The actions are still needed if a script that may delete the refused files leaves them alone.
		if a.Stops && ch.evidence().mayAllBeDeleted() {
			a.Outcome, a.Stops, a.Start.Undecided = Unknown, false, a.Gap.Err.Error()
		}
	default:
		a.Gap = cmp.Or(a.Gap, ch.evidence().uncheckedDevicesGap())
		if a.Gap != nil {
			a.Outcome = Unknown
		}
	}
	an := answerer{ch}
	// The simulated start can succeed although another check finds that the kubelet does not start, as when its unit is masked.
	if a.Start.Starts && !a.Stops {
		a.Basis = an.basis()
	}
	a.Wording = an.wordAnswer(&a)
	return a
}

// hasProblems reports whether the answer has causes and actions. A bad answer always has, and an unknown one may.
func (a *Answer) hasProblems() bool { return a.Outcome == Bad || len(a.Problems) > 0 }

// advisesUsersChange reports whether one of the advised steps makes the change that the user asks about.
func (a *Answer) advisesUsersChange() bool {
	return slices.ContainsFunc(a.Actions, func(step Action) bool { return step.isUsersChange && !step.Instead })
}

// isStoppedByOtherProblem reports whether the answer is about a file that harms pods, on a node whose kubelet does not start
// for another reason.
func (a *Answer) isStoppedByOtherProblem() bool { return a.advice.nodeStops && !a.advice.stops }

// IsLike reports whether the answers for two releases can be printed as one. They must have the same actions, apart
// from the release that ckpt fix is given, and otherwise the same wording.
func (a *Answer) IsLike(b *Answer) bool {
	haveLikeActions := slices.EqualFunc(a.Actions, b.Actions, Action.isLike)
	return haveLikeActions && reflect.DeepEqual(a.wordingWithoutActions(), b.wordingWithoutActions())
}

// wordingWithoutActions returns a copy of the answer's wording without the instructions (Fix), and without the notes
// that only quote actions. Those texts may name the release, so IsLike must not compare them.
func (a *Answer) wordingWithoutActions() Wording {
	w := a.Wording
	w.Fix = nil
	for _, n := range a.advice.allNotes() {
		if n.actions != nil {
			w.Notes = filter(w.Notes, func(text string) bool { return text != n.String() })
		}
	}
	return w
}

// OnceStarted returns a copy of the answer for a kubelet that has just been started. If the advice begins with that
// start, or with a cordon for it, the copy leaves out the start. It also leaves out the advice to make room before the start.
func (a *Answer) OnceStarted() *Answer {
	started := *a
	if slices.ContainsFunc(a.Actions, isMakingRoom) { // it is too late for that, so only the clean-up is left
		started.Fix = instructionTexts(filter(a.Actions, Action.onlyReplacesPods))
		started.Notes = filter(a.Notes, func(text string) bool { return text != noteWithoutRoom })
		return &started
	}
	start := slices.IndexFunc(a.Actions, func(step Action) bool { return !step.isCordon })
	if start >= 0 && a.Actions[start].phase() == starting {
		started.Fix = instructionTexts(slices.Concat(a.Actions[:start], a.Actions[start+1:]))
	}
	return &started
}

// hasFound reports whether the checks found a problem or warning with the code of the given finding.
func (a *Answer) hasFound(row finding.Row) bool {
	return slices.ContainsFunc(a.found, func(p problem.Problem) bool { return p.Code == row.Code })
}

// AdvisesFix reports whether ckpt fix is among the actions, if only as an alternative.
func (a *Answer) AdvisesFix() bool {
	return slices.ContainsFunc(a.Actions, func(do Action) bool { return do.Kind == RunFix })
}

// NotesOnUndoneEdits returns a note for each resealed file that the advised ckpt fix would change.
func (a *Answer) NotesOnUndoneEdits() []string {
	if !a.AdvisesFix() || a.scenario.Plan == nil {
		return nil
	}
	return NotesOnResealed(a.scenario.Node, a.scenario.Plan.Changes)
}

// NoteBeforeLoss returns advice to correct unknown fields of the configuration before accepting a loss, or "" if there
// are none. A misspelt policy field turns its manager off, and assignments can then be neither kept nor rebuilt.
func (a *Answer) NoteBeforeLoss() string {
	if a.hasFound(finding.FieldsIgnored) {
		return "the configuration has unknown fields; if one is misspelt, correcting it first may avoid this loss"
	}
	return ""
}
