package assess

import "slices"

// alternativeTo tries the candidate c in place of step i of the advised plan, best. It returns what an operator has to
// do for that alternative: the actions of c, and any further ones that best lacks. It returns nil if c does not work,
// needs an eviction, or leaves more unsolved or lost than best does.
func (x *search) alternativeTo(best *trial, i int, c candidate) (actions []Action) {
	replacement := step{obstacle: best.steps[i].obstacle, candidate: c}
	other := x.cheapestFrom(plan{steps: append(slices.Clone(best.steps[:i]), replacement)})
	if !other.canReplace(best) {
		return nil
	}
	for _, a := range other.actions() {
		// If a drain makes ckpt fix needless, best still has that action, but does not print it. The alternative must then name it.
		isOnlyNeededHere := a.isFix() && best.fix == nil && other.fix != nil
		if c.has(a) || !best.hasAction(a) || isOnlyNeededHere {
			actions = append(actions, a)
		}
	}
	if !slices.ContainsFunc(actions, Action.isFix) { // the operator goes on with the commands of best, which lack these edits
		for j, a := range actions {
			actions[j].Text += x.node.edit.flagsReminder(a.Field)
		}
	}
	return withFlagsEditedBy(other.procedure(), actions...)
}

// alternativeWithCPUsOffline is for an advised plan, best, that brings CPUs online, which the operator may not want. It
// returns the actions of the cheapest plan that leaves those CPUs offline. It returns nil if there is none, or if that
// plan evicts pods or does more harm than best.
func (x *search) alternativeWithCPUsOffline(best *trial) []Action {
	// Offline CPUs can cause several problems, so the whole plan is searched again.
	offlineSearch := newSearch(x.node.Scenario)
	offlineSearch.leavesCPUsOffline = true
	alternative := offlineSearch.cheapestFrom(plan{})
	if !alternative.canReplace(best) {
		return nil
	}
	// Several steps may run ckpt fix. The one command that the plan needs replaces them all.
	actions := slices.DeleteFunc(alternative.actions(), Action.isFix)
	if alternative.fix != nil {
		actions = append(actions, *alternative.fix)
	}
	editsForSetFlags := x.node.edit.settingActions(actions)
	return inOrder(append(editsForSetFlags, actions...))
}

// canReplace reports whether the simulated plan t is worth offering as an alternative to the advised one. It must evict
// no pod, and have no more unsolved problems or losses than the advised plan. A nil t stands for no plan.
func (t *trial) canReplace(advised *trial) bool {
	if t == nil {
		return false
	}
	own, limit := t.price(), advised.price()
	return own.unsolved <= limit.unsolved && own.losses <= limit.losses && own.evictions == 0
}
