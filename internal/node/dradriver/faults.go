package dradriver

import "slices"

// FaultKind is what is wrong with a claim.
type FaultKind int

// The kinds of faults.
const (
	DriverGone FaultKind = iota
	CDIUnresolvable
	Forgotten // the driver's checkpoint lacks the claim
	CheckpointCorrupt
	Dropped // the kubelet's checkpoint lacks the claim
)

// Fault is something wrong with a claim.
type Fault struct {
	Kind FaultKind
	Status
}

// Faults returns what is wrong with the claims: a driver that is gone although the kubelet will need it, a CDI device
// that does not resolve, a driver's checkpoint that is corrupt, or a claim that only one of the kubelet and the driver
// has recorded. It leaves out claims that may be in the middle of being prepared or released. hasProcess reports
// whether a pod is known to have a running process.
func Faults(claims []Status, e Evidence, hasProcess func(pod string) bool) (faults []Fault) {
	// The kubelet prepares a claim before a pod's first process, and releases it after the last.
	inUse := func(s Status) bool { return slices.ContainsFunc(s.Pods, hasProcess) }
	// A claim has one status for each of its drivers. These maps, by UID, combine them.
	waitsForDriver := map[string]bool{}
	inKubelet := map[string]bool{}
	for _, s := range claims {
		inKubelet[s.UID] = inKubelet[s.UID] || s.Kubelet != RecordMissing
		driverIsGone := s.Socket == SocketMissing || s.Socket == SocketStale
		if driverIsGone && s.needsDriver && (s.Kubelet == RecordPrepared || inUse(s)) {
			faults = append(faults, Fault{DriverGone, s})
			waitsForDriver[s.UID] = true
		}
	}
	for _, s := range claims {
		// The kubelet records a claim before its driver does, and removes it after, so the driver should never have it
		// alone.
		onlyInDriver := !inKubelet[s.UID] && s.Checkpoint == RecordPrepared
		mayBeUninstalled := s.Socket == SocketMissing // and has left its file behind
		if onlyInDriver && !mayBeUninstalled {
			faults = append(faults, Fault{Dropped, s})
		}
		// A claim that is being prepared or released may lack its CDI devices or its record in the driver. For example,
		// while the kubelet waits for one driver, another may have released its part of the claim already. Some drivers
		// also start empty after a boot, and get a claim again when its pod starts. But a claim that a running process
		// uses must be fully prepared.
		mayBeChanging := e.Settling || waitsForDriver[s.UID] || s.Checkpoint == RecordPreparing || s.Checkpoint == RecordMissing
		if s.hasDevices && (!mayBeChanging || inUse(s)) {
			faults = append(faults, faultsOfPrepared(s)...)
		}
	}
	return faults
}

// faultsOfPrepared returns what is wrong with the CDI devices and the driver's checkpoint of a claim that should be
// fully prepared.
func faultsOfPrepared(s Status) (faults []Fault) {
	if len(s.Unresolvable()) > 0 {
		faults = append(faults, Fault{CDIUnresolvable, s})
	}
	switch s.Checkpoint {
	case RecordMissing:
		faults = append(faults, Fault{Forgotten, s})
	case RecordCorrupt:
		faults = append(faults, Fault{CheckpointCorrupt, s})
	}
	return faults
}
