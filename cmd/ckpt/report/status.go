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

// setStatus sets c.Status to say whether the container, or the whole pod, is running, has ended, is not running or is
// gone. It also sets c.NotStarted. pods has what is known about each pod, and observed is what was seen running on the
// node. The status stays empty if it is unknown. A pod counts as gone only if observed lists all pods, and the kubelet
// cannot be admitting the pod just now.
func (c *Holder) setStatus(pods *inventory.Inventory, observed *holdings.Observed) {
	if c.UID == "" || observed == nil { // files of old kubelets name only container IDs
		return
	}
	pod := pods.Pod(c.UID)
	if pod == nil || pod.Observed == nil {
		hasLeft := pod == nil || pod.Presence == inventory.Gone
		c.Status = statusNotRunning
		if hasLeft && observed.ListsAllPods() && !observed.MayBeAdmitting() {
			c.Status = statusGone
		}
		return
	}
	state := inventory.StateUnknown
	if container := pod.Container(c.Container); container != nil {
		state = container.State
	} else if pod.Spec == nil { // with a spec, the missing container could be a debug container
		state = inventory.NotRunning
	}
	c.NotStarted = state == inventory.NotStarted
	switch {
	case pod.Observed.Stopped:
		c.Status = statusNotRunning
	case state == inventory.Running:
		c.Status = statusRunning
	case pod.Observed.Unknown != "": // the status is unknown too
	case c.Container == holdings.WholePod:
		c.Status = statusRunning
	case state == inventory.Completed:
		c.Status = statusEnded
	case state.IsStopped():
		c.Status = statusNotRunning
	}
}
