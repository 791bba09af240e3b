package repair

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// This file decides whether a job may stop or start the kubelet, and which losses --allow-loss accepts.

// Refusal says why a plan is not carried out.
type Refusal int

// The refusals. Allowing a loss lifts Loss and OtherAdvice. It also lifts RiskyRestart, unless the kubelet may fail to come
// back, or the plan would no longer hold after the stop.
const (
	NotRefused    Refusal = iota
	Loss                  // pods would lose something
	OtherAdvice           // ckpt verify advises a different solution
	RiskyRestart          // running pods are not known to be safe from the kubelet's start
	AfterBoot             // the plan is for a boot, but pods may have run since
	DroppedPolicy         // the plan is for a boot, and would give up a static policy that kubeadm has probably dropped
	NotConfirmed          // nobody has agreed to it
)

// refusalOf returns why the files of a plan may not be written, whoever starts the kubelet. There are three reasons:
//
//   - DroppedPolicy: at boot, nobody would notice that the node no longer pins pods.
//   - Loss: pods would lose something, either through the new files or when the kubelet starts with them.
//   - OtherAdvice: ckpt verify advises something other than a fix, such as a change of the configuration. At boot, this
//     reason applies only if the kubelet would not start even with the fix.
func (r Request) refusalOf(p *Plan) Refusal {
	fix := p.Assessment
	switch {
	case r.AllowLoss:
		return NotRefused
	case len(p.fileRisks) > 0:
		return Loss
	case fix == nil || len(fix.Plan.Changes) == 0:
		return NotRefused
	case r.Boot && fix.PoliciesDroppedByKubeadm() != nil:
		return DroppedPolicy
	case fix.Plan.Lossy():
		return Loss
	case r.Boot && fix.Plan.After.Starts: // no pod is running at boot, so a start is enough
		return NotRefused
	case r.Boot || !fix.Before.Main.AdvisesFix():
		return OtherAdvice
	case fix.RestartHarms() && fix.After.LacksPrerequisite(): // --allow-loss would not supply the prerequisite
		return OtherAdvice
	case fix.RestartHarms() || fix.StartEndangersPods():
		return Loss
	}
	return NotRefused
}

// acceptsHarmOf reports whether the user accepts what a named file does to pods. ofFile is the assessment of that file.
// isUsersChoice is set if the user has asked for the file's content, in this run or with an earlier --reseal.
func (r Request) acceptsHarmOf(ofFile *assess.Result, isUsersChoice bool) bool {
	onlyHarmsPods := ofFile.Outcome == assess.Bad && !ofFile.Main.Stops && !ofFile.MayCrash()
	return r.AllowLoss && onlyHarmsPods && isUsersChoice
}

// finishesUndo reports whether an undo only has to start the kubelet for earlierRun, which may be nil. That is so if the earlier
// undo was killed after its writes, or if it has held the start back and the user now accepts the risk.
func (r Request) finishesUndo(earlierRun *pending, dir *rewrite.Dir, only rewrite.Selection) bool {
	return earlierRun.isWrittenUndo(dir, only) && (!earlierRun.Held || r.AllowLoss)
}

// passGate decides whether the job may take the wanted steps on a service in this phase. It goes by the forecast for the whole
// node, whatever the user has asked about. It returns the steps to take, which may hold a start back.
//
// A start needs consent for each of its risks. A kubelet that works now must also be known to come back. That holds even
// if the plan leaves the start to the operator, because a node without a kubelet can no longer be drained.
func (j *Job) passGate(steps Steps, phase Phase, interruptedRun *pending) (Steps, error) {
	p := &j.Plan
	stopsWorkingKubelet := steps.Stop && phase.isUp()
	steps.stopsWorkingKubelet = stopsWorkingKubelet
	p.Accepted = p.risksThatNeedNoConsent(phase, interruptedRun)
	isSafe := len(assess.NewRisks(p.Risks, p.Accepted)) == 0
	isProvenSafe := isSafe && p.Outlook == WillRun
	if j.AllowLoss {
		p.Accepted = append(p.Accepted, p.Risks...)
		isSafe, isProvenSafe = true, true
	}
	var err error
	switch {
	case stopsWorkingKubelet && p.after != nil && p.after.LacksPrerequisite(): // the kubelet would not come back, even after an undo
		err = p.noReturnError()
	case p.Scope == LastFix: // an undo is meant to bring the fault back, so its files are never refused
		if steps.Start && !isSafe {
			steps.Start, steps.StartIsHeld = false, true
		}
	case p.Scope == WholeNode && len(p.Files) == 0: // nobody has asked for a start, so an unsafe one is simply left out
		if !isSafe || p.Outlook == WillFail {
			steps.Stop, steps.Start = false, false
		}
	case stopsWorkingKubelet && p.Outlook == WillFail:
		err = p.noReturnError()
	case stopsWorkingKubelet && j.missingFile != "":
		err = fmt.Errorf("nothing was changed: the kubelet is running, and would not come back after a restart, because %s is missing\n"+
			"put it back, and repeat your ckpt command", j.missingFile)
	case stopsWorkingKubelet && p.after != nil && p.after.MayCrash():
		err = errors.New("nothing was changed: the kubelet is running, and may not survive a restart\n" +
			"cause: with cgroupsPerQOS false, this kubelet crashes if actuated_pods_state lacks a running pod\n" +
			"stop the kubelet, and follow the advice of ckpt verify")
	case stopsWorkingKubelet && !isProvenSafe:
		err = p.riskyRestartError()
	case steps.Start && !isSafe:
		err = fmt.Errorf("nothing was changed: starting the kubelet may harm running pods\n%s\nto start the kubelet anyway, add --allow-loss",
			riskyRestartAdvice(p.after))
	}
	if err == nil && stopsWorkingKubelet && !j.AllowLoss {
		err = p.runningInitError()
	}
	return steps, err
}

// noReturnError refuses to stop a working kubelet whose next start will fail.
func (p *Plan) noReturnError() error {
	return fmt.Errorf("nothing was changed: the kubelet is running, and would not come back after a restart, even with these changes\n"+
		"run %s, and follow its advice first", p.after.VerifyCommandForFailure(p.ownFlags))
}

// runningInitError refuses to stop a working kubelet if its next start may end the work of an init container, which waiting would
// save. It returns nil if no such container runs.
func (p *Plan) runningInitError() error {
	if p.after == nil || p.after.RunningInitWarning() == nil {
		return nil
	}
	return fmt.Errorf("nothing was changed: %s\nwait until the app containers have started, and repeat your ckpt command\n"+
		"to restart the kubelet anyway, add --allow-loss", p.after.RunningInitWarning().Message)
}

// risksThatNeedNoConsent returns the risks that do not hold up the start of a service in this phase. interruptedRun may be nil.
func (p *Plan) risksThatNeedNoConsent(phase Phase, interruptedRun *pending) (risks []assess.Risk) {
	// An earlier consent was for the files of that run, so it does not extend to further changes.
	if interruptedRun != nil && len(p.Files) == 0 {
		return interruptedRun.Accepted
	}
	// Missing evidence alone does not hold up the repair of a kubelet that is down. The plan names what is unknown.
	repairsOutage := !phase.isUp() && len(p.Files) > 0 && p.Scope != LastFix
	for _, risk := range p.Risks {
		if repairsOutage && risk.Kind == assess.MissingEvidence {
			risks = append(risks, risk)
		}
	}
	return risks
}

// checkWritesCanBeMade is the last part of the gate, just before the stop. It fails if the job could not write its files once
// the kubelet is down.
func (j *Job) checkWritesCanBeMade(ctx context.Context) error {
	dir := j.openDir()
	if err := dir.Rehearse(ctx, j.Plan.Files); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	changed := dir.CheckUnchanged(j.Plan.Files)
	// The changes for a whole node are chosen again after the stop, from the files as they are then.
	if j.Plan.Scope == WholeNode && j.Plan.mayBeOutdated(changed != nil) {
		return j.checkPlanSurvivesStop(ctx)
	}
	if changed != nil {
		return fmt.Errorf("nothing was changed: %w", changed)
	}
	return j.checkNoPodBeganToStop(ctx)
}

// riskyRestartError returns the error that refuses to restart a running kubelet, with advice on how to go on.
func (p *Plan) riskyRestartError() error {
	refusal := "nothing was changed: the kubelet is running, and ckpt cannot confirm that a restart is safe for its pods"
	if p.describesWholeNode() && p.Outlook == Unsure { // otherwise the plan's impact gives the cause
		refusal += "\ncause: " + strings.Join(p.after.Main.Clauses, ", and ")
	}
	return fmt.Errorf("%s\n%s\nto restart the kubelet anyway, add --allow-loss", refusal, riskyRestartAdvice(p.after))
}

// riskyRestartAdvice tells the operator how to find out whether a restart is safe. after is the assessment of the node with the
// planned files; it may be nil.
func riskyRestartAdvice(after *assess.Result) string {
	if command := after.FixWithPodList(); command != "" {
		return "to check the pods, run " + command
	}
	return "to find out more, run " + after.VerifyCommand()
}
