package problem

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// trustsAllocatedPodLevel are the releases that take a pod to have no pod-level resources if
// allocated_pods_state lists none, although earlier releases never recorded them.
var trustsAllocatedPodLevel = kubelet.Span{From: "1.36", To: "1.37"}

// podLevelIgnored looks for running pods whose pod-level resources the kubelet ignores. That happens after an upgrade:
// the older kubelet did not record those resources in allocated_pods_state, and the newer one concludes that there are
// none. The pods' containers would then move from shared to exclusive CPUs, or be rejected for lack of a memory request.
// It returns one problem for all such pods, or nil if there are none.
func (f *finder) podLevelIgnored() []Problem {
	settings := f.input.Settings()
	reliesOnRecord := trustsAllocatedPodLevel.Has(settings.Release) && settings.GateOn(startup.GatePodLevelResize)
	if !f.input.Running.HasRunningPods() || !reliesOnRecord {
		return nil
	}
	allocated, cpuState := f.input.IntactAllocatedState(), f.input.IntactCPUState()
	hasStaticPolicy := settings.StaticCPU() || settings.StaticMemory()
	if allocated == nil || cpuState == nil || !hasStaticPolicy {
		return nil
	}
	isPinned := func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() || c.Memory != nil }
	pinnedPods := f.runningPodsWith(isPinned)
	// No file shows the unrecorded resources, so they are inferred. runningPodsWith passes only containers of Guaranteed pods. If
	// such a pod is not pinned to CPUs or memory, each of the two signs below shows that it has pod-level resources.
	hasUnrecordedPodLevel := func(c startup.Assignment) bool {
		resources, isListed := allocated.Pods[c.Pod]
		lacksPodLevelRecord := isListed && resources.PodLevelResources == nil
		if !lacksPodLevelRecord || holdings.PodCPUs(cpuState, c.Pod).Size() > 0 || HasPod(pinnedPods, c.Pod) {
			return false
		}
		// First sign: the container requests whole CPUs, so without pod-level resources it would be pinned already.
		const needsLimit = false // a request counts even if the container has no CPU limit
		requestsWholeCPUs := holdings.WholeCPUs(resources.ContainerResources[c.Container], needsLimit) > 0
		// Second sign: the pod is Guaranteed, although the resources of its containers do not qualify for that.
		guaranteedOnlyAtPodLevel := !holdings.IsGuaranteed(resources)
		return (settings.StaticCPU() && requestsWholeCPUs) || (settings.StaticMemory() && guaranteedOnlyAtPodLevel)
	}
	pods := f.runningPodsWith(hasUnrecordedPodLevel)
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: startup.AllocatedPods, File: startup.AllocatedPods,
		Field: "featureGates." + startup.GatePodLevelResize, Pods: pods}}
}
