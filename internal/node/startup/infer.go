package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Running is what runs on a node.
type Running = holdings.Observed

// Claim is what one container has to itself.
type Claim = holdings.Assignment

// InferAssignments asks the containers of a node. It returns nil if they do not tell.
func (q *Input) InferAssignments() *holdings.Inferred {
	if !q.Running.HasRunningPods() || q.Gaps.Has(gap.Machine) || len(q.Releases) != 1 {
		return nil
	}
	fresh := q.freshCPUs()
	if fresh.CPU == nil {
		return nil
	}
	s := holdings.Setup{CPUs: fresh.CPU.DefaultCPUSet, Reserved: fresh.ReservedCPUs, WholePods: q.Settings().AssignsToPods()}
	for _, n := range q.Machine.Nodes {
		s.HugePages = s.HugePages || slices.ContainsFunc(n.Hugepages, func(h machine.Hugepages) bool { return h.NumPages > 0 })
	}
	s.Allocated, _ = new(UnlistedPods).read(q, AllocatedPods).(*kubelet.AllocatedState)
	return holdings.Infer(q.Running, s)
}

// Recorded is what the intact state files assign.
func (q *Input) Recorded() (rec holdings.Recorded) {
	var files UnlistedPods
	rec.CPU, _ = files.read(q, CPUManagerState).(*kubelet.CPUState)
	rec.Memory, _ = files.read(q, MemoryManagerState).(*kubelet.MemoryState)
	rec.Devices, _ = files.read(q, DeviceCheckpoint).(*kubelet.DeviceState)
	if st, ok := files.read(q, AllocatedPods).(*kubelet.AllocatedState); ok {
		rec.Allocated = st.ByPod()
	}
	return rec
}
