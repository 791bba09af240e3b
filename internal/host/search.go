package host

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// maxSearched bounds the directories that are listed to find nodes.
const maxSearched = 100_000

// startDepth is the depth of the directory in which a search begins.
const startDepth = 0

// finderMetadata is the directory in which macOS mirrors the tree of a zip archive.
const finderMetadata = "__MACOSX"

// search finds nodes, by the same rules in a file system and in an archive.
type search struct {
	opts        Options
	files       *input.Reader
	nodeParents map[string]bool // the directories of an archive above a node that was already yielded and removed
	searched    int             // how many directories findNodesBelow has listed; see maxSearched
	top         string          // where the search began, without links
	// hasRootBelow caches the results of hasNodeRootBelow. Without it, links between directories would multiply the work.
	hasRootBelow map[subtree]bool
}

// subtree is a directory, by its path without links, and a number of levels below it.
type subtree struct {
	dir    string
	levels int
}

func newSearch(opts Options) *search {
	return &search{opts: opts, files: opts.plainFiles(), nodeParents: map[string]bool{}, hasRootBelow: map[subtree]bool{}}
}

// match is one result of a search: a node, the path of an archive that may hold nodes, or an error for something that
// may be a node and was not checked.
type match struct {
	node    Options
	dir     string // the directory in which the search found the node, within the root of the search
	archive string
	err     error
	// doubtful is set if err should be reported only when there are nodes or archives next to the directory.
	doubtful bool
}

func (m match) isArchive() bool { return m.archive != "" }

// rootedAt returns the options for reading a node whose root is dir. ok is false if dir cannot be resolved within the
// root of the search.
func (s *search) rootedAt(dir string) (opts Options, ok bool) {
	opts = s.opts
	if s.opts.Root == "" { // the search has no root to resolve dir in
		opts.Root = dir
		return opts, true
	}
	resolved, err := s.files.Resolve(dir)
	opts.Root = resolved
	return opts, err == nil
}

// nodeAtRoot returns the node whose root directory is dir, and reports whether dir is such a root. It is one if it contains
// /var/lib/kubelet or the manifest of ckpt collect. It is also one if it has several directories such as etc and usr, and
// the kubelet's directory exists at another path in it.
func (s *search) nodeAtRoot(dir string) (Options, bool) {
	opts, ok := s.rootedAt(dir)
	if !ok || !isDir(s.files, dir) {
		return opts, false
	}
	// With dir as the root, symbolic links resolve as they do on the node.
	files := opts.plainFiles()
	if isDir(files, node.StateDir) || exists(files, manifestFile) {
		return opts, true
	}
	return opts, s.looksLikeSystemRoot(dir) && hasKubeletDir(files, ReadLayout(opts))
}

// hasKubeletDir reports whether the layout's kubelet directory exists. It also returns true if the flags misspell
// --root-dir, because the directory may then be somewhere else.
func hasKubeletDir(files *input.Reader, l node.Layout) bool {
	return isDir(files, l.Dir) || config.NewLine(l.Args.Strings()).Misspells("--root-dir")
}

// nodeOfKubeletDir returns the node whose kubelet's directory is dir. The bool is false if dir cannot be resolved.
//
// If dir is ROOT/var/lib/kubelet, the node's root is ROOT. Otherwise dir is taken for a copy of only the kubelet's directory
// (Options.Bare). In an archive, dir is always such a copy: an archive is searched from its top, so ROOT would have been found first.
func (s *search) nodeOfKubeletDir(dir string) (Options, bool) {
	opts, ok := s.rootedAt(dir)
	// At this point opts.Root is dir itself.
	root, isAtUsualPath := strings.CutSuffix(s.opts.absolutePath(opts.Root), node.StateDir)
	if isAtUsualPath && opts.Archive == nil {
		opts.Root = root
	} else {
		opts.Bare = true
	}
	return opts, ok
}

// nodeOfStateFiles returns the node whose kubelet's directory is dir, and reports whether there is one. There is none if
// dir has no state file. There is also none if other nodes lie closely below dir: its state files are then single files that
// belong to no node.
func (s *search) nodeOfStateFiles(dir string) (Options, bool) {
	const maxNodeDepth = 2             // as in DIR/nodes/node-1; deeper nodes are not looked for
	hadNodeBelow := s.nodeParents[dir] // in an archive, a node is removed once it has been yielded
	if hadNodeBelow || !hasStateFile(s.files, dir) || s.hasNodeRootBelow(dir, maxNodeDepth) {
		return Options{}, false
	}
	return s.nodeOfKubeletDir(dir)
}

// hasNodeRootBelow reports whether the root directory of a node lies below dir, at most levels directories down.
func (s *search) hasNodeRootBelow(dir string, levels int) bool {
	if s.opts.Archive != nil && s.isLink(dir) { // in an archive, a path through a link is never the root of a node
		return false
	}
	realDir, err := s.files.Resolve(dir) // this fails in an archive, so nothing is cached for one
	if found, isKnown := s.hasRootBelow[subtree{realDir, levels}]; isKnown {
		return found
	}
	names, _ := s.files.Names(dir)
	found := slices.ContainsFunc(names, func(name string) bool {
		child := path.Join(dir, name)
		_, isRoot := s.nodeAtRoot(child)
		return isRoot || (levels > 1 && s.hasNodeRootBelow(child, levels-1))
	})
	if err == nil {
		s.hasRootBelow[subtree{realDir, levels}] = found
	}
	return found
}

func (s *search) isLink(name string) bool {
	info, err := s.files.Lstat(name)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

var systemDirs = []string{"etc", "proc", "run", "sys", "usr", "var"}

// countSystemDirs counts how many of the top-level directories of a system (etc, proc, run, sys, usr and var) dir contains.
func (s *search) countSystemDirs(dir string) (n int) {
	for _, name := range systemDirs {
		if isDir(s.files, path.Join(dir, name)) {
			n++
		}
	}
	return n
}

// looksLikeSystemRoot reports whether dir contains several of the top-level directories of a system, such as etc and usr.
func (s *search) looksLikeSystemRoot(dir string) bool { return s.countSystemDirs(dir) > 1 }

// enclosingNode returns the outermost node that contains dir, an absolute path, and reports whether there is one. It prefers a
// whole node, with var/lib/kubelet below its root, to a directory that merely has state files.
//
// State files somewhere below the root of a system are not a node of their own. For example, if /host has etc and usr, then
// /host/tmp/backup is only a backup within that system.
func (s *search) enclosingNode(dir string) (Options, bool) {
	ancestors := []string{dir}
	for dir != "/" {
		dir = path.Dir(dir)
		ancestors = append(ancestors, dir)
	}
	slices.Reverse(ancestors) // the outermost first
	for _, ancestor := range ancestors {
		if found, ok := s.nodeAtRoot(ancestor); ok {
			return found, true
		}
	}
	for _, ancestor := range ancestors {
		found, ok := s.nodeOfStateFiles(ancestor)
		if ok {
			return found, true
		}
		if s.looksLikeSystemRoot(ancestor) { // what is below it belongs to that system
			return Options{}, false
		}
	}
	return Options{}, false
}

// findNodesBelow searches dir recursively; depth is how far dir is below the start of the search. found has the nodes and
// the archives, and an error for everything that may be a node but could not be checked.
//
// hasNode reports whether there is a node below dir. It is also true when the search gives up after maxSearched
// directories, because the callers would otherwise discard the error that says so.
func (s *search) findNodesBelow(dir string, depth int) (found []match, hasNode bool) {
	hadNodeBelow := s.nodeParents[dir] // in an archive, a node is removed once it has been yielded
	entries, err := s.files.Entries(dir)
	s.searched++
	if s.searched > maxSearched {
		return []match{{err: fmt.Errorf("%q was not searched: the limit is %d directories", dir, maxSearched)}}, true
	}
	if err != nil {
		return []match{{err: err}}, hadNodeBelow
	}
	if depth == startDepth {
		// checkLink uses the start of the search to recognize links that lead back into it.
		s.top, _ = s.files.Resolve(dir)
	}
	entries = slices.DeleteFunc(entries, func(entry input.Entry) bool { return entry.Special || isMetadata(entry.Name) })
	systemDirCount := s.countSystemDirs(dir)
	isSystemRoot := systemDirCount > 1 && !hadNodeBelow // dir has several of etc, usr and the like, and is no collection of nodes
	for _, entry := range entries {
		entryPath := path.Join(dir, entry.Name)
		if entry.Regular || !isDir(s.files, entryPath) {
			found = append(found, s.searchFile(entryPath)...)
			continue
		}
		more, entryHasNode := s.searchDir(entryPath, depth, isSystemRoot)
		found = append(found, more...)
		hasNode = hasNode || entryHasNode
		if s.searched > maxSearched {
			break
		}
	}
	hasNode = hasNode || hadNodeBelow
	if hasNode || depth == startDepth || slices.ContainsFunc(found, match.isArchive) {
		return found, hasNode
	}
	return errorsOfDirWithoutNodes(dir, len(entries), systemDirCount, found), false
}

// errorsOfDirWithoutNodes returns what a search reports for a subdirectory dir in which it has found neither a node nor an archive.
// dir has entryCount entries, of which systemDirCount are directories such as etc and usr. errorsBelow are the errors from those
// entries.
//
// A doubtful error is reported only if there are nodes or archives beside its directory. For example, an empty node-3 beside node-1
// and node-2 suggests that copying has failed. Far from any node, an empty directory means nothing.
func errorsOfDirWithoutNodes(dir string, entryCount, systemDirCount int, errorsBelow []match) []match {
	isSystemRoot := systemDirCount > 1
	if isSystemRoot {
		return []match{{err: notCheckedError(dir)}}
	}
	mayBeFailedCopyOfNode := entryCount == 0 || systemDirCount == 1
	if mayBeFailedCopyOfNode && !slices.ContainsFunc(errorsBelow, match.mayHaveNode) {
		return []match{{err: notCheckedError(dir), doubtful: true}}
	}
	// The subdirectories of dir have no node beside them, so the doubtful errors about them are dropped.
	return slices.DeleteFunc(errorsBelow, func(m match) bool { return m.doubtful })
}

// isMetadata reports whether a file name belongs to the internal data of macOS, Git or a Kubernetes projected volume (such
// as ..data). A search skips these, because they hold no node, or only a second copy of one.
func isMetadata(name string) bool {
	return name == finderMetadata || name == ".git" || input.IsCompanion(name) || strings.HasPrefix(name, "..")
}

// isHidden reports whether the last element of a path starts with a dot.
func isHidden(name string) bool { return strings.HasPrefix(path.Base(name), ".") }

// searchFile examines a file that the search has met outside of any node. If the file is an archive, it returns a match for
// that archive. For a state file or an unreadable file, it returns a match with an error, so that the user learns that the
// file was not checked. It returns nil for any other file, and for a hidden file that is not an archive.
func (s *search) searchFile(file string) []match {
	if IsArchive(file) {
		return []match{{archive: file}}
	}
	isArchive, err := s.hasArchiveContent(file)
	switch {
	case isArchive && !IsStateName(path.Base(file)): // the exact name of a state file counts for more than the content
		return []match{{archive: file}}
	case isHidden(file): // such as an editor's lock or swap file
		return nil
	case looksLikeStateFile(file):
		return []match{{err: fmt.Errorf("%q was not checked, because it is not in a node's directory; check this file separately", file)}}
	case err != nil:
		return []match{{err: err}}
	}
	return nil
}

// hasArchiveContent reports whether a file is an archive, whatever its name.
func (s *search) hasArchiveContent(file string) (bool, error) {
	f, err := s.files.Open(file)
	if s.opts.Archive != nil { // when the outer archive was read, a member that is an archive was marked with errNested
		return errors.Is(err, errNested), nil // f is in memory, and needs no Close
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	head := make([]byte, unpack.HeadSize)
	n, _ := f.ReadAt(head, 0)
	if !unpack.Recognize(head[:n]) {
		return false, nil
	}
	info, err := s.files.Stat(file)
	if err != nil {
		return false, err
	}
	return unpack.IsArchive(io.NewSectionReader(f, 0, info.Size())), nil
}

// searchDir returns dir as a node if it is one, and otherwise searches it recursively, unless it is a symbolic link. depth
// is how far the parent of dir is below the start of the search. hasNode reports whether a node was found.
//
// parentIsSystemRoot says that dir is a top-level directory of a system, such as /usr. It is then only tested for being the
// root of a node, and is not searched.
func (s *search) searchDir(dir string, depth int, parentIsSystemRoot bool) (found []match, hasNode bool) {
	if dirNode, ok := s.nodeAtRoot(dir); ok {
		return []match{{node: dirNode, dir: dir}}, true
	}
	if parentIsSystemRoot {
		return nil, false
	}
	if dirNode, ok := s.nodeOfStateFiles(dir); ok {
		return []match{{node: dirNode, dir: dir}}, true
	}
	if s.isLink(dir) {
		return s.checkLink(dir), false
	}
	found, hasNode = s.findNodesBelow(dir, depth+1)
	if isHidden(dir) && !hasNode { // a directory such as .Trash is not meant as a node, so its errors are dropped
		found = slices.DeleteFunc(found, func(m match) bool { return !m.isArchive() })
	}
	return found, hasNode
}

// checkLink decides what to report for a link to a directory, which a search does not follow since it may lead anywhere.
// Normally it returns one match with an error, so that the user learns what was not searched.
//
// It returns nil for a link in an archive, and for a link that leads into the searched tree or above it, because such a link
// is unlikely to hide a further node. But a link to a directory with etc, usr or the like is reported even then.
func (s *search) checkLink(link string) []match {
	if s.countSystemDirs(link) > 0 {
		return []match{{err: notCheckedError(link)}}
	}
	target, err := s.files.Resolve(link)
	leadsBackIntoSearch := err == nil && (isWithin(target, s.top) || isWithin(s.top, target))
	if s.opts.Archive != nil || leadsBackIntoSearch {
		return nil
	}
	return []match{{err: fmt.Errorf("%q was not searched, because it is a symbolic link; add it as an argument to search it", link)}}
}

// notCheckedError returns the error for a directory that may be meant as a node, but has no kubelet's directory.
func notCheckedError(dir string) error {
	return fmt.Errorf("%q was not checked, because it does not contain var/lib/kubelet", dir)
}
