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
	opts        Options
	files       *input.Reader
	nodeParents map[string]bool // directories of an archive from which nodes were taken
	searched    int
}

func newSearch(opts Options) *search {
	return &search{opts: opts, files: &input.Reader{Root: opts.Root, Archive: opts.Archive}, nodeParents: map[string]bool{}}
}

// match is a node, the path of an archive that may have some, or why one may be missing.
type match struct {
	node    Options
	archive string
	err     error
}

// rootedAt returns the search's options with dir as the root.
func (s *search) rootedAt(dir string) (opts Options, ok bool) {
	var err error
	opts = s.opts
	if opts.Root != "" {
		dir, err = s.files.Resolve(dir)
	}
	opts.Root = dir
	return opts, err == nil
}

// nodeAtRoot returns the node whose root directory is dir.
func (s *search) nodeAtRoot(dir string) (Options, bool) {
	opts, ok := s.rootedAt(dir)
	if !ok || !isDir(s.files, dir) {
		return opts, false
	}
	// A link on the way means what it means on the node.
	files := &input.Reader{Archive: opts.Archive, Root: opts.Root}
	if isDir(files, node.StateDir) || exists(files, manifestFile) {
		return opts, true
	}
	return opts, s.countSystemDirs(dir) > 1 && hasKubeletDir(files, ReadLayout(opts))
}

// hasKubeletDir reports whether the kubelet's directory of the layout exists, or its flags misspell --root-dir, which
// may hide it.
func hasKubeletDir(files *input.Reader, l node.Layout) bool {
	return isDir(files, l.Dir) || config.NewLine(l.Args.Strings()).Misspells("--root-dir")
}

// nodeOfKubeletDir returns the node whose kubelet's directory, or a copy of that, is dir.
func (s *search) nodeOfKubeletDir(dir string) (Options, bool) {
	opts, ok := s.rootedAt(dir)
	if root, inPlace := strings.CutSuffix(s.opts.absolutePath(opts.Root), node.StateDir); inPlace && opts.Archive == nil {
		opts.Root = root
	} else {
		opts.Bare = true
	}
	return opts, ok
}

// nodeOfStateFiles returns the node whose state files are in dir, unless they lie beside other nodes.
func (s *search) nodeOfStateFiles(dir string) (Options, bool) {
	if s.nodeParents[dir] || !hasState(s.files, dir) || s.hasRoots(dir, 2) {
		return Options{}, false
	}
	return s.nodeOfKubeletDir(dir)
}

// hasRoots reports whether the root of a node is at most so many levels below dir.
func (s *search) hasRoots(dir string, levels int) bool {
	names, _ := s.files.Names(dir)
	return slices.ContainsFunc(names, func(name string) bool {
		_, ok := s.nodeAtRoot(path.Join(dir, name))
		return ok || (levels > 1 && s.hasRoots(path.Join(dir, name), levels-1))
	})
}

var systemDirs = []string{"etc", "proc", "run", "sys", "usr", "var"}

// countSystemDirs counts the systemDirs that dir has. With several, it is the root of one system, and
// state files somewhere below it are not separate nodes.
func (s *search) countSystemDirs(dir string) (n int) {
	for _, name := range systemDirs {
		if isDir(s.files, path.Join(dir, name)) {
			n++
		}
	}
	return n
}

// enclosingNode returns the outermost node that has the absolute path dir in it.
func (s *search) enclosingNode(dir string) (Options, bool) {
	dirs := []string{dir}
	for dir != "/" {
		dir = path.Dir(dir)
		dirs = append(dirs, dir)
	}
	for _, dir := range slices.Backward(dirs) {
		if one, ok := s.nodeAtRoot(dir); ok {
			return one, true
		}
	}
	for _, dir := range slices.Backward(dirs) {
		if one, ok := s.nodeOfStateFiles(dir); ok || s.countSystemDirs(dir) > 1 {
			return one, ok
		}
	}
	return Options{}, false
}

// findNodesBelow returns the nodes at any depth below dir, and the archives and failed copies beside
// them. It reports whether there is a node.
func (s *search) findNodesBelow(dir string, depth int) (found []match, hasNode bool) {
	names, err := s.files.Names(dir)
	s.searched++
	if s.searched > maxSearched {
		return []match{{err: fmt.Errorf("%q was not searched: the limit is %d directories", dir, maxSearched)}}, true
	}
	if err != nil {
		return []match{{err: err}}, s.nodeParents[dir]
	}
	system := s.countSystemDirs(dir)
	for _, name := range names {
		more, inEntry := s.searchEntry(path.Join(dir, name), depth, system > 1)
		found = append(found, more...)
		hasNode = hasNode || inEntry
		if s.searched > maxSearched {
			break
		}
	}
	hasNode = hasNode || s.nodeParents[dir]
	switch {
	case hasNode || depth == 0:
		return found, hasNode
	case len(names) == 0 || system > 0 || slices.ContainsFunc(names, isState):
		return []match{{err: notCheckedError(dir)}}, false
	}
	return nil, false
}

// searchEntry searches one entry of a directory, which is the root of a system if inSystem is set.
func (s *search) searchEntry(entry string, depth int, inSystem bool) (found []match, hasNode bool) {
	name := path.Base(entry)
	if !isDir(s.files, entry) {
		if IsArchive(name) {
			return []match{{archive: entry}}, false
		}
		return nil, false
	}
	one, ok := s.nodeAtRoot(entry)
	if !ok && !inSystem {
		one, ok = s.nodeOfStateFiles(entry)
	}
	if ok {
		return []match{{node: one}}, true
	}
	info, err := s.files.Lstat(entry)
	searchable := err == nil && info.IsDir() && name != finderMetadata
	if searchable && (!inSystem || s.nodeParents[entry]) {
		return s.findNodesBelow(entry, depth+1)
	}
	if !inSystem && s.countSystemDirs(entry) > 0 { // a link, which is not searched as it may form a loop
		return []match{{err: notCheckedError(entry)}}, false
	}
	return nil, false
}

func notCheckedError(dir string) error {
	return fmt.Errorf("%q was not checked: it has no var/lib/kubelet", dir)
}
