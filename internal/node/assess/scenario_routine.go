package assess

import (
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A routine risk is that a restart rejects a pod with no running app container, because its device plugin registers late. An
// example is a GPU pod that cannot get its image. The node is healthy, and no step could end such a risk. So it is only a warning.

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

// isPassingRisk reports whether a pod is at risk only for a moment, because the running kubelet is removing it or has just
// admitted it. A kubelet creates a pod's cgroup right after admission, unless it has to wait for the network.
func (s *Scenario) isPassingRisk(loss admission.Loss) bool {
	pod, observed := s.pods().Pod(loss.Pod), s.Node.Running
	if pod == nil || !observed.HasRunningPods() || !observed.KubeletRuns {
		return false
	}
	isTerminating := pod.Spec != nil && pod.Spec.Terminating
	if !loss.Rejection.NeedsLatePlugin() {
		return isTerminating && pod.RunsNoApp()
	}
	return isTerminating || (pod.AwaitsStart && !observed.NoNetwork)
}

// isRiskOfEveryRestart reports whether a loss needs only a late device plugin, and no fault, change or reboot.
func (s *Scenario) isRiskOfEveryRestart(loss admission.Loss) bool {
	returnsAfterBoot := s.pods().Pod(loss.Pod).AwaitsStart
	return loss.Rejection.NeedsLatePlugin() && !returnsAfterBoot && !loss.Replaced
}

// podsAtRoutineRisk returns the pods with a routine risk. An idle pod has no running container. An initializing pod runs an init
// container or a sidecar, whose work a rejection would end.
func (s *Scenario) podsAtRoutineRisk() (idle, initializing []startup.Holder) {
	for _, loss := range s.routineRisks() {
		if pod := (startup.Holder{Pod: loss.Pod}); s.pods().Pod(loss.Pod).HasRunningContainer() {
			initializing = append(initializing, pod)
		} else {
			idle = append(idle, pod)
		}
	}
	return idle, initializing
}
