package repair

import (
	"errors"
	"fmt"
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
	RiskyRestart         // running pods are not known to be safe from the kubelet's start
	AfterBoot            // the plan is for a boot, but pods may have run since
	NotConfirmed         // nobody has agreed to it
)

// refusalOf returns why the fix of a whole node may not be written, or NotRefused. There are two reasons:
//
//   - Loss: pods would lose something, either through the new files or when the kubelet starts with them.
//   - OtherAdvice: ckpt verify advises something other than a fix, such as a change of the configuration. At boot, this
//     reason applies only if the kubelet would not start even with the fix.
//
// A fix without changes is never refused, and neither is one for which the user has allowed losses. The state of the service
// is considered later, by Prepare.
func refusalOf(fix *assess.Fix, o assess.FixOptions) Refusal {
	if len(fix.Plan.Changes) == 0 || o.AllowLoss {
		return NotRefused
	}
	if fix.Plan.Lossy() {
		return Loss
	}
	if o.Boot {
		// No pod is running at boot, so it is enough that the fix lets the kubelet start.
		if fix.Plan.After.Starts {
			return NotRefused
		}
		return OtherAdvice
	}
	if !fix.Before.Main.AdvisesFix() {
		return OtherAdvice
	}
	if fix.RestartHarms() || fix.StartEndangersPods() {
		return Loss
	}
	return NotRefused
}

// acceptRisks sets j.Plan.Accepted for a service in this phase. interruptedRun may be nil.
func (j *Job) acceptRisks(phase Phase, interruptedRun *pending) {
	p := &j.Plan
	p.Accepted = nil
	// An earlier consent was for the files of that run, so it does not extend to further changes.
	if interruptedRun != nil && len(p.Files) == 0 {
		p.Accepted = interruptedRun.Accepted
	}
	// Missing evidence alone does not hold up the repair of a kubelet that is down. The plan names what is unknown.
	repairsOutage := !phase.isUp() && len(p.Files) > 0 && p.Scope != LastFix
	for _, risk := range p.Risks {
		if j.AllowLoss || (repairsOutage && risk.Kind == assess.MissingEvidence) {
			p.Accepted = append(p.Accepted, risk)
		}
	}
}

func (p *Plan) hasUnacceptedRisks() bool { return len(assess.NewRisks(p.Risks, p.Accepted)) > 0 }

// checkStart returns an error unless the kubelet may be started with the planned files. Every risk must have been accepted. A
// kubelet that works now must also be known to come back. If it would fail or may crash, not even --allow-loss permits a restart.
func (j *Job) checkStart(kubeletWorks bool) error {
	after := j.Plan.after
	if !kubeletWorks {
		if !j.Plan.hasUnacceptedRisks() {
			return nil
		}
		j.Plan.Refusal = RiskyRestart
		return fmt.Errorf("nothing was changed: starting the kubelet may harm running pods\n%s\nto start the kubelet anyway, add --allow-loss",
			riskyRestartAdvice(after))
	}
	if j.Plan.Outlook == WillFail {
		return errors.New("nothing was changed: the kubelet is running, and would not come back after a restart, even with these changes\n" +
			"run ckpt verify, and follow its advice first")
	}
	if after != nil && assess.MayCrash(after) {
		return errors.New("nothing was changed: the kubelet is running, and may not survive a restart\n" +
			"cause: with cgroupsPerQOS false, this kubelet crashes if actuated_pods_state lacks a running pod\n" +
			"stop the kubelet, and follow the advice of ckpt verify")
	}
	if j.AllowLoss || (j.Plan.Outlook == WillRun && !j.Plan.hasUnacceptedRisks()) {
		return nil
	}
	j.Plan.Refusal = RiskyRestart
	return j.Plan.riskyRestartError()
}

// riskyRestartError returns the error that refuses to restart a running kubelet, with advice on how to go on.
func (p *Plan) riskyRestartError() error {
	refusal := "nothing was changed: the kubelet is running, and ckpt cannot confirm that a restart is safe for its pods"
	if p.Assessment != nil { // for named files, Impact gives the cause
		refusal += "\ncause: " + strings.Join(p.after.Main.Clauses, ", and ")
	}
	return fmt.Errorf("%s\n%s\nto restart the kubelet anyway, add --allow-loss", refusal, riskyRestartAdvice(p.after))
}

// riskyRestartAdvice tells the operator how to find out whether a restart is safe. after is the assessment of the node with the
// planned files; it may be nil.
func riskyRestartAdvice(after *assess.Result) string {
	// WithSpecs is the command that asks again with a list of the pods. It is empty if the answer suggests no such command.
	podListWouldHelp := after != nil && after.Main.WithSpecs != ""
	if !podListWouldHelp {
		return "to find out more, run ckpt verify"
	}
	command := "sudo ckpt fix" + after.Options.Flags
	if asked := after.Snapshot.Releases; len(asked) > 0 {
		command += " --kubelet " + asked[0]
	}
	// On the node, kubectl can use the kubelet's credentials. With --root, the paths of those credentials would be wrong.
	runsOnNode := !after.Snapshot.IsBelowRoot()
	return "to check the pods, run " + assess.WithPodList(command, after.Snapshot, runsOnNode)
}

// Outcome returns the job's result, from which the exit code is derived; err is the error that ended the job, if any. Bad
// means that something is known to be wrong or still to be done, and Unknown that ckpt could not find out.
//
// If the job itself has left no problem, the result is normally the assessment of the node with the new files. A plan for
// single files has the outcome of those files, and an undo counts as Good.
func (j *Job) Outcome(err error) assess.Outcome {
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
	if j.Plan.Assessment == nil { // the plan is not for a whole node
		return j.Plan.FilesOutcome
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
