package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// obstacle is a problem that the search has to solve, with the candidates for that and the scenario in which the
// problem shows.
type obstacle struct {
	problem.Problem
	// at is the scenario in which it shows.
	at         *Scenario
	candidates []candidate
}

// problemID is equal for the same problem in different scenarios, so that the search can tell whether an action has
// solved it.
type problemID struct {
	code, file, field, arg string
	cause                  problem.Cause
	uncertain              bool
}

func idOf(p problem.Problem) problemID {
	return problemID{p.Code, p.File, p.Field, p.Arg, p.Cause, p.Uncertain}
}

// obstacles returns the problems that the search has to solve, each with its candidates. They are those that make the
// outcome bad, and those that show once damaged files are restored. Losses that only concern evicted pods are left out.
// The result is cached.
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

// obstaclesBehindDamage returns the further problems that stop the kubelet once its damaged files are restored. It
// leaves out those that are among visible, the obstacles with the files as they are.
func (s *Scenario) obstaclesBehindDamage(visible []obstacle) (hidden []obstacle) {
	restored := s.afterRestore()
	if restored == nil {
		return nil
	}
	for _, p := range decisiveProblems(restored.startProblems()) {
		asked := s.File == "" || p.File == s.File
		if p.Stops && asked && findObstacle(visible, p) == nil && s.isRealDespiteDamage(p) {
			o := obstacle{p, restored, restored.candidatesFor(p)}
			// The cause of an accepted loss is worth naming only if a change of the node may still avoid the loss.
			avoidsLoss := func(c candidate) bool { return c.proof() == byChange && !c.loses }
			if s.Node.Accepted[p.File] == nil || slices.ContainsFunc(o.candidates, avoidsLoss) {
				hidden = append(hidden, o)
			}
		}
	}
	return hidden
}

// isRealDespiteDamage reports whether a problem that shows only after the repair of its file can be trusted. If just a
// part of the file was salvaged, the problem may come from what is missing. It is trusted if the file was intact,
// restored or rebuilt, or if it is a changed policy or offline CPUs.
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

// showsProgressSince reports whether an edit has helped, although its problem is still there as o; old is the same
// obstacle before the edit. It counts as progress if another file or flag now sets the field, if the kubelet now
// refuses another value, or if ckpt fix can now do the rest without a loss.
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

// hasOneCorrection reports whether the obstacle is a fault of the configuration with only one candidate, so that the
// search has nothing to choose.
func (o obstacle) hasOneCorrection() bool {
	return isConfigProblem(o.Problem) && len(o.candidates) == 1
}
