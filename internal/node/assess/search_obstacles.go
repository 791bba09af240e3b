package assess

import (
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// obstacles returns the problems that have to be solved in a scenario, each with its possible solutions. If one of them
// is about a file, that file may be damaged and hide further problems. The result then also has the problems that show
// once the damaged state files are restored. The result is cached.
func (x *search) obstacles(at checker) []obstacle {
	all, known := x.known[at.Scenario]
	if known {
		return all
	}
	for _, p := range at.harmfulProblems() {
		if !x.isLossByAdvisedDeletion(at, p) {
			all = append(all, x.newObstacle(at, p))
		}
	}
	isAboutFile := func(o obstacle) bool { return o.File != "" }
	if slices.ContainsFunc(all, isAboutFile) {
		all = append(all, x.obstaclesBehindDamage(at.Scenario, all)...)
	}
	x.known[at.Scenario] = all
	return all
}

// isLossByAdvisedDeletion reports whether p is about a file that only a simulated step has deleted. That step names the loss as
// its own cost, and the answer must not call the file missing.
func (x *search) isLossByAdvisedDeletion(at checker, p problem.Problem) bool {
	_, existsNow := x.node.Node.Files[p.File]
	_, existsThen := at.beforeDeletion().Files[p.File]
	return p.Code == finding.FileMissing.Code && existsNow && !existsThen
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
			revival, possible := x.accessForDrain()
			if !possible {
				continue
			}
			c.actions = slices.Concat(revival, c.actions)
		}
		o.candidates = append(o.candidates, c)
	}
	return o
}

// obstaclesBehindDamage returns the further problems that stop the kubelet once its damaged files are restored. visible
// are the obstacles that show with the files as they are, and those are not returned again. A problem is also left out
// if it may only come from the missing part of a partly salvaged file. If the user has accepted a loss in a file, a
// problem of that file is returned only if a harmless change may still solve it.
func (x *search) obstaclesBehindDamage(s *Scenario, visible []obstacle) (hidden []obstacle) {
	restored := s.afterRestore()
	if restored == nil {
		return nil
	}
	for _, p := range decisiveProblems(restored.startProblems()) {
		isVisible := findObstacle(visible, p) != nil
		isFurtherFailure := p.Stops && !isVisible
		if !isFurtherFailure || !isRealDespiteDamage(s, p) {
			continue
		}
		o := x.newObstacle(newChecker(restored), p)
		isLossAccepted := s.Node.Accepted[p.File] != nil
		isStillAvoidable := !s.endsFix && slices.ContainsFunc(o.candidates, candidate.isHarmlessChange)
		if !isLossAccepted || isStillAvoidable {
			hidden = append(hidden, o)
		}
	}
	return hidden
}

// isRealDespiteDamage reports whether a problem that shows only after the repair of its file can be trusted. If ckpt fix
// could salvage only a part of the file, the problem may just come from the missing part.
func isRealDespiteDamage(s *Scenario, p problem.Problem) bool {
	change := s.Plan.Change(p.File)
	if change == nil { // the file needs no repair
		return true
	}
	repair := change.Steps[0].Does // the kind of the first step that ckpt fix takes on this file
	isFullyRecovered := repair == remedy.Restore || repair == remedy.Rebuild
	// A missing part cannot make the file name another policy, or CPUs that are offline.
	namesOtherPolicy := p.Code == finding.PolicyChanged.Code && p.Was != ""
	return isFullyRecovered || namesOtherPolicy || p.Cause == problem.CPUsOffline
}

// findAccessForDrain reports whether the node can be drained, which needs a running kubelet. If the kubelet is down but
// can be brought up, needs are the actions that do so before the drain.
func (x *search) findAccessForDrain() (needs []Action, possible bool) {
	switch {
	case x.node.Node.Kubelet.Running && usesExpiredCertificate(x.node.Node):
		// With an expired certificate, the kubelet cannot report that its pods have ended, so the drain would not finish.
		const text = "the drain needs valid credentials, so first run ckpt verify without your change, and follow its advice until the node is Ready"
		return []Action{{Kind: Manual, Text: text, when: reviving, effect: renewClientCredentials}}, x.node.Planned
	case x.node.Node.Kubelet.Running:
		return nil, true
	case x.node.Planned:
		return x.canDrainWithInstalledKubelet()
	}
	// A copy of the node's files does not show whether the kubelet runs. It may, unless its simulated start fails.
	mayRun := x.node.lacksLiveEvidence() && x.node.Start.Error == ""
	return nil, mayRun
}

// usesExpiredCertificate reports whether a running kubelet authenticates with an expired certificate. A kubelet that rotates its
// certificate needs the one within the kubeconfig only at its start.
func usesExpiredCertificate(n *node.Snapshot) bool {
	isEmbeddedExpired := n.Credentials.BadFile(node.KubeconfigRole).Fault == node.FileExpired
	return !n.Credentials.Expiry.IsZero() || (isEmbeddedExpired && !n.InstalledSettings().RotatesClientCertificate())
}

// onlyNeedsQuickCures reports whether swap or the credentials stop the kubelet, and nothing else is wrong.
func onlyNeedsQuickCures(ch checker) bool {
	isOther := func(p problem.Problem) bool { return !isOneOf(p, finding.SwapOn, finding.CredentialUnusable) }
	return ch.stops() && !slices.ContainsFunc(ch.harmfulProblems(), isOther)
}

// canDrainWithInstalledKubelet reports whether the node can be drained before a planned upgrade or change of settings,
// although no kubelet is seen running. A drain needs a kubelet, and only the installed one with its present settings is
// available before the change.
//
// If that kubelet cannot start, for example because of a corrupt state file, it has to be repaired first. The drain is
// then possible only if a simulation finds a repair that costs nothing. needs are the actions of that repair, followed
// by starting the kubelet.
func (x *search) canDrainWithInstalledKubelet() (needs []Action, possible bool) {
	installed := x.node.installedScenario()
	if installed == nil || (installed.Start.Error == "" && !onlyNeedsQuickCures(newChecker(installed))) {
		if x.node.lacksLiveEvidence() { // nothing shows that it is down
			return nil, true
		}
		start := Action{Kind: StartService, Text: "start the installed kubelet with its current settings, and wait until the node is Ready", when: reviving}
		if installed != nil && len(newChecker(installed).harmfulProblems()) > 0 {
			start.Kind = Manual
			start.Text = "the kubelet is down, and its start would affect pods even without your change; " +
				"run ckpt verify without the change, and follow its advice until the node is Ready"
		}
		return []Action{start}, true
	}
	costless := newSearch(installed)
	costless.onlyFree = true
	repair := costless.cheapestFrom(plan{})
	isOtherFault := func(o obstacle) bool { return !isConfigProblem(o.Problem) }
	switch {
	case repair == nil && !slices.ContainsFunc(costless.obstacles(costless.node), isOtherFault):
		// ckpt does not know the right values, so the operator has to choose them. ckpt verify checks them before the start.
		repair = costless.leftToOperator()
	case repair == nil || !repair.isVerifiable() || len(repair.lossyChanges()) > 0:
		return nil, false
	}
	needs, needsStop := repair.againstEarlyStart(repair.actions())
	needs = slices.DeleteFunc(needs, Action.isFix) // ckpt fix is added again below
	for i, a := range needs {
		if !x.node.edit.editsAskedField(a) {
			continue
		}
		setsWholeField := func(setting string) bool { return strings.HasPrefix(setting, a.Field+"=") }
		if !slices.ContainsFunc(x.node.Settings, setsWholeField) {
			return nil, false // the repair and --set each change a part of the field, which cannot be simulated
		}
		needs[i].edit = nil // the edit need not be simulated, because the user's change replaces its value after the drain
	}
	// The action of ckpt fix has no effect function, because nothing is normally simulated after it. Here the drain follows,
	// so give it one that writes the repaired files.
	if runsFix := repair.written != nil; runsFix {
		fix := *repair.fix
		fix.effect = func(n *node.Snapshot) { maps.Copy(n.Files, repair.written.Input.Files) }
		needs = append(needs, fix)
	}
	if needsStop {
		stop := x.node.command.stopUnit()
		stop.undo = nil // the start is among these steps
		needs = slices.Insert(needs, 0, stop)
	}
	needs = append(needs, startKubeletAction())
	for i := range needs {
		needs[i].when = reviving
	}
	return needs, true
}
