package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// Refusal says why a plan is not carried out.
type Refusal int

// The refusals. Allowing a loss lifts Loss, OtherAdvice and RiskyRestart.
const (
	NotRefused   Refusal = iota
	Loss                 // pods would lose something
	OtherAdvice          // ckpt verify advises a different solution
	RiskyRestart         // the kubelet runs, and its pods are not known to be safe from a restart
	AfterBoot            // the plan is for a boot, but pods may have run since
	NotConfirmed         // nobody has agreed to it
)

// refusalOf returns why the fix of a whole node may not be written, or NotRefused. The reason is Loss if pods would lose
// something, and OtherAdvice if ckpt verify advises something other than a fix. A fix without changes is never refused, and
// neither is one for which the user has allowed losses. The state of the service is considered later, by Prepare.
func refusalOf(fix *assess.Fix, o assess.FixOptions) Refusal {
	switch {
	case len(fix.Plan.Changes) == 0, o.AllowLoss:
		return NotRefused
	case fix.Plan.Lossy():
		return Loss
	case o.Boot && fix.Plan.After.Starts:
		return NotRefused // no pod is running, so it is enough that the kubelet starts
	case o.Boot, !fix.Before.Main.AdvisesFix():
		return OtherAdvice
	case fix.RestartHarms(), fix.StartEndangersPods():
		return Loss
	}
	return NotRefused
}

// checkRestartIsHarmless returns nil if the running kubelet is known to come back with the planned files, and its pods to
// keep their assignments. It also returns nil for an undo.
//
// If the kubelet would fail, it returns an error. If pods are at risk, it returns an error and sets j.Plan.Refusal to
// RiskyRestart, unless the user has allowed losses.
func (j *Job) checkRestartIsHarmless(ctx context.Context) error {
	outlook := j.Plan.Outlook
	var after *assess.Result
	switch {
	case j.Plan.Scope == LastFix:
		return nil // an undo is meant to bring the fault back
	case j.Plan.Scope == NamedFiles:
		after, outlook = j.assessNamedFiles(ctx)
	case j.Plan.Assessment != nil:
		after = j.Plan.Assessment.After
	}
	switch {
	case outlook == WillFail:
		return errors.New("nothing was changed: the kubelet is running, and would not come back after a restart, even with these changes\n" +
			"run ckpt verify, and follow its advice first")
	case outlook == WillRun, j.AllowLoss:
		return nil
	}
	j.Plan.Refusal = RiskyRestart
	return riskyRestartError(after)
}

// assessNamedFiles simulates the start of the installed kubelet on the whole node, with the planned content in place of the
// files that the user has named. It returns the assessment, and what the kubelet would do according to it. It returns nil
// and Unsure if the node cannot be assessed.
func (j *Job) assessNamedFiles(ctx context.Context) (*assess.Result, Outlook) {
	whole, err := j.Replan(ctx)
	if err != nil {
		return nil, Unsure
	}
	snap := *whole.Assessment.Before.Snapshot
	snap.Files = maps.Clone(snap.Files)
	if whole.OtherRelease { // without named releases, the installed one is simulated
		snap.Releases = nil
	}
	for _, item := range j.Plan.Items {
		if item.Path != "" { // the plan changes this file
			snap.Files[filepath.Base(item.File)] = item.New
		}
	}
	after, err := assess.Node(ctx, &snap, assess.Options{Brief: true})
	if err != nil {
		return nil, Unsure
	}
	return after, outlookOf(after)
}

// riskyRestartError returns the error that refuses to restart a running kubelet, with advice on how to go on. after is
// the assessment of the node with the planned files, and gives the reason; it may be nil.
func riskyRestartError(after *assess.Result) error {
	why, next := "", "to find out more, run ckpt verify"
	if after != nil {
		answer := after.Main
		why = "\ncause: " + strings.Join(answer.Clauses, ", and ")
		if answer.WithSpecs != "" {
			command := "sudo ckpt fix" + after.Options.Flags
			if asked := after.Snapshot.Releases; len(asked) > 0 {
				command += " --kubelet " + asked[0]
			}
			next = "to check the pods, run " + assess.WithPodList(command, after.Snapshot, !after.Snapshot.IsBelowRoot())
		}
	}
	return fmt.Errorf("nothing was changed: the kubelet is running, and ckpt cannot confirm that a restart is safe for its pods%s\n%s\n"+
		"to restart the kubelet anyway, add --allow-loss", why, next)
}

// Outcome returns the job's result, from which the exit code is derived; err is the error that ended the job, if any.
//
// The result is Bad if the plan was refused, the kubelet failed to start, or a dry run found work or failed. It is Unknown
// after any other error. Without an error, it is Bad if something was left unrepaired or keeps the service from starting.
// Otherwise it is the outcome of the node with the planned files, or Good if the plan is not for a whole node.
func (j *Job) Outcome(err error) assess.Outcome {
	p := &j.Plan
	startErr, isStartErr := errors.AsType[*StartError](err)
	filesInPlace := j.Applied.Written || len(p.Files) == 0
	kubeletFailed := isStartErr && !startErr.TimedOut && filesInPlace
	blocked := j.Steps.Obstacle != nil && p.Scope != LastFix
	leftBroken := slices.ContainsFunc(p.Items, func(item Item) bool { return item.Left != "" })
	dryRunFoundWork := j.DryRun && (err != nil || j.Needed())
	switch {
	case p.Refused(), kubeletFailed, dryRunFoundWork:
		return assess.Bad
	case err != nil:
		return assess.Unknown
	case blocked, leftBroken, len(p.Unlogged) > 0:
		return assess.Bad
	case p.Assessment != nil && j.Applied.Written && p.Assessment.After.Outcome == assess.Unknown && p.Outlook == WillRun:
		return assess.Good // only pods that may not come back are in doubt, and a script may go on to start the kubelet
	case p.Assessment != nil:
		return p.Assessment.After.Outcome
	}
	return assess.Good
}
