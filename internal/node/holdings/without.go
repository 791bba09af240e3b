package holdings

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Without returns what would be observed after a kubelet has started and has stopped some pods. leaves selects those
// pods by UID.
func (o *Observed) Without(leaves func(uid string) bool) *Observed {
	podLeaves := func(p running.Pod) bool { return leaves(p.UID) }
	then := *o
	then.Pods = slices.DeleteFunc(slices.Clone(o.Pods), podLeaves)
	then.Shared = slices.DeleteFunc(slices.Clone(o.Shared), podLeaves)
	then.Waiting = slices.DeleteFunc(slices.Clone(o.Waiting), leaves)
	then.Alive = len(then.Pods)+len(then.Shared) > 0
	then.KubeletRuns = true
	then.NoNetwork = false // or the entries of the pods that have left would look like those of waiting ones
	then.inferred = nil
	return &then
}
