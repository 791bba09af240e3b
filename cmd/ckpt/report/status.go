package report

import (
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// The values of Holder.Status. JSON output uses them.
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
func (c *Holder) setStatus(pods *inventory.Inventory, observed *holdings.Observed) {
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

// statusOfUnseenPod returns the status of a pod that was not seen on the node. pod is nil if only a state file names it.
// The pod counts as gone only if observed lists all pods, and the kubelet cannot be admitting the pod just now.
func statusOfUnseenPod(pod *inventory.Pod, observed *holdings.Observed) string {
	hasLeft := pod == nil || pod.Presence == inventory.Gone
	if hasLeft && observed.ListsAllPods() && !observed.MayBeAdmitting() {
		return statusGone
	}
	return statusNotRunning
}

// containerState returns the state of the named container in a pod that was seen on the node. A container that the pod
// does not list counts as not running. If the pod's spec is known, its state is unknown instead, because a container
// that is missing there could be a debug container.
func containerState(pod *inventory.Pod, name string) inventory.State {
	if container := pod.Container(name); container != nil {
		return container.State
	}
	if pod.Spec == nil {
		return inventory.NotRunning
	}
	return inventory.StateUnknown
}
