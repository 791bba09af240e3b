package assess

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// This file makes a procedure look at the node just before it starts the kubelet. The steps were chosen by a simulation,
// but a drain can fail, and an edit can be mistyped.

// StartCondition returns the words before a start that follows a check. expectsBad is set if the check has a bad answer even
// if all goes well, as after an accepted loss. acceptsUnknown is for a node that never gets a good answer, and for a kubelet
// that was already down.
func StartCondition(expectsBad, acceptsUnknown bool) string {
	switch {
	case expectsBad:
		return "if the answer names no other problem, "
	case acceptsUnknown:
		return "unless the answer is bad (exit code 1), "
	}
	return "if the answer is good (exit code 0), "
}

// A startGuard puts a check before the starts of the kubelet in a procedure.
type startGuard struct {
	commands
	expectsBad   bool // the answer is bad even if all steps work
	isDown       bool // the kubelet does not work before the procedure
	needsPodList bool // the answer may be unknown without a list of pods
}

// guarded returns the ordered actions with a check and a condition before each start that follows a change. ckpt fix
// counts as a check, because it ends with the answer for the node. Edits of a unit get their reload here too.
func (g startGuard) guarded(actions []Action) (all []Action) {
	var sinceStart []Action // the steps since the last start, without alternatives
	actions = g.withOtherSettings(g.withReload(actions))
	for i, a := range actions {
		switch {
		case a.Instead, a.isCordon: // a cordon changes nothing that a check would see
			all = append(all, a)
		case a.isCheck():
			all = append(all, g.finalCheck(sinceStart))
			sinceStart = append(sinceStart, a)
		case a.isStart() && sinceStart != nil:
			all = append(all, g.guardedStart(sinceStart, a)...)
			sinceStart = nil
		case a.isStart():
			all = append(all, a)
		default:
			hasLaterSteps := slices.ContainsFunc(actions[i+1:], func(later Action) bool { return !later.Instead })
			all = append(all, g.withCurrentPodList(a, all, hasLaterSteps))
			sinceStart = append(sinceStart, a)
		}
	}
	return all
}

// isPodListOutdated reports whether the user has given a list of pods, and the earlier steps evict some of them.
func (g startGuard) isPodListOutdated(earlier []Action) bool {
	return hasPodList(g.Node) && slices.ContainsFunc(earlier, Action.evicts)
}

// wasDown reports whether the kubelet has not worked since before the procedure. Its start then needs no good answer.
func (g startGuard) wasDown(earlier []Action) bool {
	return g.isDown && !slices.ContainsFunc(earlier, func(a Action) bool { return a.Kind == Drain })
}

// goodAnswerNeedsPodList reports whether the steps after the earlier ones wait for a good answer, which ckpt can give only
// with a list of pods that the command would lack.
func (g startGuard) goodAnswerNeedsPodList(earlier []Action) bool {
	return g.PodList == "" && !g.wasDown(earlier) && g.devicesNeedPodList()
}

func (g startGuard) withCurrentPodList(a Action, earlier []Action, hasLaterSteps bool) Action {
	if a.Kind == RunFix && (g.isPodListOutdated(earlier) || (hasLaterSteps && g.goodAnswerNeedsPodList(earlier))) {
		return a.withPodList()
	}
	return a
}

// guardedStart returns start with its condition, and before it a check unless the last of the earlier steps is one.
func (g startGuard) guardedStart(earlier []Action, start Action) (steps []Action) {
	last := earlier[len(earlier)-1]
	switch {
	case last.isCheck(), last.Kind == RunFix:
	case start.preparesDrain(): // the installed kubelet starts, without the change that the user asks about
		steps = []Action{Action{when: reviving}.running(g.check(g.keptReleaseFlag(g.Node.Kubelet.Release)))}
	default:
		steps = []Action{g.finalCheck(earlier)}
	}
	acceptsUnknown := start.preparesDrain() || g.wasDown(earlier) || g.neverGetsGoodAnswer()
	expectsBad := g.expectsBad && !start.preparesDrain()
	start.Text = StartCondition(expectsBad, acceptsUnknown) + start.Text
	if last.Kind == RunFix && acceptsUnknown && !expectsBad { // a failed write has the exit code of an unknown answer
		start.Text += "; do not start it if ckpt fix could not write the files"
	}
	return append(steps, start)
}

func (g startGuard) finalCheck(earlier []Action) Action {
	check := g.check(g.releaseFlag())
	check.freshPodList = g.needsPodList || g.isPodListOutdated(earlier) || g.goodAnswerNeedsPodList(earlier)
	if slices.ContainsFunc(earlier, Action.evicts) {
		check.delay = g.timeToForgetPods()
	}
	return check.step()
}

// stopUnit returns the step that keeps a failing kubelet from restarting by itself. A start undoes it.
func (cmd commands) stopUnit() Action {
	a := Action{Kind: Manual, Text: "stop the kubelet's service", when: halting, stopsUnit: true, undo: new(cmd.startAction())}
	a.note = "a failing kubelet is restarted every few seconds, so without the stop it could start before the other steps are done"
	switch stop := serviceCommand(cmd.Node, "stop"); {
	case cmd.lacksLiveEvidence(): // the kubelet may still be working with its earlier settings
		a.Text = "stop the kubelet's service if it is failing"
	case stop != "":
		a.Run, a.Text = stop, stop
	}
	a.Text = cmd.whereToStep(inNodeShell) + a.Text
	return a
}

func isStopOfUnit(a Action) bool { return a.stopsUnit }

// serviceCommand returns the systemctl command for the kubelet's service, or "" if systemd does not run that service.
func serviceCommand(n *node.Snapshot, verb string) string {
	if n.Service == "" || n.ManualStop != "" {
		return ""
	}
	return "sudo systemctl " + verb + " " + termtext.ShellWord(n.Service)
}

// check returns the run of ckpt verify for the whole node, as its kubelet will really start. It never repeats --set, --gates or
// --only. If ckpt can read the node's own settings, the check uses those instead of flags such as --config.
func (cmd commands) check(releaseFlag string) ckptCommand {
	n := cmd.Node
	c := ckptCommand{Scenario: cmd.Scenario, place: atFiles, verb: "verify", args: releaseFlag}
	switch {
	case cmd.Flags.Kubelet != nil && n.Overridden == nil: // ckpt cannot read the node's own settings
		c.flags = &NodeFlags{Local: cmd.Flags.Local, Kubelet: cmd.Flags.Kubelet}
	case n.Overridden != nil || len(n.AskedGates) > 0 || n.Only != "":
		c.place, c.flags = inNodeShell, &NodeFlags{}
		// If only the running kubelet shows its flags, they may be outdated or gone by the time of the check.
		if n.Origin != node.FromService || n.IsTalos() {
			c.flags.Kubelet = cmd.Flags.Kubelet
		}
	}
	return c
}

// releaseFlag returns --kubelet with a space before it, if the user names a release that a later command may not find on the node.
func (cmd commands) releaseFlag() string {
	if len(cmd.Node.Releases) == 0 || cmd.Start.Release == cmd.Node.Kubelet.Minor() {
		return cmd.keptReleaseFlag(cmd.Node.Kubelet.Release)
	}
	return " --kubelet " + cmd.versionAsked(cmd.Start.Release)
}

// keptReleaseFlag repeats the user's --kubelet for a command that has --kubelet-flags. On some nodes, only a running kubelet shows
// its release, and that kubelet may be stopped when the command runs. installed is the release that the node has by then.
func (cmd commands) keptReleaseFlag(installed string) string {
	binaryOutlastsStop := cmd.Node.Kubelet.Binary != "" && !cmd.Node.IsTalos()
	if cmd.Flags.Kubelet == nil || len(cmd.Versions) == 0 || installed == "" || binaryOutlastsStop {
		return ""
	}
	return " --kubelet " + cmd.versionAsked(installed)
}

// timeToForgetPods returns how long pods that have left may stay in cpu_manager_state. The running kubelet removes them
// in its next reconciliation. A check before that would have a bad answer, and a restart could fail.
func (cmd commands) timeToForgetPods() time.Duration {
	const timeToReconcile = 5 * time.Second
	own := cmd.Node.AsInstalled(*cmp.Or(cmd.Node.Overridden, &cmd.Node.Configured))
	period, _ := time.ParseDuration(own.CPUManagerReconcilePeriod) // 0 if it is not set
	return max(period, holdings.DefaultReconcilePeriod) + timeToReconcile
}
