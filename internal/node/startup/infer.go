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

// Assignment is what one container has exclusively.
type Assignment = holdings.Assignment

// InferAssignments works out from the running containers, without the managers' state files, which CPUs and memory they
// were assigned. It returns nil unless pods run, the machine is known, one release is selected, and its CPU manager
// would start without a state file.
func (in *Input) InferAssignments() *holdings.Inferred {
	if !in.Running.HasRunningPods() || in.Gaps.Has(gap.Machine) || len(in.Releases) != 1 {
		return nil
	}
	started := in.startCPUManagerWithoutFile()
	if started.CPU == nil {
		return nil
	}
	return holdings.Infer(in.Running, holdings.Setup{
		CPUs:      started.CPU.DefaultCPUSet,
		Reserved:  started.ReservedCPUs,
		WholePods: in.Settings().AssignsToPods(),
		HugePages: in.HasHugePages(),
		Allocated: in.IntactAllocatedState(),
	})
}

// HasHugePages reports whether any NUMA node of the machine has hugepages.
func (in *Input) HasHugePages() bool {
	return slices.ContainsFunc(in.Machine.Nodes, func(n machine.Node) bool {
		return slices.ContainsFunc(n.Hugepages, func(h machine.Hugepages) bool { return h.NumPages > 0 })
	})
}

// RecordedAssignments returns what the intact state files assign.
func (in *Input) RecordedAssignments() (rec holdings.Recorded) {
	rec.CPU = in.IntactCPUState()
	rec.PlatformCPUs = in.PlatformCPUs()
	rec.Memory = in.IntactMemoryState()
	rec.Devices, _ = in.IntactContent(DeviceCheckpoint).(*kubelet.DeviceState)
	if st := in.IntactAllocatedState(); st != nil {
		rec.Allocated = st.ByPod()
	}
	return rec
}
