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

// Find returns the nodes that the directory at holds: the one whose files are below it, or
// whose kubelet's directory it is, or those in the directories below it. There are
// none in a directory of loose files. Stdin and Root are those of w.
func Find(w Options, at string) (found []Options) {
	p := &Places{search: newSearch(w)}
	p.addDir(at)
	for _, m := range p.matches {
		if m.err == nil && m.archive == "" {
			found = append(found, m.node)
		}
	}
	return found
}

// named returns the node that a directory stands for if the caller names it. State files
// without a configuration are loose files then.
func (s *search) named(dir string) (Options, bool) {
	if s.where.isOwnDir(dir) {
		return s.where, true
	}
	if one, ok := s.root(dir); ok {
		return one, true
	}
	if _, err := s.files.ReadFile(dir+"/config.yaml", nil); err != nil {
		return Options{}, false
	}
	return s.kubeletDir(dir)
}

func (w Options) isOwnDir(dir string) bool { return w.absolute(dir) == node.StateDir }

// OfFile returns the node that has the state file at path in its kubelet's directory,
// and the file's name in there; ok is false if there is none.
func OfFile(w Options, at string) (of Options, name string, ok bool) {
	dir, name, ok := strings.Cut(w.absolute(at), node.StateDir+"/")
	if !ok || kubelet.KindOfName(name) == "" {
		return w, "", false
	}
	if dir != "" {
		if w.Root, _ = Reader(w.Root, nil).Resolve(dir); w.Root == "" {
			return w, "", false
		}
	}
	return w, name, true
}

// absolute is a path of the caller, or one inside the root.
func (w Options) absolute(at string) string {
	if abs, err := filepath.Abs(at); err == nil && w.Root == "" {
		at = abs
	}
	return path.Clean(filepath.ToSlash(at))
}

func isDir(files *input.Reader, name string) bool {
	info, err := files.Stat(name)
	return err == nil && info.IsDir()
}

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
