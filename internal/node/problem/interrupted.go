package problem

import "github.com/kubeckpt/ckpt/internal/node/startup"

// isMemoryHalfWritten reports whether memory_manager_state looks as if the kubelet was killed between the two writes of
// an update. Such a file counts memory as used that is assigned to no container. The result is false if that memory
// seems to belong to pods whose entries were lost.
func (f *finder) isMemoryHalfWritten() bool {
	const file = startup.MemoryManagerState
	state := f.input.IntactMemoryState()
	if state == nil {
		return false
	}
	var noOnlineCPUs func() string // IsMidUpdate asks for the online CPUs only if the file is cpu_manager_state
	if !startup.IsMidUpdate(file, f.input.Files[file], noOnlineCPUs) {
		return false
	}
	podsWithLostEntries := f.input.PodsUnlistedInMemory(state)
	return podsWithLostEntries == nil
}

// areCPUsHalfWritten reports whether cpu_manager_state looks as if the kubelet was killed between the two writes that
// assign or release a container's CPUs. count is the number of CPUs that the file neither assigns nor shares. mayBeNew
// says that their IDs are high enough for them to be newly added CPUs.
//
// The result is no proof, because CPUs that have come back online are missing from the file too.
func (f *finder) areCPUsHalfWritten(count int, mayBeNew bool) bool {
	state := f.input.IntactCPUState()
	// OpenShift's kubelet can leave CPUs out of the file without being killed.
	if state == nil || f.input.Settings().RefusesOwnFile() {
		return false
	}
	// The unlisted pods may have exclusive CPUs according to the other state files, but lack them in this one.
	unlisted := f.input.UnlistedPods(state)
	if len(unlisted.Pods) > 0 {
		return unlisted.IsHalfWritten(count)
	}
	// No pod is known to lack CPUs. If the other files name every pod, the missing CPUs were probably meant for a container
	// that had not started yet. But CPUs with high IDs are more likely to be new to the machine.
	otherFilesNameAllPods := unlisted.All
	return otherFilesNameAllPods && !mayBeNew
}

// podsInTransition returns the pods that a killed kubelet had begun to start or to remove. The kubelet updates
// cpu_manager_state and memory_manager_state one after the other, so such a pod is in only one of them. halfWritten is
// the file that the kubelet was writing, and the result is the pods that only the other file lists.
func (f *finder) podsInTransition(halfWritten string) (pods []startup.Holder) {
	otherFile := startup.CPUManagerState
	if halfWritten == startup.CPUManagerState {
		otherFile = startup.MemoryManagerState
	}
	listed := f.holdersIn(halfWritten)
	for _, h := range f.holdersIn(otherFile) {
		if !HasPod(listed, h.Pod) && !HasPod(pods, h.Pod) {
			pods = append(pods, h)
		}
	}
	return pods
}
