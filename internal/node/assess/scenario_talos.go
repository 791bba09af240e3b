package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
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

// talosWillDelete reports whether the kubelet's next start has to be simulated without the file of d. Talos checks its files
// at boot and after a change of the kubelet's settings, but not when it restarts a kubelet that has failed.
func talosWillDelete(snap *node.Snapshot, d node.Deletion, isReconfigured bool) bool {
	reason := talosDeletionReason(snap, &snap.Input, d)
	if reason == "" {
		return false
	}
	if isReconfigured {
		return true
	}
	refusal := refusalOf(snap, d.Name)
	// A kubelet that accepts the file keeps running until a boot or a change of its settings, and Talos checks at both.
	if refusal == nil {
		return true
	}
	if awaits, isKnown := snap.AwaitsTalos[d.Name]; isKnown {
		return awaits
	}
	// The only other sign of a change is an intact file that was written for other settings.
	hasSameReason := (refusal.Code == finding.PolicyChanged.Code) == (reason == otherPolicy)
	return isAboutChangedSetting(*refusal) && hasSameReason
}

// asksToReconfigureTalos reports whether the question changes the release or the settings of a kubelet on Talos.
func asksToReconfigureTalos(snap *node.Snapshot, o Options, release string) bool {
	if !snap.IsTalos() {
		return false
	}
	isNew := func(setting string) bool { return !snap.OwnSource.Has(setting, release) }
	changesRelease := snap.Kubelet.Minor() != "" && isOtherRelease(snap, release)
	replacesConfig := snap.HasOtherSettings() && len(snap.AskedGates) == 0 // --gates only says what to assume
	return changesRelease || replacesConfig || slices.ContainsFunc(o.Settings, isNew)
}

// talosDeletionReason returns why a check by Talos would delete the file of d, whose content is taken from files. The result
// is "" if Talos keeps the file, if the file does not exist, or if the configuration is unknown.
//
// Unlike the kubelet, Talos ignores flags, drop-ins, checksums and the sizes of NUMA nodes.
func talosDeletionReason(snap *node.Snapshot, files *startup.Input, d node.Deletion) deletionReason {
	if _, exists := files.Files[d.Name]; !exists || !d.IsByTalos() || snap.FilesOnlyGap() != nil {
		return ""
	}
	c := snap.AsAsked(snap.Source.MainOnly().Config()).Config
	if c.Unreadable {
		return ""
	}
	reason := undecodable
	switch st := files.Content(d.Name).(type) {
	case *kubelet.CPUState:
		reason = talosCPUStateReason(snap, c, st)
	case *kubelet.MemoryState:
		reason = talosMemoryStateReason(snap, c, st)
	}
	if d.When == node.OnPolicyChange && reason != otherPolicy {
		return ""
	}
	return reason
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
	shared := cpulist.Of(st.DefaultCPUSet)
	inFile := cpulist.New(slices.Concat(shared, assigned))
	sharesAssignedCPUs := len(shared.Intersect(cpulist.New(assigned))) > 0
	switch {
	case !c.StaticCPU() || len(inFile) == 0:
		return ""
	case len(shared) == 0 || sharesAssignedCPUs:
		return contradictory
	case len(misplacedReservedCPUs(c, shared)) > 0:
		return otherReservation
	case snap.Gaps.Has(gap.Machine):
		return ""
	}
	return talosOnlineCPUsReason(c, inFile, snap.Machine.Online())
}

// misplacedReservedCPUs returns the CPUs of reservedSystemCPUs that are wrongly in the shared pool, or wrongly missing from
// it. The pool must have all of them or, with strict-cpu-reservation, none of them.
func misplacedReservedCPUs(c config.Config, shared cpulist.List) cpulist.List {
	reserved := cpulist.Of(c.ReservedSystemCPUs)
	if c.SharesReserved() {
		return reserved.Minus(shared)
	}
	return reserved.Intersect(shared)
}

// talosOnlineCPUsReason returns why Talos deletes a cpu_manager_state whose CPUs, inFile, do not match the online CPUs,
// or "" if they do. The file normally lists all online CPUs. With strict-cpu-reservation, it must leave out exactly the
// reserved ones.
func talosOnlineCPUsReason(c config.Config, inFile, online cpulist.List) deletionReason {
	gone, unlisted := inFile.Minus(online), online.Minus(inFile)
	if len(gone) > 0 {
		return otherMachine
	}
	if c.SharesReserved() {
		if len(unlisted) > 0 {
			return otherMachine
		}
		return ""
	}
	if !matchesCPUReservation(c, unlisted) {
		return otherReservation
	}
	return ""
}

// matchesCPUReservation reports whether cpus are exactly those of reservedSystemCPUs. Without that field, the kubelet
// picks the reserved CPUs itself, so only their number is compared.
func matchesCPUReservation(c config.Config, cpus cpulist.List) bool {
	reserved := cpulist.Of(c.ReservedSystemCPUs)
	if len(reserved) == 0 {
		return len(cpus) == reservedCount(c)
	}
	return slices.Equal(cpus, reserved)
}

// reservedCount returns the number of CPUs that kubeReserved and systemReserved add up to, rounded up to a whole
// number.
func reservedCount(c config.Config) int {
	kube, _ := quantity.Parse(c.KubeReserved["cpu"]) // zero if it is not set
	system, _ := quantity.Parse(c.SystemReserved["cpu"])
	const wholeUnits = 0 // the scale is a power of ten
	count, _ := kube.Add(system).Scaled(wholeUnits)
	return int(count)
}

// talosMemoryStateReason returns why Talos deletes memory_manager_state, or "". It compares the file's policy and
// reservations with the configuration, and its NUMA nodes with the machine, if that is known.
func talosMemoryStateReason(snap *node.Snapshot, c config.Config, st *kubelet.MemoryState) deletionReason {
	if st.PolicyName != c.MemoryManagerPolicy {
		return otherPolicy
	}
	isEmpty := len(st.MachineState) == 0 && len(st.Entries) == 0
	if !c.StaticMemory() || isEmpty {
		return ""
	}
	var numaIDs []int
	for _, numaNode := range snap.Machine.Nodes {
		numaIDs = append(numaIDs, numaNode.ID)
	}
	knowsMachine := !snap.Gaps.Has(gap.Machine, gap.Memory)
	if knowsMachine && !slices.Equal(numaIDs, sorted.Keys(st.MachineState)) {
		return otherMachine
	}
	reservedByNUMANode := map[int]map[string]string{}
	for _, r := range c.ReservedMemory {
		reservedByNUMANode[int(r.NUMANode)] = r.Limits
	}
	for id, numaNode := range st.MachineState {
		if numaNode == nil {
			continue
		}
		for resource, recorded := range numaNode.MemoryMap {
			configured, _ := bytesOf(reservedByNUMANode[id][string(resource)]) // 0 if nothing is reserved
			if recorded != nil && recorded.SystemReserved != configured {
				return otherReservation
			}
		}
	}
	return ""
}
