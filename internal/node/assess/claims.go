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
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// findBadClaims compares the kubelet's resource claims with their drivers and CDI files. It returns a mismatch for each
// pod on the node whose claim has a fault. It checks nothing if no pod runs, if only one manager is simulated, or if
// onlyFile names another state file than dra_manager_state.
func findBadClaims(snap *node.Snapshot, onlyFile string) (all []Mismatch) {
	asked := snap.Only == "" && (onlyFile == "" || onlyFile == startup.DRAManagerState)
	// After a boot no driver runs yet, and the kubelet prepares all claims again.
	if !asked || snap.Running.Idle() {
		return nil
	}
	claims := snap.Claims()
	if len(claims) == 0 {
		return nil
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
		return pods().Complete
	}
	for _, fault := range dradriver.Faults(claims, snap.ClaimEvidence, hasProcess) {
		for _, uid := range fault.Pods {
			if !isGone(uid) {
				all = append(all, Mismatch{Mismatch: holdings.Mismatch{Kind: holdings.BadClaim, Pod: uid},
					File: startup.DRAManagerState, Finding: claimFinding(snap, fault, uid)})
			}
		}
	}
	return all
}

// claimFinding says what the fault of a claim means for one of its pods.
func claimFinding(snap *node.Snapshot, f dradriver.Fault, uid string) kubelet.Finding {
	at := fmt.Sprintf("%s[%q][%q]", startup.DRAManagerState, f.Name, f.Driver)
	pod := cmp.Or(snap.PodName(uid), uid)
	switch f.Kind {
	case dradriver.DriverGone:
		why := "which has no socket"
		if f.Socket == dradriver.SocketStale {
			why = "which does not listen at its socket"
		}
		return finding.DriverGone.At(at, pod, f.Name, f.Driver, why)
	case dradriver.Forgotten:
		return finding.ClaimForgotten.At(at, pod, f.Name, f.Driver)
	case dradriver.CheckpointCorrupt:
		return finding.DriverCheckpointCorrupt.At(at, pod, f.Name, f.Driver)
	}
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
