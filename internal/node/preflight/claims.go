package preflight

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// Running is what runs on a node.
type Running = holdings.Observed

// Claim is what one container has to itself.
type Claim = holdings.Assignment

// Claims asks the containers of a node. It returns nil if they do not tell.
func (q *Question) Claims() *holdings.Inferred {
	if !q.Running.Known() || q.Gaps.Has(gap.Machine) || len(q.Releases) != 1 {
		return nil
	}
	fresh := q.freshCPUs()
	if fresh.CPU == nil {
		return nil
	}
	s := holdings.Setup{CPUs: fresh.CPU.DefaultCPUSet, Reserved: fresh.ReservedCPUs, WholePods: newStart(&shared{q: q}, q.Releases[0]).wholePods()}
	for _, n := range q.Machine.Nodes {
		s.HugePages = s.HugePages || slices.ContainsFunc(n.Hugepages, func(h Hugepages) bool { return h.NumPages > 0 })
	}
	s.Allocated, _ = new(Absent).read(q, AllocatedPods).(*kubelet.AllocatedState)
	return holdings.Infer(q.Running, s)
}

// Recorded is what the intact state files assign.
func (q *Question) Recorded() (rec holdings.Recorded) {
	var files Absent
	rec.CPU, _ = files.read(q, CPUManagerState).(*kubelet.CPUState)
	rec.Memory, _ = files.read(q, MemoryManagerState).(*kubelet.MemoryState)
	rec.Devices, _ = files.read(q, DeviceCheckpoint).(*kubelet.DeviceState)
	if st, ok := files.read(q, AllocatedPods).(*kubelet.AllocatedState); ok {
		rec.Allocated = st.ByPod()
	}
	return rec
}
