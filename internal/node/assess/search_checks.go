package assess

import "slices"

// addChecks guards the starts in the solution for the plan t, and in the actions of each of its problems.
func (out *solution) addChecks(t *trial) {
	guard := startGuard{
		commands:     t.search.node.command,
		acceptsLoss:  slices.ContainsFunc(t.steps, func(st step) bool { return st.letsLossHappen || st.deletesNeededFile() }),
		needsPodList: slices.ContainsFunc(out.actions, func(a Action) bool { return a.isCheck }),
	}
	out.actions = guard.guarded(out.actions)
	for i := range out.problems {
		out.problems[i].Actions = guard.guarded(out.problems[i].Actions)
	}
}
