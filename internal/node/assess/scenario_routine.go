package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// A routine risk is one that every restart has, to a pod with no running app container. An example is a GPU pod that cannot
// get its image: the kubelet rejects it if the device plugin registers late. The node is healthy, and no step could end such a
// risk. So it is only a warning, and holds up no repair.

// routineRisks returns the routine risks of the simulated start.
func (s *Scenario) routineRisks() []admission.Loss {
	s.simulateAdmission()
	return s.cache.routineRisks
}

// takeRoutineRisks removes the routine risks from out, and returns those that are worth a warning. If it is unknown whether
// a loss is routine, that loss becomes a doubt.
func (s *Scenario) takeRoutineRisks(out *admission.Outcome) (routine []admission.Loss) {
	losses, doubts := out.Losses, out.Unknown
	out.Losses, out.Unknown = nil, nil
	for _, doubt := range doubts {
		loss := admission.Loss{Pod: doubt.Pod, Rejection: doubt.Rejection, Replaced: doubt.Replaced}
		switch pod := s.pods().Pod(doubt.Pod); {
		case s.isPassingRisk(loss):
		case pod != nil && pod.RunsNoApp() && s.isRiskOfEveryRestart(loss):
			routine = append(routine, loss)
		default:
			out.Unknown = append(out.Unknown, doubt)
		}
	}
	for _, loss := range losses {
		switch pod := s.pods().Pod(loss.Pod); {
		case s.isPassingRisk(loss):
		case pod.RunsNoApp() && s.isRiskOfEveryRestart(loss):
			routine = append(routine, loss)
		case pod.MayAwaitInit() && s.isRiskOfEveryRestart(loss):
			const why = "a restart may reject it, and the node does not show whether its running container is only an init container"
			out.Unknown = append(out.Unknown, admission.UnknownOutcome{Pod: loss.Pod, Why: why})
		default:
			out.Losses = append(out.Losses, loss)
		}
	}
	return routine
}

// isPassingRisk reports whether a rejection needs a late device plugin, and a restart just as the running kubelet takes on
// or removes the pod. A kubelet creates a pod's cgroup right after admission, unless it has to wait for the network.
func (s *Scenario) isPassingRisk(loss admission.Loss) bool {
	pod, observed := s.pods().Pod(loss.Pod), s.Node.Running
	if pod == nil || !loss.Rejection.NeedsLatePlugin() || !observed.HasRunningPods() || !observed.KubeletRuns {
		return false
	}
	isTerminating := pod.Spec != nil && pod.Spec.Terminating
	return isTerminating || (pod.AwaitsStart && !observed.NoNetwork)
}

// isRiskOfEveryRestart reports whether a loss can happen without a fault, a change or a reboot.
func (s *Scenario) isRiskOfEveryRestart(loss admission.Loss) bool {
	returnsAfterBoot := s.pods().Pod(loss.Pod).AwaitsStart
	lacksEntries := loss.Unpinned
	if returnsAfterBoot || lacksEntries || loss.Replaced {
		return false
	}
	if loss.Rejection.NeedsLatePlugin() { // no setting or state file has a part in that
		return true
	}
	isFault := func(p problem.Problem) bool { return !p.Warning }
	isNewOrEdited := func(p *inventory.Pod) bool {
		return p.IsStatic() && (p.AwaitsStart || p.ManifestState() == inventory.Edited)
	}
	isChanged := s.isReconfigured() || s.Node.Since.Binary || slices.ContainsFunc(s.pods().Pods, isNewOrEdited)
	return !isChanged && !slices.ContainsFunc(s.startProblems(), isFault)
}
