package problem

import (
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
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
	inv := sync.OnceValue(f.input.Inventory) // the inventory is costly, and not needed if all pods are pinned
	// No file shows the unrecorded resources, so they are inferred for the pods that are not pinned to CPUs or memory.
	// runningPodsWith passes only containers of Guaranteed pods.
	hasUnrecordedPodLevel := func(c startup.Assignment) bool {
		resources, isListed := allocated.Pods[c.Pod]
		if !isListed || resources.PodLevelResources != nil {
			return false
		}
		podIsPinned := holdings.PodCPUs(cpuState, c.Pod).Size() > 0 || HasPod(pinnedPods, c.Pod)
		return !podIsPinned && f.dependsOnPodLevel(inv().Pod(c.Pod), c.Container)
	}
	pods := f.runningPodsWith(hasUnrecordedPodLevel)
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: startup.AllocatedPods, File: startup.AllocatedPods,
		Field: "featureGates." + startup.GatePodLevelResize, Pods: pods}}
}

// dependsOnPodLevel reports whether an unpinned, Guaranteed pod has pod-level resources without which a static policy
// would treat one of its containers differently.
func (f *finder) dependsOnPodLevel(pod *inventory.Pod, containerName string) bool {
	container := pod.Container(containerName) // nil for a debug container
	specHasNone := pod.Spec != nil && pod.PodLevel == nil
	if container == nil || specHasNone {
		return false
	}
	settings := f.input.Settings()
	guaranteedOnlyAtPodLevel := !holdings.IsGuaranteed(pod.Allocated)
	if settings.StaticMemory() && guaranteedOnlyAtPodLevel {
		return true
	}
	const needsLimit = false // a request counts even if the container has no CPU limit
	if !settings.StaticCPU() || holdings.WholeCPUs(pod.Allocated.ContainerResources[containerName], needsLimit) == 0 {
		return false
	}
	// Without pod-level resources, a static policy would have pinned the container already.
	return pod.PodLevel != nil || guaranteedOnlyAtPodLevel || f.ranInSharedPool(container.Observed)
}

// mayShareForPodLevel reports whether CPUs that look like a container's assignment are the shared pool of state, and the
// container may belong there because its pod has pod-level resources. Kubelets up to 1.35 do not record such resources.
func (f *finder) mayShareForPodLevel(state *kubelet.CPUState, c startup.Assignment) bool {
	if !c.CPUs.Equals(cpulist.Set(state.DefaultCPUSet)) || state.Entries[c.Pod][c.Container] != "" {
		return false
	}
	settings, pod := f.input.Settings(), f.input.Inventory().Pod(c.Pod)
	isRecorded := pod.Spec != nil || (pod.IsAllocated() && settings.GateOn(startup.GatePodLevelResize))
	mayHavePodLevel := pod.PodLevel != nil || (!isRecorded && settings.GateOn(startup.GatePodLevel))
	container := pod.Container(c.Container) // nil for a debug container
	isProvenExclusive := container != nil && container.Observed.NoQuota
	return mayHavePodLevel && !isProvenExclusive
}

// ranInSharedPool reports whether the static policy has put a container into the shared pool. The
// policy's name in cpu_manager_state cannot show that, because ckpt fix changes the name before any kubelet has used it.
func (f *finder) ranInSharedPool(c running.Container) bool {
	if c.NoQuota { // it was created with exclusive CPUs
		return false
	}
	if !c.InitialCPUs.IsEmpty() { // the policy none creates containers without a cpuset
		return true
	}
	// With cgroup v1, a container without a cpuset shows all CPUs.
	isConfined := !c.CPUs.IsEmpty() && c.CPUs.Size() < len(f.input.Machine.Online())
	return isConfined && c.CPUs.Equals(cpulist.Set(f.input.IntactCPUState().DefaultCPUSet))
}
