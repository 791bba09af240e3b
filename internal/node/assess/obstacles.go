package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// An obstacle is a problem that the search meets, with the ways past it.
type obstacle struct {
	problem.Problem
	// at is the scenario in which it shows.
	at         *Scenario
	candidates []candidate
}

// problemID recognises a problem in another scenario.
type problemID struct {
	code, file, field, arg string
	cause                  problem.Cause
	uncertain              bool
}

func idOf(p problem.Problem) problemID {
	return problemID{p.Code, p.File, p.Field, p.Arg, p.Cause, p.Uncertain}
}

// obstacles returns the problems that make the outcome bad, and those that damage to a file hides, each with its
// candidates. Losses of pods that have been evicted are left out. The result is cached.
func (s *Scenario) obstacles() []obstacle {
	if s.cache.obstacles != nil {
		return *s.cache.obstacles
	}
	var all []obstacle
	for _, p := range decisiveProblems(s.problems()) {
		if !s.concernsOnlyEvictedPods(p) {
			all = append(all, obstacle{p, s, s.candidatesFor(p)})
		}
	}
	if slices.ContainsFunc(all, func(o obstacle) bool { return o.File != "" }) {
		all = append(all, s.obstaclesBehindDamage(all)...)
	}
	s.cache.obstacles = &all
	return all
}

// concernsOnlyEvictedPods reports whether a loss hurts no pod that is known to have stayed. Files can name pods
// long after these have left.
func (s *Scenario) concernsOnlyEvictedPods(p problem.Problem) bool {
	return s.evicted && !p.Stops && p.File != "" && !slices.ContainsFunc(p.Pods, s.mayRun)
}

// obstaclesBehindDamage returns what else stops the kubelet once its damaged files are restored.
func (s *Scenario) obstaclesBehindDamage(visible []obstacle) (hidden []obstacle) {
	restored := s.afterRestore()
	if restored == nil {
		return nil
	}
	for _, p := range decisiveProblems(restored.startProblems()) {
		asked := s.File == "" || p.File == s.File
		if p.Stops && asked && findObstacle(visible, p) == nil && s.isRealDespiteDamage(p) {
			hidden = append(hidden, obstacle{p, restored, restored.candidatesFor(p)})
		}
	}
	return hidden
}

// isRealDespiteDamage reports whether a problem that shows only after the repair of its file is real, and no product of
// the damage. It is if the file was intact, restored or rebuilt, or if the problem is a changed policy or offline CPUs.
func (s *Scenario) isRealDespiteDamage(p problem.Problem) bool {
	c := s.Plan.Change(p.File)
	recovered := c == nil || c.Steps[0].Does == remedy.Restore || c.Steps[0].Does == remedy.Rebuild
	namesOtherPolicy := p.Code == finding.PolicyChanged.Code && p.Was != "" // damage can take the name away
	return recovered || namesOtherPolicy || p.Cause == problem.CPUsOffline
}

// findObstacle returns the obstacle that is the same problem as p, or nil.
func findObstacle(all []obstacle, p problem.Problem) *obstacle {
	id := idOf(p)
	for i := range all {
		if idOf(all[i].Problem) == id {
			return &all[i]
		}
	}
	return nil
}

// showsProgressSince reports whether an edit has helped although its problem is still there. old is the obstacle before
// the edit. It has if the field now comes from another place, the kubelet refuses another value, or ckpt fix can now do
// the rest without a loss.
func (o *obstacle) showsProgressSince(old obstacle) bool {
	if o.at.placeOf(o.Field) != old.at.placeOf(o.Field) {
		return true
	}
	if isConfigProblem(o.Problem) {
		return o.Was != old.Was || o.Is != old.Is
	}
	return o.at.fixesWithoutLoss(o.Problem) && !old.at.fixesWithoutLoss(old.Problem)
}

// mayChangeNode reports whether the obstacle has a candidate that edits the configuration, the machine or a file, and
// so changes what ckpt fix would find.
func (o obstacle) mayChangeNode() bool {
	return slices.ContainsFunc(o.candidates, func(c candidate) bool { return c.proof() == byChange })
}

// hasOneCorrection reports whether the obstacle is a fault of the configuration that leaves no choice.
func (o obstacle) hasOneCorrection() bool {
	return isConfigProblem(o.Problem) && len(o.candidates) == 1
}
