package host

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// readSpecs gives the node the specs of its pods.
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

// podEvidence returns what the node itself shows of its pods.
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

func (r *reader) allocatedPods() map[string]kubelet.PodResources {
	if state, ok := r.Content(startup.AllocatedPods).(*kubelet.AllocatedState); ok {
		return state.ByPod()
	}
	return nil
}
