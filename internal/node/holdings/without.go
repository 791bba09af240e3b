package holdings

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Without returns a copy of o that shows the node after a kubelet has started and has stopped some pods. isStopped
// selects those pods by UID.
func (o *Observed) Without(isStopped func(uid string) bool) *Observed {
	isPodStopped := func(p running.Pod) bool { return isStopped(p.UID) }
	after := *o
	// Pods are the Guaranteed pods, and Shared all others. Waiting has the UIDs of pods that have no cgroup but may yet start.
	after.Pods = slices.DeleteFunc(slices.Clone(o.Pods), isPodStopped)
	after.Shared = slices.DeleteFunc(slices.Clone(o.Shared), isPodStopped)
	after.Waiting = slices.DeleteFunc(slices.Clone(o.Waiting), isStopped)
	after.Alive = len(after.Pods)+len(after.Shared) > 0
	after.KubeletRuns = true
	// While NoNetwork is set, the inventory takes a pod that has entries but neither a cgroup nor a directory for one that may be
	// waiting for the network. The stopped pods look like that, so clear it. Any other such pod then counts as gone too.
	after.NoNetwork = false
	after.inferred = nil // the cache is for the old set of pods
	return &after
}
