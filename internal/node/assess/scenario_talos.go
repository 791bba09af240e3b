package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// deletionReason is a clause that says why Talos deletes a state file. It is "" if Talos keeps the file.
type deletionReason string

const (
	undecodable      deletionReason = "the file cannot be decoded"
	contradictory    deletionReason = "the file contradicts itself"
	otherPolicy      deletionReason = "the file's policy is not the one in the configuration file"
	otherReservation deletionReason = "the file does not fit the reservation in the configuration file"
	otherMachine     deletionReason = "the file does not fit the machine"
)

// talosDeletionReason returns why Talos, on the node snap, deletes the named CPU or memory file among files before it
// starts the kubelet. It returns "" if Talos keeps the file, or if the file or the configuration is not there. Unlike
// the kubelet, Talos ignores flags, checksums and the sizes of NUMA nodes.
func talosDeletionReason(snap *node.Snapshot, files *startup.Input, file string) deletionReason {
	if _, exists := files.Files[file]; !exists || snap.FilesOnlyGap() != nil {
		return ""
	}
	source := snap.Source
	source.Line = config.Line{}
	c := source.Config()
	if c.Unreadable {
		return ""
	}
	switch st := files.Content(file).(type) {
	case *kubelet.CPUState:
		return talosCPUStateReason(snap, c, st)
	case *kubelet.MemoryState:
		return talosMemoryStateReason(snap, c, st)
	}
	return undecodable
}

// talosCPUStateReason returns why Talos deletes cpu_manager_state, or "". It compares the file's policy and CPUs with
// the configuration and, if the machine is known, with the online CPUs.
func talosCPUStateReason(snap *node.Snapshot, c config.Config, st *kubelet.CPUState) deletionReason {
	if st.PolicyName != c.CPUManagerPolicy {
		return otherPolicy
	}
	var assigned cpulist.List
	for _, containers := range st.Entries {
		for _, cpus := range containers {
			assigned = append(assigned, cpulist.Of(cpus)...)
		}
	}
	shared, reserved := cpulist.Of(st.DefaultCPUSet), cpulist.Of(c.ReservedSystemCPUs)
	inFile, online := cpulist.New(slices.Concat(shared, assigned)), cpulist.List(snap.Machine.Online())
	unlisted, strict := online.Minus(inFile), !c.SharesReserved()
	switch {
	case !c.StaticCPU() || len(inFile) == 0:
		return ""
	case len(shared) == 0 || len(shared.Intersect(cpulist.New(assigned))) > 0:
		return contradictory
	case strict && len(reserved.Intersect(shared)) > 0, !strict && len(reserved.Minus(shared)) > 0:
		return otherReservation
	case snap.Gaps.Has(gap.Machine):
		return ""
	case len(inFile.Minus(online)) > 0, !strict && len(unlisted) > 0:
		return otherMachine
	// With strict reservation, the file must leave out exactly the reserved CPUs, or as many as are reserved.
	case strict && len(reserved) > 0 && !slices.Equal(unlisted, reserved):
		return otherReservation
	case strict && len(reserved) == 0 && len(unlisted) != reservedCount(c):
		return otherReservation
	}
	return ""
}

// reservedCount returns the number of CPUs that kubeReserved and systemReserved add up to, rounded up to a whole
// number.
func reservedCount(c config.Config) int {
	kube, _ := quantity.Parse(c.KubeReserved["cpu"]) // zero if it is not set
	system, _ := quantity.Parse(c.SystemReserved["cpu"])
	count, _ := kube.Add(system).Scaled(0)
	return int(count)
}

// talosMemoryStateReason returns why Talos deletes memory_manager_state, or "". It compares the file's policy and
// reservations with the configuration, and its NUMA nodes with the machine, if that is known.
func talosMemoryStateReason(snap *node.Snapshot, c config.Config, st *kubelet.MemoryState) deletionReason {
	switch {
	case st.PolicyName != c.MemoryManagerPolicy:
		return otherPolicy
	case !c.StaticMemory() || len(st.MachineState)+len(st.Entries) == 0:
		return ""
	}
	var ids []int
	for _, n := range snap.Machine.Nodes {
		ids = append(ids, n.ID)
	}
	if !snap.Gaps.Has(gap.Machine, gap.Memory) && !slices.Equal(ids, sorted.Keys(st.MachineState)) {
		return otherMachine
	}
	limits := map[int]map[string]string{}
	for _, r := range c.ReservedMemory {
		limits[int(r.NUMANode)] = r.Limits
	}
	for id, n := range st.MachineState {
		if n == nil {
			continue
		}
		for resource, table := range n.MemoryMap {
			if want, _ := bytesOf(limits[id][string(resource)]); table != nil && table.SystemReserved != want {
				return otherReservation
			}
		}
	}
	return ""
}
