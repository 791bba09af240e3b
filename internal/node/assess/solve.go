package assess

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// solve describes the problems and those that they hide, and orders the actions. Actions on the
// configuration and the CPUs come first, so what ckpt fix does, and what that costs, is
// simulated on the node as it will be after them.
func (s *Scenario) solve(visible []problem.Problem) (all []Problem, actions []Action) {
	stops := slices.ContainsFunc(visible, func(p problem.Problem) bool { return p.Stops })
	var found []problem.Problem
	last := s
	add := func(p problem.Problem, described Problem) {
		found, all, actions = append(found, p), append(all, described), append(actions, described.Actions...)
	}
	addHidden := func(at *Scenario, keep func(problem.Problem) bool) {
		for _, p := range unlike(found, decisive(at.check())) {
			// A corrected policy can show that its file is missing, or that it has to be on.
			if !keep(p) || !p.Stops && (at != last || !lacksEntries(p) && p.Code != finding.PolicyTurnedOff.Code) {
				continue
			}
			d := at.describe(p)
			switch {
			case !p.Stops && stops:
			case !p.Stops: // the first line is about the node as it is
				d.what = ""
			case p.File == "", slices.ContainsFunc(found, p.Follows): // an earlier action brings it about
				d = Problem{Problem: p, Actions: d.Actions}
			case !stops: // the kubelet starts as long as a file is missing
				d = Problem{Problem: p, Actions: d.Actions, cause: d.what}
			}
			d.Stops = stops && p.Stops
			add(p, d)
		}
	}
	for _, p := range visible {
		add(p, s.describe(p))
	}
	for {
		if restored := last.restored(); restored != nil {
			addHidden(restored, restored.certain)
		}
		// Admission comes after a start, which may take the actions so far and ckpt fix.
		for _, at := range []*Scenario{last, last.fixed()} {
			if at == s || slices.ContainsFunc(all, func(p Problem) bool { return slices.ContainsFunc(p.Actions, isDrain) }) {
				continue
			}
			for _, p := range unlike(found, decisive(at.check())) {
				if isReadmission(p) {
					add(p, at.describe(p))
				}
			}
		}
		next := last.follow(actions)
		if actions = nil; next == nil {
			break
		}
		last = next
		addHidden(last, func(problem.Problem) bool { return true })
	}
	for i := range all {
		p := &all[i]
		if last != s && !slices.ContainsFunc(p.Actions, Action.simulated) {
			again := last.describe(found[i])
			p.Actions, p.cost, p.loses, p.note = again.Actions, again.cost, again.loses, again.note
		}
		if stops && !p.Stops && !slices.ContainsFunc(p.Actions, Action.beforeStart) && !s.Node.Kubelet.Running { // it can wait until the kubelet runs
			p.note = p.onceStarted()
			p.cause, p.details, p.Actions = "", nil, nil
		}
		actions = append(actions, p.Actions...)
	}
	// What to do on the node is known only once the kubelet accepts the settings.
	if asking := slices.DeleteFunc(slices.Clone(actions), func(a Action) bool { return !a.inQuestion }); len(asking) > 0 {
		actions = asking
	} else if actions != nil {
		actions = append(s.planned(actions), actions...)
	}
	slices.SortStableFunc(actions, func(a, b Action) int { return cmp.Compare(phases[a.Kind], phases[b.Kind]) })
	// One run of ckpt fix does all or nothing.
	lossy := slices.ContainsFunc(actions, func(a Action) bool { return a.AllowLoss && !a.Instead })
	var needed []Action
	for i, a := range actions {
		covered := lossy && a.Kind == RunFix && !a.AllowLoss && !a.Instead || slices.ContainsFunc(actions[i+1:], a.overriddenBy)
		if !covered && !slices.ContainsFunc(needed, func(b Action) bool { return reflect.DeepEqual(a, b) }) {
			needed = append(needed, a)
		}
	}
	return all, needed
}

// certain reports whether a problem that damage hid is real: the file could be restored, or the
// damage cannot have made it up.
func (s *Scenario) certain(p problem.Problem) bool {
	c := s.Plan.Change(p.File)
	return c == nil || c.Steps[0].Does == remedy.Restore || c.Steps[0].Does == remedy.Rebuild || p.Code == finding.PolicyChanged.Code || p.Cause == problem.CPUsOffline
}

// withFiles returns the subject with other state files, and the start with them.
func (s *Scenario) withFiles(files startup.Files, start startup.Result) *Scenario {
	then, snap := *s, *s.Node
	then.Node, then.Answer, snap.Files, then.readmitted, then.afterPlan = &snap, start, files, nil, nil
	return &then
}

// fixed returns the subject with the files of its plan.
func (s *Scenario) fixed() *Scenario {
	if s.Plan == nil || len(s.Plan.Changes) == 0 {
		return s
	}
	if s.afterPlan == nil {
		s.afterPlan = s.withFiles(s.Plan.Question.Files, s.Plan.After)
	}
	return s.afterPlan
}

func isDrain(a Action) bool { return a.Kind == Drain && !a.Instead }

// restored returns the subject once the damage to its files is undone; nil without a plan.
func (s *Scenario) restored() *Scenario {
	if s.Plan == nil {
		return nil
	}
	return s.withFiles(s.Plan.Restored.Files, s.Answer).simulate()
}

// unlike returns the problems that are not known yet. Which CPUs a kubelet reserves by its
// own choice cannot be told while some are offline: /sys does not say to which core they
// belong.
func unlike(known, all []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(all, func(p problem.Problem) bool {
		return slices.ContainsFunc(known, func(k problem.Problem) bool {
			return k.Code == p.Code && k.Cause == p.Cause && k.File == p.File && k.Field == p.Field ||
				k.Cause == problem.CPUsOffline && p.Code == finding.ReservedCPUs.Code && p.Field == ""
		})
	})
}

// follow returns the subject after the actions on its configuration and CPUs; nil if they
// change neither.
func (s *Scenario) follow(actions []Action) *Scenario {
	then := s.withFiles(s.Node.Files, s.Answer)
	snap, changed := then.Node, false
	for _, a := range actions {
		switch {
		case !a.simulated():
		case a.Kind == OnlineCPUs:
			snap.Machine, changed = snap.Machine.TurnOn(a.CPUs.List()), true
		case snap.Source.Change(a.Field+"="+a.Value, []string{s.Answer.Release}) == nil:
			snap.Config, changed = snap.Source.Config(), true
		}
	}
	if !changed || then.simulate() == nil {
		return nil
	}
	if then.Plan = nil; s.Find != nil {
		then.Plan = s.Find(then.question())
	}
	return then
}

// simulate starts the subject's kubelet again, and returns the subject; nil if that fails.
func (s *Scenario) simulate() *Scenario {
	starts, err := startup.Start(s.question())
	if err != nil {
		return nil
	}
	s.Answer, s.readmitted = starts[0], nil
	return s
}
