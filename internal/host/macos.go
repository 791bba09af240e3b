package host

import (
	"fmt"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
)

// The tar of macOS adds a companion ._NAME to each file. A kubelet would take ._10.conf for a drop-in, so it matters
// whether the companion is on the node, or only in its copy.

// copiedOnMac reports whether a copy of a node has companions of files that nobody edits and uploads by hand.
func copiedOnMac(files *input.Reader) bool {
	hasCompanion := func(name string) bool { return exists(files, path.Join(path.Dir(name), "._"+path.Base(name))) }
	witnesses := []string{"/var", "/etc/hostname", "/proc/cpuinfo", manifestFile, node.StateDir, node.StateDir + "/cpu_manager_state"}
	return slices.ContainsFunc(witnesses, hasCompanion) && !exists(files, "/proc/self")
}

// checkCompanions returns an error if one of names is a companion that the node may or may not have.
func (r *reader) checkCompanions(names []string) error {
	if r.opts.Archive == nil || r.Collected {
		return nil // what is there was read from the node itself
	}
	for _, name := range names {
		if input.IsCompanion(path.Base(name)) {
			return fmt.Errorf("%q is metadata of macOS, which stops the kubelet unless it is only in this archive", name)
		}
	}
	return nil
}
