package host

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// maxSearched bounds the directories that are listed to find nodes.
const maxSearched = 100_000

// finderMetadata is the directory in which macOS mirrors the tree of a zip archive.
const finderMetadata = "__MACOSX"

// search finds nodes, by the same rules in a file system and in an archive.
type search struct {
	where    Options
	files    *input.Reader
	above    map[string]bool // directories of an archive from which nodes were taken
	searched int
}

func newSearch(w Options) *search {
	return &search{where: w, files: &input.Reader{Root: w.Root, Archive: w.Archive}, above: map[string]bool{}}
}

// match is a node, the path of an archive that may have some, or why one may be missing.
type match struct {
	node    Options
	archive string
	err     error
}

// at returns the place with dir as its root.
func (s *search) at(dir string) (w Options, ok bool) {
	var err error
	if w = s.where; w.Root != "" {
		dir, err = s.files.Resolve(dir)
	}
	w.Root = dir
	return w, err == nil
}

// root returns the node whose root directory is dir.
func (s *search) root(dir string) (Options, bool) {
	w, ok := s.at(dir)
	if !ok || !isDir(s.files, dir) {
		return w, false
	}
	// A link on the way means what it means on the node.
	files := &input.Reader{Archive: w.Archive, Root: w.Root}
	return w, isDir(files, node.StateDir) || exists(files, manifestFile) || s.systemDirsIn(dir) > 1 && hasOtherDir(files, ReadLayout(w))
}

// hasOtherDir reports whether --root-dir leads to the kubelet's directory, or would if it were
// not misspelt.
func hasOtherDir(files *input.Reader, l node.Layout) bool {
	return isDir(files, l.Dir) || config.NewLine(l.Args.Strings()).Misspells("--root-dir")
}

// kubeletDir returns the node whose kubelet's directory, or a copy of that, is dir.
func (s *search) kubeletDir(dir string) (Options, bool) {
	w, ok := s.at(dir)
	if root, inPlace := strings.CutSuffix(s.where.absolute(w.Root), node.StateDir); inPlace && w.Archive == nil {
		w.Root = root
	} else {
		w.Bare = true
	}
	return w, ok
}

// stateOnly returns the node whose state files are in dir, unless they lie beside other nodes.
func (s *search) stateOnly(dir string) (Options, bool) {
	if s.above[dir] || !hasState(s.files, dir) || s.hasRoots(dir, 2) {
		return Options{}, false
	}
	return s.kubeletDir(dir)
}

// hasRoots reports whether the root of a node is at most so many levels below dir.
func (s *search) hasRoots(dir string, levels int) bool {
	names, _ := s.files.Names(dir)
	return slices.ContainsFunc(names, func(name string) bool {
		_, ok := s.root(path.Join(dir, name))
		return ok || levels > 1 && s.hasRoots(path.Join(dir, name), levels-1)
	})
}

var systemDirs = []string{"etc", "proc", "run", "sys", "usr", "var"}

// systemDirsIn counts those that dir has. With several, it is the root of one system, and
// state files somewhere below it are not nodes of their own.
func (s *search) systemDirsIn(dir string) (n int) {
	for _, name := range systemDirs {
		if isDir(s.files, path.Join(dir, name)) {
			n++
		}
	}
	return n
}

// around returns the outermost node that has the absolute path dir in it.
func (s *search) around(dir string) (Options, bool) {
	dirs := []string{dir}
	for dir != "/" {
		dir = path.Dir(dir)
		dirs = append(dirs, dir)
	}
	for _, dir := range slices.Backward(dirs) {
		if one, ok := s.root(dir); ok {
			return one, true
		}
	}
	for _, dir := range slices.Backward(dirs) {
		if one, ok := s.stateOnly(dir); ok || s.systemDirsIn(dir) > 1 {
			return one, ok
		}
	}
	return Options{}, false
}

// below returns the nodes at any depth below dir, and the archives and failed copies beside
// them. It reports whether there is a node.
func (s *search) below(dir string, depth int) (found []match, some bool) {
	names, err := s.files.Names(dir)
	if s.searched++; s.searched > maxSearched {
		return []match{{err: fmt.Errorf("%q was not searched: the limit is %d directories", dir, maxSearched)}}, true
	}
	if err != nil {
		return []match{{err: err}}, s.above[dir]
	}
	system := s.systemDirsIn(dir)
	for _, name := range names {
		at := path.Join(dir, name)
		if !isDir(s.files, at) {
			if IsArchive(name) {
				found = append(found, match{archive: at})
			}
			continue
		}
		one, ok := s.root(at)
		if !ok && system < 2 {
			one, ok = s.stateOnly(at)
		}
		if ok {
			found, some = append(found, match{node: one}), true
		} else if info, err := s.files.Lstat(at); err == nil && info.IsDir() && name != finderMetadata && (system < 2 || s.above[at]) {
			more, nodes := s.below(at, depth+1)
			found, some = append(found, more...), some || nodes
		} else if system < 2 && s.systemDirsIn(at) > 0 { // a link, which is not searched as it may form a loop
			found = append(found, match{err: notChecked(at)})
		}
		if s.searched > maxSearched {
			break
		}
	}
	switch some = some || s.above[dir]; {
	case some || depth == 0:
		return found, some
	case len(names) == 0 || system > 0 || slices.ContainsFunc(names, isState):
		return []match{{err: notChecked(dir)}}, false
	}
	return nil, false
}

func notChecked(dir string) error {
	return fmt.Errorf("%q was not checked: it has no var/lib/kubelet", dir)
}
