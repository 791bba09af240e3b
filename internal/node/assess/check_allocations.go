package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// lostAllocationsCheck is for a running kubelet whose files of allocated pods are gone. It only warns.
type lostAllocationsCheck struct{ baseCheck }

// find warns if allocated_pods_state and actuated_pods_state are both missing, although the running
// kubelet must have written them, and some pods may be waiting for a resize.
func (ch lostAllocationsCheck) find() []problem.Problem {
	const file = startup.AllocatedPods
	q := ch.startInput()
	hasRun := ch.Node.Kubelet.Running && ch.Node.Process != nil && ch.Node.Process.Current && !ch.Planned
	bothAreMissing := q.IsMissing(file) && q.IsMissing(startup.ActuatedPods)
	if !hasRun || q.Only != "" || !bothAreMissing || !q.UsesAllocatedPods() {
		return nil
	}
	if len(q.PodsAwaitingResize()) == 0 {
		return nil
	}
	f := finding.FileMissing.At(file, file, "")
	f.Message = file + " is missing: at the next start, pods with a pending resize " + problem.Loss(file)
	f.Hint = "before the kubelet is restarted, make sure that no pod has the condition PodResizePending"
	return []problem.Problem{{File: file, Warning: true, Finding: f}}
}
