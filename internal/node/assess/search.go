package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// maxPlans bounds the plans, whole or partial, that are simulated for one answer.
const maxPlans = 64

// A search looks for the cheapest plan that ends well. It takes the first problem, applies each of its
// candidates to a copy of the node, assesses that again, and goes on with what is left. Candidates come in the
// order of preference, so the first plan that it finds is usually the best.
type search struct {
	node *Scenario
	// prepared holds the scenario after each list of actions, since many plans differ only in what they leave
	// to ckpt fix.
	prepared map[string]*Scenario
	// tried counts the plans, and effort weighs them by effortOf.
	tried, effort int
}

// A trial is the result of simulating a plan.
type trial struct {
	plan
	// prepared is the node before ckpt fix, and fixed the node after it.
	prepared, fixed *Scenario
	// fix is the run of ckpt fix that the plan needs, and written what that writes; nil: it needs none.
	fix     *Action
	written *remedy.Plan
	// open are the obstacles that no step deals with yet.
	open []obstacle
}

func newSearch(s *Scenario) *search {
	return &search{node: s, prepared: map[string]*Scenario{"": s}}
}

// isExhausted reports whether the search has reached its bound.
func (x *search) isExhausted() bool { return x.effort >= maxPlans }

// effortOf returns how many ordinary plans p counts for against maxPlans. Each plan loads the configuration again,
// which is slow if that is huge, or has hundreds of faults to correct.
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
	const heavy = maxPlans / 4
	return 1 + min(size/ordinarySize, heavy) + corrections/startup.MaxFaults*heavy
}

// cheapest returns the cheapest plan that begins with p and ends well, by a depth-first search. It returns best, which
// may be nil, if it finds no cheaper one. Once the search is exhausted, that is the best found so far.
func (x *search) cheapest(p plan, best *trial) *trial {
	if x.isExhausted() || (best != nil && !p.price().isBelow(best.price())) {
		return best
	}
	x.tried++
	x.effort += x.effortOf(p)
	t := x.simulate(p)
	switch {
	case t == nil:
		return best
	case len(t.open) == 0:
		return t
	}
	var workingEdit []string // the fields for which a value has been found
	for _, steps := range t.nextSteps() {
		fields := steps[0].editedFields()
		if fields != nil && slices.Equal(fields, workingEdit) {
			continue // values come in the order of preference, so others are not worth the time
		}
		better := x.cheapest(p.with(t.open, steps...), best)
		if better != best && better.price().unsolved == 0 {
			workingEdit = fields
		}
		best = better
	}
	return best
}

// nextSteps returns the ways to go on: the candidates of the first open obstacle, and then its last resort.
// Faults that leave no choice are corrected together, since a release can drop dozens of feature gates.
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
// open. It simulates ckpt fix only once no other is open. It returns nil if a step does not help.
func (x *search) simulate(p plan) *trial {
	t := &trial{plan: p, prepared: x.prepare(p.actions())}
	if t.prepared == nil || !t.changesHelp() {
		return nil
	}
	t.fixed = t.prepared
	t.open = t.withoutStep(t.prepared.obstacles(), byTrust, byFix)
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

// prepare returns the node after the actions that come before ckpt fix.
func (x *search) prepare(actions []Action) *Scenario {
	actions = slices.DeleteFunc(actions, func(a Action) bool { return !a.isSimulated() })
	var key strings.Builder
	for _, a := range actions {
		key.WriteString(a.Text + "\n")
	}
	then, known := x.prepared[key.String()]
	if !known {
		then = x.node.afterActions(actions)
		x.prepared[key.String()] = then
	}
	return then
}

// changesHelp reports whether each edit of the plan has solved its problem, or at least made progress.
func (t *trial) changesHelp() bool {
	for _, st := range t.steps {
		still := findObstacle(t.prepared.obstacles(), st.Problem)
		if st.proof() == byChange && still != nil && !still.showsProgressSince(st.obstacle) {
			return false
		}
	}
	return true
}

// withoutStep returns the obstacles for which the plan has no step with one of these proofs. If the plan brings CPUs
// online, it also leaves out a conflict with the CPUs that the kubelet picks to reserve.
func (t *trial) withoutStep(all []obstacle, proofs ...proof) []obstacle {
	return slices.DeleteFunc(slices.Clone(all), func(o obstacle) bool {
		return t.isUnknowable(o) || t.hasStepFor(o.Problem, proofs...)
	})
}

// isUnknowable reports whether o is a conflict with the CPUs that the kubelet picks to reserve, in a plan that brings
// CPUs online. That pick cannot be told beforehand: /sys does not say to which core an offline CPU belongs.
func (t *trial) isUnknowable(o obstacle) bool {
	if o.Code != finding.ReservedCPUs.Code || o.Field != "" {
		return false
	}
	return slices.ContainsFunc(t.actions(), func(a Action) bool { return a.Kind == OnlineCPUs })
}

// chooseFix sets t.fix to the ckpt fix command that the plan's steps need, unless other steps have solved their
// problems. It reports whether that command solves them, with a loss only where a step allows one.
func (t *trial) chooseFix() bool {
	for _, st := range t.steps {
		i := slices.IndexFunc(st.actions, Action.isFix)
		if i < 0 || findObstacle(t.prepared.obstacles(), st.Problem) == nil {
			continue
		}
		fix := st.actions[i]
		if t.fix == nil || fix.AllowLoss {
			t.fix = &fix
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

// runFix simulates the plan's ckpt fix, and leaves in t.open what shows only then. It reports false if the
// command would not get the kubelet that far.
func (t *trial) runFix() bool {
	s := t.prepared
	if s.fixPlan() == nil {
		return true // then all steps that need it are untested
	}
	written := *s.Plan
	if !t.fix.AllowLoss && written.DropOptionalChanges(s.Node.Running.Idle()) != nil {
		return false
	}
	t.written, t.fixed = &written, s.afterFix(&written)
	for _, o := range t.withoutStep(t.fixed.obstacles(), byTrust) {
		switch {
		case isAcceptedLoss(o.Problem, t.written):
		case t.hasStepFor(o.Problem, byFix):
			return false
		default:
			t.open = append(t.open, o)
		}
	}
	return true
}

// isAcceptedLoss reports whether a problem after ckpt fix is only the loss that its plan announces.
func isAcceptedLoss(p problem.Problem, written *remedy.Plan) bool {
	c := written.Change(p.File)
	return c != nil && c.Lossy() && !p.Stops && !isReadmission(p)
}

// alternativeTo returns the actions that solve the problem of best's step i with candidate c instead: those of c, and
// any further ones that best lacks. It returns nil if that fails, needs an eviction, or leaves more unsolved or lost
// than best does.
func (x *search) alternativeTo(best *trial, i int, c candidate) (actions []Action) {
	other := x.cheapest(plan{steps: best.steps[:i]}.with(nil, step{best.steps[i].obstacle, c}), nil)
	if other == nil {
		return nil
	}
	own, advised := other.price(), best.price()
	if own.unsolved > advised.unsolved || own.losses > advised.losses || own.evictions > 0 {
		return nil
	}
	for _, a := range other.actions() {
		isOwn := slices.ContainsFunc(c.actions, func(b Action) bool { return a.id() == b.id() })
		if isOwn || !best.hasTaken(changing(a)) {
			actions = append(actions, a)
		}
	}
	return actions
}
