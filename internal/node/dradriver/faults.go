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
)

// Fault is something wrong with a claim that the kubelet has.
type Fault struct {
	Kind FaultKind
	Status
}

// Faults returns what is wrong with the claims: a driver that is gone although the kubelet will need it, a CDI device
// that does not resolve, or a driver's checkpoint that is corrupt or lacks the claim. It leaves out claims that may be
// in the middle of being prepared or released. HasProcess reports whether a pod is known to have a running process.
func Faults(claims []Status, e Evidence, hasProcess func(pod string) bool) (faults []Fault) {
	// The kubelet prepares a claim before a pod's first process, and releases it after the last.
	inUse := func(s Status) bool { return slices.ContainsFunc(s.Pods, hasProcess) }
	waitsForDriver := map[string]bool{}
	for _, s := range claims {
		isGone := s.Socket == SocketMissing || s.Socket == SocketStale
		if isGone && s.needsDriver && (s.Kubelet == RecordPrepared || inUse(s)) {
			faults = append(faults, Fault{DriverGone, s})
			waitsForDriver[s.UID] = true
		}
	}
	for _, s := range claims {
		// While one driver is awaited, another may have released its part already.
		mayBeChanging := e.Settling || waitsForDriver[s.UID] || s.Checkpoint == RecordPreparing
		if !s.hasDevices || (mayBeChanging && !inUse(s)) {
			continue
		}
		if len(s.Unresolvable()) > 0 {
			faults = append(faults, Fault{CDIUnresolvable, s})
		}
		switch s.Checkpoint {
		case RecordMissing:
			faults = append(faults, Fault{Forgotten, s})
		case RecordCorrupt:
			faults = append(faults, Fault{CheckpointCorrupt, s})
		}
	}
	return faults
}
