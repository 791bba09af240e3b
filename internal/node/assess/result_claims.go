package assess

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// findBadClaims compares the kubelet's resource claims with their drivers and CDI files. It returns a mismatch for each
// pod on the node whose claim has a fault, and for each fault that no pod is known for. It checks nothing if no pod runs,
// if only one manager is simulated, or if onlyFile names another state file than dra_manager_state.
func findBadClaims(snap *node.Snapshot, onlyFile string) (all []Mismatch) {
	asked := snap.Only == "" && (onlyFile == "" || onlyFile == startup.DRAManagerState)
	// After a boot no driver runs yet, and the kubelet prepares all claims again.
	if !asked || snap.Running.Idle() {
		return nil
	}
	add := func(pod string, f kubelet.Finding) {
		all = append(all, Mismatch{Mismatch: holdings.Mismatch{Kind: holdings.BadClaim, Pod: pod}, File: startup.DRAManagerState, Finding: f})
	}
	for driver, socket := range sorted.All(snap.ClaimEvidence.Sockets) {
		if socket == dradriver.SocketUnwatched {
			const registry = "/plugins_registry"
			add("", finding.DriverUnwatched.At(node.StateDir+registry, driver, node.StateDir+registry, snap.Dir+registry))
		}
	}
	pods := sync.OnceValue(snap.Inventory) // which is costly, and not needed for sound claims
	hasProcess := func(uid string) bool {
		p := pods().Pod(uid)
		return p != nil && p.Observed != nil && !p.Observed.Stopped
	}
	isGone := func(uid string) bool {
		if p := pods().Pod(uid); p != nil {
			return p.Presence == inventory.Gone
		}
		return pods().Complete // only a complete inventory proves that a pod which it lacks is gone
	}
	for _, fault := range dradriver.Faults(snap.Claims(), snap.ClaimEvidence, hasProcess) {
		if fault.Kind == dradriver.Dropped { // only the kubelet knew its pods
			add("", claimFinding(snap, fault, ""))
		}
		for _, uid := range fault.Pods {
			if !isGone(uid) {
				add(uid, claimFinding(snap, fault, uid))
			}
		}
	}
	return all
}

// claimFinding says what the fault of a claim means for one of its pods.
func claimFinding(snap *node.Snapshot, f dradriver.Fault, uid string) kubelet.Finding {
	at := fmt.Sprintf("%s[%q][%q]", startup.DRAManagerState, cmp.Or(f.Name, f.UID), f.Driver)
	pod := podName(snap, uid)
	switch f.Kind {
	case dradriver.DriverGone:
		why := "which has no socket"
		if f.Socket == dradriver.SocketStale {
			why = "which does not listen at its socket"
		}
		return finding.DriverGone.At(at, pod, f.Name, f.Driver, why)
	case dradriver.Dropped:
		devices := "its devices are"
		if len(f.Devices) > 0 {
			devices = words.And(f.Devices...) + words.Plural(len(f.Devices), " is", " are")
		}
		return finding.ClaimDropped.At(at, f.Driver, cmp.Or(f.Name, f.UID), startup.DRAManagerState, devices)
	case dradriver.Forgotten:
		return finding.ClaimForgotten.At(at, pod, f.Name, f.Driver)
	case dradriver.CheckpointCorrupt:
		return finding.DriverCheckpointCorrupt.At(at, pod, f.Name, f.Driver)
	}
	// The remaining kind is CDIUnresolvable, which has at least one such device.
	devices := f.Unresolvable()
	first, row := devices[0], finding.CDIUnresolvable
	why := "no CDI file defines " + first.ID
	if first.Definition == dradriver.Conflicting {
		why = words.And(first.Files...) + " each define CDI device " + first.ID
		row = row.Hinting("remove all but one of these files")
	} else if invalid := snap.ClaimEvidence.InvalidCDIFiles; len(invalid) > 0 {
		why += " (" + invalid[0] + " is not valid)"
	}
	if more := len(devices) - 1; more > 0 {
		why += ", and " + words.Count(more, "more device is", "more devices are") + " unresolvable"
	}
	return row.At(at, pod, f.Name, why)
}

// unreadClaimFilesNotes returns a note if a CDI file or a driver's checkpoint could not be compared with the claims.
func unreadClaimFilesNotes(unread []string) []string {
	if len(unread) == 0 {
		return nil
	}
	note := "claims were not checked against " + unread[0] + ", which is too large or unreadable"
	if more := len(unread) - 1; more > 0 {
		note += ", nor against " + words.Count(more, "other file", "other files")
	}
	return []string{note}
}
