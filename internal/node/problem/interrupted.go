package problem

import "github.com/kubeckpt/ckpt/internal/node/startup"

// isMemoryHalfWritten reports whether memory_manager_state counts memory as used that no entry has, while no pod seems
// to have lost its entry. A kubelet leaves such a file if it is killed between two writes.
func (f *finder) isMemoryHalfWritten() bool {
	st := f.input.IntactMemoryState()
	return st != nil && startup.IsMidUpdate(startup.MemoryManagerState, f.input.Files[startup.MemoryManagerState], nil) &&
		f.input.PodsUnlistedInMemory(st) == nil
}

// areCPUsHalfWritten reports whether cpu_manager_state looks as if the kubelet was killed between the two writes that
// assign or release a container's CPUs. count is the number of CPUs that the file neither assigns nor shares. mayBeNew
// says that their IDs are high enough for them to be newly added CPUs.
//
// The result is no proof, because CPUs that have come back online are missing from the file too.
func (f *finder) areCPUsHalfWritten(count int, mayBeNew bool) bool {
	st := f.input.IntactCPUState()
	if st == nil || f.input.Settings().RefusesOwnFile() {
		return false
	}
	unlisted := f.input.UnlistedPods(st)
	if len(unlisted.Pods) == 0 { // the container had not started yet
		return unlisted.All && !mayBeNew
	}
	return unlisted.IsHalfWritten(count)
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
