package assess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// A solution is the plan that a search has chosen, as an answer shows it.
type solution struct {
	problems []Problem
	actions  []Action
	// stop is the step that stops a failing kubelet, if the actions begin with one.
	stop []Action
	// separate are the node's other problems if the question is about one file. The actions solve them too. nodeStops is set if
	// any problem of that node stops the kubelet.
	separate  []Problem
	nodeStops bool
	// stops is set if one of the problems that are asked about stops the kubelet.
	stops bool
	// againstRepair says why the actions evict pods, and do not just repair a lost or damaged file.
	againstRepair []string
	// costs say what the actions take from running pods.
	costs []string
	notes []note
	// doubtAfterFix is what stays unknown after ckpt fix, if the costs name it.
	doubtAfterFix *gap.Gap
	// routineRisks are the warnings about pods without a running app container, which the start after the actions may reject.
	routineRisks []problem.Problem
	// keepsUnknownFields is set if the configuration has unknown fields that the actions do not correct.
	keepsUnknownFields bool
	// droppedPolicies are the state files for which the operator should put the earlier settings back. See policiesToPutBack.
	droppedPolicies []string
	// adaptsFileToEdit is set if the actions change a setting on the node, and then adapt a state file to it.
	adaptsFileToEdit bool
	// simulated is set if the simulation has shown that the actions solve all problems, with only these costs.
	simulated bool
}

// solve searches for the cheapest plan that solves the scenario's problems. It returns that plan as the answer presents
// it: each problem in words, and the actions with their costs and alternatives.
func (x *search) solve() solution {
	best := x.cheapestFrom(plan{})
	if best == nil {
		best = x.leftToOperator()
	}
	best = best.withoutNeedlessOverrides()
	if out, blamed := x.adviceOnBadSettings(best); blamed {
		return out
	}
	best.steps = slices.DeleteFunc(slices.Clone(best.steps), best.isPreemptedByEviction)
	out := solution{simulated: best.isProven()}
	out.keepsUnknownFields = slices.ContainsFunc(best.prepared.problems(), isUnknownField)
	fixActions := out.adviseFix(best)
	closingActions := out.addActions(best, fixActions)
	out.addProblems(best, fixActions, closingActions)
	out.addDetailsOfSteps(best)
	out.actions = withoutRepeats(out.actions)
	if x.node.Node.IsTalos() {
		out.addNotesForTalos(best)
	}
	out.addNotesOnEdits(best)
	out.addCostsOfActions()
	out.addChecks(best)
	out.adaptsFileToEdit = best.adaptsFileToEdit(out.actions)
	out.costs = append(out.costs, best.costsOnReturn...)
	for _, reason := range best.reasonsAgainstRepair() {
		if x.node.Planned { // the change may need the drain anyway, so the repair is not its cause
			out.notes = append(out.notes, note{text: reason})
		} else {
			out.againstRepair = append(out.againstRepair, reason)
		}
	}
	out.addNoteOnAvoidingDrain(best)
	out.addRoutineRisks(best)
	out.addNote(x.node.edit.noteOnAssumedGates(out.actions))
	out.adviseEarlierSettings(best)
	out.adviseNewerCkpt(x.node.Node)
	return out
}

// adviseNewerCkpt puts an upgrade of ckpt before steps that may affect pods, if the kubelet is too new for this ckpt.
func (out *solution) adviseNewerCkpt(n *node.Snapshot) {
	mayAffectPods := func(a Action) bool { return !a.isFix() || a.AllowLoss }
	if !n.Kubelet.IsTooNew() || len(n.Releases) > 0 || !slices.ContainsFunc(out.actions, mayAffectPods) {
		return
	}
	upgrade := Action{Kind: Manual, Text: "upgrade ckpt and check again, because a newer ckpt may find a safer repair. " +
		"Take the next steps only if no version of ckpt knows kubelet " + n.Kubelet.Minor()}
	out.actions = slices.Insert(out.actions, 0, upgrade)
}

// addRoutineRisks adds the warnings about pods without a running app container, which the start after the plan t may reject. A
// node whose kubelet does not start has no such warnings of its own.
func (out *solution) addRoutineRisks(t *trial) {
	out.routineRisks = filter(t.fixed.problems(), isRoutineRisk)
	runningInit := findFirst(out.routineRisks, isAboutRunningInit)
	needsConsent := func(a Action) bool { return a.isFix() && !a.AllowLoss }
	if n := t.fixed.Node; runningInit != nil && n.Kubelet.Running && slices.ContainsFunc(out.actions, needsConsent) {
		out.addNote("before you run ckpt fix, " + waitForAppContainers(n, runningInit.Pods))
	}
}

func (out *solution) addNote(text string) { out.notes = append(out.notes, note{text: text}) }

// allNotes returns the notes of the solution and of its problems.
func (out *solution) allNotes() []note {
	all := slices.Clone(out.notes)
	for _, p := range slices.Concat(out.problems, out.separate) {
		all = append(all, p.note)
	}
	return all
}

// isPreemptedByEviction reports whether a step accepts a risk to pods that another step of the plan takes off the node.
func (t *trial) isPreemptedByEviction(st step) bool {
	return st.mayLetLossHappen() && isReadmission(st.Problem) && len(t.prepared.withoutEvicted(st.Pods)) == 0
}

// isProven reports whether the simulation shows all that the complete plan t does: every step is verified, nothing is
// unknown about the node afterwards, and every pod that the plan stops for a while can come back.
func (t *trial) isProven() bool {
	endIsKnown := t.fixed.evidence().gap() == nil && !slices.ContainsFunc(t.search.obstacles(t.fixed), t.isUnknowable)
	allPodsCanReturn := t.costsOnReturn == nil
	return t.isVerifiable() && endIsKnown && allPodsCanReturn
}

// addDetailsOfSteps adds the costs and the alternatives of each step of the advised plan, best. For a step that leaves
// its problem to the operator, it adds a note on what the search has tried.
func (out *solution) addDetailsOfSteps(best *trial) {
	for i, st := range best.steps {
		described := findFirst(out.problems, func(d Problem) bool { return idOf(d.Problem) == idOf(st.Problem) })
		out.addCosts(st, described)
		out.addAlternatives(best, i, described)
		if st.unsolved {
			out.notes = append(out.notes, best.search.whatWasTried(st))
		}
	}
}

// addNoteOnAvoidingDrain adds a note if the plan t evicts pods, although a list of pods may show that none is at risk.
func (out *solution) addNoteOnAvoidingDrain(t *trial) {
	unchangedNode := t.search.node
	if t.price().evictions == 0 || !unchangedNode.evidence().mayGetSpecs() {
		return
	}
	// The list has the pods' creation times, which decide the order of admission.
	mayDependOnOrder := slices.ContainsFunc(t.steps, func(st step) bool {
		isForOrder := func(loss admission.Loss) bool { return loss.DependsOnOrder && problem.HasPod(st.Pods, loss.Pod) }
		return st.proof() == byEviction && slices.ContainsFunc(st.at.simulateAdmission().Losses, isForOrder)
	})
	fixMayNeedNoLoss := unchangedNode.fixPlan() != nil && unchangedNode.evidence().specsMayAvoidLoss(unchangedNode.Plan.Changes)
	if mayDependOnOrder || fixMayNeedNoLoss {
		out.addNote("with the list of pods, a drain may not be needed: " + unchangedNode.command.questionWithPodList())
	}
}

// addActions sets the solution's actions to those of the simulated plan t, preceded by the user's --set changes. The
// actions end with the steps that bring the node back into service, which are also returned as closing.
//
// fix replaces all ckpt fix actions in t. It has the one command that does their work, with any alternative to that
// command. It is nil if the plan needs no fix.
func (out *solution) addActions(t *trial, fix []Action) (closing []Action) {
	unchangedNode := t.search.node
	withoutFix := slices.DeleteFunc(t.actions(), Action.isFix)
	out.actions = slices.Concat(asUsersChanges(unchangedNode.edit.settingActions(withoutFix)), withoutFix, fix)
	out.actions = unchangedNode.edit.withOptionsInSource(out.actions)
	out.actions = append(out.actions, unchangedNode.command.pendingReload(out.actions)...)
	// ckpt fix checks the node again by itself. Without it, a separate step has to do that with the list of pods.
	if fix == nil && len(withoutFix) > 0 && t.isPodListWorthAsking() && !unchangedNode.mayLackAPIServer() {
		cmd := unchangedNode.command
		out.actions = append(out.actions, cmd.check(cmd.releaseFlag()).step().withPodList())
	}
	ordered, needsStop := t.againstEarlyStart(out.actions)
	out.actions = ordered
	if needsStop {
		out.stop = []Action{unchangedNode.command.stopUnit()}
		out.actions = slices.Concat(out.stop, out.actions)
	}
	if t.isVerifiable() {
		out.addNote(t.fixed.evict.pinningNote())
	}
	out.actions = unchangedNode.evict.withoutNeedlessRestart(out.actions)
	closing = unchangedNode.evict.closingActions(out.actions)
	out.actions = append(out.actions, closing...)
	return closing
}

// addProblems adds each problem that the simulated plan t has met, with its wording and its own actions. fix is the
// plan's ckpt fix command, and closing are the steps that bring the node back into service.
func (out *solution) addProblems(t *trial, fix, closing []Action) {
	for _, o := range t.met {
		described := t.describe(o, fix)
		// A problem's own actions must be complete. So they include the stop, and the steps that undo a stop or a drain.
		if len(described.Actions) > 0 {
			described.Actions = slices.Concat(out.stop, described.Actions)
		}
		if undoingActions(described.Actions) != nil {
			described.Actions = withoutRepeats(append(described.Actions, closing...))
		}
		out.problems = append(out.problems, described)
	}
}

// addAlternatives adds the actions that an operator can take instead of step i of the advised plan, best. For example,
// instead of a drain, the operator may relax the setting for which pods are rejected. described is the problem that the
// step solves. An alternative that a simulation has found also becomes the note of that problem.
func (out *solution) addAlternatives(best *trial, i int, described *Problem) {
	advised, withReload := best.steps[i], best.search.node.command.withReload
	ownAlternatives := filter(advised.actions, func(a Action) bool { return a.Instead })
	if len(ownAlternatives) > 0 {
		out.actions = append(out.actions, withFlagsEditedBy(best.procedure(), ownAlternatives...)...)
	}
	for _, c := range advised.candidates {
		mayBeOffered := c.alternativeIntro != ""
		// No two candidates of a problem have the same introduction, so it identifies the one that was chosen.
		isAdvised := c.alternativeIntro == advised.alternativeIntro
		if mayBeOffered && !isAdvised {
			out.offer(described, c.alternativeIntro, withReload(best.search.node.edit.withDelivery(best.search.alternativeTo(best, i, c))))
		}
	}
	if slices.ContainsFunc(advised.actions, Action.bringsCPUsOnline) {
		const onPurpose = "if the CPUs are offline on purpose, "
		offline := best.search.alternativeWithCPUsOffline(best)
		complete := withReload(best.search.withEditsApplied(offline))
		out.offer(described, onPurpose+"do this instead", withEditedFlags(best.search.node.command.withOtherSettings(complete)))
		if otherSteps := slices.DeleteFunc(best.actions(), Action.bringsCPUsOnline); offline != nil && inOneLine(offline) == inOneLine(otherSteps) {
			described.note = note{text: onPurpose + "skip the step that brings them online"}
		}
	}
}

// offer adds the actions to the solution as an alternative. It also gives the problem d a note, which consists of
// the text introduction and the instructions of those actions. It does nothing if actions is nil.
func (out *solution) offer(d *Problem, introduction string, actions []Action) {
	if len(actions) == 0 {
		return
	}
	d.note = note{introduction, actions}
	out.actions = append(out.actions, asAlternatives(actions...)...)
}

// leftToOperator returns a plan that leaves every obstacle to the operator. It is the fallback if the search finds no
// plan.
func (x *search) leftToOperator() *trial {
	t := &trial{search: x, prepared: x.node, fixed: x.node}
	for _, o := range x.obstacles(x.node) {
		manualStep := step{o, x.node.lastResort(o.Problem)}
		toList := []obstacle{o} // the answer lists these as the node's problems
		t.plan = t.plan.with(toList, manualStep)
	}
	return t
}

// describe returns the obstacle o as the answer presents it. The result has the problem's wording, the actions and
// notes of the plan's steps that solve it, and the pods that lose something when its file is repaired.
//
// fix is the one ckpt fix command of the whole plan, with any alternative to it. It replaces the steps' own ckpt fix
// actions.
func (t *trial) describe(o obstacle, fix []Action) Problem {
	d := o.at.describe(o.Problem)
	unchangedNode := t.search.node
	if showsOnlyAfterRepairs := o.at != unchangedNode; showsOnlyAfterRepairs {
		if d.Stops {
			d = t.wordHiddenStop(d, unchangedNode.stops())
		} else {
			d = wordHiddenHarm(d, unchangedNode)
		}
	}
	ownSteps := filter(t.steps, func(st step) bool { return idOf(st.Problem) == idOf(o.Problem) })
	notes := addOnce(nil, d.note.text)
	for _, st := range ownSteps {
		notes = addOnce(notes, t.noteOf(st).String())
	}
	d.note.text = strings.Join(notes, "; ")
	d.Actions = plan{steps: ownSteps}.actions()
	if slices.ContainsFunc(d.Actions, Action.isFix) {
		d.Actions = append(slices.DeleteFunc(d.Actions, Action.isFix), fix...)
	}
	for _, c := range t.lossyChanges() {
		if c.File == o.File {
			d.losers = t.prepared.withoutEvicted(c.Loses)
		}
	}
	return d
}

// wordHiddenHarm rewords a problem d that harms pods, and that shows only after another problem is solved. The answer must
// not claim a harm that pods do not face on the unchanged node.
func wordHiddenHarm(d Problem, unchangedNode checker) Problem {
	if unchangedNode.stops() { // the first line then names the failure, and not this harm
		return d
	}
	if isReadmission(d.Problem) {
		// Pods may face this rejection already, because the checks leave rejections out while a state file lacks the CPUs or
		// memory of running pods (see makesRedundant).
		isSame := func(now problem.Problem) bool {
			return idOf(now) == idOf(d.Problem) && slices.Equal(podUIDs(now.Pods), podUIDs(d.Pods))
		}
		if slices.ContainsFunc(unchangedNode.readmissionLosses(), isSame) {
			return d
		}
		reasons := addOnce(rejectionMessages(unchangedNode.Node, d.Problem), d.cause)
		d.cause, d.details = repairIsNotEnough+"afterwards, "+strings.Join(reasons, "; "), nil
	}
	d.headline = ""
	return d
}

// wordHiddenStop rewords a problem d that stops the kubelet, and that shows only after another problem is solved. For
// example, once a corrupt cpu_manager_state is restored, it may turn out to be for another policy. The answer must not
// claim a failure that the node does not face yet, so d.Stops becomes stopsNow: whether the kubelet fails on the node as
// it is.
func (t *trial) wordHiddenStop(d Problem, stopsNow bool) Problem {
	// t.met are all problems that the plan has come across.
	followsFromOther := slices.ContainsFunc(t.met, func(o obstacle) bool { return d.FollowsFrom(o.Problem) })
	first := findFirst(t.met, func(o obstacle) bool { return o.Stops && o.File == d.File && slices.Equal(o.CPUs, d.CPUs) })
	isAboutSameCPUs := len(d.CPUs) > 0 && first != nil && idOf(first.Problem) != idOf(d.Problem)
	firstConflict := findFirst(t.met, func(o obstacle) bool { return isAboutReservedCPUs(o.Problem) })
	withoutWording := Problem{Problem: d.Problem}
	switch {
	case followsFromOther && d.Cause != problem.CPUsReserved: // the wording of that other problem explains this one too
		d = withoutWording
	case isAboutReservedCPUs(d.Problem) && idOf(firstConflict.Problem) != idOf(d.Problem): // the steps for the first conflict cause this one
		d = withoutWording
	case stopsNow && isAboutSameCPUs: // after an edit, the kubelet objects to the same CPUs in other words
		d = withoutWording
	case d.File == "" && !isUnmetPrerequisite(d.Problem):
		// It is not in a state file, so the plan's own edits of the configuration may have caused it. A prerequisite keeps its wording.
		d = withoutWording
	case !stopsNow: // the first line says that the kubelet starts, so the headline becomes only a cause
		d = Problem{Problem: d.Problem, cause: d.headline}
	default: // the kubelet fails now, and the headline gives one more reason for that
	}
	d.Stops = stopsNow
	return d
}

// whatWasTried returns a note for a step whose problem is left to the operator. The note lists the candidates that the
// search has tried in vain, or says that the search reached its limit. It is empty if there was nothing to try.
func (x *search) whatWasTried(st step) note {
	var tried []string
	for _, c := range st.candidates {
		tried = addOnce(tried, strings.Join(instructionTexts(c.actions), ", then "))
	}
	switch {
	case x.isExhausted():
		return note{text: "ckpt reached its limit of simulated plans, and none solves the problem"}
	case tried == nil:
		return note{}
	}
	return note{"ckpt simulated these steps, and none solves the problem", []Action{{Text: strings.Join(tried, "; ")}}}
}

// isPodListWorthAsking reports whether to ask the user for a list of pods (--pods), which has their specs. If the plan's
// ckpt fix causes a loss, that is worthwhile if the specs may avoid the loss. If it causes none, it is worthwhile if they
// may settle a doubt about the admission of pods that remains after the plan.
func (t *trial) isPodListWorthAsking() bool {
	if lossy := t.lossyChanges(); len(lossy) > 0 {
		return t.prepared.evidence().specsMayAvoidLoss(lossy)
	}
	after := t.fixed.evidence()
	return t.prepared.evidence().mayGetSpecs() && after.admissionGap() != nil && after.specsMaySettle()
}

// adviceOnBadSettings checks whether the plan t corrects a value that the user gave with --set or --gates. If so, blamed
// is true, and out tells the user to correct or leave out that flag. The plan's own edits would mislead, because no
// file on the node has the value. Otherwise blamed is false, and out is empty.
func (x *search) adviceOnBadSettings(t *trial) (out solution, blamed bool) {
	var wrong, better []string // --set changes, as field=value
	var wrongGates []string
	firstField := ""
	for _, st := range t.steps {
		corrected, gates := x.settingsCorrectedBy(st), askedGatesEditedBy(x.node.Node, st.actions)
		if len(corrected)+len(gates) > 0 {
			wrong, wrongGates = addOnce(wrong, corrected...), addOnce(wrongGates, gates...)
			firstField = cmp.Or(firstField, st.Field)
		}
	}
	if wrong == nil && wrongGates == nil {
		return out, false
	}
	for _, a := range t.actions() {
		if a.Kind == SetConfig && x.node.asksAbout(a.Field) {
			better = append(better, a.Field+"="+a.Value)
		}
	}
	out.actions = []Action{{Kind: CorrectConfig, Field: firstField, Text: "correct or leave out" + SetFlags(wrong) + gatesFlag(wrongGates)}}
	if better != nil {
		out.addNote("try" + SetFlags(better))
	}
	for _, p := range decisiveProblems(x.node.problems()) {
		out.problems = append(out.problems, x.node.describe(p))
	}
	return out, true
}

// settingsCorrectedBy returns the --set changes whose values a step edits, or asks the operator to correct.
func (x *search) settingsCorrectedBy(st step) (settings []string) {
	for _, a := range st.actions {
		if a.preparesDrain() { // it corrects the node's own configuration
			continue
		}
		if a.edit != nil {
			settings = append(settings, x.node.settingsOf(a.Field)...)
		} else if a.Kind == CorrectConfig {
			settings = append(settings, x.settingsBehind(st.Problem)...)
		}
	}
	return settings
}

// settingsBehind returns the --set changes that cause a problem. Sometimes no change can be matched with the problem,
// although the configuration is readable without the changes and unreadable with them. All changes are returned then.
func (x *search) settingsBehind(p problem.Problem) []string {
	causes := filter(x.node.Settings, func(setting string) bool { return isCause(setting, p) })
	release := x.node.Start.Release
	onlySettingsFailToDecode := x.node.Node.Config.In(release).Unreadable && !x.node.Node.Configured.In(release).Unreadable
	if len(causes) == 0 && onlySettingsFailToDecode {
		return x.node.Settings
	}
	return causes
}

// isCause reports whether setting, a --set change of the form field=value, supplies the value that the problem p is
// about.
func isCause(setting string, p problem.Problem) bool {
	if p.Cause == problem.BadValue { // the bad value is in a configuration file
		return false
	}
	if p.Cause == problem.Overcommitted { // p.Field is then a resource, such as "memory"
		fields := []string{"systemReserved." + p.Field, "kubeReserved." + p.Field, "evictionHard." + p.Field + ".available"}
		return slices.ContainsFunc(fields, func(field string) bool { return setsField(setting, field) })
	}
	isRefusedArg := p.Arg == "--"+setting && !isRemoval(setting)
	return isRefusedArg || setsField(setting, p.Field)
}
