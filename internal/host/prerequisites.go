package host

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// readPrerequisites finds out whether swap or the kubelet's own credentials can keep the kubelet from starting. It leaves the
// settings of the configuration to package assess, because the caller may ask about other settings.
func (r *reader) readPrerequisites() {
	mayLackFiles := !r.snap.Live || r.snap.SOS || (r.opts.Archive != nil && !r.snap.Collected)
	if mayLackFiles || !r.knowsAllFlags() {
		return
	}
	swapIsOn := recordOrReplay(r, &r.facts.SwapIsOn, func() bool { return hasSwap(r.files) && !r.unmaskedLaunch.RunsSwapoff })
	credentials := recordOrReplay(r, &r.facts.Credentials, func() node.Credentials {
		return readCredentials(r.files, r.unmaskedLaunch.Layout, r.ownClientCAFile())
	})
	// The caller's flags may be only some of the kubelet's. An archive has the facts all the same, for later questions.
	if r.opts.Flags == nil && r.opts.Only == "" {
		r.snap.SwapIsOn, r.snap.Credentials = swapIsOn, credentials
	}
}

// knowsAllFlags reports whether ckpt has found the kubelet's whole command line on the node.
func (r *reader) knowsAllFlags() bool {
	found := r.facts.Launch
	addsOwnFlags := slices.Contains([]string{"k3s", "RKE2", "k0s"}, found.Distribution)
	return found.Origin != node.Presumed && !found.Gaps.Has(gap.Config) && !found.LacksExtraArgs() && !addsOwnFlags
}

// hasSwap reports whether /proc/swaps has a line below its heading.
func hasSwap(files nodeFiles) bool {
	swaps, _ := files.readFile("/proc/swaps")
	return bytes.Contains(bytes.TrimSpace(swaps), []byte("\n"))
}

// ownClientCAFile returns the path of the client CA file in the node's own settings, or "". It reads the configuration again without
// masks, because a masked path would look like a missing file.
func (r *reader) ownClientCAFile() string {
	if file, isGiven := config.LastValue(r.unmaskedLaunch.Args.Strings(), "client-ca-file"); isGiven {
		return file
	}
	opts := r.opts
	opts.ShowSecrets = true
	own := r.readOwnSource(opts)
	if own == nil {
		return ""
	}
	return r.snap.AsInstalled(own.Config()).ClientCAFile()
}
