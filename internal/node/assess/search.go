package assess

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// maxPlans bounds the plans, whole or partial, that are simulated for one answer.
const maxPlans = 64

// A search looks for the cheapest plan that solves all problems. It takes the first problem, applies each of its
// candidates to a copy of the node, assesses that copy, and continues with the remaining problems. Candidates come in
// the order of preference, so the first plan that it finds is usually the best.
type search struct {
	// node is the scenario from which the search starts, before any action.
	node checker
	// prepared holds the scenario after each list of actions, since many plans differ only in what they leave
	// to ckpt fix.
	prepared map[string]*Scenario
	// known caches the result of the method obstacles for each scenario.
	known map[*Scenario][]obstacle
	// accessForDrain is findAccessForDrain, which runs only once a candidate needs a kubelet.
	accessForDrain func() ([]Action, bool)
	// effort is the sum of effortOf for the plans that were simulated. maxPlans limits it.
	effort int
	// onlyFree limits the search to plans whose price is zero, so that they have no drawback at all.
	onlyFree bool
	// leavesCPUsOffline leaves out the plans that bring CPUs online.
	leavesCPUsOffline bool
}

// trial is a plan that the search has simulated, with the node as the plan leaves it and the obstacles that remain.
type trial struct {
	plan
	search *search
	// prepared is the node before ckpt fix, and fixed the node after it.
	prepared, fixed checker
	// fix is the run of ckpt fix that the plan needs, and written has the files that it writes. Both are nil if the
	// plan needs no fix. written is also nil as long as the fix has not been simulated.
	fix     *Action
	written *remedy.Plan
	// open are the obstacles that no step deals with yet.
	open []obstacle
	// costsOnReturn has a sentence for each pod that the plan stops for a while, and that may be rejected when it comes
	// back. It is set only once the plan is complete.
	costsOnReturn []string
}

// price returns what the plan costs. A pod that the plan stops for a while, such as a static pod, may no longer fit on
// the node when it comes back. Each such pod counts like a setting that is given up, so that the search prefers plans
// without that risk.
func (t *trial) price() price {
	total := t.plan.price()
	total.concessions += len(t.costsOnReturn)
	return total
}

// procedure returns the actions of the plan together with the user's --set changes, in order.
func (t *trial) procedure() []Action {
	actions := t.actions()
	return inOrder(append(t.search.node.edit.settingActions(actions), actions...))
}

// noteOf returns the note of a step. Commands in the note have the kubelet's flags as the plan has edited them.
func (t *trial) noteOf(st step) note {
	if len(st.note.actions) == 0 {
		return note{text: st.note.text}
	}
	taken := t.procedure()
	if st.noteIsAlternative {
		taken = slices.DeleteFunc(taken, st.has)
	}
	return note{st.note.text, withFlagsEditedBy(taken, st.note.actions...)}
}

// newSearch returns a search for the cheapest plan that solves the problems of the scenario s. The search has not run
// yet.
func newSearch(s *Scenario) *search {
	const noActions = "" // the key in prepared for the unchanged node
	x := &search{node: newChecker(s), prepared: map[string]*Scenario{noActions: s}, known: map[*Scenario][]obstacle{}}
	x.accessForDrain = sync.OnceValues(x.findAccessForDrain)
	return x
}

// isExhausted reports whether the search has reached its limit, and may simulate no more plans.
func (x *search) isExhausted() bool { return x.effort >= maxPlans }

// effortOf returns how much simulating the plan p counts against the search's limit, maxPlans. An ordinary plan counts
// 1. Each simulation loads the configuration again, which is slow if it is huge or has hundreds of faults. A plan then
// counts more, so that the search gives up sooner.
func (x *search) effortOf(p plan) int {
	const ordinarySize = 16 << 10 // bytes of flags and configuration files
	size := 0
	for _, arg := range x.node.Node.Args {
		size += len(arg.Text)
	}
	for _, f := range x.node.Node.Source.Files() {
		size += len(f.Bytes)
	}
	corrections := 0
	for _, st := range p.steps {
		if st.Code == finding.ConfigRefused.Code {
			corrections++
		}
	}
	const quarterOfLimit = maxPlans / 4
	// However large the configuration is, about four plans are still simulated.
	effortForSize := min(size/ordinarySize, quarterOfLimit)
	// One simulated start reports a batch of at most MaxFaults faults. The search gives up after a few such batches.
	fullBatches := corrections / startup.MaxFaults
	return 1 + effortForSize + fullBatches*quarterOfLimit
}

// cheapestFrom returns the cheapest complete plan that begins with the steps of p, or nil if the search finds none. An
// empty p searches all plans.
func (x *search) cheapestFrom(p plan) *trial {
	var noBestYet *trial
	return x.cheapest(p, noBestYet)
}

// cheapest extends the plan p step by step, depth first, and returns the cheapest plan that leaves no obstacle open.
// best is the cheapest complete plan known so far, or nil. It is returned if no cheaper one is found before the search
// reaches its limit of effort.
func (x *search) cheapest(p plan, best *trial) *trial {
	priceSoFar := p.price() // more steps can only raise it
	mayBeatBest := best == nil || priceSoFar.isBelow(best.price())
	isAffordable := !x.onlyFree || priceSoFar == price{}
	if x.isExhausted() || !mayBeatBest || !isAffordable {
		return best
	}
	x.effort += x.effortOf(p)
	t := x.simulate(p)
	switch {
	case t == nil: // the plan does not work
		return best
	case len(t.open) == 0: // the plan is complete
		t.costsOnReturn = t.rejectionsOnReturn()
		if best != nil && !t.price().isBelow(best.price()) {
			return best
		}
		return t
	}
	// Several choices may set the same fields, such as reservedSystemCPUs, to different values. The preferred value
	// comes first. Once a value has led to a plan that harms no pod, those fields are settled, and other values are skipped.
	var settledFields []string
	for _, steps := range t.nextSteps() {
		// A choice has several steps only if it deals with many simple faults at once. Its first step then stands for all.
		fields := steps[0].editedFields()
		if fields != nil && slices.Equal(fields, settledFields) {
			continue
		}
		found := x.cheapest(p.with(t.open, steps...), best)
		if isNewBest := found != best; isNewBest && found.price().sparesPods() {
			settledFields = fields
		}
		best = found
	}
	return best
}

// nextSteps returns the choices with which the plan can go on, the preferred one first. They are the candidates of the
// first open obstacle, and then leaving that obstacle to the operator. A choice is a list of steps, usually of one.
//
// If several faults of the configuration each have just one correction, they are handled together. The two choices are
// then to correct all of them, or to leave them all to the operator.
func (t *trial) nextSteps() (choices [][]step) {
	first := t.open[0]
	hasUntriedCorrection := first.hasOneCorrection() && !t.hasActionsOf(first.candidates[0])
	if hasUntriedCorrection {
		// A release can drop dozens of feature gates. Correcting them one by one would exhaust the search.
		if corrections, lastResorts := t.stepsForSimpleFaults(); len(corrections) > 1 {
			return [][]step{corrections, lastResorts}
		}
	}
	for _, c := range first.candidates {
		changesNode := c.proof() == byChange || c.proof() == byEviction
		if changesNode && t.hasActionsOf(c) { // making the same change again cannot help
			continue
		}
		choices = append(choices, []step{{obstacle: first, candidate: c}})
	}
	leaveToOperator := step{obstacle: first, candidate: first.at.lastResort(first.Problem)}
	return append(choices, []step{leaveToOperator})
}

// stepsForSimpleFaults returns two ways to deal with all open faults of the configuration that have only one
// correction: the steps that make those corrections, and the steps that leave the faults to the operator.
func (t *trial) stepsForSimpleFaults() (corrections, lastResorts []step) {
	for _, o := range t.open {
		if o.hasOneCorrection() {
			corrections = append(corrections, step{obstacle: o, candidate: o.candidates[0]})
			lastResorts = append(lastResorts, step{obstacle: o, candidate: o.at.lastResort(o.Problem)})
		}
	}
	return corrections, lastResorts
}

// simulate applies the actions of a plan to a copy of the node. The result has the obstacles that are still open, which
// means that the plan needs more steps for them. ckpt fix runs after all other changes, so it is simulated only once no
// obstacle is open.
//
// The result is nil if the plan does not work, or if the start cannot be simulated.
func (x *search) simulate(p plan) *trial {
	prepared := x.prepare(p.actions())
	if prepared == nil {
		return nil
	}
	t := &trial{plan: p, search: x, prepared: newChecker(prepared)}
	if !t.changesHelp() {
		return nil
	}
	t.fixed = t.prepared // the node after ckpt fix is the same as before it, unless runFix simulates a fix below
	// Obstacles that are taken on trust (byTrust) or left to ckpt fix (byFix) still show here, but do not count as open.
	t.open = t.stillOpen(x.obstacles(t.prepared), byTrust, byFix)
	mayChangeNode := func(o obstacle) bool {
		return slices.ContainsFunc(o.candidates, func(c candidate) bool { return c.proof() == byChange })
	}
	if slices.ContainsFunc(t.open, mayChangeNode) {
		return t // a later step may edit the node, so it is too early to say what ckpt fix will do
	}
	if !t.chooseFix() {
		return nil
	}
	onlyFixIsLeft := len(t.open) == 0 && t.fix != nil
	if onlyFixIsLeft && !t.runFix() {
		return nil
	}
	return t
}

// prepare returns the node as ckpt fix would find it after the given actions. Actions that cannot be simulated are
// skipped. The result is nil if the start cannot be simulated, and is cached.
func (x *search) prepare(actions []Action) *Scenario {
	actions = filter(actions, func(a Action) bool {
		makesTalosCheck := x.node.Node.IsTalos() && a.editsSettings() && !a.Instead // even if the new value is unknown
		return a.isSimulated() || makesTalosCheck
	})
	var key strings.Builder
	for _, a := range actions {
		fmt.Fprintln(&key, a.phase(), a.Text)
	}
	prepared, isCached := x.prepared[key.String()]
	if !isCached {
		prepared = afterActions(x.node.Scenario, actions)
		x.prepared[key.String()] = prepared
	}
	return prepared
}

// changesHelp reports whether each edit of the plan has solved its problem, or at least made progress.
func (t *trial) changesHelp() bool {
	for _, st := range t.steps {
		if st.proof() != byChange {
			continue
		}
		remaining := findObstacle(t.search.obstacles(t.prepared), st.Problem)
		if remaining != nil && !remaining.showsProgressSince(st.obstacle) {
			return false
		}
	}
	return true
}

// stillOpen returns those obstacles in all for which the plan needs another step. An obstacle needs none if the plan
// has a step for it that is verified in one of the ways in proofs. For example, a caller that has not simulated ckpt
// fix yet passes byFix, so that the obstacles which are left to ckpt fix do not count as open. An obstacle also needs
// no step if the simulation cannot tell whether it is real.
func (t *trial) stillOpen(all []obstacle, proofs ...proof) []obstacle {
	return filter(all, func(o obstacle) bool {
		return !t.isUnknowable(o) && !t.hasStepFor(o.Problem, proofs...)
	})
}

// isUnknowable reports whether the simulation cannot tell if the obstacle o remains after the plan. That is so if o is
// a conflict with reserved CPUs that the kubelet picks itself, and the plan brings CPUs online. The kubelet picks by
// core, and /sys does not say to which core an offline CPU belongs.
func (t *trial) isUnknowable(o obstacle) bool {
	// Such a conflict has a Field only if the operator has chosen the CPUs, with reservedSystemCPUs.
	if o.Code != finding.ReservedCPUs.Code || o.Field != "" {
		return false
	}
	return slices.ContainsFunc(t.actions(), Action.bringsCPUsOnline)
}

// chooseFix picks the ckpt fix command that the plan needs, and stores it in t.fix. Several steps may ask for ckpt fix,
// but one run repairs all files. If any of those steps has --allow-loss or --pods, the chosen command has it too. t.fix stays nil
// if other steps have already solved the problems that were left to ckpt fix.
//
// It returns false if the plan does not work: ckpt fix cannot solve one of those problems, or only with a loss that the
// problem's step does not allow.
func (t *trial) chooseFix() bool {
	needsPodList := false
	for _, st := range t.steps {
		fix := findFirst(st.actions, Action.isFix)
		if fix == nil {
			continue
		}
		if isSolved := findObstacle(t.search.obstacles(t.prepared), st.Problem) == nil; isSolved {
			continue
		}
		if fix.AllowLoss && !st.untested && t.prepared.evicted && t.prepared.fixesWithoutLoss(st.Problem) {
			fix = new(t.prepared.fixAction(st.Problem)) // a drain for another problem has made this change harmless
		}
		if t.fix == nil || fix.AllowLoss {
			t.fix = fix
		}
		needsPodList = needsPodList || fix.ckpt.freshPodList
		if needsPodList {
			t.fix = new(t.fix.withPodList())
		}
		if st.untested { // this fix cannot be simulated, so it is assumed to work
			continue
		}
		change := t.prepared.repairOf(st.Problem)
		fixWorks := change != nil && (!change.Lossy() || fix.AllowLoss)
		if !fixWorks {
			return false
		}
	}
	return true
}

// runFix simulates the trial's ckpt fix, and stores the result in t.written and t.fixed. Obstacles that show only after
// the fix are added to t.open. It returns false if the trial has failed: the fix's optional changes cannot be left
// out, or a problem remains that the fix was meant to solve.
func (t *trial) runFix() bool {
	before := t.prepared
	fullPlan := before.fixPlan()
	if changesAreUnknown := fullPlan == nil; changesAreUnknown {
		// There is nothing to simulate. The trial has come this far only because its steps take ckpt fix on trust.
		return true
	}
	written := *fullPlan
	if !t.fix.AllowLoss { // leave out the changes that ckpt fix makes only with that flag, as PlanFix does
		// If no pod runs, ckpt fix also leaves out the harmless changes that the kubelet does not need in order to start.
		dropHarmlessToo := before.Node.Running.Idle()
		if err := written.DropOptionalChanges(dropHarmlessToo); err != nil {
			return false
		}
	}
	t.written = &written
	t.fixed = newChecker(before.afterFix(&written))
	for _, o := range t.obstaclesAfterFix() {
		if wasLeftToFix := t.hasStepFor(o.Problem, byFix); wasLeftToFix {
			return false
		}
		t.open = append(t.open, o)
	}
	// From here on, t.fixed is used to predict whether the real ckpt fix has doubts about pods and asks for --allow-loss.
	// That command runs after the operator's edits, so it cannot see with which configuration the pods were admitted.
	// This changes only the doubts, so the obstacles above stay valid.
	editsConfig := len(before.Settings) > 0 || slices.ContainsFunc(t.actions(), func(a Action) bool { return a.edit != nil })
	if editsConfig {
		t.fixed = newChecker(t.fixed.withConfigOverwritten())
	}
	return true
}

// obstaclesAfterFix returns the obstacles that the plan still has to deal with once its ckpt fix has been simulated.
func (t *trial) obstaclesAfterFix() []obstacle {
	remaining := slices.Concat(t.search.obstacles(t.fixed), t.rejectionsBehindLoss())
	open := t.stillOpen(remaining, byTrust) // an obstacle whose step cannot be simulated is expected to remain
	return slices.DeleteFunc(open, func(o obstacle) bool {
		// Some obstacles are from a copy of the node with restored files. The kubelet never reads those that ckpt fix replaces.
		isInReplacedFile := o.at != t.fixed && t.written.Change(o.File) != nil
		return isInReplacedFile || isAcceptedLoss(o.Problem, t.written)
	})
}

// rejectionsBehindLoss returns obstacles for pods that a lossy ckpt fix harms only indirectly. For example, the fix
// drops the entry of pod A, and the started kubelet then rejects or moves pod B. The checks do not report B, because
// they treat its rejection as a consequence of A's loss. But a user who accepts the loss for A has not accepted harm to
// B.
func (t *trial) rejectionsBehindLoss() (hidden []obstacle) {
	var losers []startup.Holder
	for _, change := range t.lossyChanges() {
		if change.Unread { // the file's pods are unknown, so the user has accepted a loss for any pod
			return nil
		}
		losers = append(losers, change.Loses...)
	}
	if losers == nil {
		return nil
	}
	losesByFix := func(h startup.Holder) bool { return problem.HasPod(losers, h.Pod) }
	for _, p := range t.fixed.readmissionLosses() {
		p.Pods = slices.DeleteFunc(t.fixed.withoutEvicted(p.Pods), losesByFix)
		isReported := findObstacle(t.search.obstacles(t.fixed), p) != nil
		if len(p.Pods) == 0 || isReported {
			continue
		}
		o := t.search.newObstacle(t.fixed, p)
		// A rival plan, in which A loses its entry without ckpt fix, harms B just as much, but the search does not notice.
		// Clear the drawbacks of the candidates for B, so that t does not rank below that rival.
		for i := range o.candidates {
			o.candidates[i].loses, o.candidates[i].concedes = false, false
		}
		hidden = append(hidden, o)
	}
	return hidden
}

// isAcceptedLoss reports whether the problem p, which shows after ckpt fix, is only the loss that the fix has announced
// for p's file. written is the plan of that fix. A failed start or a rejected pod never counts as accepted.
func isAcceptedLoss(p problem.Problem, written *remedy.Plan) bool {
	change := written.Change(p.File)
	isLossAnnounced := change != nil && change.Lossy()
	return isLossAnnounced && !p.Stops && !isReadmission(p)
}
