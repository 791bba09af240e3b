package assess

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// This file makes a procedure look at the node just before it starts the kubelet. The steps were chosen by a simulation,
// but a drain can fail, and an edit can be mistyped.

// StartCondition returns the words before a start that follows a check. If the procedure accepts a loss, the check has a bad
// answer even if all goes well. Some nodes never get a good answer, which must not keep down a kubelet that was down already.
func StartCondition(acceptsLoss, wasDown bool) string {
	switch {
	case acceptsLoss:
		return "if the answer names no other problem, "
	case wasDown:
		return "unless the answer is bad (exit code 1), "
	}
	return "if the answer is good (exit code 0), "
}

// A startGuard puts a check before the starts of the kubelet in a procedure.
type startGuard struct {
	commands
	acceptsLoss  bool
	isDown       bool // the kubelet does not work before the procedure
	needsPodList bool // the answer may be unknown without a list of pods
}

// guarded returns the ordered actions with a check and a condition before each start that follows a change. ckpt fix
// counts as a check, because it ends with the answer for the node.
func (g startGuard) guarded(actions []Action) (all []Action) {
	var sinceStart []Action // the steps since the last start, without alternatives
	for _, a := range g.withOtherSettings(actions) {
		switch {
		case a.Instead, a.isCordon: // a cordon changes nothing that a check would see
			all = append(all, a)
		case a.isCheck:
			all = append(all, g.finalCheck(sinceStart)...)
			sinceStart = append(sinceStart, a)
		case a.isStart() && sinceStart != nil:
			all = append(all, g.guardedStart(sinceStart, a)...)
			sinceStart = nil
		case a.isStart():
			all = append(all, a)
		default:
			all = append(all, g.withCurrentPodList(a, all))
			sinceStart = append(sinceStart, a)
		}
	}
	return all
}

// isPodListOutdated reports whether the user has given a list of pods, and the earlier steps evict some of them.
func (g startGuard) isPodListOutdated(earlier []Action) bool {
	return hasPodList(g.Node) && slices.ContainsFunc(earlier, Action.evicts)
}

// withCurrentPodList makes a ckpt fix ask for the pods again if the user's list is outdated.
func (g startGuard) withCurrentPodList(a Action, earlier []Action) Action {
	if a.fixLine == "" || !g.isPodListOutdated(earlier) {
		return a
	}
	if a.AllowLoss {
		return a.withPodList(g.Node).allowingLoss()
	}
	return a.withPodList(g.Node)
}

// guardedStart returns start with its condition, and before it a check unless the last of the earlier steps is one.
func (g startGuard) guardedStart(earlier []Action, start Action) (steps []Action) {
	last := earlier[len(earlier)-1]
	switch {
	case last.isCheck, last.Kind == RunFix:
	case start.preparesDrain(): // the installed kubelet starts, without the change that the user asks about
		steps = []Action{g.check("", false /* freshPodList */)}
	default:
		steps = g.finalCheck(earlier)
	}
	hasWorkedSince := slices.ContainsFunc(earlier, func(a Action) bool { return a.Kind == Drain })
	wasDown := start.preparesDrain() || (g.isDown && !hasWorkedSince)
	acceptsLoss := g.acceptsLoss && !start.preparesDrain()
	start.Text = StartCondition(acceptsLoss, wasDown) + start.Text
	if last.Kind == RunFix && wasDown && !acceptsLoss { // a failed write has the exit code of an unknown answer
		start.Text += "; do not start it if ckpt fix could not write the files"
	}
	return append(steps, start)
}

// finalCheck returns the steps that check the node for the kubelet that the user asks about, after the earlier steps.
func (g startGuard) finalCheck(earlier []Action) []Action {
	check := g.check(g.releaseFlag(), g.needsPodList || g.isPodListOutdated(earlier))
	if slices.ContainsFunc(earlier, Action.evicts) {
		check.Run = fmt.Sprintf("sleep %.0f && %s", g.timeToForgetPods().Seconds(), check.Run)
		check.Text = check.where + check.Run
	}
	return []Action{check}
}

// askAgainWithPodList returns the step that checks the node with a list of pods, once the advised changes are made.
func (cmd commands) askAgainWithPodList() Action {
	return cmd.check(cmd.releaseFlag(), true /* freshPodList */)
}

// stopUnit returns the step that keeps a failing kubelet from restarting by itself. A start undoes it.
func (cmd commands) stopUnit() Action {
	a := Action{Kind: Manual, Text: "stop the kubelet's service", when: halting, undo: new(startKubeletAction())}
	a.note = "a failing kubelet is restarted every few seconds, so without the stop it could start before the other steps are done"
	switch {
	case cmd.lacksLiveEvidence(): // the kubelet may still be working with its earlier settings
		a.Text = "stop the kubelet's service if it is failing"
	case cmd.Node.Service != "" && cmd.Node.ManualStop == "":
		a.Run = "sudo systemctl stop " + termtext.ShellWord(cmd.Node.Service)
		a.Text = a.Run
	}
	if !cmd.isOnNode() && !cmd.Several {
		a.Text = onNode + a.Text
	}
	return a
}

// check returns the step that runs ckpt verify for the whole node, as its kubelet will really start. It never repeats
// --set. It repeats the other flags only if they do no more than locate the node.
func (cmd commands) check(releaseFlag string, freshPodList bool) Action {
	overridesNode := cmd.Node.Overridden != nil || len(cmd.Node.AskedGates) > 0 || cmd.Node.Only != ""
	flags, runsHere := cmd.Flags, !cmd.isCopy()
	switch {
	case overridesNode:
		flags, runsHere = "", cmd.isOnNode()
	case cmd.isCopy():
		flags = cmd.PortableFlags
	}
	a := Action{Kind: Manual, isCheck: true, Run: "sudo ckpt verify" + flags + releaseFlag}
	switch {
	case freshPodList:
		a.Run = WithPodList(a.Run, cmd.Node, !runsHere || cmd.isOnNode())
	case runsHere:
		a.Run = cmd.commandHere(a.Run)
	default:
		a.Run = cmd.commandOnNode(a.Run)
	}
	if !runsHere && !cmd.Several {
		a.where = onNode
	}
	a.Text = a.where + a.Run
	return a
}

// releaseFlag returns --kubelet with a space before it, if the user names a release that is not known to be installed.
func (cmd commands) releaseFlag() string {
	if len(cmd.Node.Releases) == 0 || cmd.Start.Release == cmd.Node.Kubelet.Minor() {
		return ""
	}
	return " --kubelet " + cmd.versionAsked(cmd.Start.Release)
}

// withOtherSettings adds the step that gives the node the settings of flags such as --config, if it lacks them. The step
// comes before ckpt fix, which otherwise leaves the kubelet stopped.
func (cmd commands) withOtherSettings(actions []Action) []Action {
	needsSettings := func(a Action) bool {
		return !a.Instead && !a.preparesDrain() && (a.isFix() || a.isCheck || a.isStart())
	}
	i := slices.IndexFunc(actions, needsSettings)
	if i < 0 || !cmd.Node.HasOtherSettings() {
		return actions
	}
	return slices.Concat(actions[:i], asUsersChanges([]Action{{Kind: CorrectConfig, Text: ApplyOtherSettings}}), actions[i:])
}

// timeToForgetPods returns how long pods that have left may stay in cpu_manager_state. The running kubelet removes them
// in its next reconciliation. A check before that would have a bad answer, and a restart could fail.
func (cmd commands) timeToForgetPods() time.Duration {
	const timeToReconcile = 5 * time.Second
	own := cmp.Or(cmd.Node.Overridden, &cmd.Node.Configured)
	period, _ := time.ParseDuration(own.CPUManagerReconcilePeriod) // 0 if it is not set
	return max(period, holdings.DefaultReconcilePeriod) + timeToReconcile
}
