package assess

import (
	"errors"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// lostAllocationsCheck returns the check for a running kubelet whose files of allocated pods are gone. It only warns.
func lostAllocationsCheck() check { return check{find: (*Scenario).findLostAllocations} }

// deviceFileGap returns a gap if the device manager's file is missing, and it is unknown whether pods have devices;
// otherwise nil. The pods' requests alone do not tell, since an extended resource need not be a device.
func (s *Scenario) deviceFileGap() *gap.Gap {
	const file = startup.DeviceCheckpoint
	q := s.startInput()
	_, discarded := q.Discarded[file]
	if !q.IsMissing(file) || discarded || q.Only != "" || q.PluginSockets == startup.SocketsNone || !q.Running.HasRunningPods() {
		return nil
	}
	switch pods, allKnown := q.PodsRequestingDevices(); {
	case q.PluginSockets == startup.SocketsUnknown && len(pods) > 0:
		return &gap.Gap{Part: gap.Pods, Next: s.verifyCommandOnNode(),
			Err: errors.New("there is no " + file + ", and " + s.podsHave(pods, "extended resources") + ", which may be devices")}
	case q.PluginSockets == startup.SocketsFound && len(pods) == 0 && !allKnown:
		return &gap.Gap{Part: gap.Pods, Next: "put " + file + " back, if there is a copy; else " + s.adviceWithoutBackup(),
			Err: errors.New("the node has a device plugin, but no " + file + ", so devices in use may be given to other pods")}
	}
	return nil
}

// findLostAllocations warns if allocated_pods_state and actuated_pods_state are both missing, although the running
// kubelet must have written them, and some pods may be waiting for a resize.
func (s *Scenario) findLostAllocations() []problem.Problem {
	const file = startup.AllocatedPods
	q := s.startInput()
	hasRun := s.Node.Kubelet.Running && s.Node.Process != nil && s.Node.Process.Current && !s.Planned
	if !hasRun || q.Only != "" || !q.IsMissing(file) || !q.IsMissing(startup.ActuatedPods) || !q.UsesAllocatedPods() {
		return nil
	}
	if len(q.PodsAwaitingResize()) == 0 {
		return nil
	}
	f := finding.FileMissing.At(file, file, "")
	f.Message = file + " is missing: at the next start, pods with a pending resize " + problem.Loss(file)
	f.Hint = "before the kubelet is restarted, make sure that no pod has the condition PodResizePending"
	return []problem.Problem{{Code: f.Code, Path: file, File: file, Warning: true, Finding: f}}
}
