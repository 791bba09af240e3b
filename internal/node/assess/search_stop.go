package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// systemd restarts a failing kubelet by itself, so the kubelet may start before the operator has taken all steps. This file
// judges the node after each step.

// needsStopFirst reports whether a failing kubelet could start between two of the steps of the plan t, at a risk that the later
// steps remove.
func (t *trial) needsStopFirst(steps []Action) bool {
	if !t.search.mayRestartByItself() {
		return false
	}
	steps = inOrder(filter(steps, func(a Action) bool { return !a.Instead }))
	for i, a := range steps {
		// A drain needs a kubelet that has started, and the later phases stop or start the kubelet themselves.
		if a.preparesDrain() || a.Kind == Drain || a.includesStop || a.phase() > editing {
			break
		}
		if t.mayStartAtRisk(steps[:i+1], steps[i+1:]) {
			return true
		}
	}
	return false
}

// mayRestartByItself reports whether the node's own kubelet may be failing, in a unit that starts it again and again.
func (x *search) mayRestartByItself() bool {
	ch, n := x.node, x.node.Node
	switch {
	case n.Kubelet.Running, n.Kubelet.Stopped, n.Distribution == "Talos": // Talos cannot stop its kubelet
		return false
	case n.Kubelet.Outage.IsFailure(), n.Live && n.HasOtherSettings():
		return true
	case ch.Planned:
		installed := ch.installedScenario()
		return installed != nil && newChecker(installed).stops()
	}
	return ch.stops()
}

// mayStartAtRisk reports whether the kubelet may start once the steps in done are taken, and then put pods at a risk that the whole
// plan avoids.
func (t *trial) mayStartAtRisk(done, remaining []Action) bool {
	prepared := t.search.prepare(done)
	if prepared == nil {
		return false
	}
	at := newChecker(prepared)
	var failures, losses []problem.Problem
	for _, p := range at.harmfulProblems() {
		switch {
		case p.Stops && !t.isCorrectedOnTrust(p, done):
			failures = append(failures, p)
		case !p.Stops && !t.letsHappen(p):
			losses = append(losses, p)
		}
	}
	// An operator who takes back the whole faulty edit also ends the conflicts between the new settings and the state files.
	survivesRevert := func(p problem.Problem) bool {
		return !isOneOf(p, finding.PolicyChanged, finding.ReservedCPUs, finding.ReservedMemory)
	}
	if len(losses) > 0 && !slices.ContainsFunc(failures, survivesRevert) {
		return true
	}
	if len(failures) > 0 {
		return false
	}
	n := at.Node
	isInUse := hasAssignments(n) || (n.HadPods && len(n.Files) > 0)
	mayHavePods := n.Running.HasRunningPods() || (n.Running == nil && isInUse)
	areFilesJudged := at.Start.Checked(startup.CPUManagerState) && at.Start.Checked(startup.MemoryManagerState)
	awaitsPodList := slices.ContainsFunc(remaining, Action.isCheck)
	endsDoubt := at.evidence().startEndangersPods() && t.fixed.evidence().sparesRunningPods()
	return mayHavePods && (!areFilesJudged || awaitsPodList || endsDoubt)
}

// isCorrectedOnTrust reports whether the steps in done include a correction of p that cannot be simulated.
func (t *trial) isCorrectedOnTrust(p problem.Problem, done []Action) bool {
	taken := changing(done...)
	isPending := func(a Action) bool { return !a.Instead && !taken.has(a) }
	return slices.ContainsFunc(t.steps, func(st step) bool {
		return idOf(st.Problem) == idOf(p) && st.proof() == byTrust && !slices.ContainsFunc(st.actions, isPending)
	})
}

// letsHappen reports whether the plan has no step that prevents the loss p.
func (t *trial) letsHappen(p problem.Problem) bool {
	return slices.ContainsFunc(t.steps, func(st step) bool { return idOf(st.Problem) == idOf(p) && (st.letsLossHappen || st.unsolved) })
}
