package problem

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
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
	// No file shows the unrecorded resources, so they are inferred for the pods that are not pinned to CPUs or memory.
	// runningPodsWith passes only containers of Guaranteed pods.
	hasUnrecordedPodLevel := func(c startup.Assignment) bool {
		resources, isListed := allocated.Pods[c.Pod]
		if !isListed || resources.PodLevelResources != nil {
			return false
		}
		podIsPinned := holdings.PodCPUs(cpuState, c.Pod).Size() > 0 || HasPod(pinnedPods, c.Pod)
		return !podIsPinned && impliesPodLevelResources(&settings, resources, c.Container)
	}
	pods := f.runningPodsWith(hasUnrecordedPodLevel)
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: startup.AllocatedPods, File: startup.AllocatedPods,
		Field: "featureGates." + startup.GatePodLevelResize, Pods: pods}}
}

// impliesPodLevelResources reports whether only pod-level resources can explain why a container of a Guaranteed pod is
// not pinned to CPUs or memory. recorded is the pod's entry in allocated_pods_state.
func impliesPodLevelResources(settings *config.Effective, recorded kubelet.PodResources, container string) bool {
	// First sign: the container requests whole CPUs, so without pod-level resources it would be pinned already.
	const needsLimit = false // a request counts even if the container has no CPU limit
	requestsWholeCPUs := holdings.WholeCPUs(recorded.ContainerResources[container], needsLimit) > 0
	// Second sign: the pod is Guaranteed, although the resources of its containers do not qualify for that.
	guaranteedOnlyAtPodLevel := !holdings.IsGuaranteed(recorded)
	return (settings.StaticCPU() && requestsWholeCPUs) || (settings.StaticMemory() && guaranteedOnlyAtPodLevel)
}
