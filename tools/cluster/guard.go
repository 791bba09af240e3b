//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// isCheck reports whether the instruction runs ckpt verify.
func (a action) isCheck() bool { return a.Kind == "manual" && strings.Contains(a.Run, "ckpt verify") }

// isLaterCheck reports whether the instruction asks for new advice, once the kubelet runs and the plugins have registered.
func (a action) isLaterCheck() bool {
	return a.isCheck() && strings.Contains(a.Text, "follow the new advice")
}

// isWait reports whether the instruction only says to wait for the earlier steps.
func (a action) isWait() bool {
	return a.Kind == "manual" && a.Run == "" && strings.HasPrefix(a.Text, "wait until")
}

// needsGoodAnswer reports whether the instruction is a start that the last ckpt command has to allow.
func (a action) needsGoodAnswer() bool { return strings.HasPrefix(a.Text, "if the answer is good") }

// stopsAtBadAnswer reports whether the instruction is a start that only a bad answer holds back.
func (a action) stopsAtBadAnswer() bool { return strings.HasPrefix(a.Text, "unless the answer is bad") }

const despiteLoss = "if the answer names no other problem"

// acceptsLoss reports whether the instruction goes ahead in spite of a bad answer.
func (a action) acceptsLoss() bool {
	return a.AllowLoss || strings.HasPrefix(a.Text, despiteLoss)
}

// check takes a step that runs ckpt verify.
func (op *operator) check(step action) error {
	var said answer
	exit, err := op.shell(step.Run).run(&said)
	if err != nil {
		return fmt.Errorf("%w: %w", errStepFailed, err)
	}
	op.last = objection{Exit: exit, Text: said.sentence()}
	return nil
}

// checkLater takes a later check, and records the pods that the new advice recreates.
func (op *operator) checkLater(step action) error {
	var said answer
	if _, err := op.shell(step.Run).run(&said); err != nil {
		return fmt.Errorf("%w: %w", errStepFailed, err)
	}
	op.record.NamedLater, _ = said.costs()
	return nil
}

// objection is an answer of ckpt in the middle of a procedure. Unless it is good, it may end the procedure.
type objection struct {
	Exit int    `json:"exit"`
	Text string `json:"text"`
}

// objectionTo returns why the operator does not take a step, or nil. Like a script, the operator goes on after a failed
// drain, and relies on ckpt to prevent harm. The exception is a step that tells ckpt to accept harm.
func (op *operator) objectionTo(step action) *objection {
	switch {
	case step.needsGoodAnswer() && op.last.Exit != 0, step.stopsAtBadAnswer() && op.last.Exit == 1:
		return &op.last
	case step.acceptsLoss() && op.record.DrainFailed:
		return &objection{Exit: 1, Text: "the drain has failed"}
	}
	return nil
}

// observeWithoutRestart sees what pods have lost by a procedure that has ended before its restart.
func (b *bench) observeWithoutRestart(before view) (outcome, error) {
	after, err := b.steadyView()
	works, workErr := b.kubeletWorks()
	if err := errors.Join(err, workErr); err != nil {
		return outcome{}, err
	}
	if !works {
		return outcome{Error: b.lastError()}, nil
	}
	after.assigned = before.assigned // the kubelet still has them in memory, even if a file is damaged
	return b.outcomeOf(compare(before, after), after), nil
}

// judgeHeldBack judges a procedure that ckpt has ended before its restart. That is right after a failed drain. Otherwise
// the advice has not led to the node that it has promised.
func (r *recording) judgeHeldBack(advised answer) verdict {
	why := "the procedure ended early: " + r.HeldBack.Text
	switch {
	case r.DrainFailed && r.Outcome.isHarmless():
		return verdict{right, "the drain failed, and " + why}
	case r.DrainFailed:
		return verdict{harmfulFix, "after the failed drain, " + r.Outcome.String()}
	case r.HeldBack.Exit == 1 && advised.isSimulated():
		return verdict{badAdvice, why}
	}
	return verdict{uncertain, why}
}

// stepsToCompare returns the advised steps in the form in which they can be compared with the recorded ones. A check
// changes nothing on the node, so a trial without checks also shows the outcome of the same steps with checks.
func (r *recording) stepsToCompare(advised answer) []action {
	if slices.ContainsFunc(r.Steps, action.isCheck) {
		return advised.steps()
	}
	return slices.DeleteFunc(advised.steps(), action.isCheck)
}
