package assess

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// findBadClaims compares the kubelet's resource claims with their drivers and CDI files, and returns a mismatch for each
// fault. A fault that affects several pods gets one for each. onlyFile is the state file that the question is about, or
// "" for all files.
func findBadClaims(snap *node.Snapshot, onlyFile string) []Mismatch {
	asksAboutClaims := snap.Only == "" && (onlyFile == "" || onlyFile == startup.DRAManagerState)
	// If no pod runs, as after a boot, no driver runs either, and the kubelet will prepare all claims again.
	if !asksAboutClaims || snap.Running.Idle() {
		return nil
	}
	ofClaims := faultyClaims(snap)
	return slices.Concat(unwatchedDrivers(snap), ofClaims, otherCorruptCheckpoints(snap, ofClaims))
}

// otherCorruptCheckpoints returns a mismatch for each corrupt checkpoint of a driver that no mismatch in ofClaims is about. Such
// a file keeps new pods waiting. The kubelet may have no record of their claims, because it records a claim only once the driver
// has registered.
func otherCorruptCheckpoints(snap *node.Snapshot, ofClaims []Mismatch) (all []Mismatch) {
	for file, checkpoint := range sorted.All(snap.Drivers) {
		isReported := slices.ContainsFunc(ofClaims, func(m Mismatch) bool { return m.corruptCheckpoint == file })
		if !checkpoint.Corrupt || isReported {
			continue
		}
		row := finding.DriverCheckpointCorrupt
		row.Message = "the checkpoint of DRA driver %s is corrupt: the driver may fail, and new pods then wait for their claims"
		onNode := driverCheckpointPath(snap, dradriver.Status{Driver: checkpoint.Driver, CheckpointFile: file})
		row.Hint = "the corrupt file is " + onNode + "; see the driver's log"
		const noPod = ""
		all = append(all, claimMismatch(noPod, row.At(onNode, checkpoint.Driver)))
	}
	return all
}

// unwatchedDrivers returns a mismatch for each DRA driver that registers in the default directory, while the kubelet
// watches another one.
func unwatchedDrivers(snap *node.Snapshot) (all []Mismatch) {
	const registry, noPod = "/plugins_registry", ""
	defaultDir, watchedDir := node.StateDir+registry, snap.Dir+registry
	for driver, socket := range sorted.All(snap.ClaimEvidence.Sockets) {
		if socket == dradriver.SocketUnwatched {
			all = append(all, claimMismatch(noPod, finding.DriverUnwatched.At(defaultDir, driver, defaultDir, watchedDir)))
		}
	}
	return all
}

// faultyClaims returns a mismatch for each pod that may still be on the node, and whose resource claim has a fault. A
// claim that the kubelet has dropped gets a mismatch without a pod, because only the kubelet knew its pods.
func faultyClaims(snap *node.Snapshot) (all []Mismatch) {
	pods := sync.OnceValue(snap.Inventory) // the inventory is costly, and not needed if all claims are sound
	hasProcess := func(uid string) bool {
		pod := pods().Pod(uid)
		return pod != nil && pod.Observed != nil && !pod.Observed.Stopped
	}
	isGone := func(uid string) bool {
		if pod := pods().Pod(uid); pod != nil {
			return pod.Presence == inventory.Gone
		}
		return pods().Complete // only a complete inventory proves that a pod which it lacks is gone
	}
	for _, fault := range dradriver.Faults(snap.Claims(), snap.ClaimEvidence, hasProcess) {
		if fault.Kind == dradriver.Dropped {
			const noPod = ""
			all = append(all, claimMismatch(noPod, claimFinding(snap, fault, noPod)))
		}
		for _, uid := range fault.Pods {
			if isGone(uid) {
				continue
			}
			m := claimMismatch(uid, claimFinding(snap, fault, uid))
			if fault.Kind == dradriver.CheckpointCorrupt {
				m.corruptCheckpoint = fault.CheckpointFile
			}
			all = append(all, m)
		}
	}
	return all
}

// claimMismatch returns the mismatch that reports a finding about a resource claim. uid is the affected pod, or "" if
// none is known.
func claimMismatch(uid string, f kubelet.Finding) Mismatch {
	return Mismatch{Mismatch: holdings.Mismatch{Kind: holdings.BadClaim, Pod: uid}, File: startup.DRAManagerState, Finding: f}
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
			devices = words.And(words.Few(f.Devices)...) + words.Plural(len(f.Devices), " is", " are")
		}
		hint := droppedClaimHint(driverCheckpointPath(snap, f.Status))
		return finding.ClaimDropped.Hinting(hint).At(at, f.Driver, cmp.Or(f.Name, f.UID), startup.DRAManagerState, devices)
	case dradriver.Forgotten:
		return finding.ClaimForgotten.At(at, pod, f.Name, f.Driver)
	case dradriver.CheckpointCorrupt:
		corrupt := finding.DriverCheckpointCorrupt.At(at, pod, f.Name, f.Driver)
		corrupt.Hint = "the corrupt file is " + driverCheckpointPath(snap, f.Status) + "; " + corrupt.Hint
		return corrupt
	}
	// The remaining kind is CDIUnresolvable, which has at least one such device.
	devices := f.Unresolvable()
	first, aboutOthers := devices[0], ""
	if more := len(devices) - 1; more > 0 {
		aboutOthers = ", and " + words.Count(more, "more device is", "more devices are") + " unresolvable"
	}
	if first.Definition == dradriver.Conflicting {
		why := words.And(first.Files...) + " each define CDI device " + first.ID
		return finding.CDIUnresolvable.Hinting("remove all but one of these files").At(at, pod, f.Name, why+aboutOthers)
	}
	if len(first.Files) > 0 {
		dir := path.Dir(first.Files[0])
		why := "CDI device " + first.ID + " is defined in " + dir + ", which is not among the container runtime's cdi_spec_dirs"
		hint := "add " + dir + " to cdi_spec_dirs, or configure the driver to write to a directory that is listed there"
		return finding.CDIUnresolvable.Hinting(hint).At(at, pod, f.Name, why+aboutOthers)
	}
	why := "no CDI file defines " + first.ID
	if invalid := snap.ClaimEvidence.InvalidCDIFiles; len(invalid) > 0 {
		why += " (" + invalid[0] + " is not valid)"
	}
	return finding.CDIUnresolvable.At(at, pod, f.Name, why+aboutOthers)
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

// idleConnectionNotes returns a note if a claim waits for its driver under a kubelet whose connections to drivers can hang.
// See https://github.com/kubernetes/kubernetes/pull/133926.
func idleConnectionNotes(snap *node.Snapshot) []string {
	patch, isKnown := release.PatchOf(snap.Kubelet.Version)
	if snap.Kubelet.Release != "1.34" || !isKnown || patch >= 2 {
		return nil
	}
	waiting := findFirst(snap.Claims(), func(claim dradriver.Status) bool {
		return claim.Kubelet == dradriver.RecordPreparing && claim.Socket == dradriver.SocketListening
	})
	if waiting == nil {
		return nil
	}
	return []string{"claim " + waiting.Name + " is not prepared yet. In kubelets 1.34.0 and 1.34.1, the connection to a DRA driver hangs " +
		"after 30 idle minutes. If the claim keeps waiting, restart the kubelet once ckpt verify finds no problem, and upgrade to 1.34.2 or later"}
}
