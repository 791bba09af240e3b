// Package repair carries out a plan on a node: it stops the kubelet, plans again, writes the
// state files, starts the kubelet, and waits to see it run.
//
// # Guarantees
//
//   - A kubelet is stopped only after a rehearsal of all writes, and for a restart only if its service
//     can be started again. If the files are for another release, configuration or machine, it stays stopped on purpose.
//   - A start is judged by the whole node with its own settings, whichever files and flags the user has named.
//   - A running kubelet is restarted only if that is known to be safe for its pods, unless the operator
//     allows a loss or asks for an undo.
//   - A running kubelet is stopped only if a simulation shows that the plan still holds without it.
//   - Once the stop has begun, canceling the context does not end the procedure. The caller uses
//     [HoldSignals] so that signals do not end it either.
//   - After any failure, the kubelet is started again. The exception is a start by which pods might lose
//     something that the plan has not named. The error then says that the kubelet was left stopped.
//   - After SIGKILL or a power cut, the next run finishes the job, including the start.
//
// # Limits
//
// A kubelet that runs has accepted its state files. It may still fail later, or never reach
// its API server.
package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// Job carries out one Plan: it stops the kubelet, writes the state files, and starts the kubelet again. Prepare fills
// in Steps, Apply fills in Applied, and Conclude fills in Ending.
type Job struct {
	Root    string // the root directory of the node; empty for this machine
	Plan    Plan
	Service Service // nil if ckpt cannot control the service that runs the kubelet
	// Replan reads the node again and plans for all of it.
	Replan func(context.Context) (Plan, error)
	// Progress is called with what the job waits for. It must not block.
	Progress func(waitsFor string)
	// Boot is set if the kubelet's start is waiting for this job. The job then neither stops nor starts the service.
	Boot bool
	// AllowLoss lets the job restart a running kubelet even if that harms its pods.
	AllowLoss bool
	// DryRun is set if the caller only shows the prepared job, and does not apply it.
	DryRun bool
	// Command is the shell line that runs this job again.
	Command string
	// OwnNode is set by FindService if the plan is about the files of this machine's kubelet.
	OwnNode bool

	Steps   Steps
	Applied Applied
	Ending  Ending

	stateDir    string // the directory of the Service's kubelet, which may differ from Plan.Dir
	manualStop  string // tells the operator how to stop the kubelet; "" unless ckpt cannot do that safely
	missingFile string // a file without which the Service cannot start again, if one does not exist
	writeOnly   bool   // the job comes from Write, and never stops or starts the service
}

// Steps say whether a job stops and starts the kubelet's service, or why the service stays down.
type Steps struct {
	Stop, Start bool
	// Dependents are the units that stop together with the service. The job starts them again with it.
	Dependents []string
	// Resume is set if an earlier run stopped the kubelet and did not get it running again.
	Resume bool
	// StartIsHeld is set in place of Start for an undo whose start has risks that the user has not accepted.
	StartIsHeld bool
	// Down is set if the service remains stopped, because an operator stopped it or because of Obstacle.
	Down bool
	// Obstacle is set if the service is already down and cannot be started, for example because it is masked.
	Obstacle *Obstacle

	stopsWorkingKubelet bool
}

// owesStart reports whether the kubelet is meant to run after the job, or as soon as that is safe.
func (s Steps) owesStart() bool { return s.Start || s.StartIsHeld }

// Applied records how far a job has got.
type Applied struct {
	Begun     bool  // the service may have been touched
	Replanned bool  // the node changed during the stop, so Plan was replaced by a different plan
	Written   bool  // all of the plan's files were written
	Seen      Phase // Running or Active, if the kubelet came up
}

// ErrChanged means that the plan that the operator agreed to no longer fits the node.
var ErrChanged = errors.New("the node has changed since the plan was made, so nothing was written\nrepeat your ckpt command")

// Needed reports whether a prepared job has anything to do.
func (j *Job) Needed() bool {
	return !j.Plan.Refused() && (len(j.Plan.Files) > 0 || j.Steps.owesStart())
}

func (j *Job) filesAreInPlace() bool { return j.Applied.Written || len(j.Plan.Files) == 0 }

// Recheck plans again, and returns ErrChanged if the result is no longer the plan that was shown. The node may have
// changed while ckpt waited for confirmation. Recheck does nothing if the plan is refused, or is not for a node.
func (j *Job) Recheck(ctx context.Context) error {
	if !j.Plan.onNode || j.Plan.Refused() {
		return nil
	}
	now, err := j.planAgain(ctx)
	if err != nil {
		return err
	}
	if !j.Plan.isSameAs(now) || now.Outlook.isWorseThan(j.Plan.Outlook) {
		return ErrChanged
	}
	if j.Steps.stopsWorkingKubelet && !j.AllowLoss {
		return now.runningInitError()
	}
	return nil
}

// planAgain reads the node again, and makes a plan of the same scope.
func (j *Job) planAgain(ctx context.Context) (Plan, error) {
	if j.Plan.again != nil {
		return j.Plan.again(ctx)
	}
	return j.Replan(ctx)
}

// HoldSignals keeps signals from ending the process until release is called.
func HoldSignals() (release func()) {
	held := make(chan os.Signal, 1)
	signal.Notify(held, fatalSignals...)
	return func() { signal.Stop(held) }
}

// Apply carries out a prepared job: it stops the service, writes the files and starts the service, as far as j.Steps ask for
// each. The caller should use HoldSignals until it has reported the result.
//
// Apply first locks the directory against another ckpt fix. It calls Prepare again, because the service may have changed while
// the user was asked for confirmation. Before it stops a kubelet, it tries the writes under other names, so that a fault such
// as a full disk shows while the kubelet still runs.
func (j *Job) Apply(ctx context.Context) error {
	if !j.Needed() {
		return nil
	}
	dir, err := os.Open(j.Plan.Dir + "/") // without the slash, a pipe would block
	if err != nil {
		return err
	}
	defer dir.Close()
	if !tryLock(dir) {
		return fmt.Errorf("nothing was changed: another ckpt fix is running in %q", j.Plan.Dir)
	}
	confirmed := j.Steps
	err = j.Prepare(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	hasNewStep := (j.Steps.Stop && !confirmed.Stop) || (j.Steps.Start && !confirmed.Start)
	if hasNewStep {
		return ErrChanged
	}
	if len(j.Plan.Files) > 0 {
		if err := j.openDir().CheckLocks(ctx); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if j.Steps.Stop && len(j.Plan.Files) > 0 {
		if err := j.checkWritesCanBeMade(ctx); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil { // runSteps would ignore the cancellation, and stop the kubelet
		return err
	}
	err = j.runSteps(ctx)
	if j.Steps.owesStart() {
		j.endPendingUndo()
	}
	return err
}

// runSteps stops the service, writes the files and starts the service, as far as j.Steps ask for each.
//
// A job must not leave the kubelet down halfway. So a job that stops or starts the service ignores the cancellation of ctx, and
// tries the start even if the stop or the write has failed. The start is skipped if the kubelet still runs after a failed stop.
func (j *Job) runSteps(ctx context.Context) error {
	// The pending file tells the next run of ckpt fix to start the kubelet, in case this process is killed.
	if j.Steps.owesStart() {
		if err := j.writePending(); err != nil {
			return err
		}
	} else if j.Service != nil && !j.writeOnly {
		// This job plans no start, so a start that an earlier run has left pending is dropped. A job of Write makes no decision
		// about the service, and leaves the file alone.
		j.clearPending()
	}
	j.Applied.Begun = j.Steps.Stop || j.Steps.Start
	if j.Applied.Begun {
		ctx = context.WithoutCancel(ctx)
	}
	if j.Steps.Stop {
		stillRuns, err := j.stopService(ctx)
		if stillRuns { // the stop has failed, so there is nothing to start again
			j.clearPending()
			return err
		}
		if err != nil {
			return errors.Join(err, j.startService(ctx))
		}
	}
	var writeErr error
	if len(j.Plan.Files) > 0 {
		writeErr = j.writeFiles(ctx)
	}
	// A plan that awaits a change of the node has no start. If its write has failed, the present kubelet must run again.
	failedAfterStop := j.Steps.Stop && writeErr != nil
	if j.Steps.owesStart() || failedAfterStop {
		return errors.Join(writeErr, j.startService(ctx))
	}
	return writeErr
}

// stopService stops the service. A failed attempt counts as success if the service is down all the same. After an error,
// stillRuns is true if the service is known to be neither down nor stopping, so that the caller need not start it again.
func (j *Job) stopService(ctx context.Context) (stillRuns bool, err error) {
	j.Progress(j.Service.Name() + " to stop") // tells the user what the job is waiting for
	if err = retry(func() error { return j.Service.Stop(ctx) }); err == nil {
		return false, nil
	}
	state, stateErr := j.serviceState(ctx)
	if stateErr == nil && state.Phase.isDown() {
		return false, nil
	}
	stillRuns = stateErr == nil && state.Phase != Stopping
	return stillRuns, fmt.Errorf("%w\nnothing was written", err)
}

// writeFiles writes the plan's files, after checking that no kubelet can overwrite them. If the plan may be out of date, it
// first plans again. It writes nothing if that new plan has no files. A job of ckpt fix --boot does not plan again.
func (j *Job) writeFiles(ctx context.Context) error {
	// Without a service, only processes and sockets show whether a kubelet runs. This check may wait for a restart, so it
	// comes before the new plan, which the wait could outdate.
	if j.Service == nil {
		if err := j.checkNoKubeletRuns(ctx); err != nil {
			return fmt.Errorf("%w\nnothing was written", err)
		}
	}
	filesChanged := j.openDir().CheckUnchanged(j.Plan.Files) != nil
	if !j.Boot && j.Plan.mayBeOutdated(filesChanged) {
		if err := j.refreshPlan(ctx); err != nil {
			return err
		}
		if len(j.Plan.Files) == 0 {
			return nil
		}
	}
	// A service is asked last, because something may have started it while the new plan was made.
	if j.Service != nil {
		if err := j.checkServiceIsDown(ctx); err != nil {
			return fmt.Errorf("%w\nnothing was written", err)
		}
	}
	j.Progress("the state files to be written") // tells the user what the job is waiting for
	// The variable replace is rewrite.Dir.Replace, except in tests.
	if err := replace(j.openDir(), j.Plan.Files); err != nil {
		// A failed write may have replaced some files, so the plan no longer tells whether a start would harm pods. With Harm
		// set, the kubelet is started only if a new check of the node finds that safe.
		j.Plan.Harm = unchecked
		return err
	}
	j.Applied.Written = true
	return nil
}

// mayBeOutdated reports whether a job must plan again. Containers can start and exit at any time. On a drained node, a
// running kubelet still rewrites its files, to remove the entries of deleted pods.
func (p *Plan) mayBeOutdated(filesChanged bool) bool {
	kubeletWasRunning := p.onceStopped != nil
	return p.Live || (kubeletWasRunning && filesChanged)
}

// checkNoKubeletRuns returns an error if a kubelet that uses one of the plan's files runs, or is about to be restarted. It
// is for jobs without a Service to ask, so it looks for the kubelet's process and sockets.
func (j *Job) checkNoKubeletRuns(ctx context.Context) error {
	for _, f := range j.Plan.Files {
		onWait := func() { j.Progress("a possible restart of the failed kubelet") }
		err := rewrite.CheckStopped(ctx, j.Root, f.Path, onWait)
		if err == nil {
			continue
		}
		if j.manualStop != "" {
			return fmt.Errorf("%w\n%s", err, j.manualStop)
		}
		return err
	}
	return nil
}

// checkServiceIsDown returns an error unless the kubelet's service is down and cannot start while the files are written. At boot,
// a start that is already queued is accepted too, because it waits for this job to end.
func (j *Job) checkServiceIsDown(ctx context.Context) error {
	state, err := j.serviceState(ctx)
	if err != nil {
		return err
	}
	waitsForThisJob := j.Boot && state.Phase == Queued
	if state.Phase.isDown() || waitsForThisJob {
		return nil
	}
	return fmt.Errorf("%s is %s, so the kubelet would overwrite the new files; stop the service and whatever starts it",
		j.Service.Name(), state.Detail)
}

// refreshPlan plans again after the kubelet has stopped, because containers can start and exit until then. It normally stores
// the new plan in j.Plan.
//
// The new plan may differ from the one that the user agreed to. It is still accepted if it is harmless and for the same directory,
// and j.Applied.Replanned is then set. Otherwise refreshPlan returns ErrChanged.
func (j *Job) refreshPlan(ctx context.Context) error {
	newPlan, err := j.replanGuarded(host.AfterStop(ctx, j.Plan.beforeStop), j.planAgain)
	if err != nil {
		return fmt.Errorf("%w\nnothing was written", err)
	}
	// The container runtime can stop with the service, as in k3s. If the same containers still run, the old plan is the
	// better informed one, and is kept.
	runtimeStopped := newPlan.NoRuntime && !j.Plan.NoRuntime
	if runtimeStopped && slices.Equal(newPlan.Containers, j.Plan.Containers) {
		return nil
	}
	if !j.Plan.mayGiveWayTo(newPlan) {
		return ErrChanged
	}
	j.Applied.Replanned = !j.Plan.isSameAs(newPlan)
	newPlan.Accepted = j.Plan.Accepted
	j.Plan = newPlan
	return nil
}

// replanTimeout limits how long replanGuarded may take, because the kubelet is down meanwhile. The slow part of planning is the
// search for what damaged a file.
const replanTimeout = time.Minute

// replanGuarded makes a new plan with replan. The kubelet may be stopped at that time, so it has to return whatever happens:
// it ignores the cancellation of ctx, sets a time limit of its own, and turns a panic into an error.
func (j *Job) replanGuarded(ctx context.Context, replan func(context.Context) (Plan, error)) (p Plan, err error) {
	defer recoverTo(&err)
	j.Progress("the node to be checked again") // tells the user what the job is waiting for
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replanTimeout)
	defer cancel()
	return replan(ctx)
}

// recoverTo, when deferred, stores a panic in *err as an error, so that a bug in ckpt does not keep a kubelet down.
func recoverTo(err *error) {
	if bug := recover(); bug != nil {
		*err = fmt.Errorf("internal error (this is a bug in ckpt): %v", bug)
	}
}

// Backup returns the path of the backup that the job has made of the file at path, or "" if it has made none.
func (j *Job) Backup(path string) string {
	for _, f := range j.Plan.Files {
		if f.Path == path && j.Applied.Written {
			return f.Backup
		}
	}
	return ""
}

// replace is a variable so that a test can fail between two files.
var replace = (*rewrite.Dir).Replace

// openDir returns the plan's directory as a rewrite.Dir, with the job's root and boot mode.
func (j *Job) openDir() *rewrite.Dir {
	dir := rewrite.Open(j.Root, j.Plan.Dir)
	dir.Boot, dir.OldLogDir = j.Boot, j.Plan.oldLogDir
	return dir
}

// kubelet returns the kubelet whose sockets the job probes to see whether it runs. Its directory is the state directory of
// the service if that is known, and otherwise the directory of the plan.
func (j *Job) kubelet() rewrite.Kubelet {
	return rewrite.Kubelet{Root: j.Root, Dir: cmp.Or(j.stateDir, j.Plan.Dir)}
}
