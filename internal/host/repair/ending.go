package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// Ending is how a job leaves the kubelet.
type Ending struct {
	// Status says that the kubelet is stopped. It is "" if the kubelet's service runs, or is about to start.
	Status string
	// Steps are what the operator has to do to start the kubelet, in order.
	Steps []string
}

// advisedError is the error of a job that leaves the kubelet down, with advice on how to start it.
type advisedError struct {
	err    error
	advice string
}

func (e *advisedError) Error() string { return e.err.Error() + "\n" + e.advice }
func (e *advisedError) Unwrap() error { return e.err }

// Conclude looks at the service once the job has ended, whether or not it was applied, and fills in j.Ending. jobErr is the
// error that has ended the job, or nil. An error is printed last, so Conclude returns it with the advice in place of j.Ending.
func (j *Job) Conclude(ctx context.Context, jobErr error) error {
	if _, isAdvised := errors.AsType[*advisedError](jobErr); isAdvised || j.Boot {
		return jobErr
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
	defer cancel()
	isStopped := j.isServiceStopped(ctx)
	const stopped = "the kubelet is stopped"
	switch {
	case jobErr != nil && isStopped:
		return fmt.Errorf("%w\n%s; %s", jobErr, stopped, j.recoveryAdvice(nil))
	case jobErr != nil:
		return jobErr
	case isStopped && j.Steps.Start && !j.Applied.Begun: // the plan was only shown, and has the start
		j.Ending = Ending{Status: stopped}
	case isStopped && j.reportHasAdvice():
		j.Ending = Ending{Status: stopped + "; follow the advice above. The command that starts the kubelet is: " + j.StartCommand()}
	case isStopped:
		j.Ending = Ending{Status: stopped, Steps: j.stepsToStart(ctx)}
	case j.Needed() && j.Plan.Awaits.exist(): // a dry run, or there is no service to ask
		j.Ending = Ending{Steps: j.stepsToStart(ctx)}
	case j.Service == nil && (j.Applied.Written || j.LeavesHarmfulStart()) && j.Plan.startHarmsPods() && !j.Plan.describesWholeNode():
		j.Ending = Ending{Steps: j.stepsToStart(ctx)}
	case j.Service == nil && j.Applied.Written && j.Plan.Outlook == WillRun && j.Plan.after != nil && j.Plan.after.Snapshot.Live:
		if !j.adviceStartsKubelet() {
			j.Ending = Ending{Steps: []string{"start the kubelet"}}
		}
	}
	return nil
}

// ConcludeWithoutPlan is like Conclude for a job that could not be planned because of planErr. files are those that the user has named.
func (j *Job) ConcludeWithoutPlan(ctx context.Context, r Request, files []string, planErr error) error {
	o, _, _, err := r.ownerToUndo(files[:min(len(files), 1)])
	if err != nil || !o.isNode || j.Boot {
		return planErr
	}
	j.Plan = Plan{Dir: o.dir, onNode: true}
	if err := j.FindService(ctx); err != nil {
		return planErr
	}
	return j.Conclude(ctx, planErr)
}

// hasRepairedOnlyPart reports whether the user has asked about only some of a node's files, and these are good now.
func (j *Job) hasRepairedOnlyPart() bool {
	p := &j.Plan
	isNarrow := p.Scope == NamedFiles || p.namesSeveralFiles || p.describesOneManager()
	return isNarrow && j.filesAreInPlace() && j.outcomeInScope(nil) != assess.Bad
}

// LeavesHarmfulStart reports whether a job for some files has succeeded, but the operator must not start the kubelet yet.
func (j *Job) LeavesHarmfulStart() bool {
	p := &j.Plan
	isKubeletDown := !j.Steps.Start && (j.Steps.Stop || !p.kubeletRuns)
	return j.hasRepairedOnlyPart() && p.startHarmsPods() && isKubeletDown && !j.AllowLoss && !j.hasAcceptedLoss()
}

// reportHasAdvice reports whether the output ends with a bad answer for the whole node, whose advice then leads to the start.
// That advice does not cover the changes that a plan awaits.
func (j *Job) reportHasAdvice() bool {
	p := &j.Plan
	switch {
	case !p.describesWholeNode(), p.Refusal == NotConfirmed:
		return false
	case p.Refused():
		return true
	}
	return !p.Awaits.exist() && j.filesAreInPlace() && p.Outlook != WillRun && p.Assessment.After.Outcome == assess.Bad
}

// adviceStartsKubelet reports whether the output ends with advice that has the kubelet's start among its steps.
func (j *Job) adviceStartsKubelet() bool {
	advice := j.printedAdvice()
	isStart := func(a assess.Action) bool { return a.Kind == assess.StartService }
	return advice != nil && !advice.DoubtsOnlyPendingPods() && slices.ContainsFunc(advice.Main.Actions, isStart)
}

// isServiceStopped asks the service for its state. Without an answer, it goes by the job's own steps.
func (j *Job) isServiceStopped(ctx context.Context) bool {
	if j.Service == nil {
		return false
	}
	state, err := j.serviceState(ctx)
	if err != nil {
		return j.Steps.Down || (j.Applied.Begun && !j.Steps.Start)
	}
	return state.Phase == Stopped || state.Phase == Failed
}

// stepsToStart returns the steps that start a stopped kubelet. They check the node first, unless the forecast for the whole node
// says that a start is safe.
func (j *Job) stepsToStart(ctx context.Context) (steps []string) {
	p := &j.Plan
	if !p.Refused() {
		steps = p.Awaits.instructions()
	}
	start := "start the kubelet"
	if j.Service != nil {
		start += " with: " + j.StartCommand()
		if constraints, _ := j.Service.Constraints(ctx); constraints.NoStart != nil { // without an answer, the start shows the obstacle
			steps = append(steps, constraints.NoStart.Remedy)
		}
	}
	if !p.Awaits.exist() && p.Outlook == WillRun && j.filesAreInPlace() {
		return append(steps, j.StartCommand())
	}
	hasWorked := j.Steps.stopsWorkingKubelet || p.kubeletRuns
	acceptsUnknown := !hasWorked || (p.after != nil && p.after.NeverGetsGoodAnswer())
	flags := p.ownFlags
	if advice := j.printedAdvice(); advice != nil && advice.EditsGivenFlags() {
		steps, flags = append(steps, "follow the advice above"), assess.FlagsAfter(flags, advice.Main.Actions)
	}
	check := "sudo ckpt verify" + flags.String() + p.releaseFlag
	if !acceptsUnknown && p.after != nil {
		check = p.after.WithPodListForDevices(check)
	}
	return append(steps, check, assess.StartCondition(j.hasAcceptedLoss(), acceptsUnknown)+start)
}

// printedAdvice returns the assessment whose advice ckpt fix prints, or nil if it prints only a plan.
func (j *Job) printedAdvice() *assess.Result {
	switch p := &j.Plan; {
	case p.Assessment == nil, p.Refusal == NotConfirmed:
		return nil
	case p.Refused():
		return p.Assessment.Before
	case j.filesAreInPlace():
		return p.Assessment.After
	}
	return nil
}

// hasAcceptedLoss reports whether the user has accepted a loss, in this run or an earlier one. ckpt verify then has no good answer
// until the kubelet has started.
func (j *Job) hasAcceptedLoss() bool {
	p := &j.Plan
	if p.Refused() {
		return false
	}
	if j.AllowLoss && j.Needed() && (p.isLossy() || len(p.Risks) > 0) {
		return true
	}
	return p.after != nil && len(p.after.Snapshot.Accepted) > 0
}
