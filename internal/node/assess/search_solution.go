package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A solution is the plan that a search has chosen, as an answer shows it.
type solution struct {
	problems []Problem
	actions  []Action
	// costs say what the actions take from running pods.
	costs, notes []string
	// notesOnActions are those notes of the solution and of its problems that only quote actions. An answer that is worded
	// without its instructions leaves these notes out too.
	notesOnActions []string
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
	if out, blamed := x.adviceOnBadSettings(best); blamed {
		return out
	}
	// The advice counts as simulated only if nothing is unknown about the node as the plan leaves it, and if every pod
	// that the plan stops for a while can come back.
	endIsKnown := best.fixed.evidence().gap() == nil && !slices.ContainsFunc(x.obstacles(best.fixed), best.isUnknowable)
	allPodsCanReturn := best.costsOnReturn == nil
	out := solution{simulated: best.isSimulated() && endIsKnown && allPodsCanReturn}
	fix := out.addFixCosts(best)
	closing := out.addActions(best, fix)
	out.addProblems(best, fix, closing)
	for i, st := range best.steps {
		described := out.problemOf(st)
		out.addCosts(st, described)
		out.addAlternatives(x, best, i, described)
		if st.unsolved {
			tried := x.whatWasTried(st)
			out.notes = addOnce(out.notes, tried)
			out.notesOnActions = append(out.notesOnActions, tried)
		}
	}
	out.actions = withoutRepeats(out.actions)
	out.addCostsOfActions()
	out.costs = append(out.costs, best.costsOnReturn...)
	evictsPods := best.price().evictions > 0
	if evictsPods && x.node.fixPlan() != nil && x.node.evidence().specsMayAvoid(x.node.Plan.Changes) {
		out.notes = append(out.notes, "with the list of pods, a drain may not be needed: "+x.node.command.questionWithPodList())
	}
	return out
}

// addActions sets the solution's actions to those of the simulated plan t, preceded by the user's --set changes. fix is
// the one ckpt fix command that replaces those of the single steps, or nil. The actions end with the steps that bring
// the node back into service, which are also returned as closing.
func (out *solution) addActions(t *trial, fix []Action) (closing []Action) {
	present := t.search.node
	withoutFix := slices.DeleteFunc(t.actions(), Action.isFix)
	out.actions = slices.Concat(asUsersChanges(present.edit.settingActions(withoutFix)), withoutFix, fix)
	// ckpt fix checks the node again by itself. Without it, a separate step has to do that with the list of pods.
	if fix == nil && len(withoutFix) > 0 && t.specsMayAvoidLoss() {
		out.actions = append(out.actions, present.command.askAgainWithPodList())
	}
	out.addPinningAdvice(t)
	closing = present.evict.closingActions(out.actions)
	out.actions = append(out.actions, closing...)
	return closing
}

// addProblems adds each problem that the simulated plan t has met, with its wording and its own actions. fix is the
// plan's ckpt fix command, and closing are the steps that bring the node back into service.
func (out *solution) addProblems(t *trial, fix, closing []Action) {
	for _, o := range t.met {
		described := t.describe(o, fix)
		// A problem's own actions must be complete, so those that take pods off the node also bring them back.
		if undoingActions(described.Actions) != nil {
			described.Actions = withoutRepeats(append(described.Actions, closing...))
		}
		out.problems = append(out.problems, described)
	}
}

// rejectionsOnReturn returns a sentence for each pod that the plan pauses, and that does not fit any more when it comes
// back. It checks only pods whose spec is known.
func (t *trial) rejectionsOnReturn() (costs []string) {
	var names []string
	var pods []*admission.Pod
	for _, a := range undoingActions(t.actions()) {
		for _, p := range a.Pods {
			if spec := t.fixed.evict.podBeforeActions(p.UID).Spec; spec != nil {
				names = append(names, podName(t.fixed.Node, p.UID))
				pods = append(pods, admission.NewPod(spec))
			}
		}
	}
	if pods == nil || !t.fixed.Start.Starts {
		return nil
	}
	in := t.fixed.startInput()
	for i, rejection := range admission.New(&in, &t.fixed.Start).FitInTurn(pods) {
		if rejection != nil {
			costs = append(costs, "when "+names[i]+" comes back, it may be rejected with "+rejection.String())
		}
	}
	return costs
}

// addPinningAdvice adds a note that names the pods whose memory is still not pinned to NUMA nodes after the simulated
// plan t. It also adds the actions that recreate those pods. It adds nothing if the plan has a step whose result could
// not be simulated.
func (out *solution) addPinningAdvice(t *trial) {
	if !t.isSimulated() {
		return
	}
	note, actions := t.fixed.evict.pinningAdvice()
	out.notes = addOnce(out.notes, note)
	out.actions = append(out.actions, actions...)
}

// problemOf returns the solution's description of the problem that a step of its plan deals with.
func (out *solution) problemOf(st step) *Problem {
	return findFirst(out.problems, func(d Problem) bool { return idOf(d.Problem) == idOf(st.Problem) })
}

// addAlternatives adds the actions that an operator can take instead of step i of the advised plan, best. For example,
// instead of a drain, the operator may relax the setting for which pods are rejected. d is the problem that the step
// solves. An alternative that a simulation has found also becomes the note of d.
func (out *solution) addAlternatives(x *search, best *trial, i int, d *Problem) {
	st := best.steps[i]
	ownAlternatives := filter(st.actions, func(a Action) bool { return a.Instead })
	out.actions = append(out.actions, ownAlternatives...)
	for _, c := range st.candidates {
		mayBeOffered := c.alternativeIntro != ""
		isAdvised := c.alternativeIntro == st.alternativeIntro // candidates cannot be compared with ==
		if mayBeOffered && !isAdvised {
			out.offer(d, c.alternativeIntro, x.alternativeTo(best, i, c))
		}
	}
	if slices.ContainsFunc(st.actions, Action.bringsCPUsOnline) {
		out.offer(d, "if the CPUs stay offline: ", x.alternativeWithCPUsOffline(best))
	}
}

// offer adds the actions to the solution as an alternative. It also gives the problem d a note, which consists of
// the text introduction and the instructions of those actions. It does nothing if actions is nil.
func (out *solution) offer(d *Problem, introduction string, actions []Action) {
	if actions == nil {
		return
	}
	d.note = introduction + inOneLine(actions)
	out.notesOnActions = append(out.notesOnActions, d.note)
	out.actions = append(out.actions, asAlternatives(actions...)...)
}

// addCostsOfActions adds a cost for each action that deletes pods which will not come back. If the action is only an
// alternative, it adds a note instead. It also adds the actions' own notes.
func (out *solution) addCostsOfActions() {
	for _, a := range out.actions {
		if a.Instead {
			out.notes = addOnce(out.notes, a.cost)
		} else {
			out.costs = addOnce(out.costs, a.cost)
		}
		out.notes = addOnce(out.notes, a.note)
	}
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

// addFixCosts adds to the solution's costs what the ckpt fix of the simulated plan t takes from pods. It returns that
// command, with --allow-loss if pods may be harmed, or nil if the plan needs no fix. If a list of pods may avoid the
// harm, it returns a command with --pods, followed by the one with --allow-loss as an alternative.
func (out *solution) addFixCosts(t *trial) []Action {
	if t.fix == nil {
		return nil
	}
	fix, needsConsent := *t.fix, false
	var losers []startup.Holder
	for _, change := range t.lossyChanges() {
		needsConsent = true
		losers = append(losers, t.prepared.withoutEvicted(change.Loses)...)
		out.costs = addOnce(out.costs, t.prepared.costsOf(&change)...)
	}
	if t.isSimulated() && !needsConsent {
		needsConsent = out.addRiskOfStart(t)
	}
	if needsConsent && !fix.AllowLoss {
		fix = fix.allowingLoss()
	}
	fix.Pods = t.prepared.evict.podsOf(distinctPods(losers))
	if fix.AllowLoss && t.specsMayAvoidLoss() {
		return out.preferEvidence(fix, t.prepared.Node)
	}
	return []Action{fix}
}

// addRiskOfStart is for a ckpt fix whose changes take nothing from pods. The kubelet that it starts may still harm
// running pods, for example by rejecting them. If that is in doubt, addRiskOfStart adds the doubt to the costs. It
// reports whether ckpt fix needs --allow-loss to start this kubelet.
func (out *solution) addRiskOfStart(t *trial) (needsConsent bool) {
	doubt := t.fixed.evidence().gap()
	isRisky := t.fixRisksRunningPods()
	if doubt == nil {
		hasKnownHarm := len(t.fixed.harmfulProblems()) > 0
		return isRisky && hasKnownHarm
	}
	if isRisky || doubt.Part == gap.Admission { // a doubt about admission is worth naming even if it needs no consent
		out.costs = append(out.costs, possibleImpact(doubt))
	}
	return isRisky
}

// fixRisksRunningPods reports whether the plan's ckpt fix starts or restarts a kubelet that may harm running pods. It is
// false if the files are for another release, because ckpt fix then leaves the kubelet stopped.
func (t *trial) fixRisksRunningPods() bool {
	after := t.fixed
	if isOtherRelease(after.Node, after.Start.Release) {
		return false
	}
	if after.Node.Kubelet.Running {
		return !after.evidence().sparesRunningPods()
	}
	return after.evidence().startEndangersPods()
}

// preferEvidence is for a ckpt fix --allow-loss, lossy, whose loss may be avoided with a list of pods. It returns two
// actions: ckpt fix with that list and without --allow-loss, and then lossy as an alternative. It also adds a note that
// quotes lossy.
func (out *solution) preferEvidence(lossy Action, n *node.Snapshot) []Action {
	note := "the list of pods may avoid this impact; to accept the impact instead: " + lossy.Text
	out.notes = append(out.notes, note)
	out.notesOnActions = append(out.notesOnActions, note)
	out.simulated = false // the impact is known only once ckpt fix has the list
	withList := lossy.withPodList(n)
	withList.Pods = nil
	return append([]Action{withList}, asAlternatives(lossy)...)
}

// lossyChanges returns the changes of the trial's ckpt fix that take something from pods, in the files that are asked
// about. It returns nil if no fix was simulated, or if missing evidence blocks it.
func (t *trial) lossyChanges() []remedy.Change {
	// needsEvidence makes an exception for a problem that is solved just by undoing damage. The zero problem never gets that.
	var noParticularProblem problem.Problem
	if t.written == nil || t.prepared.needsEvidence(noParticularProblem) {
		return nil
	}
	return filter(t.written.Changes, func(c remedy.Change) bool { return c.Lossy() && t.prepared.asksAboutFile(c.File) })
}

// addCosts adds to the solution's costs what pods lose by the step st, other than by ckpt fix. The step may let a loss
// happen and restart the pods afterwards, or it may delete a state file. d is the step's problem as the answer presents
// it. If the cost repeats the cause of d, that cause is cleared.
func (out *solution) addCosts(st step, d *Problem) {
	if st.letsLossHappen {
		// If the kubelet starts on the node as it is, the answer's first line names the loss, so no cost has to repeat it.
		stopsNow := newChecker(st.at.original()).stops()
		if isInFirstLine := d.headline != "" && !stopsNow; !isInFirstLine {
			loss := st.at.describe(st.Problem)
			out.costs = addOnce(out.costs, loss.lossOnceStarted())
			d.cause, d.details = "", nil // the cost says the same
			return
		}
	}
	// The only simulated change by which pods lose something is the deletion of a state file.
	if deletesFile := st.loses && st.proof() == byChange; deletesFile {
		out.costs = addOnce(out.costs, st.at.costsOf(deletionAsChange(st.at.Node, st.File))...)
	}
}

// describe returns the obstacle o as the answer presents it. The result has the problem's wording, the actions and
// notes of the plan's steps that solve it, and the pods that lose something when its file is repaired.
//
// fix is the one ckpt fix command of the whole plan, with any alternative to it. It replaces the steps' own ckpt fix
// actions.
func (t *trial) describe(o obstacle, fix []Action) Problem {
	d := o.at.describe(o.Problem)
	if showsOnlyAfterRepairs := o.at != t.search.node; showsOnlyAfterRepairs {
		d = t.wordAsHidden(d, t.search.node.stops())
	}
	ownSteps := filter(t.steps, func(st step) bool { return idOf(st.Problem) == idOf(o.Problem) })
	notes := addOnce(nil, d.note)
	for _, st := range ownSteps {
		notes = addOnce(notes, st.note)
	}
	d.note = strings.Join(notes, "; ")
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

// wordAsHidden rewords a problem d that shows only after another one is solved. For example, once a corrupt
// cpu_manager_state is restored, it may turn out to be for another policy. The answer's first line is made of
// headlines, and must describe the node as it is now, so d may lose its headline. stopsNow says whether the kubelet
// fails on the node as it is. The result has Stops set only if both d.Stops and stopsNow are true.
func (t *trial) wordAsHidden(d Problem, stopsNow bool) Problem {
	if !d.Stops {
		// If the kubelet starts now, the first line would claim a harm that pods do not face yet. A rejection at admission
		// keeps its headline all the same.
		if !stopsNow && !isReadmission(d.Problem) {
			d.headline = ""
		}
		return d
	}
	// t.met are all problems that the plan has come across.
	followsFromOther := slices.ContainsFunc(t.met, func(o obstacle) bool { return d.FollowsFrom(o.Problem) })
	switch {
	case d.File == "" || followsFromOther: // drop all wording, so that only the finding remains
		d = Problem{Problem: d.Problem}
	case !stopsNow: // the kubelet starts now, so the headline becomes only a cause
		d = Problem{Problem: d.Problem, cause: d.headline}
	}
	d.Stops = stopsNow
	return d
}

// whatWasTried returns a note for a step whose problem is left to the operator. The note lists the candidates that the
// search has tried in vain, or says that the search reached its limit. It is "" if there was nothing to try.
func (x *search) whatWasTried(st step) string {
	var tried []string
	for _, c := range st.candidates {
		tried = addOnce(tried, strings.Join(instructionTexts(c.actions), ", then "))
	}
	switch {
	case x.isExhausted():
		return fmt.Sprintf("ckpt simulated %d plans, none of which solves the problem, and then stopped trying", x.tried)
	case tried == nil:
		return ""
	}
	return "ckpt simulated these steps, and none solves the problem: " + strings.Join(tried, "; ")
}

// specsMayAvoidLoss reports whether it is worth asking the user for a list of pods (--pods), which has their specs. If
// the plan's ckpt fix causes a loss, the specs must be able to avoid it. Otherwise they must be able to settle a doubt
// about the admission of pods that remains after the plan.
func (t *trial) specsMayAvoidLoss() bool {
	if lossy := t.lossyChanges(); len(lossy) > 0 {
		return t.prepared.evidence().specsMayAvoid(lossy)
	}
	after := t.fixed.evidence()
	return t.prepared.evidence().mayGetSpecs() && after.admissionGap() != nil && after.specsMaySettle()
}

// adviceOnBadSettings checks whether the plan t corrects a value that the user gave with --set. If so, blamed is true,
// and out tells the user to correct or leave out that --set. The plan's own edits would mislead, because no file on the
// node has the value. Otherwise blamed is false, and out is empty.
func (x *search) adviceOnBadSettings(t *trial) (out solution, blamed bool) {
	var wrong, better []string // --set changes, as field=value
	firstField := ""
	for _, st := range t.steps {
		if corrected := x.settingsCorrectedBy(st); len(corrected) > 0 {
			wrong = addOnce(wrong, corrected...)
			firstField = cmp.Or(firstField, st.Field)
		}
	}
	if wrong == nil {
		return out, false
	}
	for _, a := range t.actions() {
		if a.Kind == SetConfig && x.node.asksAbout(a.Field) {
			better = append(better, a.Field+"="+a.Value)
		}
	}
	out.actions = []Action{{Kind: CorrectConfig, Field: firstField, Text: "correct or leave out" + setFlags(wrong)}}
	if better != nil {
		out.notes = []string{"try" + setFlags(better)}
	}
	for _, p := range decisiveProblems(x.node.problems()) {
		out.problems = append(out.problems, x.node.describe(p))
	}
	return out, true
}

// settingsCorrectedBy returns the --set changes whose values a step edits, or asks the operator to correct.
func (x *search) settingsCorrectedBy(st step) (settings []string) {
	for _, a := range st.actions {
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
