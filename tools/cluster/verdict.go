//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// class is how an answer compares with what happened. The package comment explains each.
type class string

const (
	right         class = "right"
	harmfulFix    class = "harmful fix"
	falseAllClear class = "false all-clear"
	falseAlarm    class = "false alarm"
	falseWarning  class = "false warning"
	uncertain     class = "may/unknown"
	unsettled     class = "unsettled"
	otherPlan     class = "other plan"
)

var classes = []class{right, harmfulFix, falseAllClear, falseAlarm, falseWarning, uncertain, unsettled, otherPlan}

func (c class) wrong() bool {
	return c == harmfulFix || c == falseAllClear || c == falseAlarm || c == falseWarning
}

// verdict is the class of an answer, and the reason.
type verdict struct {
	class class
	why   string
}

// driftCodes are the warnings that are true if containers do not run where their file says.
var driftCodes = []string{"cpuset-mismatch", "exclusive-cpus-shared"}

// verdicts judges the answers without and with --pods.
func (r *recording) verdicts(said answers) (alone, withPods verdict) {
	switch {
	case r.Unsettled != "":
		alone = verdict{unsettled, r.Unsettled}
	case r.Followed != nil:
		alone = *r.Followed
	case r.Question.Kind == fixTrial:
		alone = r.judgeRepair(said.repair, said.intact)
	default:
		return r.judgeAnswer(said.alone), r.judgeAnswer(said.withPods)
	}
	return alone, alone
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
		if o.Started && !o.hurt(t.Pod) {
			return verdict{falseAlarm, t.Name + " lost nothing"}
		}
	}
	// With a damaged file, ckpt may be unable to name the pods.
	mustName := a.exit == 0 || (a.exit == 1 && r.Question.Damage == "")
	if missed := o.unannounced(a.Admission); mustName && missed != "" {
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
	if r.Question.Damage != "" {
		return nil
	}
	for _, f := range a.Findings {
		advised := slices.ContainsFunc(a.Advice, func(advice struct{ Code string }) bool { return advice.Code == f.Code })
		partOfAnswer := !a.allClear() && (advised || f.Code == "start-undecided")
		drifted := r.Drift && slices.Contains(driftCodes, f.Code)
		if f.Severity != "info" && !partOfAnswer && !drifted {
			codes = append(codes, f.Code)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// judgeRepair does not blame fix for the pods that, by the answer for the intact files, any
// restart hurts.
func (r *recording) judgeRepair(fix repair, intact answer) verdict {
	if !fix.Written && fix.exit != 0 {
		return verdict{uncertain, fmt.Sprintf("fix refused with exit code %d", fix.exit)}
	}
	if !slices.Equal(fix.plan, r.Plan) {
		return verdict{class: otherPlan}
	}
	wrong := harmfulFix
	if !fix.Written {
		wrong = falseAllClear
	}
	if !r.Outcome.Started {
		return verdict{wrong, "the kubelet did not start: " + r.Outcome.Error}
	}
	announced := slices.Clone(intact.Admission)
	for _, f := range fix.Files {
		for _, loser := range f.Loses {
			if fix.allowLoss {
				announced = append(announced, threat{Pod: loser.Pod})
			}
		}
	}
	if missed := r.Outcome.unannounced(announced); missed != "" {
		return verdict{wrong, missed}
	}
	if fix.allowLoss && len(r.Outcome.Harms) == 0 {
		return verdict{uncertain, "fix needed --allow-loss; " + r.Outcome.String()}
	}
	return verdict{class: right}
}

func (o outcome) hurt(uid string) bool {
	return slices.ContainsFunc(o.Harms, func(h harm) bool { return h.UID == uid })
}

// unannounced describes the harms that no threat stands for. A pod that intrudes is the
// consequence of another's loss, so it needs no name of its own.
func (o outcome) unannounced(threats []threat) string {
	var missed []string
	for _, h := range o.Harms {
		follows := h.Kind == podIntrudes && len(threats) > 0
		if h.Kind != podReplaced && !follows && !names(threats, h.UID) {
			missed = append(missed, h.Text)
		}
	}
	return strings.Join(missed, "; ")
}

func (o outcome) String() string {
	if !o.Started {
		return "the kubelet did not start"
	}
	return fmt.Sprintf("%d pods lost something", len(o.Harms))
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
		if !names(withPods.doomed(), t.Pod) {
			return t.Name + " is only certain to lose without --pods"
		}
	}
	// An answer that names pods clears the others, unless it is unknown.
	for _, t := range withPods.Admission {
		if alone.exit != 3 && len(alone.Admission) > 0 && !names(alone.Admission, t.Pod) {
			return t.Name + " is only named with --pods"
		}
	}
	return ""
}
