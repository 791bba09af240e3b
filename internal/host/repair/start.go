package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// startService starts the kubelet and waits until it is up. It then deletes the file that would tell the next run of ckpt
// fix to start the kubelet.
//
// Once a plan's files are written, the start that it lists needs no further check. In any other case, startService first checks
// the node again. If it finds a new risk, it leaves the kubelet stopped and returns an error.
func (j *Job) startService(ctx context.Context) (err error) {
	isAsPlanned := j.Applied.Written && j.Steps.Start
	if !isAsPlanned {
		recovery, harm := j.findNewRisks(ctx)
		if harm == nil && j.Steps.StartIsHeld && j.filesAreInPlace() {
			harm = riskError(j.Plan.Risks) // the plan has said that the kubelet stays stopped
		}
		if harm != nil {
			return j.leftStoppedError(ctx, harm, recovery)
		}
	}
	j.Progress("the kubelet to come up") // tells the user what the job is waiting for
	if err := retry(func() error { return j.Service.Start(ctx, j.Steps.Dependents) }); err != nil {
		err = fmt.Errorf("the kubelet could not be started: %w", err)
		return j.withReloadHint(ctx, &advisedError{err, "repeat your ckpt command, or start the kubelet with: " + j.StartCommand()})
	}
	j.Applied.Seen, err = j.waitUntilUp(ctx)
	if err == nil {
		j.clearPending()
		return nil
	}
	// The steps are chosen only now, because systemd may go on restarting the kubelet while the operator takes them.
	if startErr, ok := errors.AsType[*StartError](err); ok && !startErr.TimedOut {
		if recovery, _ := j.findNewRisks(ctx); len(recovery) > 0 {
			err = &advisedError{err, j.recoveryAdvice(recovery)}
		}
	}
	return j.withReloadHint(ctx, err)
}

// withReloadHint adds a last step to the error of a failed start, if a file of the unit has changed since the load.
func (j *Job) withReloadHint(ctx context.Context, err error) error {
	if constraints, _ := j.Service.Constraints(ctx); constraints.Staleness != host.Fresh {
		return fmt.Errorf("%w\n%s", err, assess.ReloadHint(j.Service.Name()))
	}
	return err
}

// leftStoppedError says that the job does not start the kubelet because of harm to pods, and which steps bring it back.
func (j *Job) leftStoppedError(ctx context.Context, harm error, recovery []string) error {
	// The error must not say that the kubelet was left stopped if something else has started it meanwhile.
	if state, err := j.serviceState(ctx); err == nil && state.Phase.hasStarted() {
		return fmt.Errorf("%s was started by something other than ckpt\n%w", j.Service.Name(), harm)
	}
	return &advisedError{fmt.Errorf("the kubelet was left stopped: %w", harm), j.recoveryAdvice(recovery)}
}

// findNewRisks checks the node again. harm names the risks of a start with the files that are now on disk, apart from the accepted
// ones. If the check fails, it falls back on the job's own plan. recovery are the steps that lead to a good start, if any are known.
func (j *Job) findNewRisks(ctx context.Context) (recovery []string, harm error) {
	newPlan, err := j.replanGuarded(ctx, j.Replan)
	if err == nil {
		return newPlan.recovery, riskError(assess.NewRisks(newPlan.Harm, j.Plan.Accepted))
	}
	if harm := riskError(assess.NewRisks(j.Plan.Harm, j.Plan.Accepted)); harm != nil {
		return nil, fmt.Errorf("%w (%v)", harm, err)
	}
	return nil, nil // the failure to plan is not enough to keep the kubelet down
}

// riskError returns an error that describes the risks, or nil if there are none.
func riskError(risks []assess.Risk) error {
	if len(risks) == 0 {
		return nil
	}
	return errors.New(strings.Join(assess.RiskTexts(risks), "; "))
}

// describesWholeNode reports whether the report on p.Assessment covers all that the kubelet's start depends on.
func (p *Plan) describesWholeNode() bool {
	return p.Assessment != nil && !p.describesOneManager()
}

// describesOneManager reports whether p.Assessment is limited by --only, or to one named file. Its report then says nothing
// about the other managers.
func (p *Plan) describesOneManager() bool {
	return p.Assessment != nil && (p.Assessment.Before.Snapshot.Only != "" || p.Assessment.Before.Options.File != "")
}

// Impact describes the risks of a prepared job. It returns nil if the report on the whole node has its own account of them.
func (j *Job) Impact() []string {
	p := &j.Plan
	isUndoUnderPods := p.Scope == LastFix && len(p.Files) > 0 && p.Live
	acceptsLaterStart := j.Steps.Down && j.AllowLoss
	// The operator must learn of the risks even if the job only writes files, and leaves the start to someone else.
	preparesStart := j.Needed() && (acceptsLaterStart || p.describesOneManager())
	// The risk may come from a file that the user has not named, so it remains after all work is done.
	endangersPods := p.startHarmsPods() || slices.ContainsFunc(p.Risks, func(r assess.Risk) bool { return r.Kind == assess.AtAdmission })
	leavesRisk := endangersPods && !p.Refused() && (j.Needed() || j.hasRepairedOnlyPart())
	concernsStart := j.Steps.Stop || j.Steps.owesStart() || preparesStart || leavesRisk || p.Refusal == RiskyRestart || isUndoUnderPods
	switch {
	case p.describesWholeNode() && p.Refusal == RiskyRestart:
		return p.failureOfStart()
	case p.describesWholeNode():
		return nil
	case !concernsStart:
		return assess.RiskTexts(p.fileRisks)
	}
	return append(p.failureOfStart(), assess.RiskTexts(slices.DeleteFunc(slices.Concat(p.Risks, p.fileRisks), p.listsAsCost))...)
}

// failureOfStart says why the kubelet does not start with the planned files. It returns nil if the kubelet may start.
func (p *Plan) failureOfStart() []string {
	if p.Outlook != WillFail {
		return nil
	}
	return []string{p.after.InOneLine()}
}

// RisksOfStart describes all that may go wrong when the kubelet starts with the planned files, whichever files the user has named.
func (p *Plan) RisksOfStart() []string {
	if p.after == nil { // the files have no node
		return nil
	}
	return append(p.failureOfStart(), assess.RiskTexts(slices.Concat(p.Risks, p.fileRisks))...)
}

// listsAsCost reports whether the risk comes from a change of p.Assessment, whose report names it already.
func (p *Plan) listsAsCost(risk assess.Risk) bool {
	if p.Assessment == nil {
		return false
	}
	change := p.Assessment.Plan.Change(risk.File)
	return change != nil && change.Lossy()
}

// Warnings describes the risks that any start of the kubelet has on this node. The job must be prepared.
func (j *Job) Warnings() []string {
	if j.Plan.after == nil || j.Plan.Refused() || len(j.Plan.Files) == 0 {
		return nil
	}
	return j.Plan.after.RestartWarnings()
}

// recoveryAdvice tells the operator how to bring back a kubelet that the job leaves down. steps may be empty.
func (j *Job) recoveryAdvice(steps []string) string {
	isResealed := func(f rewrite.File) bool { return f.Resealed }
	if !j.Applied.Written && !j.Plan.Refused() && slices.ContainsFunc(j.Plan.Files, isResealed) {
		steps = []string{j.Command} // the usual repair would discard the user's edit
	}
	if len(steps) == 0 {
		return "run ckpt verify and follow its advice, then start the kubelet with: " + j.StartCommand()
	}
	return "to bring the kubelet back, take these steps:\n  " + strings.Join(steps, "\n  ") +
		"\nif the kubelet is then still down, start it with: " + j.StartCommand()
}

// StartCommand returns the command with which an operator starts the service and its dependents, if the job leaves them
// stopped.
func (j *Job) StartCommand() string {
	return Systemctl("start", append([]string{j.Service.Name()}, j.Steps.Dependents...)...)
}

// WhyNoStart says why a prepared job writes its files but does not start the kubelet, unless the kubelet was down already.
func (j *Job) WhyNoStart() string {
	if j.Steps.StartIsHeld {
		return "the kubelet stays stopped; to accept this impact and start the kubelet, add --allow-loss"
	}
	if j.Steps.Stop && j.Steps.Obstacle != nil {
		return "the kubelet stays stopped, because " + j.Steps.Obstacle.Reason
	}
	if j.Plan.Awaits.exist() && j.Needed() && !j.Boot {
		return "the kubelet must stay stopped until you " + words.And(j.Plan.Awaits.instructions()...)
	}
	return ""
}
