package startup

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// CPUState returns the decoded content of cpu_manager_state, even if its checksum is wrong. It returns nil if the file
// is missing or cannot be decoded.
func (in *Input) CPUState() *kubelet.CPUState {
	st, _ := in.Content(CPUManagerState).(*kubelet.CPUState)
	return st
}

// IntactCPUState returns the decoded content of cpu_manager_state, or nil if the file is missing or damaged.
func (in *Input) IntactCPUState() *kubelet.CPUState {
	st, _ := in.IntactContent(CPUManagerState).(*kubelet.CPUState)
	return st
}

// MemoryState returns the decoded content of memory_manager_state, even if its checksum is wrong. It returns nil if the
// file is missing or cannot be decoded.
func (in *Input) MemoryState() *kubelet.MemoryState {
	st, _ := in.Content(MemoryManagerState).(*kubelet.MemoryState)
	return st
}

// IntactMemoryState returns the decoded content of memory_manager_state, or nil if the file is missing or damaged.
func (in *Input) IntactMemoryState() *kubelet.MemoryState {
	st, _ := in.IntactContent(MemoryManagerState).(*kubelet.MemoryState)
	return st
}

// AllocatedState returns the decoded content of allocated_pods_state, even if its checksum is wrong. It returns nil if
// the file is missing or cannot be decoded.
func (in *Input) AllocatedState() *kubelet.AllocatedState {
	st, _ := in.Content(AllocatedPods).(*kubelet.AllocatedState)
	return st
}

// IntactAllocatedState returns the decoded content of allocated_pods_state, or nil if the file is missing or damaged.
func (in *Input) IntactAllocatedState() *kubelet.AllocatedState {
	st, _ := in.IntactContent(AllocatedPods).(*kubelet.AllocatedState)
	return st
}

// SizesInPodStatusFile returns the resources with which a kubelet up to 1.32 admits pods while in-place resize is on, by UID.
// It returns nil for other kubelets. The input must select exactly one release.
func (in *Input) SizesInPodStatusFile() map[string]kubelet.PodResources {
	st, _ := in.IntactContent(PodStatusManager).(*kubelet.AllocatedState)
	if st == nil || !usesFile(in.Releases[0], PodStatusManager) || !in.RecordsAllocations() {
		return nil
	}
	return st.ByPod()
}

// DeviceState returns the decoded content of the device manager's checkpoint, even if its checksum is wrong. It returns
// nil if the file is missing or cannot be decoded.
func (in *Input) DeviceState() *kubelet.DeviceState {
	st, _ := in.Content(DeviceCheckpoint).(*kubelet.DeviceState)
	return st
}
