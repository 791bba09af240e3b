package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// plan is a way to solve a node's problems: the candidate that was chosen for each of them so far.
type plan struct {
	steps []step
	// met are all obstacles that were open at any point while the plan was built, each once. The answer lists them.
	met []obstacle
}

// A step is the candidate that was chosen for an obstacle.
type step struct {
	obstacle
	candidate
}

// with returns a copy of p with more steps added. It also records open, the obstacles that were unsolved before those
// steps, so that the answer can list them.
func (p plan) with(open []obstacle, more ...step) plan {
	p.steps = slices.Concat(p.steps, more)
	p.met = slices.Clip(p.met) // so that appending does not change the original plan
	for _, o := range open {
		if findObstacle(p.met, o.Problem) == nil {
			p.met = append(p.met, o)
		}
	}
	return p
}

// actions returns the actions of all steps in the order in which they are taken, without duplicates and alternatives.
// Of two edits of the same field in the same place, only the later is kept. An edit that is made before the drain is
// not repeated after it.
func (p plan) actions() (all []Action) {
	type editTarget struct {
		place config.Place
		field string
		phase phase
	}
	seen := map[actionID]bool{}
	indexOfEdit := map[editTarget]int{} // in all
	for _, st := range p.steps {
		for _, a := range st.actions {
			if a.Instead || seen[a.id()] {
				continue
			}
			seen[a.id()] = true
			if a.edit != nil {
				target := editTarget{a.edit.Place, a.Field, a.phase()}
				if i, isEdited := indexOfEdit[target]; isEdited {
					all[i] = a
					continue
				}
				indexOfEdit[target] = len(all)
			}
			all = append(all, a)
		}
	}
	// An edit may already have been made to bring up a stopped kubelet for the drain, which is the phase reviving.
	doneBeforeDrain := func(a Action) bool { return a.phase() == editing && seen[actionID{phase: reviving, text: a.Text}] }
	return inOrder(slices.DeleteFunc(all, doneBeforeDrain))
}

// hasActionsOf reports whether the plan already has all actions of a candidate.
func (p plan) hasActionsOf(c candidate) bool {
	for _, a := range c.actions {
		if !p.hasAction(a) {
			return false
		}
	}
	return true
}

// hasAction reports whether any step of the plan has an action with the same instruction and phase as a.
func (p plan) hasAction(a Action) bool {
	return slices.ContainsFunc(p.steps, func(st step) bool { return st.has(a) })
}

// hasStepFor reports whether the plan has a step for the problem pr whose candidate is verified in one of the given
// ways.
func (p plan) hasStepFor(pr problem.Problem, proofs ...proof) bool {
	id := idOf(pr)
	return slices.ContainsFunc(p.steps, func(st step) bool { return idOf(st.Problem) == id && slices.Contains(proofs, st.proof()) })
}

// isVerifiable reports whether the simulation can verify every step of the plan. A step that lets its problem happen and
// repairs the harm afterwards, such as by restarting the pods, needs no verifying. Nor does making room: the simulation
// shows its worst case, in which the operator finds none.
func (p plan) isVerifiable() bool {
	for _, st := range p.steps {
		isUnverified := st.proof() == byTrust
		if isUnverified && !st.mayLetLossHappen() {
			return false
		}
	}
	return true
}

// price is what a plan costs the operator and the pods. Prices are compared field by field, in this order.
type price struct {
	unsolved    int // problems that are left to the operator
	losses      int // problems that cost running pods something
	overrides   int // --set changes that are taken back
	concessions int // settings that are given up
	evictions   int // actions that take pods off the node: drains, and stopping pods by hand
}

// sparesPods reports whether a plan with this price solves every problem, takes nothing from a pod, and evicts none.
func (a price) sparesPods() bool { return a.unsolved+a.losses+a.evictions == 0 }

// isBelow reports whether the price a is lower than b. The fields are compared in order of importance, and the first
// one that differs decides.
func (a price) isBelow(b price) bool {
	byImportance := func(p price) []int { return []int{p.unsolved, p.losses, p.overrides, p.concessions, p.evictions} }
	return slices.Compare(byImportance(a), byImportance(b)) < 0
}

// price returns what the plan costs. Adding a step never lowers it, so the search can drop a partial plan that already
// costs too much.
func (p plan) price() (total price) {
	evictions := map[actionID]bool{}
	for _, st := range p.steps {
		switch { // only the worst drawback of a step counts
		case st.unsolved:
			total.unsolved++
		case st.loses:
			total.losses++
		case st.overrides:
			total.overrides++
		case st.concedes:
			total.concessions++
		}
		for _, a := range st.actions {
			if a.evicts() {
				evictions[a.id()] = true
			}
		}
	}
	total.evictions = len(evictions)
	return total
}
