package dradriver

import "slices"

// FaultKind is what is wrong with a claim.
type FaultKind int

// The kinds of faults.
const (
	DriverGone        FaultKind = iota // the kubelet needs the driver, but its socket is missing or nothing listens there
	CDIUnresolvable                    // one of the claim's CDI devices is undefined, or has conflicting definitions
	Forgotten                          // the driver's checkpoint lacks the claim
	CheckpointCorrupt                  // the driver's checkpoint is corrupt
	Dropped                            // the kubelet's checkpoint lacks the claim
)

// Fault is something wrong with a claim.
type Fault struct {
	Kind FaultKind
	Status
}

// Faults returns what is wrong with the claims: a driver that is gone although the kubelet will need it, a CDI device
// that does not resolve, a driver's checkpoint that is corrupt, or a claim that only one of the kubelet and the driver
// has recorded. hasProcess reports whether a pod is known to have a running process.
//
// A claim that may be in the middle of being prepared or released is not checked for its CDI devices or its record in the
// driver, unless one of its pods has a process.
func Faults(claims []Status, e Evidence, hasProcess func(pod string) bool) (faults []Fault) {
	// The kubelet prepares a claim before a pod's first process starts, and releases it after the last one has ended. So a
	// claim that is in use must be fully prepared.
	inUse := func(s Status) bool { return slices.ContainsFunc(s.Pods, hasProcess) }
	// A claim has one status for each of its drivers. These sets of claim UIDs combine them.
	waitsForDriver := map[string]bool{} // a driver that the kubelet needs for the claim is gone
	inKubelet := map[string]bool{}      // the kubelet's file has the claim, or is unknown
	for _, s := range claims {
		if s.Kubelet != RecordMissing {
			inKubelet[s.UID] = true
		}
		driverIsGone := s.Socket == SocketMissing || s.Socket == SocketStale
		// The kubelet will need the driver to release the claim's devices. That matters only once a pod has received them.
		podHasDevices := s.Kubelet == RecordPrepared || inUse(s)
		if driverIsGone && s.needsDriver && podHasDevices {
			faults = append(faults, Fault{DriverGone, s})
			waitsForDriver[s.UID] = true
		}
	}
	for _, s := range claims {
		// A driver without a socket may have been uninstalled, and have left its file behind.
		if !inKubelet[s.UID] && s.Checkpoint == RecordPrepared && s.Socket != SocketMissing {
			// The kubelet records a claim before its driver does, and removes it afterwards. So the kubelet has lost this one.
			faults = append(faults, Fault{Dropped, s})
		}
		mustBeFullyPrepared := inUse(s) || !mayBeChanging(s, e, waitsForDriver[s.UID])
		if s.hasDevices && mustBeFullyPrepared {
			faults = append(faults, faultsOfPrepared(s)...)
		}
	}
	return faults
}

// mayBeChanging reports whether a claim may be in the middle of being prepared or released. Such a claim may lack its CDI
// devices or its record in the driver, although nothing is wrong.
//
// waitsForDriver says that one of the claim's drivers is gone. While the kubelet waits for that driver, another may already have
// released its part of the claim.
//
// The result is also true if the driver's checkpoint lacks the claim. Some drivers start with an empty checkpoint after a boot,
// and record the claim again when its pod starts.
func mayBeChanging(s Status, e Evidence, waitsForDriver bool) bool {
	return e.Settling || waitsForDriver || s.Checkpoint == RecordPreparing || s.Checkpoint == RecordMissing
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
