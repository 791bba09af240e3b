package problem

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// wasInterrupted reports whether a group's faults come from a kubelet that was killed between
// two writes of the file.
func (f *finder) wasInterrupted(g *group) bool {
	switch g.cause.Code {
	case finding.SumsDiffer.Code:
		st, _ := f.input.IntactContent(startup.MemoryManagerState).(*kubelet.MemoryState)
		return st != nil && startup.IsMidUpdate(startup.MemoryManagerState, f.input.Files[startup.MemoryManagerState], nil) &&
			f.input.PodsUnlistedInMemory(st) == nil
	case finding.CPUsChanged.Code:
		inFile, have := cpulist.Of(g.steps[0].File), cpulist.Of(g.steps[0].Machine)
		added := have.Minus(inFile)
		if len(added) == 0 || len(inFile.Minus(have)) > 0 || len(holdersOfCPUs(f.holdersIn(startup.CPUManagerState), added)) > 0 {
			return false
		}
		st, _ := f.input.IntactContent(startup.CPUManagerState).(*kubelet.CPUState)
		if st == nil {
			return false
		}
		unlisted := f.input.UnlistedPods(st)
		if len(unlisted.Pods) == 0 { // the container had not started yet; but a CPU behind all others may be new
			return unlisted.All && added[0] < inFile[len(inFile)-1]
		}
		return unlisted.IsHalfWritten(len(added))
	}
	return false
}

// podsInTransition returns the pods that the CPU or memory file lists and this file does not:
// a kubelet that was killed had begun to start or to remove them.
func (f *finder) podsInTransition(name string) (pods []startup.Holder) {
	listed := f.holdersIn(name)
	for _, other := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		for _, h := range f.holdersIn(other) {
			if !hasPod(listed, h.Pod) && !hasPod(pods, h.Pod) {
				pods = append(pods, h)
			}
		}
	}
	return pods
}
