package host

import (
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
)

// namedNode returns the node that a directory stands for when the user gives it as an argument, and reports whether there is
// such a node. The directory may be /var/lib/kubelet, a node's root, or a kubelet's directory that has a config.yaml. Without
// config.yaml, the state files in a directory are checked as single files.
func (s *search) namedNode(dir string) (Options, bool) {
	if s.opts.isDefaultKubeletDir(dir) {
		return s.opts, true
	}
	if found, ok := s.nodeAtRoot(dir); ok {
		return found, true
	}
	if _, err := s.files.ReadFile(dir+"/config.yaml", nil); err != nil {
		return Options{}, false
	}
	return s.nodeOfKubeletDir(dir)
}

// isDefaultKubeletDir reports whether the path argument dir names /var/lib/kubelet.
func (opts Options) isDefaultKubeletDir(dir string) bool {
	return opts.absolutePath(dir) == node.StateDir
}

// NodeOfFile returns the node in whose kubelet's directory a state file lies, and the file's path on that node. file is
// a path within opts.Root. ok is false if the file belongs to no node.
func NodeOfFile(opts Options, file string) (owner Options, onNode string, ok bool) {
	prefix, name, inDefaultDir := strings.Cut(opts.absolutePath(file), node.StateDir+"/")
	if !inDefaultDir {
		return nodeWithCustomRootDir(opts, path.Join("/", opts.absolutePath(file)))
	}
	if !looksLikeStateFile(name) {
		return opts, "", false
	}
	if prefix != "" { // the file is PREFIX/var/lib/kubelet/NAME, so PREFIX is the root of its node
		files := NewFileReader(opts.Root, nil)
		opts.Root, _ = files.Resolve(prefix)
		if opts.Root == "" || !isDir(files, prefix) {
			return opts, "", false
		}
	}
	return opts, path.Join(node.StateDir, name), true
}

// nodeWithCustomRootDir returns the node that owns a state file outside /var/lib/kubelet, and the file's path on that node. For
// example, /dump/node1/data/kubelet/cpu_manager_state belongs to the node copied to /dump/node1 if that node's kubelet has
// --root-dir=/data/kubelet.
//
// It tries the nearest copy of a node that contains the file, or else the node at opts. ok is true only if the file lies directly
// in the --root-dir of that node's kubelet.
func nodeWithCustomRootDir(opts Options, file string) (owner Options, onNode string, ok bool) {
	if !IsStateName(path.Base(file)) {
		return opts, "", false
	}
	s := newSearch(opts)
	dir := path.Dir(file)
	for root := path.Dir(dir); root != "/"; root = path.Dir(root) {
		if copied, isNode := s.nodeAtRoot(root); isNode {
			onNode = strings.TrimPrefix(file, root)
			return copied, onNode, path.Dir(onNode) == kubeletDir(copied)
		}
	}
	// Only the node at opts remains, and file is already a path on that node. kubeletDir has to read the node's systemd units, which
	// takes time. On this machine, most state files outside /var/lib/kubelet are mere copies, so that time is spent only if dir
	// has a pods directory, as a kubelet's directory does.
	isThisMachine := opts.Root == ""
	if isThisMachine && !isDir(s.files, dir+"/pods") {
		return opts, file, false
	}
	ownDir := kubeletDir(opts)
	if dir == ownDir {
		return opts, file, true
	}
	if ownDir == "" {
		return opts, file, false
	}
	onNode, ok = PathInKubeletDir(s.files, opts.Root, ownDir, file)
	return opts, onNode, ok
}

// kubeletDir returns the path of the kubelet's directory (--root-dir) on the node at opts, or "" if the node cannot be
// read.
func kubeletDir(opts Options) string {
	r, err := newReader(opts)
	if err != nil {
		return ""
	}
	r.readLaunch()
	return path.Clean(r.snap.Dir)
}

// absolutePath cleans a path and, if there is no root, resolves it against the working directory.
func (opts Options) absolutePath(name string) string {
	if abs, err := filepath.Abs(name); err == nil && opts.Root == "" {
		name = abs
	}
	return path.Clean(filepath.ToSlash(name))
}

// looksLikeStateFile reports whether a path is named like a state file, or like a copy of one such as
// cpu_manager_state.bak.
func looksLikeStateFile(name string) bool { return kubelet.KindOfName(name) != "" }

var stateFiles = sync.OnceValue(kubelet.Files)

// IsStateName reports whether base is exactly the base name of one of the kubelet's state files.
func IsStateName(base string) bool {
	for _, f := range stateFiles() {
		if path.Base(f.Name) == base {
			return true
		}
	}
	return false
}

// hasStateFile reports whether dir has a state file, either in the subdirectory where the kubelet keeps it or directly
// in dir.
func hasStateFile(files *input.Reader, dir string) bool {
	for _, f := range stateFiles() {
		if exists(files, path.Join(dir, f.Name)) || exists(files, path.Join(dir, path.Base(f.Name))) {
			return true
		}
	}
	return false
}
