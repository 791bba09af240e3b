package report

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// solve words all problems and says what to do, in any order. First the configuration
// and the CPUs become what they were, as far as a problem asks for that; what ckpt fix
// will do, and what it costs, is judged on the node as it will be then. Damage to a file
// hides what else is wrong, and so does each step.
func (s *Start) solve() (all []problem, steps []instruction) {
	var found []preflight.Problem
	then, stops := s, slices.ContainsFunc(s.problems(), func(p preflight.Problem) bool { return p.Stops })
	for next := s; next != nil; next = then.follow(steps) {
		then, steps = next, nil
		for _, at := range []*Start{then, then.restored()} {
			for _, p := range unlike(found, at.problems()) {
				if at == s || p.Stops && (at == then || at.certain(p)) {
					w := at.word(p)
					switch {
					case at != s && p.File == "": // a step before this one brings it about
						w = problem{fix: w.fix, stops: stops}
					case at != s && !stops: // the kubelet starts as long as a file is missing
						w = problem{fix: w.fix, cause: w.what}
					}
					found, all, steps = append(found, p), append(all, w), append(steps, w.fix...)
				}
			}
		}
	}
	steps = nil
	for i := range all {
		w := &all[i]
		if then != s && !slices.ContainsFunc(w.fix, instruction.changes) {
			again := then.word(found[i])
			w.fix, w.cost, w.note = again.fix, again.cost, again.note
		}
		if stops && !w.stops && !w.has(setting) && !w.has(fixing) && !s.Node.Kubelet.Running { // it can wait until the kubelet runs
			w.note = "once it starts, it " + w.what + ": " + w.cause
			w.cause, w.fix = "", nil
		}
		steps = append(steps, w.fix...)
	}
	return all, steps
}

// certain reports whether a problem that damage hid is there: the file could be restored,
// or the damage cannot have made it up.
func (s *Start) certain(p preflight.Problem) bool {
	c := s.Plan.Change(p.File)
	return c == nil || c.Steps[0].Does == remedy.Restore || c.Steps[0].Does == remedy.Rebuild || p.Code == "policy-changed" || p.Cause == preflight.CPUsOffline
}

// restored returns the kubelet as it is once the damage to its files is undone.
func (s *Start) restored() *Start {
	then, node := *s, *s.Node
	if s.Plan == nil {
		return s
	}
	then.Node, node.Question = &node, s.Plan.Restored
	if then.ask() != nil {
		return s
	}
	return &then
}

// problems are those that are asked about.
func (s *Start) problems() []preflight.Problem {
	return slices.DeleteFunc(preflight.Problems(s.Node.Question, s.Answer), func(p preflight.Problem) bool {
		return s.File != "" && p.File != s.File
	})
}

// unlike returns the problems that are not known yet. Which CPUs a kubelet reserves by its
// own choice cannot be told while some are offline: /sys does not say to which core they
// belong.
func unlike(known, all []preflight.Problem) []preflight.Problem {
	return slices.DeleteFunc(all, func(p preflight.Problem) bool {
		return slices.ContainsFunc(known, func(k preflight.Problem) bool {
			return k.Code == p.Code && k.Cause == p.Cause && k.File == p.File && k.Field == p.Field ||
				k.Cause == preflight.CPUsOffline && p.Code == "reserved-cpus-changed" && p.Field == ""
		})
	})
}

// follow returns the kubelet as it is once the configuration and the CPUs are as the
// instructions want them; nil: they change neither.
func (s *Start) follow(steps []instruction) *Start {
	then, node := *s, *s.Node
	then.Node, then.Plan = &node, nil
	q := &node.Question
	changed := false
	for _, in := range steps {
		if in.change != "" && node.Source.Change(in.change, []string{s.Answer.Release}) == nil {
			q.Config, changed = node.Source.Config(), true
		}
		if in.cpus != nil {
			q.Machine, changed = q.Machine.TurnOn(in.cpus), true
		}
	}
	if !changed || then.ask() != nil {
		return nil
	}
	if s.Find != nil {
		then.Plan = s.Find(*q)
	}
	return &then
}

// ask answers for the node anew.
func (s *Start) ask() error {
	s.Node.Question.Releases = []string{s.Answer.Release}
	answers, err := preflight.Start(s.Node.Question)
	if err == nil {
		s.Answer = answers[0]
	}
	return err
}

// changes reports whether an instruction is about the configuration or the CPUs.
func (in instruction) changes() bool { return in.change != "" || in.cpus != nil }

func (p *problem) has(t turn) bool {
	return slices.ContainsFunc(p.fix, func(in instruction) bool { return in.turn == t })
}
