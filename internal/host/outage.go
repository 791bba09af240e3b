package host

import (
	"context"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
)

// ServiceStatus is what a service manager says of the kubelet's unit.
type ServiceStatus struct {
	// Failed is set if the unit's last start has failed, and no new start has begun.
	Failed bool
	// Stopped is set if the unit has been stopped, so that it does not start by itself.
	Stopped bool
	// Since is the time from the boot until that failure, or zero if it is unknown.
	Since time.Duration
	// Staleness says whether the files of a failed unit have changed since the service manager loaded them.
	Staleness Staleness
}

// readOutage records in Snapshot.Kubelet.Outage whether the kubelet is down although it should run. It records no outage if the
// caller has given another configuration or machine, as with --config. The caller then asks about a different setup, and the
// failure of the node's own kubelet is no evidence about that setup.
func (r *reader) readOutage(ctx context.Context) {
	if !r.opts.isConfigOverridden() && !r.opts.isMachineOverridden() {
		r.snap.Kubelet.Outage = recordOrReplay(r, &r.facts.Outage, func() node.Outage { return r.findOutage(ctx) })
	}
	// ckpt collect does not pack the log of ckpt fix. If its output has that log all the same, somebody has run ckpt fix on the
	// unpacked archive. The recorded outage is then older than the state files, and no longer applies.
	if r.snap.Collected && len(r.readFixLog()) > 0 {
		r.snap.Kubelet.Outage = node.NoOutage
	}
}

// findOutage reports whether the kubelet of a running system is down although it should run, and how that shows:
//
//   - AwaitsReload: its systemd unit has failed, and systemd would start it again with outdated settings.
//   - Failed: its systemd unit has failed, and none of its files has changed since.
//   - Absent: the unit's status is unknown, and pods run although there is no kubelet process.
//   - NoOutage: none of these applies, or ckpt cannot tell.
//
// It also notes in the snapshot whether the unit has been stopped, or touched since its load.
func (r *reader) findOutage(ctx context.Context) node.Outage {
	isRunningSystem := r.snap.Live && r.opts.Archive == nil
	if !isRunningSystem || r.snap.Service == "" || r.snap.Kubelet.Running {
		return node.NoOutage
	}
	var status *ServiceStatus
	if r.opts.AskService != nil {
		status = r.opts.AskService(ctx, r.opts.Root, r.snap.Service)
	}
	r.snap.Kubelet.Stopped = status != nil && status.Stopped
	r.snap.Kubelet.UnitTouched = status != nil && status.Staleness == Touched
	seesProcesses := exists(r.files.root, "/proc/1/comm")
	noKubeletProcess := seesProcesses && r.snap.Process == nil
	switch {
	case status != nil && status.Failed && status.Staleness == Stale:
		return node.AwaitsReload
	case status != nil && status.Failed && !r.changedSinceFailure(status.Since):
		return node.Failed
	case status == nil && noKubeletProcess && r.snap.Running.HasRunningPods():
		return node.Absent
	}
	return node.NoOutage
}

// changedSinceFailure reports whether the kubelet's binary, flags, configuration or state files were modified after its
// unit failed. If so, that failure says nothing about the next start. sinceBoot is the time from the boot to the failure. The
// result is false if the time of the failure is unknown.
func (r *reader) changedSinceFailure(sinceBoot time.Duration) bool {
	if sinceBoot == 0 || r.snap.Booted.IsZero() {
		return false
	}
	paths := append(r.configPaths(), r.snap.Kubelet.Binary, r.snap.Dir) // the directory's time shows whether a file was deleted
	for _, f := range kubelet.Files() {
		paths = append(paths, f.Path(r.snap.RootDir))
	}
	failedAt := r.snap.Booted.Add(sinceBoot)
	return slices.ContainsFunc(paths, func(path string) bool { return r.files.modTime(path).After(failedAt) })
}
