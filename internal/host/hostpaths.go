package host

import (
	"path"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// hostPath returns the path at which this process reaches a path of the node. The result appears in messages, so it begins with the
// root as the user has spelled it.
func (r *reader) hostPath(onNode string) string {
	if r.opts.Root == "" {
		return onNode
	}
	// Links are resolved inside the node's root, because an absolute link would lead this process out of that root.
	located, err := r.files.root.Locate(r.files.pathInRoot(onNode))
	if err != nil { // for example, the node is in an archive
		return filepath.Join(r.opts.Root, path.Join("/", r.files.pathInRoot(onNode)))
	}
	return located
}

// findLinkedPaths fills Snapshot.LinkedPaths for the files that a printed command can name, and for their directories. The commands
// for a copy run on the node itself, and need none of this.
func (r *reader) findLinkedPaths() {
	if r.opts.Root == "" || !r.snap.Live {
		return
	}
	var names []string
	for _, f := range stateFiles() {
		names = append(names, path.Base(f.Name))
	}
	for name := range r.snap.Backups {
		names = append(names, name)
	}
	for uid, length := range r.snap.UserNamespaces.Lengths {
		if length == node.DamagedRecord {
			names = append(names, node.UserNamespaceRecord(uid))
		}
	}
	var paths []string
	for _, name := range names {
		file := r.snap.PathOf(name)
		paths = append(paths, file, path.Dir(file))
	}
	r.snap.LinkedPaths = map[string]string{}
	for _, onNode := range sorted.Unique(paths) {
		if located := r.hostPath(onNode); located != r.snap.HostPath(onNode) {
			r.snap.LinkedPaths[onNode] = located
		}
	}
}
