package host

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/rewrite"
)

// maxNodes bounds the directories that are looked at to find nodes.
const maxNodes = 10000

// Find returns the nodes that path holds: the one whose files are below it, or whose
// kubelet's directory it is, or those in the directories right below it. There are
// none in a directory of loose files. Stdin and Root are those of w.
func Find(w Where, at string) []Where {
	found, _ := FindAll(w, at)
	return found
}

// FindAll is Find that also returns the paths of all else in a directory that is not itself
// a node.
func FindAll(w Where, at string) (found []Where, rest []string) {
	files := Reader(w.Root, nil)
	if w.absolute(at) == node.StateDir {
		return []Where{w}, nil
	}
	if one, ok := w.below(files, at); ok {
		return []Where{one}, nil
	}
	if !isDir(files, at) {
		return nil, nil
	}
	names, err := files.Names(at)
	if err != nil || len(names) > maxNodes {
		return nil, nil
	}
	for _, name := range names {
		name = path.Join(at, name)
		if one, ok := w.below(files, name); ok && !one.Bare {
			found = append(found, one)
		} else {
			rest = append(rest, name)
		}
	}
	return found, rest
}

// OfFile returns the node that has the state file at path in its kubelet's directory,
// and the file's name in there; ok is false if there is none.
func OfFile(w Where, at string) (of Where, name string, ok bool) {
	dir, name, ok := strings.Cut(w.absolute(at), node.StateDir+"/")
	if !ok || kubelet.KindOfName(name) == "" {
		return w, "", false
	}
	if dir != "" {
		if w.Root, _ = rewrite.Real(w.Root, dir); w.Root == "" {
			return w, "", false
		}
	}
	return w, name, true
}

// absolute is a path of the caller, or one inside the root.
func (w Where) absolute(at string) string {
	if abs, err := filepath.Abs(at); err == nil && w.Root == "" {
		at = abs
	}
	return path.Clean(filepath.ToSlash(at))
}

// below returns the node in the directory at.
func (w Where) below(files *input.Reader, at string) (Where, bool) {
	inside := at
	if w.Root != "" && w.Archive == nil {
		if inside, _ = rewrite.Real(w.Root, at); inside == "" {
			return w, false
		}
	}
	// A link on the way means what it means on the node.
	if isDir(&input.Reader{Archive: files.Archive, Root: inside}, node.StateDir) {
		w.Root = inside
		return w, true
	}
	if _, err := files.ReadFile(at+"/config.yaml", nil); err != nil && !input.IsGap(err) {
		return w, false
	}
	if root, ok := strings.CutSuffix(w.absolute(inside), node.StateDir); ok {
		w.Root = root
		return w, true
	}
	w.Root, w.Bare = inside, true
	return w, true
}

func isDir(files *input.Reader, name string) bool {
	f, err := files.Open(name)
	if err == nil {
		f.Close()
	}
	var e *input.Error
	return errors.As(err, &e) && e.Reason == input.Directory
}

func isState(name string) bool { return kubelet.KindOfName(name) != "" }

// hasState reports whether a state file is in a directory.
func hasState(files *input.Reader, dir string) bool {
	names, _ := files.Names(dir)
	return slices.ContainsFunc(names, isState)
}

// Incomplete is for a directory beside nodes that is not one. It returns an error if that
// looks like a failed copy of a node: it is unreadable, empty, or has part of one.
func Incomplete(files *input.Reader, dir string) error {
	if !isDir(files, dir) {
		return nil
	}
	names, err := files.Names(dir)
	ofNode := func(name string) bool {
		return isState(name) || slices.Contains([]string{"etc", "proc", "sys", "usr", "var"}, name)
	}
	empty := len(names) == 0 && files.Archive == nil // an archive does not list what it skips
	if err == nil && (empty || slices.ContainsFunc(names, ofNode)) {
		return fmt.Errorf("%q was not checked: it has no var/lib/kubelet", dir)
	}
	return err
}
