package assess

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Answer is the assessment for one release.
type Answer struct {
	Release string
	Start   startup.Result
	Outcome Outcome
	Stops   bool // the kubelet does not start
	// Problems make the outcome bad. Some show only once others are solved.
	Problems []Problem
	// Actions solve them, in this order.
	Actions []Action
	// Simulated is set if a simulation has shown that the actions end well, at the costs that are named.
	Simulated bool
	// Gap is the missing evidence that makes the outcome unknown, or that may hide more problems.
	Gap *gap.Gap
	// UncheckedSettings name the changes that the question is about, and that were not simulated.
	UncheckedSettings []string
	Wording

	scenario *Scenario
	found    []problem.Problem // all that the checks found, warnings and consequences included
	// costs, notes and notesOnActions are those of the solution.
	costs, notes, notesOnActions []string
}

// Problem is one cause of a bad outcome, with its wording and the actions that solve it.
type Problem struct {
	problem.Problem
	Actions []Action

	headline string   // a clause for the first line
	cause    string   // only if it says more than the headline
	details  []string // more causes, a line each
	// aboutPods is set if pods are the subject of the headline, not the kubelet.
	aboutPods bool
	// general is set for a cause that is true of many nodes, and said only if there is one problem.
	general bool
	losers  []startup.Holder // the pods that ckpt fix takes something from
	// gates are the problems of the feature gates that the headline is about.
	gates []problem.Problem
	note  string
}

// Message describes the problem without the rest of its answer.
func (p *Problem) Message() string {
	return cmp.Or(strings.Join(addOnce(addOnce(nil, p.headline, p.cause), p.details...), "; "), p.Finding.Message)
}

// lossOnceStarted words a loss that pods will suffer only after another problem is solved: "once it starts, …".
func (p *Problem) lossOnceStarted() string {
	loss := "once it starts, it " + p.headline
	if p.aboutPods {
		loss = "once it starts, " + p.headline
	}
	return loss + ": " + strings.Join(addOnce(addOnce(nil, p.cause), p.details...), "; ")
}

// Affected returns the UIDs of the pods that the problem or its repair is about, sorted.
func (p *Problem) Affected() (uids []string) {
	for _, h := range slices.Concat(p.Pods, p.losers) {
		uids = append(uids, h.Pod)
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// Assess returns the answer for this release: its outcome, problems, actions and wording.
func (s *Scenario) Assess() Answer {
	a := Answer{Release: s.Start.Release, Start: s.Start, Gap: s.gap(), scenario: s, found: s.problems()}
	if own := s.Node.Kubelet.Minor(); own != "" && len(s.Node.Releases) == 0 { // another release may have stood in
		a.Release, a.Start.Release = own, own
	}
	switch {
	case len(decisiveProblems(a.found)) > 0:
		advice := s.solve()
		a.Outcome, a.Stops = Bad, s.stops()
		a.Problems, a.Actions, a.Simulated = advice.problems, advice.actions, advice.simulated
		a.costs, a.notes, a.notesOnActions = advice.costs, advice.notes, advice.notesOnActions
	case a.Gap != nil:
		a.Outcome = Unknown
	}
	a.Wording = s.wordAnswer(&a)
	return a
}

// gap returns the missing evidence that makes the outcome unknown, or that may hide more problems; nil if there is
// none. Doubts about admission and disabled features count only if nothing else is missing, and no file is known to
// lack assignments.
func (s *Scenario) gap() *gap.Gap {
	g := s.missingEvidence()
	if g == nil && !slices.ContainsFunc(s.problems(), startsWithoutAssignments) {
		return cmp.Or(s.admissionGap(), s.disabledFeatureGap(s.problems()))
	}
	return g
}

// missingEvidence returns the gap in the evidence that keeps the answer from being good, or nil. Doubts about the
// admission of pods are left to admissionGap. If the question is about one file, gaps that cannot affect that file are
// ignored.
func (s *Scenario) missingEvidence() *gap.Gap {
	// Only these two files depend on the machine and on what containers have.
	aboutPinning := s.File == "" || s.File == startup.CPUManagerState || s.File == startup.MemoryManagerState
	switch g := s.Start.Gap; {
	case g != nil && (aboutPinning || !isMachineGap(g)):
		return g
	case g == nil && s.Start.Undecided != "":
		return &gap.Gap{Part: gap.Model, Err: errors.New(s.Start.Undecided)}
	case s.File != "" && !s.Start.Checked(s.File):
		return &gap.Gap{Part: gap.Model, Err: errors.New("its configuration has to be corrected first"), Next: s.verifyCommand()}
	case s.Node.SOS && len(s.Node.Files) == 0:
		return &gap.Gap{Part: gap.StateFile, Err: errors.New("this sos report has no state files"), Next: s.verifyCommandOnNode()}
	case !aboutPinning || s.Node.Running.Idle():
		return nil
	}
	if s.File != "" {
		return s.missingPodEvidence()
	}
	return cmp.Or(s.missingPodEvidence(), s.deviceFileGap())
}

func isMachineGap(g *gap.Gap) bool {
	return g.Part == gap.Machine || g.Part == gap.Memory || g.Part == gap.Cores
}

// missingPodEvidence returns a gap if pods may have CPUs or memory that ckpt cannot see, and otherwise nil. That is so
// if their state is in another directory. If a policy is or may have been static, it is also so if the pods cannot be
// listed; and if it is static now, also if all state files are missing or a script may delete one.
func (s *Scenario) missingPodEvidence() *gap.Gap {
	n := s.Node
	if n.StrayPods {
		return &gap.Gap{Part: gap.Pods, Err: errors.New("the running pods have their state in another directory than " + n.Dir)}
	}
	if !s.hasStaticPolicy() {
		mayHaveBeenStatic := s.isPolicyUnrecorded(startup.CPUManagerState) || s.isPolicyUnrecorded(startup.MemoryManagerState)
		if mayHaveBeenStatic {
			return n.Gaps.Find(gap.Pods)
		}
		return nil
	}
	if len(n.Files) == 0 && n.HadPods && !n.Running.HasRunningPods() {
		return &gap.Gap{Part: gap.Pods, Err: errors.New("all state files are missing, but pods have run here"),
			Next: "put the files back, if there is a copy; else " + s.adviceWithoutBackup()}
	}
	return cmp.Or(n.Gaps.Find(gap.Pods), s.possibleDeletionGap())
}

// hasStaticPolicy reports whether this kubelet assigns exclusive CPUs or guaranteed memory.
func (s *Scenario) hasStaticPolicy() bool {
	return s.isStatic(startup.CPUManagerState) || s.isStatic(startup.MemoryManagerState)
}

// hasAssignments reports whether any file assigns anything to a pod.
func (s *Scenario) hasAssignments() bool {
	return slices.ContainsFunc(startup.StateFiles, func(f startup.StateFile) bool { return len(s.Node.AssignedPods(f.Name)) > 0 })
}

// IsLike reports whether the answers for two releases can be printed as one. They must have the same actions, apart
// from the release that ckpt fix is given, and otherwise the same wording.
func (a *Answer) IsLike(b *Answer) bool {
	return slices.EqualFunc(a.Actions, b.Actions, Action.isLike) && reflect.DeepEqual(a.wordingAroundActions(), b.wordingAroundActions())
}

// wordingAroundActions returns the parts of the wording that quote no action.
func (a *Answer) wordingAroundActions() Wording {
	w := a.Wording
	w.Fix, w.Notes = nil, nil
	for _, note := range a.Notes {
		if !slices.Contains(a.notesOnActions, note) {
			w.Notes = append(w.Notes, note)
		}
	}
	return w
}

// AdvisesFix reports whether ckpt fix is among the actions, if only as an alternative.
func (a *Answer) AdvisesFix() bool {
	return slices.ContainsFunc(a.Actions, func(do Action) bool { return do.Kind == RunFix })
}

// NoteBeforeLoss returns advice to correct unknown fields of the configuration before accepting a loss, or "" if there
// are none. A misspelt policy field turns its manager off, and assignments can then be neither kept nor rebuilt.
func (a *Answer) NoteBeforeLoss() string {
	if slices.ContainsFunc(a.found, func(p problem.Problem) bool { return p.Code == finding.FieldsIgnored.Code }) {
		return "the configuration has unknown fields: if one is misspelt, correct it first, which may avoid this loss"
	}
	return ""
}
