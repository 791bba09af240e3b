package assess

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// solve describes the problems and those that they hide, and orders the actions. Actions on the
// configuration and the CPUs come first, so what ckpt fix does, and what that costs, is
// simulated on the node as it will be after them.
func (s *Scenario) solve(visible []problem.Problem) ([]Problem, []Action) {
	v := &solver{original: s, current: s, stops: slices.ContainsFunc(visible, func(p problem.Problem) bool { return p.Stops })}
	for _, p := range visible {
		v.add(p, s.describe(p))
	}
	for {
		v.addProblemsBehindDamage()
		v.addLaterRejections()
		next := v.current.afterActions(v.pending)
		if next == nil {
			break
		}
		v.current, v.pending = next, nil
		v.addProblemsBehindActions()
	}
	var actions []Action
	for i := range v.described {
		v.revise(i)
		actions = append(actions, v.described[i].Actions...)
	}
	return v.described, withoutRedundant(s.orderActions(actions))
}

// solver collects problems while it applies their actions to a copy of the node.
type solver struct {
	original *Scenario
	current  *Scenario // after the actions that have been simulated
	stops    bool      // the original kubelet does not start

	found     []problem.Problem
	described []Problem // one for each of found
	pending   []Action  // not applied to current yet
}

// add records a problem with its description, and queues its actions to be simulated.
func (v *solver) add(p problem.Problem, d Problem) {
	v.found = append(v.found, p)
	v.described = append(v.described, d)
	v.pending = append(v.pending, d.Actions...)
}

// newProblems returns the problems of a scenario that have not been collected yet.
func (v *solver) newProblems(at *Scenario) []problem.Problem {
	return slices.DeleteFunc(decisiveProblems(at.findProblems()), func(p problem.Problem) bool {
		return slices.ContainsFunc(v.found, func(known problem.Problem) bool { return repeats(p, known) })
	})
}

// repeats reports whether a problem adds nothing to a known one.
func repeats(p, known problem.Problem) bool {
	same := known.Code == p.Code && known.Cause == p.Cause && known.File == p.File && known.Field == p.Field
	// Which CPUs a kubelet picks to reserve cannot be told while some are offline: /sys does not
	// say to which core those belong.
	unknowable := known.Cause == problem.CPUsOffline && p.Code == finding.ReservedCPUs.Code && p.Field == ""
	return same || unknowable
}

// addProblemsBehindDamage adds what stops the kubelet once its damaged files are restored.
func (v *solver) addProblemsBehindDamage() {
	restored := v.current.afterRestore()
	if restored == nil {
		return
	}
	for _, p := range v.newProblems(restored) {
		if p.Stops && restored.isRealDespiteDamage(p) {
			v.addHidden(restored, p)
		}
	}
}

// addProblemsBehindActions adds what shows once the configuration and the CPUs are corrected.
func (v *solver) addProblemsBehindActions() {
	for _, p := range v.newProblems(v.current) {
		// A corrected policy can show that its file is missing, or that it has to be on.
		if p.Stops || lacksEntries(p) || p.Code == finding.PolicyTurnedOff.Code {
			v.addHidden(v.current, p)
		}
	}
}

// addHidden records a problem that appears only in scenario at, after other repairs. It drops the headline where
// that would mislead in the answer's first line.
func (v *solver) addHidden(at *Scenario, p problem.Problem) {
	d := at.describe(p)
	causedByActions := p.File == "" || slices.ContainsFunc(v.found, p.FollowsFrom)
	switch {
	case !p.Stops && v.stops: // revise turns it into a note if it can wait
	case !p.Stops:
		d.headline = ""
	case causedByActions:
		d = Problem{Problem: p, Actions: d.Actions}
	case !v.stops: // the kubelet starts as long as a file is missing
		d = Problem{Problem: p, Actions: d.Actions, cause: d.headline}
	}
	d.Stops = v.stops && p.Stops
	v.add(p, d)
}

// addLaterRejections adds the pods that are hurt by a start which only the actions so far, or
// ckpt fix, make possible. After a drain there are none.
func (v *solver) addLaterRejections() {
	for _, at := range []*Scenario{v.current, v.current.afterFix()} {
		if at == v.original || v.advisesDrain() {
			continue
		}
		for _, p := range v.newProblems(at) {
			if isReadmission(p) {
				v.add(p, at.describe(p))
			}
		}
	}
}

func (v *solver) advisesDrain() bool {
	return slices.ContainsFunc(v.described, func(p Problem) bool { return slices.ContainsFunc(p.Actions, isDrain) })
}

// revise recomputes the actions and cost of problem i for the node as the other actions leave it. If they need a
// kubelet and none runs, they are replaced by a note.
func (v *solver) revise(i int) {
	p := &v.described[i]
	if v.current != v.original && !slices.ContainsFunc(p.Actions, Action.isSimulated) {
		later := v.current.describe(v.found[i])
		p.Actions, p.cost, p.losers, p.note = later.Actions, later.cost, later.losers, later.note
	}
	kubeletIsDown := v.stops && !v.original.Node.Kubelet.Running
	needsKubelet := !p.Stops && !slices.ContainsFunc(p.Actions, Action.worksWithoutKubelet)
	if kubeletIsDown && needsKubelet {
		p.note = p.lossOnceStarted()
		p.cause, p.details, p.Actions = "", nil, nil
	}
}

// orderActions sorts actions by phase, after adding those that apply the --set changes. If a --set flag itself
// must be corrected, only those corrections are returned.
func (s *Scenario) orderActions(actions []Action) []Action {
	onQuestion := slices.DeleteFunc(slices.Clone(actions), func(a Action) bool { return !a.inQuestion })
	if len(onQuestion) > 0 { // what to do on the node is known only once the kubelet accepts the settings
		actions = onQuestion
	} else if actions != nil {
		actions = append(s.settingActions(actions), actions...)
	}
	slices.SortStableFunc(actions, func(a, b Action) int { return cmp.Compare(phases[a.Kind], phases[b.Kind]) })
	return actions
}

// withoutRedundant drops the actions that another one repeats, includes or overrides.
func withoutRedundant(actions []Action) (needed []Action) {
	lossy := slices.ContainsFunc(actions, acceptsLoss)
	for i, a := range actions {
		// One run of ckpt fix does all or nothing.
		partOfLossyFix := lossy && a.Kind == RunFix && !a.AllowLoss && !a.Instead
		overridden := slices.ContainsFunc(actions[i+1:], a.overriddenBy)
		repeated := slices.ContainsFunc(needed, func(b Action) bool { return reflect.DeepEqual(a, b) })
		if !partOfLossyFix && !overridden && !repeated {
			needed = append(needed, a)
		}
	}
	return needed
}

// isRealDespiteDamage reports whether a problem that damage hid is real: the file could be
// restored, or the damage cannot have made it up.
func (s *Scenario) isRealDespiteDamage(p problem.Problem) bool {
	c := s.Plan.Change(p.File)
	recovered := c == nil || c.Steps[0].Does == remedy.Restore || c.Steps[0].Does == remedy.Rebuild
	return recovered || p.Code == finding.PolicyChanged.Code || p.Cause == problem.CPUsOffline
}
