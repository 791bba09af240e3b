package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// ignoredPodLevelCheck is for pod-level resources that an older kubelet did not record.
type ignoredPodLevelCheck struct{ baseCheck }

// unsupportedPodLevelCheck is for pod-level resources that this kubelet does not support.
type unsupportedPodLevelCheck struct{ baseCheck }

// uncountedPodMemoryCheck is for a pod whose memory the kubelet had only begun to record.
type uncountedPodMemoryCheck struct{ baseCheck }

// find warns of pods that have pod-level memory but no entries for their containers. The kubelet starts
// with such a file, and never counts that memory.
func (ch uncountedPodMemoryCheck) find() []problem.Problem {
	const file = startup.MemoryManagerState
	st := ch.Node.IntactMemoryState()
	if st == nil || !ch.Start.Starts || !ch.isStatic(file) {
		return nil
	}
	pods := slices.DeleteFunc(startup.PodsWithoutContainers(st), func(h startup.Holder) bool {
		pod := ch.pods().Pod(h.Pod)
		return pod == nil || pod.Presence == inventory.Gone
	})
	if len(pods) == 0 {
		return nil
	}
	why := "the kubelet was probably killed while it assigned memory to " + podsPhrase(ch.Node, pods) + ", and now counts that memory as free"
	f := finding.EntryMissing.At(file, file, why)
	f.Hint = "delete " + words.Plural(len(pods), "that pod", "those pods") + ", and create " + words.Plural(len(pods), "it", "them") + " again"
	return []problem.Problem{{File: file, Pods: pods, Warning: true, Finding: f}}
}

// find returns one problem for the pods with pod-level resources that this kubelet cannot run as
// they are: their feature gate is off, or its memory manager needs a request that a container lacks.
func (ch unsupportedPodLevelCheck) find() []problem.Problem {
	const file, gate = startup.AllocatedPods, startup.GatePodLevel
	if !ch.knowsGates() {
		return nil
	}
	allocated := ch.Node.AllocatedState()
	memory := ch.Node.MemoryState()
	enabled := ch.settings().GateOn(gate)
	// Even with the gate, an older memory manager wants a request from each Guaranteed container.
	needsMemoryRequests := !admission.SkipsPodLevel(ch.Start.Release) && ch.isStatic(startup.MemoryManagerState) && memory != nil
	if allocated == nil || (enabled && !needsMemoryRequests) {
		return nil
	}
	var pods []startup.Holder
	for uid, r := range sorted.All(allocated.ByPod()) {
		pod := startup.Holder{Pod: uid}
		recorded := r.PodLevelResources != nil && len(r.PodLevelResources.Requests)+len(r.PodLevelResources.Limits) > 0
		// Up to 1.35 pod-level resources are not recorded, and show only if they alone make a pod Guaranteed.
		inferred := !recorded && !holdings.IsGuaranteed(r) && ch.runsAsGuaranteed(uid)
		switch {
		case !recorded && !inferred, !ch.mayRun(pod): // no pod-level resources, or gone
		case recorded && ch.Start.Reads(file): // the file's check or admission reports it
		case !enabled:
			pods = append(pods, pod)
		case memory.Entries[uid] != nil: // the memory manager has admitted it already
		case (inferred || holdings.IsGuaranteed(r)) && lacksMemoryRequest(r):
			pods = append(pods, pod)
		}
	}
	if pods == nil {
		return nil
	}
	return []problem.Problem{{File: file, Pods: pods,
		Warning: mayBeStale(ch.Node, gate), Finding: finding.PodLevelUnsupported.At(file, podsPhrase(ch.Node, pods))}}
}

// runsAsGuaranteed reports whether the cgroups show a pod in the Guaranteed QoS class.
func (ch unsupportedPodLevelCheck) runsAsGuaranteed(uid string) bool {
	pod := ch.pods().Pod(uid)
	return pod != nil && pod.InGuaranteedCgroup
}

// lacksMemoryRequest reports whether any container of a pod requests neither memory nor hugepages.
func lacksMemoryRequest(pod kubelet.PodResources) bool {
	for _, c := range pod.ContainerResources {
		if len(holdings.MemoryOf(c)) == 0 {
			return true
		}
	}
	return false
}

// describe names the pods whose pod-level resources this kubelet does not support. The cause is the
// feature gate if that is off, and otherwise the memory manager before 1.34.
func (ch unsupportedPodLevelCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: "ignores the pod-level resources of " + podsPhrase(ch.Node, p.Pods),
		cause: "feature gate " + startup.GatePodLevel + " is off, so such pods lose their limits, or are rejected"}
	if ch.settings().GateOn(startup.GatePodLevel) {
		d.cause = "before 1.34, the memory manager rejects a Guaranteed container that requests no memory itself"
	}
	return d
}

// describe names the pods whose pod-level resources the kubelet ignores, because an older kubelet did
// not record them.
func (ch ignoredPodLevelCheck) describe(p problem.Problem) Problem {
	return Problem{
		headline: "ignores the pod-level resources of " + podsPhrase(ch.Node, p.Pods),
		cause:    "an older kubelet did not record these resources; such a pod may get other CPUs, or be stopped",
	}
}

// candidates returns the standard candidates for pod-level resources that an older kubelet did
// not record. Turning off the feature gate that p.Field names is among them.
func (ch ignoredPodLevelCheck) candidates(p problem.Problem) []candidate {
	return ch.standardCandidates(p, changing(ch.edit.set(p.Field, "false")))
}
