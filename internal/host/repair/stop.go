package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

const (
	// settleTimeout is a little longer than a node counts as changing after a pod has started, by default.
	settleTimeout  = 40 * time.Second
	settleInterval = 2 * time.Second
)

// AwaitPods plans again for as long as pods that are just starting or ending may keep the job from restarting a working
// kubelet. pause waits a moment for those pods, and returns false to give up.
func (j *Job) AwaitPods(ctx context.Context, pause func(snap *node.Snapshot, pods []string) bool) (err error) {
	for err == nil && len(j.Plan.Files) > 0 && j.Plan.after != nil && pause(j.Plan.after.Snapshot, j.Plan.after.PassingObjectionsToRestart()) {
		j.Plan, err = j.planAgain(ctx)
	}
	return err
}

// afterWriting returns the node as it will be after a job has stopped the kubelet and written the changed files. A job without
// changes leaves the kubelet running.
func afterWriting(snap *node.Snapshot, changed startup.Files) *node.Snapshot {
	if len(changed) == 0 {
		return snap
	}
	return node.WithKubeletStopped(node.WithFiles(snap, changed))
}

// withChangesAfterStop returns the plan that would replace p once the kubelet has stopped, so that the user agrees to that plan.
// It returns p if the stop changes nothing. It also returns p if the new plan is unsafe, which checkPlanSurvivesStop handles.
func (p *Plan) withChangesAfterStop(ctx context.Context) Plan {
	if len(p.Files) == 0 || p.Refused() {
		return *p
	}
	stopped, err := p.onceStopped(ctx)
	if err != nil || !p.mayGiveWayTo(stopped) || p.isSameAs(stopped) {
		return *p
	}
	stopped.onceStopped, stopped.unsettled, stopped.beforeStop = p.onceStopped, p.unsettled, p.beforeStop
	return stopped
}

// checkPlanSurvivesStop returns an error if the job would have to give up its plan once it has stopped a working kubelet.
//
// While a kubelet runs, ckpt excuses some differences between the files and the containers, such as those of a pod that has
// just started. After the stop they count, and the kubelet may be unable to start again with its old files. If the
// differences may still pass, the check waits for that.
func (j *Job) checkPlanSurvivesStop(ctx context.Context) error {
	if j.Plan.onceStopped == nil {
		return nil
	}
	deadline := time.Now().Add(settleTimeout)
	for {
		now, err := j.planAgain(ctx)
		if err != nil {
			return err
		}
		if now.hasStoppingPod() {
			return ErrChanged
		}
		if now.onceStopped == nil {
			return nil
		}
		if !j.Plan.mayGiveWayTo(now) {
			return ErrChanged
		}
		stopped, err := now.onceStopped(ctx)
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		if j.Plan.isConfirmedBy(stopped) { // the entries may differ, because the kubelet goes on writing until it stops
			return nil
		}
		if j.Plan.mayGiveWayTo(stopped) { // the new plan is harmless, but the user has not seen it
			return ErrChanged
		}
		if !now.unsettled || time.Now().After(deadline) {
			j.Plan.Refusal = RiskyRestart
			return j.riskyStopError(now, stopped)
		}
		j.Progress("pods to finish starting or stopping")
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(settleInterval):
		}
	}
}

// checkNoPodBeganToStop returns ErrChanged if a static pod has begun to stop since the plan was made.
func (j *Job) checkNoPodBeganToStop(ctx context.Context) error {
	if j.Plan.beforeStop == nil || j.Plan.hasStoppingPod() {
		return nil
	}
	now, err := j.planAgain(ctx)
	if err == nil && now.hasStoppingPod() {
		return ErrChanged
	}
	return err
}

// hasStoppingPod reports whether the running kubelet is stopping a static pod. Without that kubelet, the state files would seem to
// have lost the pod.
func (p *Plan) hasStoppingPod() bool { return p.beforeStop != nil && p.beforeStop.StaticPodIsStopping }

// riskyStopError refuses to stop the kubelet. now and stopped are the plans with and without a running kubelet.
func (j *Job) riskyStopError(now, stopped Plan) error {
	text := "nothing was changed: the kubelet is running, and this plan would no longer be safe once it is stopped"
	if fix := stopped.Assessment; fix != nil && len(fix.After.Main.Clauses) > 0 {
		text += "\ncause: " + strings.Join(fix.After.Main.Clauses, ", and ")
	}
	if steps := stepsForChangedManifests(now, stopped); steps != nil {
		return fmt.Errorf("%s\n%s\nthen repeat your ckpt command", text, strings.Join(steps, "\n"))
	}
	if now.unsettled {
		return errors.New(text + "\npods are starting or stopping; wait until they have finished, and repeat your ckpt command")
	}
	return fmt.Errorf("%s\nto go on, although the kubelet may then not start without a loss, run %s, and then repeat your ckpt command",
		text, Systemctl("stop", j.Service.Name()))
}

// stepsForChangedManifests says how to end the risks that changed manifests cause once the kubelet is stopped. It returns nil if
// the stop puts no such pod at risk. Stopping the kubelet by hand would not help, because ckpt fix would then find the same risks.
func stepsForChangedManifests(now, stopped Plan) (steps []string) {
	quote := func(path string) string { return termtext.Sanitize(termtext.ShellPath(path)) }
	risks := assess.NewRisks(stopped.Risks, now.Risks)
	for _, m := range now.beforeStop.ChangedManifests {
		isAboutPod := func(r assess.Risk) bool { return r.Kind == assess.AtAdmission && slices.Contains(r.Pods, m.Pod) }
		if !slices.ContainsFunc(risks, isAboutPod) {
			continue
		}
		steps = append(steps, "if "+quote(m.File)+" is a new manifest, or an edit has changed its content, wait until the pod has been replaced")
		if m.Touched != "" {
			steps = append(steps, "if the manifest is not new, and its content is unchanged apart from comments and formatting, run: "+
				"sudo touch -c -d 2000-01-01 "+quote(m.Touched))
		}
	}
	return steps
}
