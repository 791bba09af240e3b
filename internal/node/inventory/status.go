package inventory

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// containerStatus is the part of a container's status that is read.
type containerStatus struct {
	Name               string
	AllocatedResources kubelet.ResourceList
	RestartCount       int32
	State, LastState   struct {
		Running, Waiting *struct{}
		Terminated       *struct{ ExitCode int }
	}
}

// addStatus copies the status of each container from the object to spec: its state, its restarts and its allocated
// resources.
func (o *podObject) addStatus(spec *Spec) {
	for _, status := range slices.Concat(o.Status.InitContainerStatuses, o.Status.ContainerStatuses) {
		c := spec.Container(status.Name)
		if c == nil {
			continue
		}
		c.Restarts = max(0, int(status.RestartCount))
		c.Allocated = status.AllocatedResources
		hasRun := c.Restarts > 0 || status.LastState.Terminated != nil
		switch ended := status.State.Terminated; {
		case status.State.Running != nil:
			c.State = Running
		case ended != nil && !spec.Finished && o.restartsAfterExit(c.Role, ended.ExitCode):
			c.State = BetweenRestarts
		case ended != nil:
			c.State = Completed
		case status.State.Waiting != nil && hasRun:
			c.State = BetweenRestarts
		case status.State.Waiting != nil:
			c.State = NotStarted
		}
	}
}

// restartsAfterExit reports whether the kubelet starts a container again after it has exited.
func (o *podObject) restartsAfterExit(role Role, exitCode int) bool {
	policy := o.Spec.RestartPolicy
	switch {
	case role == Sidecar:
		return true
	case policy == "Never":
		return false
	case policy == "OnFailure" || role == Init:
		return exitCode != 0
	}
	return true
}
