package host

import (
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// sameMoment is a tolerance. If the times of two files are this close, their order counts as unknown.
const sameMoment = 2 * time.Second

// talosCheckTime is a generous limit for how long Talos takes from a boot or a new configuration to its check.
const talosCheckTime = 5 * time.Minute

// findAwaitedChecks returns the value of Snapshot.AwaitsTalos. Talos writes the kubelet's configuration, checks the state
// files, and then starts the kubelet. So a later start, or a later change of a state file, shows that the check is over.
func (r *reader) findAwaitedChecks() map[string]bool {
	hasOriginalTimes := r.snap.Live && r.opts.Archive == nil
	// The order matters only to a kubelet that fails. Archives of healthy nodes omit it, so that an older ckpt can read them.
	if !r.snap.IsTalos() || !hasOriginalTimes || !r.mayFailToStart() {
		return nil
	}
	configured := later(r.snap.Booted, r.files.modTime(r.ownConfigPath()))
	started := lastStart(r.files)
	awaits := map[string]bool{}
	for _, d := range r.snap.Deleted {
		written := r.files.modTime(path.Join(r.snap.Dir, d.Name))
		used := later(started, written)
		// Copying a node gives all files the same time, which says nothing about Talos' check.
		mayBeCopies := configured.Sub(written).Abs() <= sameMoment
		switch {
		case time.Since(configured) > talosCheckTime && !mayBeCopies:
			awaits[d.Name] = false
		case configured.Sub(used).Abs() > sameMoment:
			awaits[d.Name] = used.Before(configured)
		}
	}
	if len(awaits) == 0 {
		return nil
	}
	return awaits
}

func (r *reader) mayFailToStart() bool {
	in := r.snap.Input
	in.Config = r.snap.Configured
	if r.snap.Kubelet.Release != "" {
		in.Releases = []string{r.snap.Kubelet.Release}
	}
	starts, _ := startup.Start(in) // the answer reports the error
	return slices.ContainsFunc(starts, func(start startup.Result) bool { return start.Error != "" })
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
