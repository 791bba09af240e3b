// Package repair carries out a plan on a node: it stops the kubelet, plans again, writes the
// state files, starts the kubelet, and waits to see it run.
//
// # What is promised
//
//   - A kubelet is stopped for a restart only if its service can be started again and the disk
//     takes a write. After a conversion for another release, it stays stopped on purpose.
//   - From the stop on, the end of a context does not end the procedure. The caller keeps
//     signals from doing so with [HoldSignals].
//   - Whatever fails, the kubelet is started again, unless pods would then lose something that
//     the plan has not named, or that cannot be ruled out. The error then says so.
//   - After SIGKILL or a power cut, the next run finishes the job, including the start.
//
// # What is not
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

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// Job is one run of the procedure. Prepare and Apply fill in Steps and Applied.
type Job struct {
	Root    string // of the node; "": this machine
	Plan    Plan
	Service Service // nil: nothing that this process can control runs the kubelet
	// Replan reads the node again and plans for all of it.
	Replan func(context.Context) (Plan, error)
	// Progress is told what the job waits for. It must not block.
	Progress func(waitsFor string)
	// Boot is set if the kubelet's start waits for this job, which then leaves the service alone.
	Boot bool

	Steps   Steps
	Applied Applied

	stateDir   string // of the Service, which Plan.Dir need not be
	manualStop string // see node.Layout
	writeOnly  bool   // see Write
}

// Steps are what is done to the service.
type Steps struct {
	Stop, Start bool
	Dependents  []string
	// Resume is set if an earlier run has not got the kubelet running.
	Resume bool
	// Down is set if the service stays as an operator has stopped it, or if Obstacle keeps it down.
	Down     bool
	Obstacle *Obstacle
}

// Applied is how far a job has come.
type Applied struct {
	Begun     bool // the service may have been touched
	Replanned bool // the node had changed after the stop, and Plan does something else now
	Written   bool
	Seen      Phase // Running or Active, if the kubelet came up
}

// ErrChanged says that the plan that was agreed to no longer fits.
var ErrChanged = errors.New("the node has changed since the plan was made; nothing was written: run ckpt fix again")

// Needed reports whether a prepared job has anything to do.
func (j *Job) Needed() bool { return !j.Plan.Refused && (len(j.Plan.Files) > 0 || j.Steps.Start) }

// Prepare decides the Steps, and changes nothing. It fails if they would not be safe.
func (j *Job) Prepare(ctx context.Context) error {
	j.Steps = Steps{}
	p := &j.Plan
	if j.Boot {
		if _, late := j.sinceBoot(); late != nil {
			p.Refused = true
			return fmt.Errorf("nothing was changed: %w", late)
		}
		return nil
	}
	writes := len(p.Files) > 0
	if j.Service == nil || j.writeOnly || p.Refused || !writes && (p.OtherRelease || p.Scope == NamedFiles) {
		return nil
	}
	state, err := j.state(ctx)
	if err != nil || state.Phase == Waiting {
		return err
	}
	var c Constraints
	if err := retry(func() (err error) { c, err = j.Service.Constraints(ctx); return err }); err != nil {
		return err
	}
	owed, failing := j.readPending(), state.Phase == Failed || state.Phase == Restarting
	s := Steps{Resume: owed != nil && state.Phase != Running, Dependents: c.Dependents}
	if owed != nil {
		s.Dependents = slices.Compact(slices.Sorted(slices.Values(append(owed.Dependents, c.Dependents...))))
	}
	switch {
	case writes:
		s.Stop = !state.Phase.quiet()
		s.Start = (s.Stop || failing || s.Resume) && !p.OtherRelease
	case p.Scope == LastFix:
		s.Start = s.Resume
	default:
		s.Start = p.Outlook != WillFail && p.Harm == nil && (failing || s.Resume)
		s.Stop = s.Start && state.Phase == Restarting // an older systemd would sit out its delay
	}
	switch {
	case s.Stop && s.Start && state.Phase == Running && p.Outlook == WillFail:
		return errors.New("the kubelet runs, and would not come back even with these changes; nothing was changed: do what ckpt verify says first")
	case c.NoStop != nil && s.Stop:
		return c.NoStop
	case c.NoStart != nil && s.Stop && s.Start:
		return fmt.Errorf("the kubelet cannot be restarted safely: %s; nothing was changed\nrun %s, then ckpt fix again", c.NoStart.Reason, c.NoStart.Remedy)
	case c.NoStart != nil && state.Phase.quiet() && !p.OtherRelease:
		s.Start, s.Obstacle = false, c.NoStart
	}
	s.Down = state.Phase.quiet() && !s.Start
	j.Steps = s
	return nil
}

// Recheck fails if the node has changed since the plan was made, as it may while a person is asked.
func (j *Job) Recheck(ctx context.Context) error {
	if j.Plan.Scope != WholeNode || j.Plan.Refused {
		return nil
	}
	now, err := j.Replan(ctx)
	if err == nil && !j.Plan.same(now) {
		return ErrChanged
	}
	return err
}

// HoldSignals keeps signals from ending the process until release is called.
func HoldSignals() (release func()) {
	held := make(chan os.Signal, 1)
	signal.Notify(held, fatalSignals...)
	return func() { signal.Stop(held) }
}

// Apply carries out a prepared job. The caller holds signals until it has reported the result.
func (j *Job) Apply(ctx context.Context) error {
	if !j.Needed() {
		return nil
	}
	dir, err := os.Open(j.Plan.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if !tryLock(dir) {
		return fmt.Errorf("another ckpt fix is at work in %q; nothing was changed", j.Plan.Dir)
	}
	agreed := j.Steps
	switch err := j.Prepare(ctx); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return err
	case (j.Steps.Stop || j.Steps.Start) && agreed.Down:
		return ErrChanged
	}

	if j.Steps.Start {
		if err := j.writePending(); err != nil {
			return err
		}
	} else if j.Service != nil && !j.writeOnly {
		j.clearPending()
	}
	if j.Applied.Begun = j.Steps.Stop || j.Steps.Start; j.Applied.Begun {
		ctx = context.WithoutCancel(ctx)
	}
	if j.Steps.Stop {
		var untouched bool
		if untouched, err = j.stop(ctx); untouched {
			j.clearPending()
			return err
		}
	}
	if err == nil && len(j.Plan.Files) > 0 {
		err = j.write(ctx)
	}
	if j.Steps.Start || j.Steps.Stop && err != nil { // without converted files, the old release goes on
		err = errors.Join(err, j.start(ctx))
	}
	return err
}

// stop goes by the service's state, since a stop takes its course even if the call fails.
func (j *Job) stop(ctx context.Context) (untouched bool, err error) {
	j.Progress(j.Service.Name() + " to stop")
	if err = retry(func() error { return j.Service.Stop(ctx) }); err == nil {
		return false, nil
	}
	state, unknown := j.state(ctx)
	if unknown == nil && state.Phase.quiet() {
		return false, nil
	}
	return unknown == nil && state.Phase != Stopping, fmt.Errorf("%w; nothing was written", err)
}

func (j *Job) write(ctx context.Context) error {
	if j.Service == nil {
		for _, f := range j.Plan.Files {
			if err := rewrite.Stopped(ctx, j.Root, f.Path, func() { j.Progress("any restart of the failed kubelet") }); err != nil {
				if j.manualStop != "" {
					err = fmt.Errorf("%w (%s)", err, j.manualStop)
				}
				return fmt.Errorf("%w; nothing was written", err)
			}
		}
	}
	// Containers come and go until the kubelet has stopped. A different plan is good if it costs nothing.
	if j.Plan.Live && !j.Boot {
		now, err := j.replan(ctx)
		switch {
		case err != nil:
			return fmt.Errorf("%w; nothing was written", err)
		case now.NoRuntime && !j.Plan.NoRuntime && slices.Equal(now.Containers, j.Plan.Containers):
			now = j.Plan // the runtime has stopped with the service, as in k3s, and what it said still holds
		case j.Plan.same(now):
		case now.Refused || now.lossy() || now.Dir != j.Plan.Dir || now.Outlook > j.Plan.Outlook:
			return ErrChanged
		default:
			j.Applied.Replanned = true
		}
		if j.Plan = now; len(now.Files) == 0 {
			return nil
		}
	}
	if j.Service != nil {
		state, err := j.state(ctx)
		if err != nil {
			return fmt.Errorf("%w; nothing was written", err)
		}
		if !state.Phase.quiet() && !(j.Boot && state.Phase == Queued) {
			return fmt.Errorf("%s is %s, and its kubelet would overwrite the result: stop it and whatever starts it; nothing was written", j.Service.Name(), state.Detail)
		}
	}
	j.Progress("the state files to be written")
	if err := replace(j.dir(), j.Plan.Files); err != nil {
		j.Plan.Harm = errUnchecked // the plan may describe files that are no longer there
		return err
	}
	j.Applied.Written = true
	return nil
}

// replanTimeout ends the search for what happened to a file, while the kubelet is down.
const replanTimeout = time.Minute

func (j *Job) replan(ctx context.Context) (p Plan, err error) {
	defer recoverTo(&err)
	j.Progress("the node to be checked again")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replanTimeout)
	defer cancel()
	return j.Replan(ctx)
}

// recoverTo turns a panic into an error, so that a bug does not keep a kubelet down.
func recoverTo(err *error) {
	if bug := recover(); bug != nil {
		*err = fmt.Errorf("a bug in ckpt: %v", bug)
	}
}

// start starts the kubelet, unless pods may then lose something that no plan has named.
func (j *Job) start(ctx context.Context) (err error) {
	if !j.Applied.Written || j.Plan.Scope != WholeNode {
		harm := j.Plan.Harm
		if now, err := j.replan(ctx); err == nil {
			harm = now.Harm
		} else if harm != nil {
			harm = fmt.Errorf("%w (%v)", harm, err)
		}
		if harm != nil {
			if state, err := j.state(ctx); err == nil && state.Phase >= Starting {
				return fmt.Errorf("something else has started %s: %w", j.Service.Name(), harm)
			}
			return fmt.Errorf("the kubelet was left stopped: %w\ndo what ckpt verify says, then: %s", harm, j.StartCommand())
		}
	}
	j.Progress("the kubelet to come up")
	if err := retry(func() error { return j.Service.Start(ctx, j.Steps.Dependents) }); err != nil {
		return fmt.Errorf("the kubelet could not be started: %w\nrun ckpt fix again, or: %s", err, j.StartCommand())
	}
	if j.Applied.Seen, err = j.watch(ctx); err == nil {
		j.clearPending()
	}
	return err
}

// Backup returns where the old content of a written file is; "": nowhere.
func (j *Job) Backup(path string) string {
	for _, f := range j.Plan.Files {
		if f.Path == path && j.Applied.Written {
			return f.Backup
		}
	}
	return ""
}

// StartCommand is how an operator starts what the job leaves stopped.
func (j *Job) StartCommand() string {
	return Systemctl("start", append([]string{j.Service.Name()}, j.Steps.Dependents...)...)
}

// replace is a variable so that a test can fail between two files.
var replace = (*rewrite.Dir).Replace

func (j *Job) dir() *rewrite.Dir {
	dir := rewrite.Open(j.Plan.Dir)
	dir.Root, dir.Boot = j.Root, j.Boot
	return dir
}

func (j *Job) kubelet() rewrite.Kubelet {
	return rewrite.Kubelet{Root: j.Root, Dir: cmp.Or(j.stateDir, j.Plan.Dir)}
}
