package assess

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// obstacles returns the problems that have to be solved in a scenario, each with its candidates. They are the harmful
// ones, and those that show once damaged files are restored. The result is cached.
func (x *search) obstacles(at checker) []obstacle {
	all, known := x.known[at.Scenario]
	if known {
		return all
	}
	for _, p := range at.harmfulProblems() {
		all = append(all, x.newObstacle(at, p))
	}
	if slices.ContainsFunc(all, func(o obstacle) bool { return o.File != "" }) {
		all = append(all, x.obstaclesBehindDamage(at.Scenario, all)...)
	}
	x.known[at.Scenario] = all
	return all
}

// newObstacle returns the problem p of the scenario at, together with the candidates that may solve it. A candidate
// that needs a running kubelet, such as a drain, gets the actions that bring the kubelet up put in front. It is left
// out if no kubelet can run. Candidates that bring CPUs online are left out if the search is to leave them offline.
func (x *search) newObstacle(at checker, p problem.Problem) obstacle {
	o := obstacle{Problem: p, at: at}
	for _, c := range at.candidatesFor(p) {
		if x.leavesCPUsOffline && slices.ContainsFunc(c.actions, Action.bringsCPUsOnline) {
			continue
		}
		if c.needsKubelet {
			needs, possible := x.accessForDrain()
			if !possible {
				continue
			}
			c.actions = slices.Concat(needs, c.actions)
		}
		o.candidates = append(o.candidates, c)
	}
	return o
}

// obstaclesBehindDamage returns the further problems that stop the kubelet once its damaged files are restored. It
// leaves out those that are among visible, the obstacles with the files as they are. It also leaves out those that may
// only come from a partly salvaged file.
func (x *search) obstaclesBehindDamage(s *Scenario, visible []obstacle) (hidden []obstacle) {
	restored := s.afterRestore()
	if restored == nil {
		return nil
	}
	for _, p := range decisiveProblems(restored.startProblems()) {
		if p.Stops && s.asksAboutFile(p.File) && findObstacle(visible, p) == nil && isRealDespiteDamage(s, p) {
			o := x.newObstacle(newChecker(restored), p)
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
func isRealDespiteDamage(s *Scenario, p problem.Problem) bool {
	c := s.Plan.Change(p.File)
	recovered := c == nil || c.Steps[0].Does == remedy.Restore || c.Steps[0].Does == remedy.Rebuild
	namesOtherPolicy := p.Code == finding.PolicyChanged.Code && p.Was != "" // damage can take the name away
	return recovered || namesOtherPolicy || p.Cause == problem.CPUsOffline
}

// findAccessForDrain reports whether the node can be drained, which needs a running kubelet. If the kubelet is down but
// can be brought up, needs are the actions that do so before the drain.
func (x *search) findAccessForDrain() (needs []Action, possible bool) {
	switch {
	case x.node.Node.Kubelet.Running:
		return nil, true
	case x.node.Planned:
		return x.accessThroughInstalledKubelet()
	}
	// A copy of the node's files does not show whether the kubelet runs. It may, unless its simulated start fails.
	return nil, x.node.lacksLiveEvidence() && x.node.Start.Error == ""
}

// accessThroughInstalledKubelet reports whether the node can be drained before a planned upgrade or change of settings,
// using the kubelet and the settings that it has now. If that kubelet cannot start, a drain is possible only if a
// simulation finds a repair that costs nothing. needs are then the actions of that repair, followed by starting the
// kubelet.
func (x *search) accessThroughInstalledKubelet() (needs []Action, possible bool) {
	installed := x.node.installedScenario()
	if installed == nil || installed.Start.Error == "" { // nothing shows that it is down
		return nil, true
	}
	costless := newSearch(installed)
	costless.onlyFree = true
	repair := costless.cheapest(plan{}, nil)
	if repair == nil || !repair.isSimulated() || len(repair.lossyChanges()) > 0 {
		return nil, false
	}
	needs = slices.DeleteFunc(repair.actions(), Action.isFix)
	if slices.ContainsFunc(needs, x.node.edit.editsAskedField) {
		return nil, false // a field cannot be simulated with two values
	}
	if repair.written != nil {
		fix := *repair.fix
		fix.effect = func(n *node.Snapshot) { maps.Copy(n.Files, repair.written.Input.Files) }
		needs = append(needs, fix)
	}
	needs = append(needs, startKubeletAction())
	for i := range needs {
		needs[i].beforeDrain = true
	}
	return needs, true
}
