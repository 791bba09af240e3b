package report

import (
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// The values of assignee.Status. JSON output uses them.
const (
	statusRunning = "running"
	// statusEnded is a container that has exited in a pod that still exists, which keeps the assignment.
	statusEnded = "ended"
	// statusNotRunning is a holder that has not started, is between two starts, or has finished.
	statusNotRunning = "not running"
	// statusGone is a pod that has left the node.
	statusGone = "gone"
)

// setStatus sets c.Status and c.NotStarted from what is known about the node. pods has the facts about each pod, and
// observed is what was seen running there, or nil. The status stays empty if it is unknown.
func (c *assignee) setStatus(pods *inventory.Inventory, observed *holdings.Observed) {
	if c.UID == "" || observed == nil { // files of old kubelets name only container IDs
		return
	}
	pod := pods.Pod(c.UID)
	if pod == nil || pod.Observed == nil {
		c.Status = statusOfUnseenPod(pod, observed)
		return
	}
	state := containerState(pod, c.Container)
	c.NotStarted = state == inventory.NotStarted
	switch {
	case pod.Observed.Stopped:
		c.Status = statusNotRunning
	case state == inventory.Running:
		c.Status = statusRunning
	case pod.Observed.Unknown != "": // the pod could not be observed reliably, so the status stays unknown
	case c.Container == holdings.WholePod: // a pod-level assignment is in use for as long as the pod is not stopped
		c.Status = statusRunning
	case state == inventory.Completed:
		c.Status = statusEnded
	case state.IsStopped():
		c.Status = statusNotRunning
	}
}

// statusOfUnseenPod returns "gone" or "not running" for a pod that is in a state file, but of which no cgroup was seen
// on the node. pod is nil if nothing else is known about it.
//
// A pod that seems to have left counts as gone only if that is certain. So observed must list all pods of the node,
// which an incomplete copy does not. And the kubelet must not have written its state just now, because a new pod gets
// its assignments before it has a cgroup.
func statusOfUnseenPod(pod *inventory.Pod, observed *holdings.Observed) string {
	hasLeft := pod == nil || pod.Presence == inventory.Gone
	if hasLeft && observed.ListsAllPods() && !observed.MayBeAdmitting() {
		return statusGone
	}
	return statusNotRunning
}

// containerState returns the state of the named container, for a pod that was seen on the node.
//
// A state file may name a container that pod does not list. If the pod's spec is unknown, pod lists every container
// that was seen on the node, so this one is not running. If the spec is known, pod lists only the containers of the
// spec. This one could then be an ephemeral debug container, so its state is unknown.
func containerState(pod *inventory.Pod, name string) inventory.State {
	if container := pod.Container(name); container != nil {
		return container.State
	}
	if pod.Spec == nil {
		return inventory.NotRunning
	}
	return inventory.StateUnknown
}
