package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// maxMisspellings bounds the misspelt fields whose correction is simulated.
const maxMisspellings = 4

// A respelling is the action that corrects the name of a field, and the scenario after it.
type respelling struct {
	action Action
	then   *Scenario
}

// spellingCandidates returns the corrections of misspelt fields that concern a problem: with the right name, the
// problem is gone or nearer to its solution. The kubelet ignores such a field, which can cause nearly any problem.
func (s *Scenario) spellingCandidates(p problem.Problem) (all []candidate) {
	for _, r := range s.respellings() {
		left := r.then.problems()
		i := slices.IndexFunc(left, func(l problem.Problem) bool { return idOf(l) == idOf(p) })
		if i < 0 || (&obstacle{Problem: left[i], at: r.then}).showsProgressSince(obstacle{Problem: p, at: s}) {
			all = append(all, changing(r.action))
		}
	}
	return all
}

// respellings simulates the correction of each misspelt field. The result is cached.
func (s *Scenario) respellings() (all []respelling) {
	if s.cache.respellings != nil {
		return *s.cache.respellings
	}
	found := s.Node.Source.Misspellings()
	for _, m := range found[:min(len(found), maxMisspellings)] {
		action, snap := s.respellAction(m), *s.Node
		action.effect(&snap)
		then := s.derived(&snap, s.Start)
		then.Plan = nil
		if then.simulateStart() != nil {
			all = append(all, respelling{action, then})
		}
	}
	s.cache.respellings = &all
	return all
}

// respellAction returns the action that gives a misspelt field its right name.
func (s *Scenario) respellAction(m config.Misspelling) Action {
	where, file := s.persistentLocation(config.Place{File: m.File})
	return Action{Kind: CorrectConfig, File: file, Field: m.Name, Value: m.Meant, Text: "in " + where + " change " + m.Name + " to " + m.Meant,
		effect: func(n *node.Snapshot) {
			n.Source = n.Source.Corrected(m)
			n.Config = n.Source.Config()
		}}
}
