package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// solveFor returns the solution for the question of ch. The steps are always those for the whole node. A solution for one file
// ends with a start of the kubelet, which depends on every other fault too.
func solveFor(ch checker) solution {
	whole := ch.wholeNode()
	out := newSearch(whole).solveNode()
	if path := pathToFix(ch, newChecker(whole), out); path != "" {
		out.moveFixTo(path)
	}
	if ch.Node.StaticPodIsStopping && slices.ContainsFunc(out.actions, func(a Action) bool { return a.Kind == RunFix }) {
		out = waitingForStaticPod(ch, out.problems)
	}
	out.stops = ch.stops()
	if ch.File == "" {
		return out
	}
	ch.Plan = whole.Plan // the search for damage is slow, so it must not run again
	all := out.problems
	isAskedAbout := func(p Problem) bool { return concernsAskedFile(ch, p) }
	out.problems = filter(all, isAskedAbout)
	out.separate = slices.DeleteFunc(all, isAskedAbout)
	out.nodeStops = newChecker(whole).stops()
	if len(out.separate) > 0 {
		for i := range out.problems {
			out.problems[i].Actions = out.actions
		}
	}
	return out
}

// waitingForStaticPod returns the advice to check again after a static pod has stopped. Until then, no file can be rebuilt from
// the running pods, so a repair would cost a drain or a loss.
func waitingForStaticPod(ch checker, problems []Problem) solution {
	wait := []Action{ch.command.verifyAt(here).stepToAsk("once the static pod has stopped, check again and follow the new advice: ")}
	for i := range problems {
		problems[i].Actions = wait
	}
	return solution{problems: problems, actions: wait}
}

// concernsAskedFile reports whether a problem of the whole node is in the file that is asked about, or causes a problem there.
func concernsAskedFile(ch checker, p Problem) bool {
	isSame := func(own problem.Problem) bool { return own.Code == p.Code && own.Field == p.Field && own.Arg == p.Arg }
	return p.File == ch.File || (p.File == "" && slices.ContainsFunc(ch.problems(), isSame))
}

// pathToFix returns the PATH with which ckpt fix repairs the copy that the user has named, or "" if the solution is for the node
// itself. That is so if it has further steps, such as a drain, or needs evidence that the copy lacks.
func pathToFix(asked, whole checker, out solution) string {
	steps := filter(out.actions, func(a Action) bool { return !a.Instead && !a.bringsBackSettings })
	isOnlyFix := len(steps) == 1 && steps[0].Kind == RunFix
	if !whole.canFixNamedDir() || !isOnlyFix || whole.fixPlan() == nil {
		return ""
	}
	hasEvidence := whole.blockingGap() == nil && whole.Node.Kubelet.Minor() != ""
	needsEvidence := slices.ContainsFunc(out.problems, func(p Problem) bool { return !whole.onlyRestores(p.Problem) })
	changesOnlyAskedFile := len(whole.Plan.Changes) == 1 && whole.Plan.Changes[0].File == asked.File
	switch {
	case needsEvidence && !hasEvidence:
		return ""
	case changesOnlyAskedFile:
		return whole.Dir.File
	}
	return whole.Dir.Path
}

// moveFixTo makes each ckpt fix of the solution work on path.
func (out *solution) moveFixTo(path string) {
	lists := [][]Action{out.actions}
	for _, p := range out.problems {
		lists = append(lists, p.Actions)
	}
	for _, n := range out.allNotes() {
		lists = append(lists, n.actions)
	}
	for _, actions := range lists {
		for i, a := range actions {
			if a.Kind == RunFix {
				actions[i] = a.inNamedDir(path)
			}
		}
	}
}
