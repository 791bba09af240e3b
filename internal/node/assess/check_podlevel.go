package assess

import (
	"slices"
	"strings"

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
	why := "the kubelet was probably killed while it assigned memory to " + podsPhrase(ch.Node, pods) +
		", and now counts that memory as free"
	f := finding.EntryMissing.At(file, file, why)
	f.Hint = words.Plural(len(pods), "delete that pod, and create it again", "delete those pods, and create them again")
	return []problem.Problem{{File: file, Pods: pods, Warning: true, Finding: f}}
}

// find returns one problem for the pods with pod-level resources that this kubelet cannot run as they are, or nil if
// there are none. Either their feature gate is off, or the memory manager needs a request that a container lacks.
func (ch unsupportedPodLevelCheck) find() []problem.Problem {
	const file, gate = startup.AllocatedPods, startup.GatePodLevel
	if !ch.knowsGates() {
		return nil
	}
	allocated := ch.Node.AllocatedState()
	memory := ch.Node.MemoryState()
	isGateOn := ch.settings().GateOn(gate)
	// Before 1.34, the memory manager takes such a pod for an ordinary Guaranteed one, even if the gate is on. It then
	// wants a memory request from each container. Later releases skip the pod, or manage its pod-level resources.
	treatsAsOrdinaryPod := !admission.SkipsPodLevel(ch.Start.Release)
	needsMemoryRequests := treatsAsOrdinaryPod && ch.isStatic(startup.MemoryManagerState) && memory != nil
	isFullySupported := isGateOn && !needsMemoryRequests
	if allocated == nil || isFullySupported {
		return nil
	}
	var pods []startup.Holder
	for uid, resources := range sorted.All(allocated.ByPod()) {
		if !ch.hasUncheckedPodLevel(uid, resources) {
			continue
		}
		if !isGateOn || lacksNeededMemoryRequest(uid, resources, memory) {
			pods = append(pods, startup.Holder{Pod: uid})
		}
	}
	if pods == nil {
		return nil
	}
	return []problem.Problem{{File: file, Pods: pods,
		Warning: mayBeStale(ch.Node, gate), Finding: finding.PodLevelUnsupported.At(file, podsPhrase(ch.Node, pods))}}
}

// hasUncheckedPodLevel reports whether a pod may still run, and has pod-level resources that no other check covers.
// resources are what allocated_pods_state records for the pod. If this kubelet reads pod-level resources from that
// file, the checks of the file and of admission cover them.
func (ch unsupportedPodLevelCheck) hasUncheckedPodLevel(uid string, resources kubelet.PodResources) bool {
	if recordsPodLevel(resources) {
		return !ch.Start.Reads(startup.AllocatedPods) && ch.pods().MayRun(uid)
	}
	// Up to 1.35, pod-level resources are not recorded. A pod must have them if it runs as Guaranteed, although the
	// recorded resources of its containers do not qualify it for that class.
	pod := ch.pods().Pod(uid)
	return pod != nil && pod.InGuaranteedCgroup && !holdings.IsGuaranteed(resources) && ch.pods().MayRun(uid)
}

// lacksNeededMemoryRequest is for a pod with pod-level resources, and a memory manager that does not support them. It
// reports whether that manager rejects the pod: the pod is Guaranteed, has no entry in the manager's state yet, and has
// a container that requests no memory.
func lacksNeededMemoryRequest(uid string, resources kubelet.PodResources, memory *kubelet.MemoryState) bool {
	// If the pod-level resources are not recorded, the caller has inferred them from the pod's running as Guaranteed.
	isGuaranteed := !recordsPodLevel(resources) || holdings.IsGuaranteed(resources)
	return isGuaranteed && memory.Entries[uid] == nil && lacksMemoryRequest(resources)
}

// recordsPodLevel reports whether the resources include any pod-level request or limit.
func recordsPodLevel(resources kubelet.PodResources) bool {
	podLevel := resources.PodLevelResources
	return podLevel != nil && len(podLevel.Requests)+len(podLevel.Limits) > 0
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

func (ch unsupportedPodLevelCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: "ignores the pod-level resources of " + podsPhrase(ch.Node, p.Pods),
		cause: "feature gate " + startup.GatePodLevel + " is off, so such pods lose their limits, or are rejected"}
	if ch.settings().GateOn(startup.GatePodLevel) {
		d.cause = "before 1.34, the memory manager rejects a Guaranteed container that requests no memory itself"
	}
	return d
}

// candidates returns the standard candidates. If the operator has turned the gate off, turning it on again is among them.
func (ch unsupportedPodLevelCheck) candidates(p problem.Problem) []candidate {
	const gate = startup.GatePodLevel
	if isOn, isSet := ch.settings().FeatureGates[gate]; isSet && !isOn {
		return ch.standardCandidates(p, ch.command.undoing("featureGates."+gate+"=false", ch.edit.enableGates(gate)...))
	}
	return ch.standardCandidates(p)
}

// describe names the pods whose pod-level resources the kubelet ignores, because an older kubelet did
// not record them.
func (ch ignoredPodLevelCheck) describe(p problem.Problem) Problem {
	return Problem{
		headline: "ignores the pod-level resources of " + podsPhrase(ch.Node, p.Pods),
		cause: "an older kubelet left these resources out of " + p.File + ", and the feature gate " + strings.TrimPrefix(p.Field, "featureGates.") +
			" makes this kubelet rely on that file. Such a pod may get other CPUs, or be stopped",
	}
}

// candidates returns the standard candidates for pod-level resources that an older kubelet did
// not record. Turning off the feature gate that p.Field names is among them.
func (ch ignoredPodLevelCheck) candidates(p problem.Problem) []candidate {
	return ch.standardCandidates(p, changing(ch.edit.set(p.Field, "false")))
}
