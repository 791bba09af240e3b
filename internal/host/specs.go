package host

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// readSpecs adds to r.Specs those pods of the list Options.Pods that belong to this node. Without a list it does
// nothing.
func (r *reader) readSpecs() {
	if r.podList == nil {
		return
	}
	if r.podList.specsDropped {
		r.Specs.ListFault = errTooManySpecs.Error()
		return
	}
	evidence := r.podEvidence()
	r.Specs.AddListed(r.podList.specsOfNode(r.Name, evidence.Known), evidence)
}

// podEvidence returns the UIDs of the pods that the node's logs, state files and cgroups show, and their cgroups if
// all were listed.
func (r *reader) podEvidence() inventory.Evidence {
	evidence := inventory.Evidence{Known: map[string]bool{}}
	for uid := range r.loggedPods {
		evidence.Known[uid] = true
	}
	for _, file := range []string{startup.CPUManagerState, startup.MemoryManagerState, startup.DeviceCheckpoint} {
		for entry := range holdings.Entries(r.Content(file)) {
			evidence.Known[entry.Pod] = true
		}
	}
	for uid := range r.allocatedPods() {
		evidence.Known[uid] = true
	}
	if !r.Running.ListsAllPods() {
		return evidence
	}
	for _, uid := range r.Running.Finished {
		evidence.Known[uid] = true
	}
	evidence.Cgroups = map[string]*running.Pod{}
	for _, pod := range slices.Concat(r.Running.Pods, r.Running.Shared) {
		evidence.Known[pod.UID] = true
		evidence.Cgroups[pod.UID] = &pod
	}
	return evidence
}

// allocatedPods returns the resources in allocated_pods_state by pod UID; nil if that is missing or cannot be
// decoded.
func (r *reader) allocatedPods() map[string]kubelet.PodResources {
	if state, ok := r.Content(startup.AllocatedPods).(*kubelet.AllocatedState); ok {
		return state.ByPod()
	}
	return nil
}
