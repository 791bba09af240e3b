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
	var onlineCPUs func() string // needed only for cpu_manager_state
	return startup.IsMidUpdate(file, f.input.Files[file], onlineCPUs) && f.input.PodsUnlistedInMemory(state) == nil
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
	// If it is certain that no pod lacks CPUs, the missing CPUs were probably meant for a container that had not
	// started yet. That conclusion is not drawn for CPUs that may be new to the machine.
	isListComplete := unlisted.All
	return isListComplete && !mayBeNew
}

// podsInTransition returns the pods that a killed kubelet had begun to start or to remove. name is cpu_manager_state or
// memory_manager_state, and the result is the pods that only the other of these two files lists.
func (f *finder) podsInTransition(name string) (pods []startup.Holder) {
	listed := f.holdersIn(name)
	for _, other := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		for _, h := range f.holdersIn(other) {
			if !HasPod(listed, h.Pod) && !HasPod(pods, h.Pod) {
				pods = append(pods, h)
			}
		}
	}
	return pods
}
