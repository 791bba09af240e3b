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
	// PodLevelOnly are those of Pods whose containers all have their CPUs in the file. Only the pod-level entry is missing
	// or too small, and no container runs on the CPUs that it lacks.
	PodLevelOnly []string
	// entrySizes has the number of CPUs, or countUnknown, for each container or pod-level entry that is missing or too
	// small. An entry is repeated if several files record its requests.
	entrySizes []int
}

// These values replace a number of CPUs in UnlistedPods if no file records it.
const (
	countUnknown = 0  // the intact memory_manager_state lists the pod, so its QoS class is Guaranteed
	mayHaveNone  = -1 // only a device, DRA or damaged memory file lists the pod, so it may have any QoS class
)

// MayHaveNone reports whether nothing shows that pod, one of u.Pods, is Guaranteed. It may then have no exclusive CPUs at all.
func (u UnlistedPods) MayHaveNone(pod string) bool { return u.Pods[pod] == mayHaveNone }

// KnowsCount reports whether a file records how many CPUs pod, one of u.Pods, may have.
func (u UnlistedPods) KnowsCount(pod string) bool { return u.Pods[pod] > 0 }

// IsHalfWritten reports whether an interrupted update can explain why cpu_manager_state does not account for some CPUs.
// unassignedCPUs is their number. u has the pods that this file lacks.
//
// The kubelet moves CPUs between the shared pool and a container's entry with two writes. If it is killed between them,
// the file lacks the CPUs of exactly one container. So u must have exactly one pod, and that pod must have a container
// with this number of CPUs, or a single container of unknown size.
func (u UnlistedPods) IsHalfWritten(unassignedCPUs int) bool {
	onlyOnePod := len(u.Pods) == 1 && !u.Unread // a state file that could not be read may name more pods
	sizeFits := slices.Contains(u.entrySizes, unassignedCPUs) || slices.Equal(u.entrySizes, []int{countUnknown})
	return onlyOnePod && sizeFits
}

// PodsUnlistedInMemory returns the pods whose entries may have been lost from the memory state st. The sign of a loss is a
// surplus: st counts more memory as used than its entries add up to. The result is then the Guaranteed pods that
// allocated_pods_state lists and st does not.
//
// The result is nil if a container of such a pod requests exactly the surplus, because an interrupted update of the file
// explains that case.
func (in *Input) PodsUnlistedInMemory(st *kubelet.MemoryState) (pods []Holder) {
	allocated := in.IntactAllocatedState()
	if allocated == nil {
		return nil
	}
	surplus := memoryInUse(st.MachineState)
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
				return nil // nothing is lost: the kubelet was interrupted while it updated the file for this container
			}
		}
		pods = append(pods, Holder{Pod: pod})
	}
	return pods
}

// memoryInUse returns the bytes of ordinary memory that the tables of the NUMA nodes count as assigned to pods. The file
// calls that amount "reserved".
func memoryInUse(nodes kubelet.NUMANodes) (bytes int64) {
	for id := range nodes {
		if table := tableOf(nodes, id, resourceMemory); table != nil {
			bytes += int64(table.Reserved)
		}
	}
	return bytes
}

// UnlistedPods returns the pods that may have exclusive CPUs according to the node's other state files, but have
// fewer or none in the CPU state st.
//
// It first looks at the files that record the pods' requests, which give the number of CPUs. It then adds the pods that
// only the memory, device or DRA file lists. Their number of CPUs is not known.
func (in *Input) UnlistedPods(st *kubelet.CPUState) UnlistedPods {
	u := UnlistedPods{Pods: map[string]int{}}
	hasRecordedRequests := map[string]bool{}
	for _, file := range []string{PodStatusManager, AllocatedPods, ActuatedPods} {
		allocated, ok := u.readFile(in, file).(*kubelet.AllocatedState)
		if !ok {
			continue
		}
		if file == AllocatedPods && in.RecordsAllocations() {
			u.All = true // this file names every admitted pod
		}
		hasLimits := allocated.Lists == nil // Lists is set only for the format up to 1.31, which records no limits
		for pod, resources := range allocated.ByPod() {
			hasRecordedRequests[pod] = true
			if hasLimits && !holdings.IsGuaranteed(resources) { // without limits, any pod may be Guaranteed
				continue
			}
			lacksOnlyPodLevel := u.addPod(in, st, pod, resources, hasLimits)
			if lacksOnlyPodLevel && file == AllocatedPods {
				u.PodLevelOnly = append(u.PodLevelOnly, pod)
			}
		}
	}
	u.addOtherHolders(in, st, hasRecordedRequests)
	return u
}

// addPod adds a pod to u if it requests more exclusive CPUs than the CPU state st lists for it. allocated are the pod's
// recorded resources, and hasLimits says whether they include limits as well as requests.
//
// The result does not say whether the pod was added. lacksOnlyPodLevel is true if every container has its entry in st,
// and only the pod-level entry is missing or too small.
func (u *UnlistedPods) addPod(
	in *Input, st *kubelet.CPUState, pod string, allocated kubelet.PodResources, hasLimits bool,
) (lacksOnlyPodLevel bool) {
	containerCPUs := u.addContainers(st, pod, allocated, hasLimits)
	podLevelCPUs := in.unlistedPodLevelCPUs(st, pod, allocated, hasLimits)
	if podLevelCPUs == 0 {
		if containerCPUs > 0 {
			u.Pods[pod] = containerCPUs
		}
		return false // st lacks no pod-level CPUs
	}
	u.Pods[pod] = podLevelCPUs // they include the CPUs of the containers
	u.entrySizes = append(u.entrySizes, podLevelCPUs)
	entries := len(st.Entries[pod])
	allContainersListed := entries > 0 && entries == len(allocated.ContainerResources)
	return allContainersListed && containerCPUs == 0
}

// unlistedPodLevelCPUs returns the number of whole CPUs that a pod requests at pod level, if the kubelet assigns such
// CPUs and st lists fewer; otherwise 0. hasLimits says whether allocated comes from a file that records limits as well
// as requests.
func (in *Input) unlistedPodLevelCPUs(st *kubelet.CPUState, pod string, allocated kubelet.PodResources, hasLimits bool) int {
	if allocated.PodLevelResources == nil || !in.Settings().AssignsToPods() {
		return 0
	}
	requested := holdings.WholeCPUs(*allocated.PodLevelResources, hasLimits)
	if requested > holdings.PodCPUs(st, pod).Size() {
		return requested
	}
	return 0
}

// addContainers records the containers of a pod that request more whole CPUs than st lists for them, and returns the
// sum of their requests. It records none for a pod with a pod-level entry in st, because addPod checks such a pod as a
// whole. hasLimits says whether allocated comes from a file that records limits as well as requests.
func (u *UnlistedPods) addContainers(st *kubelet.CPUState, pod string, allocated kubelet.PodResources, hasLimits bool) (cpus int) {
	if st.PodEntries[pod] != "" {
		return 0
	}
	for name, resources := range allocated.ContainerResources {
		requested := holdings.WholeCPUs(resources, hasLimits)
		listed := len(cpulist.Of(st.Entries[pod][name]))
		if requested > listed {
			cpus += requested
			u.entrySizes = append(u.entrySizes, requested)
		}
	}
	return cpus
}

// addOtherHolders adds to u the pods that have memory, devices or claims in other state files, but no CPUs in the CPU
// state st. It skips the pods in hasRecordedRequests, because their requests already show whether they have exclusive
// CPUs.
//
// A pod with an entry in an intact memory file is Guaranteed, so it gets countUnknown as its number of CPUs. Any other
// pod gets mayHaveNone, even one that only a file with a wrong checksum lists. If one of the files is damaged or
// unreadable, addOtherHolders also sets u.Unread.
func (u *UnlistedPods) addOtherHolders(in *Input, st *kubelet.CPUState, hasRecordedRequests map[string]bool) {
	for _, file := range []string{MemoryManagerState, DeviceCheckpoint, DRAManagerState} {
		memory, _ := u.readFile(in, file).(*kubelet.MemoryState)
		for e := range holdings.Entries(in.Content(file)) {
			pod := holderID(e)
			_, alreadyAdded := u.Pods[pod]
			if alreadyAdded || hasRecordedRequests[pod] || !holdings.PodCPUs(st, pod).IsEmpty() {
				continue
			}
			if memory == nil { // this is another file, or a damaged memory file
				u.Pods[pod] = mayHaveNone
				continue
			}
			u.Pods[pod] = countUnknown
			for range memory.Entries[pod] { // one for each container
				u.entrySizes = append(u.entrySizes, countUnknown)
			}
		}
	}
}

// readFile returns the decoded content of a state file, or nil unless the file is intact. If the file is damaged or could
// not be read, it sets u.Unread, which says that u may be incomplete.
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
