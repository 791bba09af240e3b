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
	// notesOnActions are those notes, of the problems too, that only quote actions.
	notesOnActions []string
	// simulated is set if the simulation has shown that the actions solve all problems, with only these costs.
	simulated bool
}

// solve searches for the cheapest plan that solves the scenario's problems. It returns that plan as the answer presents
// it: each problem in words, also those that show only on the way, and the actions with their costs and alternatives.
func (x *search) solve() solution {
	best := x.cheapest(plan{}, nil)
	if best == nil {
		best = x.leftToOperator()
	}
	if out, blamed := x.adviceOnBadSettings(best); blamed {
		return out
	}
	// The advice counts as simulated only if nothing is unknown about the node as the plan leaves it.
	endIsKnown := best.fixed.evidence().gap() == nil && !slices.ContainsFunc(x.obstacles(best.fixed), best.isUnknowable)
	out := solution{simulated: best.isSimulated() && endIsKnown && best.costsOnReturn == nil}
	// Several steps may run ckpt fix. One command replaces them all, and the --set changes become actions too.
	fix := out.addFixCosts(best)
	withoutFix := slices.DeleteFunc(best.actions(), Action.isFix)
	out.actions = slices.Concat(x.node.edit.settingActions(withoutFix), withoutFix, fix)
	if fix == nil && len(withoutFix) > 0 && best.specsMayAvoidLoss() {
		out.actions = append(out.actions, x.node.command.askAgainWithPodList())
	}
	out.addPinningAdvice(best)
	closing := x.node.evict.closingActions(out.actions)
	out.actions = append(out.actions, closing...)
	for _, o := range best.met {
		d := best.describe(o, fix)
		// A problem's own actions must be complete, so one that takes pods off the node also brings them back.
		if undoingActions(d.Actions) != nil {
			d.Actions = withoutRepeats(append(d.Actions, closing...))
		}
		out.problems = append(out.problems, d)
	}
	for i, st := range best.steps {
		d := out.problemOf(st)
		out.addCosts(st, d)
		out.addAlternatives(x, best, i, d)
		if st.unsolved {
			tried := x.whatWasTried(st)
			out.notes = addOnce(out.notes, tried)
			out.notesOnActions = append(out.notesOnActions, tried)
		}
	}
	out.actions = withoutRepeats(out.actions)
	out.addCostsOfActions()
	out.costs = append(out.costs, best.costsOnReturn...)
	if best.price().evictions > 0 && x.node.fixPlan() != nil && x.node.evidence().specsMayAvoid(x.node.Plan.Changes) {
		out.notes = append(out.notes, "with the list of pods, a drain may not be needed: "+x.node.command.questionWithPodList())
	}
	return out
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
	for i, r := range admission.New(&in, &t.fixed.Start).FitInTurn(pods) {
		if r != nil {
			costs = append(costs, "when "+names[i]+" comes back, it may be rejected with "+r.String())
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

// addAlternatives adds the actions that an operator can take instead of step i of the advised plan, best. They come
// from three sources: the step's own alternative actions, each other candidate that has an offer text and works in a
// simulation, and leaving CPUs offline if the step brings them online. An alternative of the last two kinds also
// becomes the note of d, the step's problem.
func (out *solution) addAlternatives(x *search, best *trial, i int, d *Problem) {
	st := best.steps[i]
	out.actions = append(out.actions, filter(st.actions, func(a Action) bool { return a.Instead })...)
	for _, c := range st.candidates {
		if c.offer == "" || c.offer == st.offer {
			continue
		}
		out.offer(d, c.offer, x.alternativeTo(best, i, c))
	}
	if slices.ContainsFunc(st.actions, Action.bringsCPUsOnline) {
		out.offer(d, "if the CPUs stay offline: ", x.alternativeWithCPUsOffline(best))
	}
}

// offer adds the actions as an alternative, and words them after lead as the note of the problem d. It does nothing
// without actions.
func (out *solution) offer(d *Problem, lead string, actions []Action) {
	if actions == nil {
		return
	}
	d.note = lead + inOneLine(actions)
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
		t.plan = t.with([]obstacle{o}, step{o, x.node.lastResort(o.Problem)})
	}
	return t
}

// addFixCosts adds to the solution's costs what the ckpt fix of the simulated plan t takes from pods. It returns that
// command and any alternative to it, or nil if the plan needs no fix.
//
// The command gets --allow-loss if a change is lossy, or if it would start a kubelet that may harm running pods. If the
// specs of pods may avoid the loss, the command gets --pods instead, and the one with --allow-loss becomes the
// alternative.
func (out *solution) addFixCosts(t *trial) []Action {
	if t.fix == nil {
		return nil
	}
	fix, needsConsent := *t.fix, false
	var losers []startup.Holder
	for _, c := range t.lossyChanges() {
		needsConsent = true
		losers = append(losers, t.prepared.withoutEvicted(c.Loses)...)
		out.costs = addOnce(out.costs, t.prepared.costsOf(&c)...)
	}
	// While pods run, ckpt fix needs --allow-loss to start a kubelet that may harm them.
	startsKubelet := !isOtherRelease(t.fixed.Node, t.fixed.Start.Release)
	isRisky := func() bool {
		if t.fixed.Node.Kubelet.Running {
			return !t.fixed.evidence().sparesRunningPods()
		}
		return t.fixed.evidence().startEndangersPods()
	}
	if t.isSimulated() && !needsConsent {
		g := t.fixed.evidence().gap()
		risky := startsKubelet && isRisky()
		needsConsent = risky && (g != nil || len(t.fixed.harmfulProblems()) > 0)
		// A doubt about admission is worth naming even if it needs no consent.
		if g != nil && (risky || g.Part == gap.Admission) {
			out.costs = append(out.costs, possibleImpact(g))
		}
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

// preferEvidence takes lossy, a ckpt fix --allow-loss whose loss a list of pods may avoid. It returns the same command
// with that list and without --allow-loss, followed by lossy as an alternative, and adds a note that quotes lossy. The
// solution no longer counts as simulated, because the impact is known only once ckpt fix has the list.
func (out *solution) preferEvidence(lossy Action, n *node.Snapshot) []Action {
	note := "the list of pods may avoid this impact; to accept the impact instead: " + lossy.Text
	out.notes = append(out.notes, note)
	out.notesOnActions = append(out.notesOnActions, note)
	out.simulated = false
	informed := lossy.withPodList(n)
	informed.Pods = nil
	return append([]Action{informed}, asAlternatives(lossy)...)
}

// lossyChanges returns the changes of the trial's ckpt fix that take something from pods, in the files that are asked
// about. It returns nil if no fix was simulated, or if missing evidence blocks it.
func (t *trial) lossyChanges() []remedy.Change {
	if t.written == nil || t.prepared.needsEvidence(problem.Problem{}) {
		return nil
	}
	return filter(t.written.Changes, func(c remedy.Change) bool { return c.Lossy() && t.prepared.asksAboutFile(c.File) })
}

// addCosts adds to the solution's costs what the step st takes from pods, other than by ckpt fix. There are two cases.
// The step may let a loss happen that the answer's first line does not name; the cause in d, the step's problem, is
// then cleared, because the cost says the same. Or the step may delete a state file.
func (out *solution) addCosts(st step, d *Problem) {
	switch {
	case st.endures && (d.headline == "" || newChecker(st.at.original()).stops()): // the first line does not say it
		loss := st.at.describe(st.Problem)
		out.costs = addOnce(out.costs, loss.lossOnceStarted())
		d.cause, d.details = "", nil
	case st.loses && st.proof() == byChange: // the only such candidate deletes the file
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
	if o.at != t.search.node {
		d = t.wordAsHidden(d, t.search.node.stops())
	}
	own := filter(t.steps, func(st step) bool { return idOf(st.Problem) == idOf(o.Problem) })
	for _, st := range own {
		d.note = strings.Join(addOnce(nil, d.note, st.note), "; ")
	}
	d.Actions = plan{steps: own}.actions()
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

// wordAsHidden rewords a problem d that shows only after other repairs, so that the answer's first line does not
// present it as the node's present state. d.Stops says whether d would stop the kubelet after those repairs, and
// stopsNow whether the kubelet fails on the node as it is. The result has Stops set only if both are true.
func (t *trial) wordAsHidden(d Problem, stopsNow bool) Problem {
	followsFromOther := slices.ContainsFunc(t.met, func(o obstacle) bool { return d.FollowsFrom(o.Problem) })
	switch {
	case !d.Stops && (stopsNow || isReadmission(d.Problem)): // a harm to pods that keeps its wording
	case !d.Stops: // the first line would claim a harm that pods do not face yet
		d.headline = ""
	case d.File == "" || followsFromOther: // drop all wording; only the finding remains
		d = Problem{Problem: d.Problem}
	case !stopsNow: // the kubelet starts now, so the headline becomes only a cause
		d = Problem{Problem: d.Problem, cause: d.headline}
	}
	d.Stops = d.Stops && stopsNow
	return d
}

// whatWasTried returns a note for an unsolved step: the candidates that have failed, or that the search gave up. It is
// "" if there was nothing to try.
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

// specsMayAvoidLoss reports whether a list of pods (--pods) is worth asking for. If the trial's ckpt fix is lossy, that
// is so if the pods' specs may avoid the loss. Otherwise it is so if they may settle a doubt about the admission of
// pods after the fix.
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
	var wrong, better []string
	firstField := ""
	for _, st := range t.steps {
		var blamedByStep []string
		for _, a := range st.actions {
			if a.edit != nil {
				blamedByStep = append(blamedByStep, x.node.settingsOf(a.Field)...)
			} else if a.Kind == CorrectConfig {
				blamedByStep = append(blamedByStep, x.settingsBehind(st.Problem)...)
			}
		}
		if len(blamedByStep) > 0 {
			wrong = addOnce(wrong, blamedByStep...)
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

// settingsBehind returns the --set changes that cause a problem. If no single one does, but the configuration is
// unreadable only with them, it returns them all.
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
