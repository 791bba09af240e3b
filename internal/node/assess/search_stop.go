package assess

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// systemd restarts a failing kubelet by itself, so the kubelet may start before the operator has taken all steps. This file
// judges the node after each step.

// againstEarlyStart keeps a failing kubelet from starting between two actions of the plan t, if that start could harm pods. Normally
// it sets needsStop, and the caller puts a stop of the kubelet first. Talos cannot stop its kubelet, so there it reorders the actions.
func (t *trial) againstEarlyStart(actions []Action) (ordered []Action, needsStop bool) {
	actions = slices.Concat(filter(actions, t.precedesEdits), slices.DeleteFunc(slices.Clone(actions), t.precedesEdits))
	if !t.search.mayRestartByItself() || (t.firstRiskyStart(actions) == never && !t.cureRisksStartWithoutChange(actions)) {
		return actions, false
	}
	if !t.search.node.Node.IsTalos() {
		return actions, true
	}
	ordered = t.withLatestStart(actions)
	if t.firstRiskyStart(ordered) != never {
		ordered = slices.Clone(ordered)
		for i := range ordered {
			ordered[i].risksEarlyStart = true
		}
	}
	return ordered, false
}

// precedesEdits reports whether a has to come before all edits. An edit makes Talos delete a CPU file that lists offline CPUs.
func (t *trial) precedesEdits(a Action) bool {
	if a.preparesEdits {
		return !a.preparesDrain() // the steps before a drain are in order already
	}
	return a.bringsCPUsOnline() && deletionOf(t.search.node.Node, startup.CPUManagerState).When == node.IfUnfit
}

// cureRisksStartWithoutChange reports whether the installed kubelet can start and harm pods once its prerequisites are met, before the
// planned change is made. firstRiskyStart misses that start, because it simulates only the changed node.
func (t *trial) cureRisksStartWithoutChange(actions []Action) bool {
	if !t.search.node.Planned || slices.ContainsFunc(actions, Action.preparesDrain) {
		return false
	}
	installed := t.search.node.installedScenario()
	if installed == nil || !slices.ContainsFunc(newChecker(installed).problems(), isUnmetPrerequisite) {
		return false
	}
	cured := installed.derived(installed.Node)
	cured.assumesPrerequisites = true
	return newChecker(cured).evidence().startEndangersPods()
}

// withLatestStart reorders the edits among the actions so that a risky start comes as late as possible. The kubelet keeps
// failing while one necessary edit is missing, so it is enough to try each edit as the last one.
func (t *trial) withLatestStart(actions []Action) []Action {
	best, latest := actions, t.firstRiskyStart(actions)
	for i, a := range actions {
		if a.Instead || a.phase() != editing || t.precedesEdits(a) {
			continue
		}
		reordered := slices.Concat(actions[:i], actions[i+1:], []Action{a})
		if start := t.firstRiskyStart(reordered); start > latest {
			best, latest = reordered, start
		}
	}
	return best
}

// never is the result of firstRiskyStart for steps that are safe.
const never = math.MaxInt

// firstRiskyStart returns the index of the first step after which a failing kubelet could start at a risk that the later steps remove.
func (t *trial) firstRiskyStart(actions []Action) int {
	steps := inOrder(filter(actions, func(a Action) bool { return !a.Instead }))
	steps = t.search.node.command.withOtherSettings(steps)
	for i, a := range steps {
		// A drain needs a kubelet that has started, and the later phases stop or start the kubelet themselves.
		if a.preparesDrain() || a.Kind == Drain || a.includesStop || a.phase() > editing {
			break
		}
		if t.mayStartAtRisk(steps[:i+1], steps[i+1:]) {
			return i
		}
	}
	return never
}

// addNotesForTalos says what the steps cannot prevent on Talos. After each change of the kubelet's settings, Talos compares the
// state files with them, and restarts even a working kubelet.
func (out *solution) addNotesForTalos(t *trial) {
	if t.search.node.Node.Kubelet.Running && slices.ContainsFunc(out.actions, func(a Action) bool { return a.phase() == repairing }) {
		out.addNote("ckpt fix does not write beside a running kubelet, and Talos cannot stop its kubelet. " + repairBesideTalosKubelet(t.prepared))
	}
	steps := t.search.node.command.withOtherSettings(out.actions)
	for _, when := range []phase{reviving, editing} {
		isEdit := func(a Action) bool {
			return a.phase() == when && a.File == "" && a.editsSettings()
		}
		if len(instructionTexts(filter(steps, isEdit))) > 1 {
			out.addNote("Talos restarts the kubelet whenever its settings change, so apply consecutive edits together, in one patch")
		}
	}
	if slices.ContainsFunc(out.actions, func(a Action) bool { return a.risksEarlyStart }) {
		out.simulated = false
		out.addNote("Talos cannot stop its kubelet, so the kubelet may start before all steps are done, and running pods may be affected. " +
			"If the kubelet has started, check the node again before you go on")
	}
}

// repairBesideTalosKubelet says how to get good state files on Talos while the kubelet runs. A reboot must not leave a file that stops
// the kubelet, because no pod could then start.
func repairBesideTalosKubelet(ch checker) string {
	n := ch.Node
	survivesReboot := func(p problem.Problem) bool {
		// Talos decodes only a few fields, so it may overlook damage that leaves the JSON valid.
		mayBeOverlooked := json.Valid(n.Files[p.File]) && n.Verdict(p.File).State != kubelet.StateOK
		return p.Stops && (mayBeOverlooked || talosDeletionReason(n, &n.Input, deletionOf(n, p.File)) == "")
	}
	const ifRunning = "If the kubelet still runs at that step, "
	switch {
	case n.Only != "":
		return "First run ckpt verify without --only, because the safe steps depend on all files"
	case !ch.stops():
		return ifRunning + "drain the node and run talosctl service kubelet restart instead. Then check the node again, and uncordon it"
	case slices.ContainsFunc(ch.problems(), survivesReboot):
		return node.RepairOnTalos
	}
	return ifRunning + "drain and reboot the node instead, and then check it again"
}

// mayRestartByItself reports whether the node's own kubelet may be failing, in a unit that starts it again and again.
func (x *search) mayRestartByItself() bool {
	ch, n := x.node, x.node.Node
	switch {
	case n.Kubelet.Running, n.Kubelet.Stopped:
		return false
	case n.Kubelet.Outage.IsFailure(), n.Live && n.HasOtherSettings():
		return true
	case ch.Planned:
		return ch.installedKubeletStops()
	}
	return ch.stops()
}

// mayStartAtRisk reports whether the kubelet may start once the steps in done are taken, and then put pods at a risk that the whole
// plan avoids.
func (t *trial) mayStartAtRisk(done, remaining []Action) bool {
	prepared := t.search.prepare(done)
	if prepared == nil {
		return false
	}
	at := newChecker(prepared)
	var failures, losses []problem.Problem
	for _, p := range at.harmfulProblems() {
		switch {
		case p.Stops && !t.isCorrectedOnTrust(p, done):
			failures = append(failures, p)
		case !p.Stops && !t.letsHappen(p):
			losses = append(losses, p)
		}
	}
	// An operator who takes back the whole faulty edit also ends the conflicts between the new settings and the state files.
	survivesRevert := func(p problem.Problem) bool { return !isAboutChangedSetting(p) }
	if len(losses) > 0 && !slices.ContainsFunc(failures, survivesRevert) {
		return true
	}
	if len(failures) > 0 {
		return false
	}
	n := at.Node
	isInUse := hasAssignments(n) || (n.HadPods && len(n.Files) > 0)
	mayHavePods := n.Running.HasRunningPods() || (n.Running == nil && isInUse)
	areFilesJudged := at.Start.Checked(startup.CPUManagerState) && at.Start.Checked(startup.MemoryManagerState)
	awaitsPodList := slices.ContainsFunc(remaining, Action.isCheck)
	endsDoubt := at.evidence().startEndangersPods() && t.fixed.evidence().sparesRunningPods()
	return mayHavePods && (!areFilesJudged || awaitsPodList || endsDoubt)
}

// isCorrectedOnTrust reports whether the steps in done include a correction of p that cannot be simulated.
func (t *trial) isCorrectedOnTrust(p problem.Problem, done []Action) bool {
	taken := changing(done...)
	isPending := func(a Action) bool { return !a.Instead && !taken.has(a) }
	return slices.ContainsFunc(t.steps, func(st step) bool {
		return idOf(st.Problem) == idOf(p) && st.proof() == byTrust && !slices.ContainsFunc(st.actions, isPending)
	})
}

// letsHappen reports whether the plan has no step that prevents the loss p.
func (t *trial) letsHappen(p problem.Problem) bool {
	return slices.ContainsFunc(t.steps, func(st step) bool { return idOf(st.Problem) == idOf(p) && (st.letsLossHappen || st.unsolved) })
}
