package inventory

import (
	"cmp"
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
		case ended != nil && !spec.Finished && o.restartsAfterExit(c.Name, c.Role, ended.ExitCode):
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

// restartsAfterExit reports whether the kubelet starts the container called name again after it has exited. The container's own
// restartPolicyRules decide first, then its own restartPolicy, and then that of the pod.
func (o *podObject) restartsAfterExit(name string, role Role, exitCode int) bool {
	if role == Init && exitCode == 0 {
		return false
	}
	policy := o.Spec.RestartPolicy
	for _, c := range slices.Concat(o.Spec.InitContainers, o.Spec.Containers) {
		if c.Name != name {
			continue
		}
		if slices.ContainsFunc(c.RestartPolicyRules, func(r restartRule) bool { return r.matches(exitCode) }) {
			return true
		}
		policy = cmp.Or(c.RestartPolicy, policy) // a sidecar has "Always"
	}
	switch policy {
	case "Never":
		return false
	case "OnFailure":
		return exitCode != 0
	}
	return true
}

// restartRule is an element of a container's restartPolicyRules. Its action is not read, because every action restarts the container.
type restartRule struct {
	ExitCodes struct {
		Operator string
		Values   []int
	}
}

// matches reports whether the rule applies to a container that has exited with exitCode.
func (r restartRule) matches(exitCode int) bool {
	isListed := slices.Contains(r.ExitCodes.Values, exitCode)
	return (r.ExitCodes.Operator == "In" && isListed) || (r.ExitCodes.Operator == "NotIn" && !isListed)
}
