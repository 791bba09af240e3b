package problem

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// interrupted reports whether the kubelet was killed between two writes of the file
// that a cause is about.
func (a *finder) interrupted(g *group) bool {
	switch g.cause.Code {
	case finding.SumsDiffer.Code:
		st, _ := a.judged(startup.MemoryManagerState).(*kubelet.MemoryState)
		return st != nil && startup.IsMidUpdate(startup.MemoryManagerState, a.q.Files[startup.MemoryManagerState], nil) && a.q.PodsUnlistedInMemory(st) == nil
	case finding.CPUsChanged.Code:
		inFile, have := cpulist.Of(g.steps[0].File), cpulist.Of(g.steps[0].Machine)
		added := have.Minus(inFile)
		if len(added) == 0 || len(inFile.Minus(have)) > 0 || len(holding(a.holders(startup.CPUManagerState), added)) > 0 {
			return false
		}
		st, _ := a.judged(startup.CPUManagerState).(*kubelet.CPUState)
		if st == nil {
			return false
		}
		absent := a.q.UnlistedPods(st)
		if len(absent.Pods) == 0 { // the container had not started yet; but a CPU behind all others may be new
			return absent.All && added[0] < inFile[len(inFile)-1]
		}
		return absent.HalfWritten(len(added))
	}
	return false
}
