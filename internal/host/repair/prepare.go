package repair

import (
	"context"
	"fmt"
	"slices"
)

// Prepare decides whether the service has to be stopped and started, and stores that in j.Steps; it changes nothing on
// the node. It fails if carrying out the plan would not be safe, and may then set j.Plan.Refusal.
func (j *Job) Prepare(ctx context.Context) error {
	j.Steps = Steps{}
	if j.Boot {
		if _, err := j.checkUntouchedSinceBoot(); err != nil {
			j.Plan.Refusal = AfterBoot
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if len(j.Plan.Files) > 0 && !j.Plan.Refused() {
		if err := j.openDir().CheckAttributes(j.Plan.Files); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if !j.mayControlService() {
		return nil
	}
	return j.prepareServiceSteps(ctx)
}

// prepareServiceSteps asks for the service's state, and stores in j.Steps whether to stop and start it. It fails, and leaves
// j.Steps alone, if those steps are impossible or might harm running pods.
func (j *Job) prepareServiceSteps(ctx context.Context) error {
	state, err := j.serviceState(ctx)
	if err != nil {
		return err
	}
	if state.Phase == Waiting { // the service is down, and starts by itself when ckpt has ended, so no steps are needed
		return nil
	}
	var constraints Constraints
	err = retry(func() (err error) {
		constraints, err = j.Service.Constraints(ctx)
		return err
	})
	if err != nil {
		return err
	}
	interruptedRun := readPending(j.kubelet())
	steps := j.chooseSteps(state.Phase, constraints.Dependents, interruptedRun)
	// If a kubelet that is down cannot be started, for example because it is masked, the files are still written, and the
	// operator is told what is in the way. That does not matter to a plan that awaits a change, because it has no start.
	isKubeletDown := state.Phase.isDown() || (state.Phase == Restarting && len(j.Plan.Files) > 0)
	if isKubeletDown && constraints.NoStart != nil && !j.Plan.Awaits.exist() {
		steps.Start, steps.Obstacle = false, constraints.NoStart
	}
	steps, refusal := j.passGate(steps, state.Phase, interruptedRun)
	if err := checkConstraints(steps, state.Phase, constraints); err != nil { // this comes first, because no consent would help
		return err
	}
	if refusal != nil {
		j.Plan.Refusal = RiskyRestart
		return refusal
	}
	steps.Down = state.Phase.isDown() && !steps.owesStart()
	j.Steps = steps
	return nil
}

// mayControlService reports whether the job may have to stop or start the service.
func (j *Job) mayControlService() bool {
	mustLeaveServiceAlone := j.Boot || j.writeOnly
	if j.Service == nil || mustLeaveServiceAlone || j.Plan.Refused() {
		return false
	}
	if len(j.Plan.Files) > 0 {
		return true
	}
	// With nothing to write, the kubelet may still need a start. That concerns only a plan for the node as it is.
	return !j.Plan.Awaits.exist()
}

// chooseSteps decides whether to stop and start the kubelet's service, which is in this phase. dependents are the units that
// stop with it.
//
// If there are files to write, a service that is not down is stopped for the write, and normally started afterwards. A
// service that is already down is started only if it has failed, or if an interrupted run of ckpt fix has stopped it. A
// service that an operator has stopped stays down.
//
// If there is nothing to fix, a failed or interrupted service is started too. passGate then decides which of these steps are safe.
func (j *Job) chooseSteps(phase Phase, dependents []string, interruptedRun *pending) Steps {
	steps := Steps{Dependents: dependents}
	if interruptedRun != nil {
		// Resume means that the earlier run has stopped the kubelet, and that this run still has to get it running again.
		steps.Resume = phase != Running
		// The units that the interrupted run has stopped are no longer active, so dependents lacks them.
		all := slices.Concat(interruptedRun.Dependents, dependents)
		slices.Sort(all)
		steps.Dependents = slices.Compact(all)
	}
	downByAccident := phase.hasFailed() || steps.Resume
	switch {
	case len(j.Plan.Files) > 0:
		steps.Stop = !phase.isDown()
		steps.Start = (steps.Stop || downByAccident) && !j.Plan.Awaits.exist()
	case j.Plan.Scope != WholeNode: // such a plan only finishes an earlier run
		namedFileStopsKubelet := j.Plan.leavesFileBroken() && j.Plan.Outlook == WillFail
		steps.Start = steps.Resume && !namedFileStopsKubelet
	default: // there is nothing to fix
		steps.Start = downByAccident
		steps.Stop = steps.Start && phase == Restarting // without a stop, older systemd versions wait for the restart delay
	}
	return steps
}

// checkConstraints returns an error if the steps would stop a service that must not be stopped, or one that could not be started
// again although it works now or is meant to start.
func checkConstraints(steps Steps, phase Phase, constraints Constraints) error {
	if !steps.Stop {
		return nil
	}
	if constraints.NoStop != nil { // the reason why the service must not be stopped
		return constraints.NoStop
	}
	if obstacle := constraints.NoStart; obstacle != nil && (steps.Start || phase.isUp()) {
		return fmt.Errorf("nothing was changed: the kubelet cannot be restarted safely, because %s\nrun %s, and then repeat your ckpt command",
			obstacle.Reason, obstacle.Remedy)
	}
	return nil
}
