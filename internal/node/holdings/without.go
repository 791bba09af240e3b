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
	// The stopped pods have state file entries, but no cgroup or directory. While NoNetwork is set, the inventory assumes that such
	// a pod may be waiting for the network. Clearing it makes all such pods count as gone.
	after.NoNetwork = false
	after.inferred = nil // the cache is for the old set of pods
	return &after
}

// WithWaiting returns o with more pods that may yet start. It does not change o.
func (o *Observed) WithWaiting(uids []string) *Observed {
	if len(uids) == 0 {
		return o
	}
	after := *o
	after.Waiting = slices.Concat(o.Waiting, uids)
	return &after
}

// WithoutKubelet returns a copy of o that shows the node after its kubelet has been stopped.
func (o *Observed) WithoutKubelet() *Observed {
	after := *o
	after.KubeletRuns = false
	after.inferred = nil
	return &after
}
