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

// Find returns the nodes in the directory at, which may be a node's root, a kubelet's directory, or a directory
// with nodes below it. It skips archives and errors, and finds none in a directory of loose files. Stdin and Root
// are those of opts.
func Find(opts Options, at string) (found []Options) {
	p := &Places{search: newSearch(opts)}
	p.addDir(at)
	for _, m := range p.matches {
		if m.err == nil && m.archive == "" {
			found = append(found, m.node)
		}
	}
	return found
}

// namedNode returns the node that a directory stands for as a path argument: the default kubelet directory, a node's
// root, or a kubelet's directory that has a config.yaml. Without that file, its state files count as loose ones.
func (s *search) namedNode(dir string) (Options, bool) {
	if s.opts.isDefaultKubeletDir(dir) {
		return s.opts, true
	}
	if one, ok := s.nodeAtRoot(dir); ok {
		return one, true
	}
	if _, err := s.files.ReadFile(dir+"/config.yaml", nil); err != nil {
		return Options{}, false
	}
	return s.nodeOfKubeletDir(dir)
}

func (opts Options) isDefaultKubeletDir(dir string) bool {
	return opts.absolutePath(dir) == node.StateDir
}

// NodeOfFile returns the node that has the state file at path in its kubelet's directory,
// and the file's path on that node; ok is false if there is none.
func NodeOfFile(opts Options, at string) (of Options, onNode string, ok bool) {
	dir, name, inDefaultDir := strings.Cut(opts.absolutePath(at), node.StateDir+"/")
	if !inDefaultDir {
		return nodeWithCustomRootDir(opts, path.Join("/", opts.absolutePath(at)))
	}
	if kubelet.KindOfName(name) == "" {
		return opts, "", false
	}
	if dir != "" {
		opts.Root, _ = NewFileReader(opts.Root, nil).Resolve(dir)
		if opts.Root == "" {
			return opts, "", false
		}
	}
	return opts, path.Join(node.StateDir, name), true
}

// nodeWithCustomRootDir is NodeOfFile for a file outside /var/lib/kubelet. Such a file belongs to a node, either a
// copy around it or the one in opts, only if that node's --root-dir is its directory.
func nodeWithCustomRootDir(opts Options, file string) (of Options, onNode string, ok bool) {
	if !isStateName(path.Base(file)) {
		return opts, "", false
	}
	s, dir := newSearch(opts), path.Dir(file)
	for root := path.Dir(dir); root != "/"; root = path.Dir(root) {
		if copied, isNode := s.nodeAtRoot(root); isNode {
			onNode = strings.TrimPrefix(file, root)
			return copied, onNode, path.Dir(onNode) == kubeletDir(copied)
		}
	}
	// Most such files are loose ones, for which this machine's services need not be read.
	mayBeOnNode := opts.Root != "" || isDir(s.files, dir+"/pods")
	return opts, file, mayBeOnNode && dir == kubeletDir(opts)
}

// kubeletDir returns the directory of a node's kubelet, also of a collected node; "": unknown.
func kubeletDir(opts Options) string {
	r, err := newReader(opts)
	if err != nil {
		return ""
	}
	r.readLaunch()
	return path.Clean(r.Dir)
}

// absolutePath cleans a path and, if there is no root, resolves it against the working directory.
func (opts Options) absolutePath(at string) string {
	if abs, err := filepath.Abs(at); err == nil && opts.Root == "" {
		at = abs
	}
	return path.Clean(filepath.ToSlash(at))
}

func isDir(files *input.Reader, name string) bool {
	info, err := files.Stat(name)
	return err == nil && info.IsDir()
}

// exists reports whether there is anything at name, even a dangling link.
func exists(files *input.Reader, name string) bool {
	_, err := files.Lstat(name)
	return err == nil
}

// isState reports whether a file is named like a state file, or like a copy of one.
func isState(name string) bool { return kubelet.KindOfName(name) != "" }

var stateFiles = sync.OnceValue(kubelet.Files)

// isStateName reports whether a kubelet has a state file with just this base name.
func isStateName(base string) bool {
	for _, f := range stateFiles() {
		if path.Base(f.Name) == base {
			return true
		}
	}
	return false
}

// hasState reports whether dir has a state file as the kubelet's directory does, or a flat copy.
func hasState(files *input.Reader, dir string) bool {
	for _, f := range stateFiles() {
		if exists(files, path.Join(dir, f.Name)) || exists(files, path.Join(dir, path.Base(f.Name))) {
			return true
		}
	}
	return false
}
