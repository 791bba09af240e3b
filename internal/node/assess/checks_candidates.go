package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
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

// standardCandidates returns the possible solutions that most problems share, the preferred one first: ckpt fix, the
// given edits, evicting the pods, and accepting a loss. ckpt fix is left out if it cannot help. If ckpt fix may be
// advised without a simulation, that untested fix replaces the eviction and the loss.
func (ch checker) standardCandidates(p problem.Problem, edits ...candidate) []candidate {
	fixMayHelp := p.File != "" || ch.repairOf(p) != nil
	if !fixMayHelp {
		// A repair could put further pods at risk. Without one, only the problem's own pods have to be evicted.
		return slices.Concat(edits, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
	}
	fix := candidate{actions: append(ch.gapActions(p), ch.fixAction(p))}
	if ch.mayAdviseUntestedFix(p) {
		// The search falls back on untestedFix if it cannot verify fix. Eviction and loss are left out, because they would
		// never be chosen: the search counts no drawback for an untested fix.
		untestedFix := fix
		untestedFix.untested = true
		return slices.Concat([]candidate{fix}, edits, []candidate{untestedFix})
	}
	// A fix that cannot work without a loss is left to lossCandidates, which offers it with --allow-loss. The search has
	// a limited number of tries, and combines the first candidate with all solutions of the other problems before it goes
	// on. A hopeless first candidate would waste those tries.
	var harmlessFix []candidate
	if !ch.isLossUnavoidable(p) {
		harmlessFix = []candidate{fix}
	}
	// If there are edits, the drain remains a candidate. Without it, the search would undo the user's setting.
	if len(edits) == 0 && p.File != "" && ch.mayAskForPodListFirst() {
		// Without a drain, the search chooses ckpt fix --allow-loss, and adviseFix turns that into ckpt fix --pods. That command
		// advises the drain if the list does not avoid the loss.
		if c := ch.repairOf(p); c != nil && ch.evidence().specsMayAvoidLoss([]remedy.Change{*c}) {
			return slices.Concat(harmlessFix, ch.lossCandidates(p))
		}
	}
	return slices.Concat(harmlessFix, edits, ch.evict.candidates(ch.podsAtRisk(p)), ch.lossCandidates(p))
}

// mayAskForPodListFirst reports whether a list of pods can be asked for before a drain is advised.
func (ch checker) mayAskForPodListFirst() bool {
	return !ch.Planned && ch.evidence().mayGetSpecs() && !ch.mayLackAPIServer()
}

// mayAdviseUntestedFix reports whether ckpt fix may be advised for a problem without knowing what it costs pods. That is
// so if the problem stops the kubelet, and missing evidence or an error in the configuration may keep the fix from being
// simulated. Before a planned change, it is safer to evict the affected pods first.
func (ch checker) mayAdviseUntestedFix(p problem.Problem) bool {
	mustEvictFirst := ch.Planned && len(p.Pods) > 0 && !ch.evicted
	if !p.Stops || mustEvictFirst {
		return false
	}
	return ch.needsEvidence(p) || ch.hasConfigError()
}

// isLossUnavoidable reports whether ckpt fix harms pods in solving a problem, no matter how the configuration is edited.
// That is so if the problem's state file is broken, and its planned repair takes something from pods. The result is
// always false for the CPU and memory files, because another configuration may allow a repair without a loss.
func (ch checker) isLossUnavoidable(p problem.Problem) bool {
	_, dependsOnConfig := pinningPolicies[p.File]
	if dependsOnConfig || !ch.Node.IsBroken(p.File) {
		return false
	}
	c := ch.repairOf(p)
	return c != nil && c.Lossy()
}

// lossCandidates returns the solutions for a problem that may cost running pods something, the preferred one first. If
// the problem stops the kubelet, the solution is ckpt fix --allow-loss. Deleting the state file is added if ckpt fix
// has no repair for it, and nothing else on the node keeps it from finding one.
//
// If the kubelet starts in spite of the problem, ckpt fix --allow-loss is offered only if it can limit the harm. The
// last solution is then to start the kubelet, and to clean up after the loss.
func (ch checker) lossCandidates(p problem.Problem) (all []candidate) {
	change := ch.repairOf(p) // nil if ckpt fix has no solution
	// If the kubelet starts anyway, ckpt fix --allow-loss helps only by rebuilding the file or dropping unused entries.
	limitsHarm := change != nil && (change.Rebuilds() || remedy.Frees(change))
	if p.Stops || limitsHarm {
		lossyFix := ch.fixAction(p).allowingLoss()
		mayHarmPods := change == nil || ch.harmsPods(change) // without a planned change, assume the worst
		all = append(all, candidate{actions: []Action{lossyFix}, loses: mayHarmPods})
	}
	if !p.Stops { // let the loss happen, and clean up afterwards
		return append(all, candidate{actions: ch.startDespite(p), loses: true, letsLossHappen: true})
	}
	isAboutStateFile := kubelet.KindOfName(p.File) != ""
	repairIsOnlyBlocked := ch.hasConfigError() || ch.fixLacksEvidence()
	if change == nil && isAboutStateFile && !repairIsOnlyBlocked {
		remove := Action{Kind: DeleteFile, File: p.File, Text: "stop the kubelet, and delete " + p.File,
			Run: "sudo rm " + ch.command.statePath(p.File), effect: func(n *node.Snapshot) { delete(n.Files, p.File) }}
		all = append(all, candidate{actions: []Action{remove, ch.command.startAction()}, loses: ch.harmsPods(deletionAsChange(ch.Node, p.File))})
	}
	return all
}

// lastResort returns the candidate for a problem that no other solves. It asks the operator to find the cause, or to
// correct the configuration.
func (ch checker) lastResort(p problem.Problem) candidate {
	verify := ch.command.verifyAt(here)
	verify.args += " --steps"
	ask := verify.stepToAsk("find the cause with ")
	if isConfigProblem(p) {
		ask = ch.edit.manualCorrection(p)
	}
	return candidate{actions: []Action{ask}, unsolved: true}
}

// fixLacksEvidence reports whether ckpt fix lacks evidence that it needs to adapt state files to the node. A gap in
// ckpt's own model does not count, since no evidence closes that.
func (ch checker) fixLacksEvidence() bool {
	g := ch.blockingGap()
	return g != nil && g.Part != gap.Model
}

// needsEvidence reports whether ckpt fix lacks evidence about the node that it needs to solve a problem. It needs none
// to undo damage.
func (ch checker) needsEvidence(p problem.Problem) bool {
	return ch.fixLacksEvidence() && !ch.onlyRestores(p)
}

// onlyRestores reports whether ckpt fix solves a problem just by undoing the damage to a file. Such a repair needs no
// knowledge of the node's release, configuration or machine.
func (ch checker) onlyRestores(p problem.Problem) bool {
	c := ch.repairOf(p)
	return c != nil && c.OnlyRestores()
}

// gapActions returns the instruction that supplies what ckpt fix has to know about the node in order to solve the
// problem p. It returns nil if nothing is lacking. It also returns nil if ckpt reads only a copy of the node's files,
// because ckpt fix will run on the node itself and see more there. An archive that ckpt collect has made on a running
// node shows as much as the node, so it does get an instruction.
func (ch checker) gapActions(p problem.Problem) []Action {
	// Neither test is enough alone. A disk that is given with --root does not count as a copy, but it is not Live. An sos
	// report can be Live, but it is a copy that shows less than the node.
	seesLiveNode := ch.Node.Live && !ch.lacksLiveEvidence()
	if !ch.needsEvidence(p) || !seesLiveNode {
		return nil
	}
	g := ch.blockingGap()
	if a := ch.command.k0sConfigAction(g); a != nil {
		return []Action{*a}
	}
	if ch.Node.Collected && g.Next == "" {
		// The archive's sender can put any text into g.Err, so it must not become an instruction. g.Next is ckpt's own text.
		ask := ch.command.verifyAt(onNodeItself).stepToAsk("")
		ask.File = g.Path
		return []Action{ask}
	}
	return []Action{{Kind: Manual, File: g.Path, Text: cmp.Or(g.Next, "correct this first: "+g.Err.Error()), isManualEdit: g.Next == ""}}
}

// hasConfigError reports whether the kubelet refuses its configuration, which then has to be corrected before the state
// files.
func (ch checker) hasConfigError() bool {
	return slices.ContainsFunc(ch.problems(), isConfigProblem)
}

// repairOf returns the change of a state file by which ckpt fix solves a problem. That is normally the change of
// the problem's own file. For a pod that is rejected at admission, it can be a change that makes room. The result is
// nil if ckpt fix plans no such change, or if the problem would remain after it.
func (ch checker) repairOf(p problem.Problem) *remedy.Change {
	hasFile := p.File != ""
	fixMayHelp := hasFile || isReadmission(p)
	if !fixMayHelp || ch.fixPlan() == nil {
		return nil
	}
	var change *remedy.Change
	if hasFile {
		change = ch.Plan.Change(p.File)
	} else {
		// Dropping the entries of pods that are gone makes room. A rebuilt allocated_pods_state also makes room, because the
		// kubelet then admits a pod with its current requests.
		makesRoom := func(c remedy.Change) bool {
			return remedy.Frees(&c) || (c.File == startup.AllocatedPods && c.Rebuilds())
		}
		change = findFirst(ch.Plan.Changes, makesRoom)
	}
	// The same problem has the same code and file. Without a file, the cause has to tell problems apart.
	isSame := func(other problem.Problem) bool {
		return other.Code == p.Code && other.File == p.File && (hasFile || other.Cause == p.Cause)
	}
	remaining := decisiveProblems(newChecker(ch.afterFix(ch.Plan)).problems())
	if slices.ContainsFunc(remaining, isSame) {
		return nil
	}
	return change
}

// fixesWithoutLoss reports whether ckpt fix solves a problem and takes nothing from a pod.
func (ch checker) fixesWithoutLoss(p problem.Problem) bool {
	c := ch.repairOf(p)
	return c != nil && !c.Lossy()
}

// spellingCandidates returns a candidate for each misspelt field of the configuration whose correction solves the
// problem p, or brings it nearer to a solution. The kubelet ignores a misspelt field, which can cause nearly any
// problem.
func (ch checker) spellingCandidates(p problem.Problem) (all []candidate) {
	for _, r := range ch.respellings() {
		if editHelps(p, ch, newChecker(r.corrected)) {
			all = append(all, changing(respellAction(ch.Node, r.Misspelling)))
		}
	}
	return all
}

// editHelps reports whether an edit solves the problem p, or brings it nearer to a solution. before and after check the
// node without and with the edit.
func editHelps(p problem.Problem, before, after checker) bool {
	remaining := findFirst(after.problems(), func(other problem.Problem) bool { return idOf(other) == idOf(p) })
	if remaining == nil {
		return true
	}
	unsolved := obstacle{Problem: *remaining, at: after}
	return unsolved.showsProgressSince(obstacle{Problem: p, at: before})
}

// respectingQuestion filters the candidates for the problem p. It drops those that would take back a --set change,
// because the user asks how to make that change. If the kubelet refuses the configuration or its range of user IDs, that
// may be unavoidable, so they are then only marked and moved to the end.
func (ch checker) respectingQuestion(p problem.Problem, all []candidate) []candidate {
	var respecting, overriding []candidate
	for _, c := range all {
		overrides := slices.ContainsFunc(c.actions, ch.edit.editsAskedField)
		switch {
		case !overrides:
			respecting = append(respecting, c)
		case isConfigProblem(p), isOneOf(p, finding.UserNamespaceRange):
			c.overrides = true
			overriding = append(overriding, c)
		}
	}
	return append(respecting, overriding...)
}

// fixAction returns the ckpt fix command that solves a problem. If the fix needs evidence that only the live node has,
// and ckpt does not read the live node now, the command is to be run on the node.
func (ch checker) fixAction(p problem.Problem) Action {
	if needsNode := ch.blockingGap() != nil && !ch.Node.Live && !ch.onlyRestores(p); needsNode {
		return ch.command.fix(onNodeItself, ch.releaseFlagForFix(p))
	}
	return ch.command.fix(atFiles, ch.releaseFlagForFix(p))
}

// releaseFlagForFix returns the --kubelet flag that ckpt fix needs in order to solve a problem, with a space before it.
// ckpt fix normally writes files for the installed kubelet, so the result is normally "".
//
// If the user asks about another release, as before an upgrade, the flag names that release. If the installed release
// is unknown and the repair depends on it, the flag has the placeholder RELEASE.
func (ch checker) releaseFlagForFix(p problem.Problem) string {
	knowsInstalled := ch.Node.Kubelet.Minor() != ""
	isPartialCopy := ch.Copied && ch.lacksLiveEvidence()
	if isPartialCopy && !knowsInstalled && !ch.Planned {
		// The user plans no change, so any --kubelet merely states the installed release, which the copy does not show.
		// ckpt fix runs on the node, and normally finds the release there.
		return ch.command.keptReleaseFlag(ch.Start.Release)
	}
	switch flag := ch.command.releaseFlag(); {
	case flag != "":
		return flag
	case knowsInstalled:
		return ""
	case ch.Node.IsBroken(p.File) && ch.onlyRestores(p): // undoing damage works the same for all releases
		return ""
	}
	return " --kubelet RELEASE"
}

// podsAtRisk returns the pods that a problem is about, and those that its repair takes something from.
func (ch checker) podsAtRisk(p problem.Problem) []startup.Holder {
	pods := slices.Clone(ch.podsConcerned(p))
	if c := ch.repairOf(p); c != nil {
		pods = append(pods, c.Loses...)
	}
	return distinctPods(pods)
}
