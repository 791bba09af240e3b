package assess

import (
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
	node checker
	// prepared holds the scenario after each list of actions, since many plans differ only in what they leave
	// to ckpt fix.
	prepared map[string]*Scenario
	// known holds the obstacles of each scenario.
	known map[*Scenario][]obstacle
	// accessForDrain is findAccessForDrain, which runs only once a candidate needs a kubelet.
	accessForDrain func() ([]Action, bool)
	// tried counts the plans, and effort weighs them by effortOf.
	tried, effort int
	// onlyFree leaves out the plans that have any price.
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
	// plan needs no fix.
	fix     *Action
	written *remedy.Plan
	// open are the obstacles that no step deals with yet.
	open []obstacle
	// costsOnReturn is rejectionsOnReturn, once no obstacle is open.
	costsOnReturn []string
}

// price returns the price of the plan, plus one concession for each paused pod that cannot come back.
func (t *trial) price() price {
	total := t.plan.price()
	total.concessions += len(t.costsOnReturn)
	return total
}

// newSearch returns a search for the cheapest plan that solves the problems of the scenario s. The search has not run
// yet.
func newSearch(s *Scenario) *search {
	x := &search{node: newChecker(s), prepared: map[string]*Scenario{"": s}, known: map[*Scenario][]obstacle{}}
	x.accessForDrain = sync.OnceValues(x.findAccessForDrain)
	return x
}

func (x *search) isExhausted() bool { return x.effort >= maxPlans }

// effortOf returns how much simulating p counts against the search's limit, maxPlans: 1 for an ordinary plan. Each plan
// loads the configuration again, so it counts more if that is huge, or has hundreds of faults to correct.
func (x *search) effortOf(p plan) int {
	const ordinarySize = 16 << 10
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
	// A huge configuration adds at most a quarter of the limit. Each full batch of MaxFaults corrections adds a quarter
	// too.
	const heavy = maxPlans / 4
	return 1 + min(size/ordinarySize, heavy) + corrections/startup.MaxFaults*heavy
}

// cheapest extends the plan p step by step, depth first, and returns the cheapest plan that leaves no obstacle open.
// best is the cheapest complete plan known so far, or nil. It is returned if no cheaper one is found before the search
// reaches its limit of effort.
func (x *search) cheapest(p plan, best *trial) *trial {
	mayBeatBest := best == nil || p.price().isBelow(best.price())
	isAffordable := !x.onlyFree || p.price() == price{}
	if x.isExhausted() || !mayBeatBest || !isAffordable {
		return best
	}
	x.tried++
	x.effort += x.effortOf(p)
	t := x.simulate(p)
	switch {
	case t == nil:
		return best
	case len(t.open) == 0:
		t.costsOnReturn = t.rejectionsOnReturn()
		if best != nil && !t.price().isBelow(best.price()) {
			return best
		}
		return t
	}
	var workingEdit []string // the fields of the last edit that led to a plan which harms no pod
	for _, steps := range t.nextSteps() {
		fields := steps[0].editedFields()
		if fields != nil && slices.Equal(fields, workingEdit) {
			continue // values come in the order of preference, so others are not worth the time
		}
		better := x.cheapest(p.with(t.open, steps...), best)
		if better != best && better.price().sparesPods() {
			workingEdit = fields
		}
		best = better
	}
	return best
}

// nextSteps returns the choices with which the plan can go on, the preferred one first: each candidate of the first
// open obstacle, and then leaving it to the operator. A choice is usually one step. Faults of the configuration with
// only one correction share a choice, since a release can drop dozens of feature gates. A change or an eviction that
// the plan has made already is not tried again.
func (t *trial) nextSteps() (choices [][]step) {
	first := t.open[0]
	if first.hasOneCorrection() {
		var corrections, lastResorts []step
		for _, o := range t.open {
			if o.hasOneCorrection() {
				corrections = append(corrections, step{o, o.candidates[0]})
				lastResorts = append(lastResorts, step{o, o.at.lastResort(o.Problem)})
			}
		}
		if len(corrections) > 1 && !t.hasTaken(first.candidates[0]) {
			return [][]step{corrections, lastResorts}
		}
	}
	for _, c := range first.candidates {
		changesNode := c.proof() == byChange || c.proof() == byEviction
		if !changesNode || !t.hasTaken(c) {
			choices = append(choices, []step{{first, c}})
		}
	}
	return append(choices, []step{{first, first.at.lastResort(first.Problem)}})
}

// simulate takes the actions of a plan on a copy of the node, and returns the result with the obstacles that are still
// open. The plan's ckpt fix is simulated last, once no obstacle is open. It returns nil if a step does not help, or if
// the start cannot be simulated.
func (x *search) simulate(p plan) *trial {
	prepared := x.prepare(p.actions())
	if prepared == nil {
		return nil
	}
	t := &trial{plan: p, search: x, prepared: newChecker(prepared)}
	if !t.changesHelp() {
		return nil
	}
	t.fixed = t.prepared
	// An obstacle that is still there is open, unless the plan leaves it to ckpt fix or to a step that cannot be
	// verified.
	t.open = t.withoutStep(x.obstacles(t.prepared), byTrust, byFix)
	if slices.ContainsFunc(t.open, obstacle.mayChangeNode) {
		return t // it is too early to say what ckpt fix will do
	}
	if !t.chooseFix() {
		return nil
	}
	if len(t.open) == 0 && t.fix != nil && !t.runFix() {
		return nil
	}
	return t
}

// prepare returns the scenario after those of the actions that can be simulated, which is the node that ckpt fix would
// find. It is nil if the start cannot be simulated. The result is cached.
func (x *search) prepare(actions []Action) *Scenario {
	actions = filter(actions, Action.isSimulated)
	var key strings.Builder
	for _, a := range actions {
		key.WriteString(a.Text + "\n")
	}
	then, known := x.prepared[key.String()]
	if !known {
		then = afterActions(x.node.Scenario, actions)
		x.prepared[key.String()] = then
	}
	return then
}

// changesHelp reports whether each edit of the plan has solved its problem, or at least made progress.
func (t *trial) changesHelp() bool {
	for _, st := range t.steps {
		still := findObstacle(t.search.obstacles(t.prepared), st.Problem)
		if st.proof() == byChange && still != nil && !still.showsProgressSince(st.obstacle) {
			return false
		}
	}
	return true
}

// withoutStep returns those obstacles in all for which the plan has no step yet. A step counts only if the way in which
// it is verified is among proofs. Obstacles that the simulation cannot judge are left out too.
func (t *trial) withoutStep(all []obstacle, proofs ...proof) []obstacle {
	return filter(all, func(o obstacle) bool {
		return !t.isUnknowable(o) && !t.hasStepFor(o.Problem, proofs...)
	})
}

// isUnknowable reports whether the simulation cannot tell if the obstacle o remains after the plan. That is so if o is
// a conflict with reserved CPUs that the kubelet picks itself, and the plan brings CPUs online. The kubelet picks by
// core, and /sys does not say to which core an offline CPU belongs.
func (t *trial) isUnknowable(o obstacle) bool {
	if o.Code != finding.ReservedCPUs.Code || o.Field != "" {
		return false
	}
	return slices.ContainsFunc(t.actions(), Action.bringsCPUsOnline)
}

// chooseFix picks the one ckpt fix command that the plan needs, and stores it in t.fix. It prefers a command with
// --allow-loss. t.fix stays nil if other steps have already solved the problems that were left to ckpt fix.
//
// It returns false if the plan does not work: ckpt fix cannot solve one of those problems, or only with a loss that the
// problem's step does not allow.
func (t *trial) chooseFix() bool {
	for _, st := range t.steps {
		fix := findFirst(st.actions, Action.isFix)
		if fix == nil || findObstacle(t.search.obstacles(t.prepared), st.Problem) == nil {
			continue
		}
		if t.fix == nil || fix.AllowLoss {
			t.fix = fix
		}
		if st.untested {
			continue
		}
		c := t.prepared.plannedChange(st.Problem)
		if c == nil || (c.Lossy() && !fix.AllowLoss) {
			return false
		}
	}
	return true
}

// runFix simulates the plan's ckpt fix, and adds to the open obstacles those that show only afterwards. It reports
// false if a problem remains that the fix was meant to solve.
func (t *trial) runFix() bool {
	s := t.prepared
	if s.fixPlan() == nil {
		return true // ckpt fix cannot be planned, so the steps that need it are marked as untested
	}
	written := *s.Plan
	if !t.fix.AllowLoss && written.DropOptionalChanges(s.Node.Running.Idle()) != nil {
		return false
	}
	t.written = &written
	t.fixed = newChecker(s.afterFix(&written))
	for _, o := range t.withoutStep(slices.Concat(t.search.obstacles(t.fixed), t.rejectionsBehindLoss()), byTrust) {
		switch {
		case o.at != t.fixed && t.written.Change(o.File) != nil: // it showed only in a restored file, which the fix replaces
		case isAcceptedLoss(o.Problem, t.written):
		case t.hasStepFor(o.Problem, byFix):
			return false
		default:
			t.open = append(t.open, o)
		}
	}
	// The operator edits the configuration before running ckpt fix, which then cannot see the previous one.
	if len(s.Settings) > 0 || slices.ContainsFunc(t.actions(), func(a Action) bool { return a.edit != nil }) {
		t.fixed = newChecker(t.fixed.withConfigOverwritten())
	}
	return true
}

// rejectionsBehindLoss returns obstacles for the pods that the kubelet rejects or moves after the trial's lossy ckpt
// fix, although the fix itself takes nothing from them. The checks leave such rejections out, because they take them
// for consequences of the loss. But a user who accepts the loss has not accepted harm to other pods.
func (t *trial) rejectionsBehindLoss() (hidden []obstacle) {
	var losers []startup.Holder
	for _, c := range t.lossyChanges() {
		if c.Unread { // any pod may lose
			return nil
		}
		losers = append(losers, c.Loses...)
	}
	if losers == nil || t.fixed.File != "" {
		return nil
	}
	for _, p := range t.fixed.readmissionLosses() {
		p.Pods = slices.DeleteFunc(t.fixed.withoutEvicted(p.Pods), func(h startup.Holder) bool { return problem.HasPod(losers, h.Pod) })
		if len(p.Pods) == 0 || findObstacle(t.search.obstacles(t.fixed), p) != nil {
			continue
		}
		o := t.search.newObstacle(t.fixed, p)
		for i := range o.candidates { // a plan without the fix has these rejections too, so they do not count against it
			o.candidates[i].loses, o.candidates[i].concedes = false, false
		}
		hidden = append(hidden, o)
	}
	return hidden
}

// isAcceptedLoss reports whether a problem after ckpt fix is only the loss that its plan announces.
func isAcceptedLoss(p problem.Problem, written *remedy.Plan) bool {
	c := written.Change(p.File)
	return c != nil && c.Lossy() && !p.Stops && !isReadmission(p)
}

// alternativeTo tries the candidate c in place of step i of the advised plan, best. It returns what an operator has to
// do for that alternative: the actions of c, and any further ones that best lacks. It returns nil if c does not work,
// needs an eviction, or leaves more unsolved or lost than best does.
func (x *search) alternativeTo(best *trial, i int, c candidate) (actions []Action) {
	other := x.cheapest(plan{steps: best.steps[:i]}.with(nil, step{best.steps[i].obstacle, c}), nil)
	if !other.canReplace(best) {
		return nil
	}
	for _, a := range other.actions() {
		if c.has(a) || !best.hasAction(a) {
			actions = append(actions, a)
		}
	}
	return actions
}

// alternativeWithCPUsOffline returns all actions of a plan that replaces the advised one, best, and brings no CPU
// online. It needs a search of its own, because offline CPUs can cause several problems. It returns nil if no such plan
// can replace best.
func (x *search) alternativeWithCPUsOffline(best *trial) []Action {
	offline := newSearch(x.node.Scenario)
	offline.leavesCPUsOffline = true
	other := offline.cheapest(plan{}, nil)
	if !other.canReplace(best) {
		return nil
	}
	actions := slices.DeleteFunc(other.actions(), Action.isFix)
	if other.fix != nil {
		actions = append(actions, *other.fix)
	}
	return inOrder(append(x.node.edit.settingActions(actions), actions...))
}

// canReplace reports whether a trial, which may be nil, is worth offering beside the advised one. It must evict no pod,
// and leave no more unsolved or lost.
func (t *trial) canReplace(advised *trial) bool {
	if t == nil {
		return false
	}
	own, limit := t.price(), advised.price()
	return own.unsolved <= limit.unsolved && own.losses <= limit.losses && own.evictions == 0
}
