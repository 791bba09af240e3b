package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// candidatesFor returns the ways that may solve a problem, the preferred one first. Corrections of misspelt fields come
// before the candidates of the problem's own check. It leaves out edits that Bottlerocket's API cannot make. It also
// leaves out edits that take back a --set change, unless the kubelet refuses the configuration.
func (ch checker) candidatesFor(p problem.Problem) []candidate {
	all := append(ch.spellingCandidates(p), ch.checkOf(p).candidates(p)...)
	all = slices.DeleteFunc(all, func(c candidate) bool { return hasImpossibleEdit(ch.Node, c.actions) })
	return ch.respectingQuestion(p, all)
}

// standardCandidates returns the ways out that most problems share, the preferred one first: ckpt fix if the problem is
// about a state file, the given edits, evicting the pods, and accepting a loss.
//
// If the kubelet does not start, missing evidence or an error in the configuration may keep ckpt fix from being
// simulated. An untested ckpt fix then replaces eviction and loss, unless a planned change affects pods that have to be
// evicted first.
func (ch checker) standardCandidates(p problem.Problem, edits ...candidate) []candidate {
	if p.File == "" && ch.plannedChange(p) == nil {
		return slices.Concat(edits, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
	}
	fix := candidate{actions: append(ch.gapActions(p), ch.fixAction(p))}
	all := append([]candidate{fix}, edits...)
	mustEvictFirst := ch.Planned && len(p.Pods) > 0 && !ch.evicted
	if p.Stops && !mustEvictFirst && (ch.needsEvidence(p) || ch.hasConfigError()) {
		fix.untested = true // how the file can be repaired, and at what cost, shows later
		return append(all, fix)
	}
	if ch.losesWhateverIsEdited(p) {
		all = edits // or the search would try the fix with every edit for the other problems
	}
	return slices.Concat(all, ch.evict.candidates(ch.podsAtRisk(p)), ch.lossCandidates(p))
}

// losesWhateverIsEdited reports whether ckpt fix harms pods in solving a problem, however the configuration is edited.
// That is never certain for the CPU and memory files, whose repair depends on the configuration.
func (ch checker) losesWhateverIsEdited(p problem.Problem) bool {
	_, dependsOnConfig := pinningPolicies[p.File]
	if dependsOnConfig || !ch.Node.IsBroken(p.File) {
		return false
	}
	c := ch.plannedChange(p)
	return c != nil && c.Lossy()
}

// lossCandidates returns the solutions for a problem that may cost running pods something, the preferred one first.
//
// The first is ckpt fix --allow-loss, if the kubelet does not start, or if the fix rebuilds the file or drops unused
// entries. If the kubelet starts, another is to let the loss happen and restart the pods afterwards. If it does not
// start and ckpt fix has no solution, another is to delete the state file.
func (ch checker) lossCandidates(p problem.Problem) (all []candidate) {
	change := ch.plannedChange(p) // nil if ckpt fix has no solution
	if p.Stops || (change != nil && (change.Rebuilds() || remedy.Frees(change))) {
		all = append(all, candidate{actions: []Action{ch.fixAction(p).allowingLoss()}, loses: change == nil || ch.harmsPods(change)})
	}
	switch {
	case !p.Stops:
		all = append(all, candidate{actions: ch.evict.restart(p.Pods), loses: true, endures: true})
	case change == nil && kubelet.KindOfName(p.File) != "":
		remove := Action{Kind: DeleteFile, File: p.File, Text: "stop the kubelet, delete " + p.File + " and start the kubelet",
			Run: "sudo rm " + ch.command.statePath(p.File), effect: func(n *node.Snapshot) { delete(n.Files, p.File) }}
		all = append(all, candidate{actions: []Action{remove}, loses: ch.harmsPods(deletionAsChange(ch.Node, p.File))})
	}
	return all
}

// lastResort returns the candidate for a problem that no other solves. It asks the operator to find the cause, or to
// correct the configuration.
func (ch checker) lastResort(p problem.Problem) candidate {
	ask := Action{Kind: Manual, Text: "find the cause with " + ch.command.verify() + " --steps"}
	if isConfigProblem(p) {
		ask = ch.edit.manualCorrection(p)
	}
	return candidate{actions: []Action{ask}, unsolved: true}
}

// needsEvidence reports whether ckpt fix lacks evidence about the node that it needs to solve a problem. It needs none
// to undo damage. A gap in ckpt's own model does not count, since no evidence closes that.
func (ch checker) needsEvidence(p problem.Problem) bool {
	g := ch.blockingGap()
	return g != nil && g.Part != gap.Model && !ch.onlyRestores(p)
}

// onlyRestores reports whether ckpt fix solves a problem just by undoing the damage to a file. Such a repair needs no
// knowledge of the node's release, configuration or machine.
func (ch checker) onlyRestores(p problem.Problem) bool {
	c := ch.plannedChange(p)
	return c != nil && c.OnlyRestores()
}

// gapActions returns the instruction that supplies what ckpt fix has to know about the node in order to solve the
// problem p. It returns nil if nothing is lacking. It also returns nil if ckpt reads only a copy of the node's files,
// because ckpt fix will run on the node itself and see more there.
func (ch checker) gapActions(p problem.Problem) []Action {
	if !ch.needsEvidence(p) || !ch.Node.Live || ch.lacksLiveEvidence() {
		return nil
	}
	g := ch.blockingGap()
	first := "correct this first: " + g.Err.Error()
	if ch.Node.Collected { // the error text comes from an archive, so it is not printed as an instruction
		first = ch.command.verifyOnNode()
	}
	return []Action{{Kind: Manual, File: g.Path, Text: cmp.Or(g.Next, first)}}
}

// hasConfigError reports whether the kubelet refuses its configuration, which then has to be corrected before the state
// files.
func (ch checker) hasConfigError() bool {
	return slices.ContainsFunc(ch.problems(), isConfigProblem)
}

// plannedChange returns the change by which ckpt fix solves a problem: that of its file or, for a rejected pod, one
// that makes room. It is nil if there is none, or if the problem would remain.
func (ch checker) plannedChange(p problem.Problem) *remedy.Change {
	if (p.File == "" && !isReadmission(p)) || ch.fixPlan() == nil {
		return nil
	}
	c := ch.Plan.Change(p.File)
	if freeing := findFirst(ch.Plan.Changes, func(c remedy.Change) bool { return remedy.Frees(&c) }); freeing != nil && p.File == "" {
		c = freeing
	}
	// The same problem has the same code and file. Without a file, the cause has to tell problems apart.
	remains := func(left problem.Problem) bool {
		return left.Code == p.Code && left.File == p.File && (p.File != "" || left.Cause == p.Cause)
	}
	if c == nil || slices.ContainsFunc(decisiveProblems(newChecker(ch.afterFix(ch.Plan)).problems()), remains) {
		return nil
	}
	return c
}

// fixesWithoutLoss reports whether ckpt fix solves a problem and takes nothing from a pod.
func (ch checker) fixesWithoutLoss(p problem.Problem) bool {
	c := ch.plannedChange(p)
	return c != nil && !c.Lossy()
}

// spellingCandidates returns a candidate for each misspelt field of the configuration whose correction solves the
// problem p, or brings it nearer to a solution. The kubelet ignores a misspelt field, which can cause nearly any
// problem.
func (ch checker) spellingCandidates(p problem.Problem) (all []candidate) {
	for _, r := range ch.respellings() {
		then := newChecker(r.then)
		left := findFirst(then.problems(), func(l problem.Problem) bool { return idOf(l) == idOf(p) })
		if left == nil || (&obstacle{Problem: *left, at: then}).showsProgressSince(obstacle{Problem: p, at: ch}) {
			all = append(all, changing(respellAction(ch.Node, r.Misspelling)))
		}
	}
	return all
}

// respectingQuestion returns the candidates for a problem without those that take back a --set change, since the user
// asks how to make that change. Only if the kubelet refuses the configuration are those kept, as the last choice.
func (ch checker) respectingQuestion(p problem.Problem, all []candidate) []candidate {
	var respecting, overriding []candidate
	for _, c := range all {
		overrides := slices.ContainsFunc(c.actions, ch.edit.editsAskedField)
		switch {
		case !overrides:
			respecting = append(respecting, c)
		case isConfigProblem(p):
			c.overrides = true
			overriding = append(overriding, c)
		}
	}
	return append(respecting, overriding...)
}

// fixAction returns the ckpt fix command that solves a problem. It has --kubelet if another release than the node's is
// asked about, or a placeholder for it if the release is needed and unknown.
func (ch checker) fixAction(p problem.Problem) Action {
	release := ""
	switch own := ch.Node.Kubelet.Minor(); {
	// A copy of the node's files may not show the release. ckpt fix will find it on the node, and so needs no flag.
	case own == "" && !ch.Planned && ch.Copied && ch.lacksLiveEvidence():
	case len(ch.Node.Releases) > 0 && ch.Start.Release != own:
		release = " --kubelet " + ch.command.versionAsked(ch.Start.Release)
	// Only undoing the damage to a file works without knowing the release.
	case own == "" && !(ch.Node.IsBroken(p.File) && ch.onlyRestores(p)):
		release = " --kubelet RELEASE"
	}
	needsNode := ch.blockingGap() != nil && !ch.Node.Live && !ch.onlyRestores(p)
	return ch.command.fix(release, needsNode)
}

// podsAtRisk returns the pods that a problem is about, and those that its repair takes something from.
func (ch checker) podsAtRisk(p problem.Problem) []startup.Holder {
	pods := slices.Clone(ch.podsConcerned(p))
	if c := ch.plannedChange(p); c != nil {
		pods = append(pods, c.Loses...)
	}
	return distinctPods(pods)
}
