package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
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
		CPUs:         started.CPU.DefaultCPUSet,
		Reserved:     started.ReservedCPUs,
		WholePods:    in.Settings().AssignsToPods(),
		PodLevelCPUs: in.Settings().GateOn(kubelet.GatePodLevelResourceManagers),
		HugePages:    in.HasHugePages(),
		Allocated:    in.IntactAllocatedState(),
	})
}

// MayBeInFlux reports whether a running kubelet may be admitting or removing the pod of an assignment, so that the state files
// need not list it. A pod's spec can show that the pod is there to stay.
func (in *Input) MayBeInFlux(a Assignment) bool {
	if !a.InFlux {
		return false
	}
	p := in.Inventory().Pod(a.Pod)
	return p == nil || in.MayBeDeleted(p) || !in.IsEstablished(p)
}

// PodsDroppedOrLost returns the pods that have run for a while with exclusive CPUs or guaranteed memory, and that the state files
// have just ceased to list. Either such a pod was deleted by force, or someone has put older files back. A pod that
// actuated_pods_state has dropped too counts as deleted.
func (in *Input) PodsDroppedOrLost() (uids []string) {
	inferred := in.InferAssignments()
	if inferred == nil {
		return nil
	}
	cpus, memory := in.IntactCPUState(), in.IntactMemoryState()
	for _, a := range inferred.Assignments {
		lacksCPUs := cpus != nil && in.Settings().StaticCPU() && !a.CPUs.IsEmpty() && !in.Running.InCPUState(cpus, a)
		lacksMemory := memory != nil && in.Settings().StaticMemory() && a.Memory != nil && memory.Entries[a.Pod][a.Container] == nil
		if isUnlisted := a.InFlux && (lacksCPUs || lacksMemory); !isUnlisted {
			continue
		}
		if p := in.Inventory().Pod(a.Pod); p != nil && p.Actuated.ContainerResources != nil && in.IsEstablished(p) && in.MayBeDeleted(p) {
			uids = collections.AppendUnique(uids, a.Pod)
		}
	}
	return uids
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
