package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// lostAllocationsCheck is for a running kubelet whose files of allocated pods are gone. It only warns.
type lostAllocationsCheck struct{ baseCheck }

// find warns if allocated_pods_state and actuated_pods_state are both missing, although the running kubelet must have
// written them. Without these files, the next kubelet admits each pod with the requests in its spec. That matters only
// for a pod with a pending resize, whose spec differs from what it has now. So there is no warning unless a pod may
// have such a resize.
func (ch lostAllocationsCheck) find() []problem.Problem {
	const file = startup.AllocatedPods
	in := ch.startInput()
	isAboutRunningKubelet := ch.Node.Kubelet.Running && ch.Node.Process != nil && ch.Node.Process.Current && !ch.Planned
	if !isAboutRunningKubelet || in.Only != "" {
		return nil
	}
	// If only allocated_pods_state is missing, the pods in actuated_pods_state prove the loss, and package problem reports it.
	bothAreMissing := in.IsMissing(file) && in.IsMissing(startup.ActuatedPods)
	if !bothAreMissing || !in.UsesAllocatedPods() || len(in.PodsAwaitingResize()) == 0 {
		return nil
	}
	// The code and severity are those of a missing file, but the message and hint are replaced.
	warning := finding.FileMissing.At(file, file, "")
	warning.Message = file + " is missing: at the next start, the kubelet would grant any pending resize, even if it then has to reject other pods"
	warning.Hint = "before the kubelet is restarted, make sure that no pod has the condition PodResizePending"
	return []problem.Problem{{File: file, Warning: true, Finding: warning}}
}
