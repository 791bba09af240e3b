package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// addChecks guards the starts in the solution for the plan t, and in the actions of each of its problems. No ckpt command
// is added later, so this is also where the commands get the edited --kubelet-flags.
func (out *solution) addChecks(t *trial) {
	unchanged := t.search.node
	acceptsLoss := slices.ContainsFunc(t.steps, func(st step) bool { return st.letsLossHappen || st.deletesNeededFile() })
	// If ckpt fix cannot replace a damaged file after a drain, the answer stays bad until the kubelet has written a new one.
	staysBad := func(p problem.Problem) bool { return !p.Stops && !t.fixed.fixesWithoutLoss(p) }
	keepsDamagedFile := unchanged.cannotBeSimulated() && slices.ContainsFunc(decisiveProblems(t.fixed.problems()), staysBad)
	guard := startGuard{
		commands:     unchanged.command,
		isDown:       !unchanged.Node.Kubelet.Running && (!unchanged.Planned || out.stop != nil),
		expectsBad:   acceptsLoss || keepsDamagedFile,
		needsPodList: slices.ContainsFunc(out.actions, Action.isCheck),
	}
	complete := func(actions []Action) []Action {
		actions = unchanged.evict.withWaitForKubelet(actions)
		return withGuideSplit(guard.guarded(t.search.withEditsApplied(t.withFixAfterEviction(actions, guard.needsPodList))))
	}
	out.actions = withEditedFlags(complete(out.actions))
	for i := range out.problems {
		out.problems[i].Actions = withFlagsEditedBy(out.actions, complete(out.problems[i].Actions)...)
	}
}

// withFixAfterEviction adds ckpt fix to actions that evict the pods of a damaged file, but leave the file as it is. A
// restart would be harmless then, but the check before it would have a bad answer. ckpt fix replaces that check.
func (t *trial) withFixAfterEviction(actions []Action, needsPodList bool) []Action {
	if t.fix != nil || !slices.ContainsFunc(actions, Action.evicts) {
		return actions
	}
	leftOver := findFirst(decisiveProblems(t.fixed.problems()), t.fixed.fixesWithoutLoss)
	if leftOver == nil {
		return actions
	}
	fix := t.fixed.fixAction(*leftOver)
	if needsPodList {
		fix = fix.withPodList()
	}
	withoutCheck := slices.DeleteFunc(slices.Clone(actions), Action.isCheck)
	return inOrder(append(withoutCheck, fix))
}
