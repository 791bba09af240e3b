package assess

import "slices"

// closingActions returns the steps that bring the node back into service after some actions. They undo each drain and
// each pause of pods. If the actions evict or restart pods, those must come back to a kubelet that has read the changes.
// The steps then begin with a restart of the kubelet, unless one of the actions starts it. Alternatives do not count.
func (ev evictor) closingActions(actions []Action) []Action {
	closing := undoingActions(actions)
	restartsPods := func(a Action) bool { return a.Kind == RestartPods && !a.Instead }
	movesPods := slices.ContainsFunc(actions, Action.evicts) || slices.ContainsFunc(actions, restartsPods)
	changesNode := ev.Planned || slices.ContainsFunc(actions, Action.changesNode)
	if !movesPods || !changesNode || slices.ContainsFunc(actions, ev.startsKubelet) {
		return closing
	}
	return append([]Action{ev.restartKubeletAction()}, closing...)
}

// restartKubeletAction returns the instruction to restart the kubelet with the release that the user asks about.
func (ev evictor) restartKubeletAction() Action {
	if isOtherRelease(ev.Node, ev.Start.Release) {
		return Action{Kind: RestartService, Text: "install kubelet " + ev.Start.Release + " and restart it"}
	}
	return Action{Kind: RestartService, Text: "restart the kubelet"}
}

// withoutNeedlessRestart revises a restart that puts pods at risk. It drops the restart if another action starts the
// kubelet anyway. If no action prepares the restart, the operator is told that it can wait.
func (ev evictor) withoutNeedlessRestart(actions []Action) []Action {
	isRestart := func(a Action) bool { return a.Kind == RestartService && !a.Instead }
	others := slices.DeleteFunc(slices.Clone(actions), isRestart)
	if len(others) == len(actions) || slices.ContainsFunc(others, ev.startsKubelet) {
		return others
	}
	restart := *findFirst(actions, isRestart)
	preparesRestart := func(a Action) bool { return a.phase() < starting && !a.onlyReplacesPods() }
	if !ev.Planned && !slices.ContainsFunc(others, preparesRestart) {
		restart.Text += " only when you have to; the pods are safe until then"
	}
	return append(others, restart)
}

// startsKubelet reports whether an action itself starts the kubelet that the user asks about, so that the plan needs no
// separate restart. Alternatives do not count, nor does a start that only makes a drain possible.
func (ev evictor) startsKubelet(a Action) bool {
	if a.Instead || a.preparesDrain() {
		return false
	}
	switch a.Kind {
	case RunFix: // ckpt fix leaves the kubelet stopped if the files are for another release
		return !isOtherRelease(ev.Node, ev.Start.Release)
	case StartService, RestartService:
		return true
	}
	return false
}

// undoingActions returns the actions that undo the drains and pauses among some actions. Alternatives are left out.
func undoingActions(actions []Action) (undoing []Action) {
	for _, a := range actions {
		if a.undo != nil && !a.Instead {
			undoing = append(undoing, *a.undo)
		}
	}
	return inOrder(undoing)
}

// withoutRepeats returns the actions in the order in which they are taken, each of them once. An instruction may occur
// in two phases, except that a drain is never repeated. A start that follows a restart is left out too. The function
// sorts its argument in place.
func withoutRepeats(actions []Action) (distinct []Action) {
	for _, a := range inOrder(actions) {
		isRepeatOf := func(earlier Action) bool {
			if earlier.Instead != a.Instead { // the advice and its alternative must each be complete
				return false
			}
			sameTextAndPhase := earlier.id() == a.id()
			drainsAgain := earlier.Kind == Drain && earlier.Run == a.Run // no pod comes to a drained node
			// A restart also starts a stopped kubelet. The restart has to stay, because the kubelet may be running for a drain.
			startsAgain := earlier.Kind == RestartService && a.isStart() && !a.Instead
			return sameTextAndPhase || drainsAgain || startsAgain
		}
		if !slices.ContainsFunc(distinct, isRepeatOf) {
			distinct = append(distinct, a)
		}
	}
	return distinct
}

// noteOnRestartByFix says how the kubelet is restarted if the steps drain the node and run ckpt fix, but have no restart
// of their own. The operator would otherwise miss that step before kubectl uncordon. It returns "" for other steps.
func noteOnRestartByFix(actions []Action) string {
	has := func(kind Kind) bool {
		return slices.ContainsFunc(actions, func(a Action) bool { return a.Kind == kind && !a.Instead && !a.preparesDrain() })
	}
	hasOwnRestart := has(StartService) || has(RestartService)
	if !has(Drain) || !has(RunFix) || hasOwnRestart {
		return ""
	}
	return "ckpt fix restarts the kubelet if systemd runs it. Otherwise stop the kubelet before that step, and start it afterwards"
}
