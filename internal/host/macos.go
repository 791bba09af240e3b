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

// copiedOnMac reports whether a copy of a node was packed on macOS, whose tar adds a companion file ._NAME to each file.
//
// A real node can have such companions too, if somebody has uploaded files from a Mac. So this function looks only for the
// companions of files that nobody would upload. A running system, which has /proc/self, is never such a copy.
func copiedOnMac(files *input.Reader) bool {
	hasCompanion := func(name string) bool { return exists(files, path.Join(path.Dir(name), "._"+path.Base(name))) }
	neverUploaded := []string{"/var", "/etc/hostname", "/proc/cpuinfo", manifestFile, node.StateDir, node.StateDir + "/cpu_manager_state"}
	return slices.ContainsFunc(neverUploaded, hasCompanion) && !exists(files, "/proc/self")
}

// checkCompanions returns an error if one of the drop-in paths in names is a ._NAME file of macOS in an archive. It is
// then unknown whether the node has that file too, where it would stop the kubelet.
func (r *reader) checkCompanions(names []string) error {
	if r.opts.Archive == nil || r.snap.Collected {
		return nil // a plain directory or the output of ckpt collect is taken to show the node's files as they are
	}
	for _, name := range names {
		if input.IsCompanion(path.Base(name)) {
			return fmt.Errorf("%q is metadata of macOS; if the node has this file too, the kubelet will not start", name)
		}
	}
	return nil
}
