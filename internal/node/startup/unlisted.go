package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// UnlistedPods are pods that may have exclusive CPUs according to the node's other files, while
// cpu_manager_state lists fewer or none for them.
type UnlistedPods struct {
	// Pods maps each pod's UID to the number of CPUs that it may have, or to countUnknown (0) or mayHaveNone (-1).
	Pods map[string]int
	// All is set if the other files name every pod that was admitted.
	All bool
	// Unread is set if a file is damaged or unreadable, so that there may be more such pods.
	Unread bool
	// PodLevelOnly are the pods that lack only pod-level CPUs on which no container runs.
	PodLevelOnly []string
	// containers are the CPU counts of the unlisted containers, or countUnknown.
	containers []int
}

// These values replace a number of CPUs in UnlistedPods if no file records it.
const (
	countUnknown = 0  // the pod has guaranteed memory, so it is Guaranteed
	mayHaveNone  = -1 // the pod only has devices or claims
)

// IsHalfWritten reports whether a kubelet that was killed while it started or removed one container can explain why
// cpu_manager_state does not account for some CPUs. unassignedCPUs is their number.
//
// That requires that u has exactly one pod, and that all other state files could be read. The pod must have a container
// with that number of CPUs, or a single container of unknown size.
func (u UnlistedPods) IsHalfWritten(unassignedCPUs int) bool {
	onlyOnePod := len(u.Pods) == 1 && !u.Unread
	sizeFits := slices.Contains(u.containers, unassignedCPUs) || slices.Equal(u.containers, []int{countUnknown})
	return onlyOnePod && sizeFits
}

// PodsUnlistedInMemory returns the pods whose entries may have been lost from the memory state st. The sign of a loss
// is a surplus: st counts more memory as used than its entries add up to. The result is then the Guaranteed pods that
// allocated_pods_state lists and st does not.
//
// It returns nil if the surplus equals the request of one container of those pods, because an interrupted update
// explains that.
func (in *Input) PodsUnlistedInMemory(st *kubelet.MemoryState) (pods []Holder) {
	allocated := in.IntactAllocatedState()
	if allocated == nil {
		return nil
	}
	var surplus int64
	for id := range st.MachineState {
		if table := tableOf(st.MachineState, id, resourceMemory); table != nil {
			surplus += int64(table.Reserved)
		}
	}
	listed := map[string]bool{}
	for _, h := range holdersOf(st) {
		listed[h.Pod] = true
		surplus -= int64(h.Memory[string(resourceMemory)])
	}
	if surplus <= 0 {
		return nil
	}
	for pod, resources := range sorted.All(allocated.ByPod()) {
		if !holdings.IsGuaranteed(resources) || listed[pod] {
			continue
		}
		for _, c := range resources.ContainerResources {
			if size, _ := c.Requests[resourceMemory].Int64(); size == surplus {
				return nil
			}
		}
		pods = append(pods, Holder{Pod: pod})
	}
	return pods
}

// UnlistedPods returns the pods that may have exclusive CPUs according to the node's other state files, but have
// fewer or none in st.
//
// The files of admitted requests give the number of CPUs. For a pod that only the memory, device or DRA file lists, the
// number is countUnknown or mayHaveNone.
func (in *Input) UnlistedPods(st *kubelet.CPUState) UnlistedPods {
	u := UnlistedPods{Pods: map[string]int{}}
	admitted := map[string]bool{}
	for _, file := range []string{PodStatusManager, AllocatedPods, ActuatedPods} {
		allocated, ok := u.readFile(in, file).(*kubelet.AllocatedState)
		if !ok {
			continue
		}
		if file == AllocatedPods && in.RecordsAllocations() {
			u.All = true
		}
		hasLimits := allocated.Lists == nil // up to 1.31, only requests are listed
		for pod, r := range allocated.ByPod() {
			admitted[pod] = true
			if hasLimits && !holdings.IsGuaranteed(r) {
				continue
			}
			cpus := u.addContainers(st, pod, r, hasLimits)
			if n := in.unlistedPodLevelCPUs(st, pod, r, hasLimits); n > 0 {
				listed := len(st.Entries[pod])
				// If every container has its entry, only the pod-level entry is missing or too small.
				containersComplete := cpus == 0 && listed > 0 && listed == len(r.ContainerResources)
				if containersComplete && file == AllocatedPods {
					u.PodLevelOnly = append(u.PodLevelOnly, pod)
				}
				cpus = n
				u.containers = append(u.containers, n)
			}
			if cpus > 0 {
				u.Pods[pod] = cpus
			}
		}
	}
	u.addOtherHolders(in, st, admitted)
	return u
}

// unlistedPodLevelCPUs returns the number of whole CPUs that a pod requests at pod level, if the kubelet assigns such
// CPUs and st lists fewer; otherwise 0. hasLimits says whether allocated comes from a file that records limits as well
// as requests.
func (in *Input) unlistedPodLevelCPUs(st *kubelet.CPUState, pod string, allocated kubelet.PodResources, hasLimits bool) int {
	if allocated.PodLevelResources == nil || !in.Settings().AssignsToPods() {
		return 0
	}
	if n := holdings.WholeCPUs(*allocated.PodLevelResources, hasLimits); n > holdings.PodCPUs(st, pod).Size() {
		return n
	}
	return 0
}

// addContainers records the containers of a pod that request more whole CPUs than st lists for them, and returns the
// sum of their requests. It records none for a pod with a pod-level entry in st. hasLimits says whether allocated comes
// from a file that records limits as well as requests.
func (u *UnlistedPods) addContainers(st *kubelet.CPUState, pod string, allocated kubelet.PodResources, hasLimits bool) (cpus int) {
	for name, c := range allocated.ContainerResources {
		if n := holdings.WholeCPUs(c, hasLimits); n > len(cpulist.Of(st.Entries[pod][name])) && st.PodEntries[pod] == "" {
			cpus += n
			u.containers = append(u.containers, n)
		}
	}
	return cpus
}

// addOtherHolders adds to u the pods that have memory, devices or claims in other state files, but no CPUs in the CPU
// state st. It skips the pods in admitted, because their recorded requests already show whether they have exclusive
// CPUs.
//
// A pod with a memory entry is Guaranteed, so it gets countUnknown as its number of CPUs. Any other pod gets
// mayHaveNone.
func (u *UnlistedPods) addOtherHolders(in *Input, st *kubelet.CPUState, admitted map[string]bool) {
	for _, file := range []string{MemoryManagerState, DeviceCheckpoint, DRAManagerState} {
		memory, _ := u.readFile(in, file).(*kubelet.MemoryState)
		for e := range holdings.Entries(in.Content(file)) {
			pod := holderID(e)
			if _, known := u.Pods[pod]; known || admitted[pod] || holdings.PodCPUs(st, pod).Size() > 0 {
				continue
			}
			u.Pods[pod] = mayHaveNone
			if memory != nil {
				u.Pods[pod] = countUnknown
				for range memory.Entries[pod] {
					u.containers = append(u.containers, countUnknown)
				}
			}
		}
	}
}

// readFile returns the content of an intact file, or nil. It sets Unread for a damaged or unreadable one.
func (u *UnlistedPods) readFile(in *Input, file string) any {
	_, found := in.Files[file]
	content := in.IntactContent(file)
	if content == nil && (found || in.Gaps.File(file) != nil) {
		u.Unread = true
	}
	return content
}

// RecordsAllocations reports whether the kubelet lists every pod in allocated_pods_state, which it does while in-place
// resize is on.
func (in *Input) RecordsAllocations() bool {
	return in.Settings().GateOn(GateInPlaceResize)
}
