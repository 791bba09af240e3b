package assess

import (
	"fmt"
	"slices"
	"strings"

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
	// simulated is set if the simulation has shown that the actions end well, at these costs.
	simulated bool
}

// solve searches for the way out of the scenario's problems, and describes them and those that they hide.
func (s *Scenario) solve() solution {
	x := newSearch(s)
	best := x.cheapest(plan{}, nil)
	if best == nil {
		best = s.leftToOperator()
	}
	if out, blamed := s.adviceOnBadSettings(best); blamed {
		return out
	}
	endIsKnown := best.fixed.gap() == nil && !slices.ContainsFunc(best.fixed.obstacles(), best.isUnknowable)
	out := solution{simulated: best.isSimulated() && endIsKnown}
	fix := out.addFixCosts(best)
	for _, o := range best.met {
		out.problems = append(out.problems, best.describe(o, fix))
	}
	actions := slices.DeleteFunc(best.actions(), Action.isFix)
	actions = slices.Concat(s.settingActions(actions), actions, fix)
	for i, st := range best.steps {
		d := &out.problems[slices.IndexFunc(best.met, func(o obstacle) bool { return idOf(o.Problem) == idOf(st.Problem) })]
		out.addCosts(st, d)
		actions = append(actions, slices.DeleteFunc(slices.Clone(st.actions), func(a Action) bool { return !a.Instead })...)
		for _, c := range st.candidates {
			if c.offer == "" || c.offer == st.offer {
				continue
			}
			if other := x.alternativeTo(best, i, c); other != nil {
				d.note = c.offer + inOneLine(other)
				out.notesOnActions = append(out.notesOnActions, d.note)
				actions = append(actions, asAlternatives(other...)...)
			}
		}
		if st.unsolved {
			tried := x.whatWasTried(st)
			out.notes, out.notesOnActions = addOnce(out.notes, tried), append(out.notesOnActions, tried)
		}
	}
	out.actions = slices.CompactFunc(inOrder(actions), func(a, b Action) bool { return a.id() == b.id() && a.Instead == b.Instead })
	out.addCostsOfDeleting()
	return out
}

// addCostsOfDeleting says which pods the actions delete for good, or may. For an alternative, that is only a note.
func (out *solution) addCostsOfDeleting() {
	for _, a := range out.actions {
		if a.Instead {
			out.notes = addOnce(out.notes, a.cost)
		} else {
			out.costs = addOnce(out.costs, a.cost)
		}
		out.notes = addOnce(out.notes, a.risk)
	}
}

// leftToOperator returns the plan for a search that has found none.
func (s *Scenario) leftToOperator() *trial {
	t := &trial{prepared: s, fixed: s}
	for _, o := range s.obstacles() {
		t.plan = t.with([]obstacle{o}, step{o, s.lastResort(o.Problem)})
	}
	return t
}

// addFixCosts adds to out.costs what the trial's ckpt fix takes from pods, and returns that command, or nil if the
// trial needs none. The command gets --allow-loss if a change is lossy, or if it restarts a running kubelet into an
// outcome that is not good.
func (out *solution) addFixCosts(t *trial) []Action {
	if t.fix == nil {
		return nil
	}
	fix, needsConsent := *t.fix, false
	var losers []startup.Holder
	for _, c := range t.lossyChanges() {
		needsConsent = true
		losers = append(losers, t.prepared.losersOf(&c)...)
		out.costs = addOnce(out.costs, t.prepared.costsOf(&c)...)
	}
	// Without --allow-loss, ckpt fix restarts a running kubelet only into a good answer.
	restartsKubelet := t.fixed.Node.Kubelet.Running && !isOtherRelease(t.fixed.Node, t.fixed.Start.Release)
	if restartsKubelet && t.isSimulated() && !needsConsent {
		needsConsent = len(t.fixed.obstacles()) > 0
		if g := t.fixed.gap(); g != nil {
			needsConsent = true
			out.costs = append(out.costs, "what the restart of the kubelet takes from pods is unknown: "+g.Err.Error())
		}
	}
	if needsConsent && !fix.AllowLoss {
		fix = fix.allowingLoss()
	}
	fix.Pods = t.prepared.podsOf(distinctPods(losers))
	return []Action{fix}
}

// lossyChanges returns the changes of the trial's ckpt fix that take something from pods, in the files that are asked
// about. It returns nil if no fix was simulated, or if missing evidence blocks it.
func (t *trial) lossyChanges() []remedy.Change {
	if t.written == nil || t.prepared.needsEvidence(problem.Problem{}) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.written.Changes), func(c remedy.Change) bool {
		asked := t.prepared.File == "" || t.prepared.File == c.File
		return !c.Lossy() || !asked
	})
}

// addCosts adds to out.costs what a step takes from pods other than by ckpt fix: a loss that stays and that the first
// line does not name, or a deleted file. In the first case it clears the cause in d, the step's problem, which the cost
// now states.
func (out *solution) addCosts(st step, d *Problem) {
	switch {
	case st.endures && (d.headline == "" || st.at.original().stops()): // the first line does not say it
		loss := st.at.describe(st.Problem)
		out.costs = addOnce(out.costs, loss.lossOnceStarted())
		d.cause, d.details = "", nil
	case st.loses && st.proof() == byChange:
		out.costs = addOnce(out.costs, st.at.costsOf(st.at.deletionAsChange(st.File))...)
	}
}

// stops reports whether the kubelet does not start.
func (s *Scenario) stops() bool {
	return slices.ContainsFunc(decisiveProblems(s.problems()), func(p problem.Problem) bool { return p.Stops })
}

// describe returns the wording of an obstacle that the plan has met, with the actions and notes of the steps for it,
// and the pods that lose by the repair of its file. fix is the plan's final ckpt fix, which replaces that of a step.
func (t *trial) describe(o obstacle, fix []Action) Problem {
	d := o.at.describe(o.Problem)
	if o.at != o.at.original() {
		d = t.wordAsHidden(d, o.at.original().stops())
	}
	own := slices.DeleteFunc(slices.Clone(t.steps), func(st step) bool { return idOf(st.Problem) != idOf(o.Problem) })
	for _, st := range own {
		d.note = strings.Join(addOnce(nil, d.note, st.note), "; ")
	}
	d.Actions = plan{steps: own}.actions()
	if slices.ContainsFunc(d.Actions, Action.isFix) {
		d.Actions = append(slices.DeleteFunc(d.Actions, Action.isFix), fix...)
	}
	for _, c := range t.lossyChanges() {
		if c.File == o.File {
			d.losers = t.prepared.losersOf(&c)
		}
	}
	return d
}

// wordAsHidden rewords a problem that shows only after other repairs, so that the answer's first line does not present
// it as the node's present state. stops says whether the kubelet fails as the node is now.
func (t *trial) wordAsHidden(d Problem, stops bool) Problem {
	followsFromOther := slices.ContainsFunc(t.met, func(o obstacle) bool { return d.FollowsFrom(o.Problem) })
	switch {
	case !d.Stops && (stops || isReadmission(d.Problem)): // the words can stay
	case !d.Stops:
		d.headline = ""
	case d.File == "" || followsFromOther:
		d = Problem{Problem: d.Problem}
	case !stops: // the kubelet starts as long as a file is missing
		d = Problem{Problem: d.Problem, cause: d.headline}
	}
	d.Stops = d.Stops && stops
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
		return fmt.Sprintf("none of the first %d plans ends well in a simulation, and no more were tried", x.tried)
	case tried == nil:
		return ""
	}
	return "nothing that was simulated ends well; tried: " + strings.Join(tried, "; ")
}
