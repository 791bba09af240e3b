package repair

import (
	"errors"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// Outcome returns the job's result, from which the exit code is derived; err is the error that ended the job, if any. Bad
// means that something is known to be wrong or still to be done, and Unknown that ckpt could not find out.
func (j *Job) Outcome(err error) assess.Outcome {
	if err == nil && j.LeavesHarmfulStart() {
		return assess.Bad // a script would otherwise go on to start the kubelet
	}
	return j.outcomeInScope(err)
}

// outcomeInScope is like Outcome, but is only about the files that the user has asked about.
//
// If the job itself has left no problem, the result is normally the assessment of the node with the new files. A plan for
// single files has the outcome of those files, and an undo counts as Good.
func (j *Job) outcomeInScope(err error) assess.Outcome {
	dryRunFoundWork := j.DryRun && j.Needed()
	// A dry run applies nothing, so its error comes from Prepare. It shows that a real fix would not go ahead.
	dryRunFoundObstacle := j.DryRun && err != nil
	if j.Plan.Refused() || dryRunFoundWork || dryRunFoundObstacle || j.kubeletFailedToStart(err) {
		return assess.Bad
	}
	if err != nil {
		return assess.Unknown
	}
	if j.leavesProblem() {
		return assess.Bad
	}
	if j.Plan.Assessment == nil || j.Plan.namesSeveralFiles {
		return j.Plan.FilesOutcome
	}
	// A kubelet that keeps failing can look as if it were starting. Only a start that this job has seen ends the outage.
	before := j.Plan.Assessment.Before
	if len(j.Plan.Files) == 0 && before.Snapshot.Kubelet.Outage.IsFailure() && !j.Applied.Seen.isUp() {
		return before.Outcome
	}
	after := j.Plan.Assessment.After
	if j.Applied.Written && after.DoubtsOnlyPendingPods() {
		// The fix is written, and the running pods are safe. Only pods that may not come back are in doubt, which should not
		// keep a script from going on to start the kubelet.
		return assess.Good
	}
	return after.Outcome
}

// kubeletFailedToStart reports whether err, the error that ended the job, says that the kubelet failed although all planned
// files were in place. A timeout does not count, because the kubelet may still come up.
func (j *Job) kubeletFailedToStart(err error) bool {
	startErr, isStartErr := errors.AsType[*StartError](err)
	return isStartErr && !startErr.TimedOut && j.filesAreInPlace()
}

// leavesProblem reports whether something remains for the operator to do after a job that has ended without an error.
func (j *Job) leavesProblem() bool {
	serviceCannotStart := j.Steps.Obstacle != nil && j.Plan.Scope != LastFix // an undo need not leave a working kubelet
	// Unlogged has the backups that an undo does not restore, because the log of fixes does not list them.
	backupNotRestored := len(j.Plan.Unlogged) > 0
	return serviceCannotStart || j.Plan.leavesFileBroken() || backupNotRestored
}

func (p *Plan) leavesFileBroken() bool {
	return slices.ContainsFunc(p.Items, func(item Item) bool { return item.Left != "" })
}
