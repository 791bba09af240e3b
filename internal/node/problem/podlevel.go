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

// podLevelIgnored returns one problem for the running pods whose pod-level resources the kubelet
// ignores, because an older kubelet did not record them. Their containers would move from shared to exclusive CPUs, or
// be rejected for lack of a memory request. Such a pod is recognised by being Guaranteed without having an assignment.
func (f *finder) podLevelIgnored() []Problem {
	settings := f.input.Settings()
	if !f.input.Running.HasRunningPods() || !trustsAllocatedPodLevel.Has(settings.Release) || !settings.GateOn(startup.GatePodLevelResize) {
		return nil
	}
	allocated, cpuState := f.input.IntactAllocatedState(), f.input.IntactCPUState()
	hasStaticPolicy := settings.StaticCPU() || settings.StaticMemory()
	if allocated == nil || cpuState == nil || !hasStaticPolicy {
		return nil
	}
	exclusive := f.runningPodsWith(func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() || c.Memory != nil })
	// Assignments are inferred only for Guaranteed pods, so only pod-level resources explain an empty one.
	pods := f.runningPodsWith(func(c startup.Assignment) bool {
		r, listed := allocated.Pods[c.Pod]
		if !listed || r.PodLevelResources != nil || holdings.PodCPUs(cpuState, c.Pod).Size() > 0 || HasPod(exclusive, c.Pod) {
			return false
		}
		const needsLimit = false
		getsExclusiveCPUs := settings.StaticCPU() && holdings.WholeCPUs(r.ContainerResources[c.Container], needsLimit) > 0
		lacksMemoryRequest := settings.StaticMemory() && !holdings.IsGuaranteed(r)
		return getsExclusiveCPUs || lacksMemoryRequest
	})
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: startup.AllocatedPods, File: startup.AllocatedPods,
		Field: "featureGates." + startup.GatePodLevelResize, Pods: pods}}
}
