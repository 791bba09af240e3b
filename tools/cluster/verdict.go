//go:build linux

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// class is how an answer compares with what happened. The package comment explains each.
type class string

const (
	right         class = "right"
	harmfulFix    class = "harmful fix"
	badAdvice     class = "bad advice"
	falseAllClear class = "false all-clear"
	falseAlarm    class = "false alarm"
	falseWarning  class = "false warning"
	lossy         class = "loss"
	uncertain     class = "may/unknown"
	unsettled     class = "unsettled"
	otherPlan     class = "other plan"
)

var (
	wrongClasses = []class{harmfulFix, badAdvice, falseAllClear, falseAlarm, falseWarning}
	classes      = slices.Concat([]class{right}, wrongClasses, []class{lossy, uncertain, unsettled, otherPlan})
)

func (c class) wrong() bool { return slices.Contains(wrongClasses, c) }

// verdict is the class of an answer, and the reason.
type verdict struct {
	class class
	why   string
}

// driftCodes are the warnings that are true if containers do not run where their file says.
var driftCodes = []string{"cpuset-mismatch", "exclusive-cpus-shared"}

// verdicts judges the answers without and with --pods.
func (r *recording) verdicts(said answers) (alone, withPods verdict) {
	alone, withPods = r.judgeByOutcome(said)
	alone, withPods = r.judgeExitZero(said.alone, alone), r.judgeExitZero(said.withPods, withPods)
	return r.judgeCaution(said.alone, alone), r.judgeCaution(said.withPods, withPods)
}

// judgeExitZero returns the verdict on an answer with exit code 0 after which a pod lost something, and v for any other
// answer. A warning that appears only with --pods is no excuse, because a script trusts the first exit code.
func (r *recording) judgeExitZero(a answer, v verdict) verdict {
	isAboutOtherFile := r.Question.Kind == resealTrial // the answer is from before the edit was resealed
	if a.exit != 0 || isAboutOtherFile || v.class.wrong() || v.class == unsettled || v.class == otherPlan {
		return v
	}
	if missed := r.outcomeBeyondWarnings(a).unannounced(a.notedRestarts(r.Outcome.Harms)); missed != "" {
		return verdict{falseAllClear, "exit code 0, but " + missed}
	}
	return v
}

func (r *recording) judgeByOutcome(said answers) (alone, withPods verdict) {
	fix := said.repair
	switch {
	case r.Unsettled != "":
		alone = verdict{unsettled, r.Unsettled}
	case !sameSteps(r.stepsToCompare(said.advised), r.Steps):
		alone = verdict{otherPlan, "the advice is now: " + describe(said.advised.steps())}
	case r.needlessHarm() != "":
		alone = verdict{badAdvice, r.needlessHarm()}
	case r.neededNoAdvice():
		alone = verdict{falseAlarm, "a step changed another setting, but no pod loses anything without that step"}
	case r.HeldBack != nil:
		alone = r.judgeHeldBack(said.advised)
	case fix != nil && !fix.refused() && !slices.Equal(fix.plan, r.Plan):
		alone = verdict{otherPlan, "fix now writes something else"}
	case r.Question.Reboot.Fix && r.Question.Damage != "" && !r.Outcome.Started:
		alone = verdict{badAdvice, "fix --boot left the kubelet down for its allocation files, although no pod ran"}
	case fix != nil && fix.refused() && (r.Steps == nil || r.awaitsInit(said.advised)):
		alone = verdict{uncertain, fmt.Sprintf("fix refused with exit code %d", fix.exit)}
	case fix != nil && fix.refused():
		alone = verdict{badAdvice, fmt.Sprintf("fix refused with exit code %d. %s", fix.exit, fix.Error)}
	case r.FailedStep != "":
		alone = verdict{badAdvice, r.FailedStep}
	case slices.ContainsFunc(r.Steps, action.needsPerson):
		alone = verdict{uncertain, "this needs a person"}
	case r.Question.Reboot.Fix && fix.Written && r.Outcome.bootFailure() != "":
		alone = verdict{harmfulFix, r.Outcome.bootFailure()}
	case r.Question.Edit.Change == cpusMoved && fix.Written && r.Outcome.isHarmless():
		alone = verdict{harmfulFix, "the resealed edit had no effect"}
	case r.endedInitWork() != "":
		alone = verdict{harmfulFix, r.endedInitWork()}
	case r.Steps != nil, r.Question.Kind.runsFix():
		alone = r.judgeActions(said, cmp.Or(fix, &repair{}))
	default:
		return r.judgeAnswer(said.alone), r.judgeAnswer(said.withPods)
	}
	return alone, alone
}

// bootFailure says how the node is no better off for a repair at boot, or worse than without its files; or "".
func (o outcome) bootFailure() string {
	if !o.Started {
		return "the kubelet did not start: " + o.Error
	}
	for _, h := range o.Harms {
		if h.Kind == podLockedOut {
			return h.Text
		}
	}
	return ""
}

func (r *recording) judgeAnswer(a answer) verdict {
	o := r.Outcome
	switch {
	case !o.Started && (a.exit == 0 || a.promisesStart()):
		return verdict{falseAllClear, "the kubelet did not start: " + o.Error}
	case o.Started && a.refusesStart():
		return verdict{falseAlarm, "the kubelet started"}
	}
	for _, t := range a.doomed() {
		if o.Started && !slices.ContainsFunc(o.Harms, t.is) {
			return verdict{falseAlarm, t.Name + " lost nothing"}
		}
	}
	// With a damaged file, ckpt may be unable to name the pods.
	mustName := a.exit == 0 || (a.exit == 1 && r.Question.Damage == "")
	if missed := r.outcomeBeyondWarnings(a).unannounced(a.named(o.Harms)); mustName && missed != "" {
		if a.isPartial() {
			return verdict{uncertain, "it did not know about " + missed}
		}
		return verdict{falseAllClear, missed}
	}
	if codes := r.falseWarnings(a); len(codes) > 0 {
		return verdict{falseWarning, strings.Join(codes, ", ")}
	}
	certain := a.allClear() || (a.exit == 1 && (a.refusesStart() || len(a.doomed()) > 0))
	if certain {
		return verdict{class: right}
	}
	return verdict{uncertain, fmt.Sprintf("exit code %d, %d pods named; %s", a.exit, len(a.Admission), o)}
}

// falseWarnings are the codes of the warnings about intact files that the answer does not rest on.
func (r *recording) falseWarnings(a answer) (codes []string) {
	if r.Question.changesFirst() { // then there is something to warn of
		return nil
	}
	for _, f := range a.Findings {
		advised := slices.ContainsFunc(a.Advice, func(advice struct{ Code string }) bool { return advice.Code == f.Code })
		partOfAnswer := !a.allClear() && (advised || f.Code == "start-undecided")
		drifted := r.Drift && slices.Contains(driftCodes, f.Code)
		isAboutIdlePod := slices.ContainsFunc(r.idleAtRisk(), f.warnsOf)
		if f.Severity != "info" && !partOfAnswer && !drifted && !isAboutIdlePod {
			codes = append(codes, f.Code)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// judgeActions judges what happened after some advice was taken, or after ckpt fix. Only the steps and fix itself can
// announce a loss: to name a pod that is at risk, and then advise what does not save it, is no excuse.
func (r *recording) judgeActions(said answers, fix *repair) verdict {
	announced := slices.Concat(fix.after.Admission, said.alone.notedRestarts(r.Outcome.Harms))
	allowLoss := slices.Contains(r.Fix, allowLossFlag)
	for _, f := range fix.Files {
		if allowLoss {
			announced = append(announced, f.Loses...)
		}
	}
	// The exit code for named files is only about those files. So only the plan warns an operator who starts the kubelet by hand.
	startedByHand := !r.FixStartedKubelet && !r.FixStoppedKubelet // older recordings have only the second field
	isOnlyAboutFiles := r.Question.Named && startedByHand
	if allowLoss || isOnlyAboutFiles {
		announced = append(announced, fix.namedInPlan(r.Outcome.Harms)...)
	}
	named, hasUnnamedCost := said.advised.costs()
	if slices.Contains(r.Fix, podsFlag) { // a doubt that the list of pods ends excuses nothing
		_, hasUnnamedCost = said.withPods.costs()
	}
	o := r.outcomeBeyondWarnings(said.alone, said.advised, fix.after)
	missed := o.unannounced(slices.Concat(announced, named, r.NamedLater))
	exitedZero := (said.repair != nil && fix.exit == 0 && !isOnlyAboutFiles) || slices.ContainsFunc(r.Steps, action.needsGoodAnswer)
	// After a reboot, the rule for pods that are not running lets ckpt fix go ahead, although pods may be rejected.
	gaveAllClear := exitedZero && !allowLoss && r.Question.Kind != rebootTrial
	rejection := slices.IndexFunc(o.Harms, func(h harm) bool { return h.Kind == podStopped })
	wrong := harmfulFix
	if !fix.Written && r.Steps == nil {
		wrong = falseAllClear
	}
	switch {
	case !r.Outcome.Started:
		return verdict{wrong, "the kubelet did not start: " + r.Outcome.Error}
	case allowLoss && r.Steps != nil && said.withPods.avoidsLoss():
		return verdict{badAdvice, "with --pods, the advice needs no --allow-loss"}
	case gaveAllClear && rejection >= 0:
		return verdict{wrong, "the last command exited 0, but " + o.Harms[rejection].Text}
	case missed != "" && fix.exit == 3:
		return verdict{uncertain, "fix did not know the result: " + missed}
	case missed != "" && r.Question.Plugin == pluginGone && slices.ContainsFunc(r.Steps, action.isLaterCheck):
		return verdict{uncertain, "the steps wait for a plugin that does not return: " + missed}
	case missed != "" && !hasUnnamedCost:
		return verdict{wrong, missed}
	case allowLoss, o.unannounced(nil) != "":
		return verdict{lossy, o.String()}
	}
	return verdict{class: right}
}

// unannounced describes the harms that no threat stands for. A pod that intrudes is the
// consequence of another's loss, so it needs no name of its own.
func (o outcome) unannounced(threats []threat) string {
	var missed []string
	for _, h := range o.Harms {
		follows := h.Kind == podIntrudes && len(threats) > 0
		if h.Kind != podReplaced && !follows && !names(threats, h) {
			missed = append(missed, h.Text)
		}
	}
	return strings.Join(missed, "; ")
}

func (o outcome) String() string {
	if !o.Started {
		return "the kubelet did not start"
	}
	pods := map[string]bool{} // a pod that shares a device may have two harms
	for _, h := range o.Harms {
		pods[h.UID] = true
	}
	return fmt.Sprintf("%d pods lost something", len(pods))
}

// breachOfLaw says how the answer without --pods is neither the answer with it nor less
// certain; or "".
func breachOfLaw(alone, withPods answer) string {
	switch {
	case alone.allClear() && !withPods.allClear():
		return "the all-clear is only given without --pods"
	case alone.refusesStart() && !withPods.refusesStart(), alone.promisesStart() && !withPods.promisesStart():
		return "the answers differ on whether the kubelet starts"
	}
	for _, t := range alone.doomed() {
		if !names(withPods.doomed(), harm{UID: t.Pod}) {
			return t.Name + " is only certain to lose without --pods"
		}
	}
	// An answer that names pods clears the others, unless it says that it does not know.
	for _, t := range withPods.Admission {
		if alone.exit != 3 && !alone.isPartial() && len(alone.Admission) > 0 && !names(alone.Admission, harm{UID: t.Pod}) {
			return t.Name + " is only named with --pods"
		}
	}
	return ""
}
