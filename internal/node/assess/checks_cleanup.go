package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// startDespite returns the actions with which the operator starts the kubelet although p harms pods, and then cleans up.
func (ch checker) startDespite(p problem.Problem) []Action {
	start := ch.startOrRestart()
	cleanUp := ch.cleanUpAfter(p)
	if cleanUp == nil { // no other action names the pods that lose something
		start.Pods = ch.evict.podsOf(filter(p.Pods, ch.mayRun))
	}
	return inOrder(append([]Action{start}, cleanUp...))
}

func (ch checker) startOrRestart() Action {
	if ch.Node.Kubelet.Running || isOtherRelease(ch.Node, ch.Start.Release) {
		return ch.evict.restartKubeletAction()
	}
	return startKubeletAction()
}

// cleanUpAfter returns the actions that make up for the problem p once the kubelet has started. A pod that goes on
// running is recreated only if that is the one way for it to get valid assignments.
func (ch checker) cleanUpAfter(p problem.Problem) []Action {
	pods := filter(p.Pods, ch.mayRun) // a pod that has left may now run elsewhere under the same name
	switch {
	case len(p.Pods) > 0 && len(pods) == 0:
		return nil
	case isOneOf(p, finding.ManagerDisabled, finding.PolicyTurnedOff):
		return nil // a new pod would get no assignments either
	case p.File == startup.DRAManagerState:
		return ch.evict.prepareClaimsAgain(pods)
	case p.Code == finding.PodLevelMoved.Code, p.Cause == replacedAndMoved, p.File == startup.ActuatedPods:
		return nil // the kubelet itself moves or restarts the containers
	case p.Cause == unpinned && p.Uncertain:
		return ch.evict.recreateIfUnpinned(pods)
	case p.Cause == unpinned:
		return ch.evict.recreateEach(pods)
	case isReadmission(p), p.File == startup.AllocatedPods:
		return ch.evict.removeRejected(pods)
	case p.File == startup.CPUManagerState && startsWithoutAssignments(p):
		// The kubelet moves running containers to their new CPUs. It cannot do the same with memory or devices.
		waiting := filter(holdersOf(p.Waiting), ch.mayRun)
		return append([]Action{ch.evict.lookForRejected(pods)}, ch.evict.recreateIfUnpinned(waiting)...)
	case p.File == startup.DeviceCheckpoint:
		return ch.recreateWithLostDevices(p)
	case len(pods) == 0:
		_, assignments := harmOfMissingEntries(p.File)
		return []Action{{Kind: RestartPods, Text: mayNotReturn.instruction("recreate the pods that have " + assignments)}}
	}
	return ch.evict.recreateEach(pods)
}
