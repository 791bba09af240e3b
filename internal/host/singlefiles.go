package host

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// SingleFiles is what the path arguments stand for in a command that reads single files.
type SingleFiles struct {
	// Paths are the files to read, and the directories whose files to read.
	Paths []string
	// Nodes are the nodes whose root directory is an argument, or is below one.
	Nodes []Place
	// KubeletDirs are the nodes whose kubelet's directory is an argument.
	KubeletDirs []Place
}

// WithNodesBelow finds the nodes and archives in paths, which a command for single files would otherwise miss. In Paths of the
// result, the root of a node is replaced by its var/lib/kubelet, and what was found below the paths comes last. Errors of the
// search are ignored.
func WithNodesBelow(opts Options, paths []string) (found SingleFiles) {
	var below []string
	for _, dir := range paths {
		s := newSearch(opts)
		toRead := dir
		if pipename.Is(dir) {
			found.Paths = append(found.Paths, dir)
			continue
		}
		root, isRoot := s.nodeAtRoot(dir)
		if isRoot {
			found.Nodes = append(found.Nodes, Place{Options: root, Path: dir})
			if isDir(s.files, path.Join(dir, node.StateDir)) {
				toRead = path.Join(dir, node.StateDir)
			}
		} else if named, isKubeletDir := s.namedNode(dir); isKubeletDir {
			found.KubeletDirs = append(found.KubeletDirs, Place{Options: named, Path: dir})
		}
		found.Paths = append(found.Paths, toRead)
		if isRoot || isDir(s.files, dir+"/pods") { // a kubelet's directory has the pods' volumes, which are not searched
			continue
		}
		for _, m := range s.searchEntries(dir) {
			switch {
			case m.isArchive():
				below = append(below, m.archive)
			case m.err == nil && !m.node.Bare: // Bare marks a copy of only the kubelet's directory, which has no root
				below = append(below, path.Join(strings.TrimSuffix(m.dir, node.StateDir), node.StateDir))
				found.Nodes = append(found.Nodes, Place{Options: m.node, Path: m.dir})
			}
		}
	}
	found.Paths = append(found.Paths, below...)
	return found
}

// searchEntries returns the nodes, archives and errors that it finds in the subdirectories of dir.
//
// The files directly in dir are searched only if dir has state files. A command such as "ckpt explain DIR" then reads just the
// state files, and would miss an archive beside them. Without state files, the command reads the files in dir itself.
func (s *search) searchEntries(dir string) (found []match) {
	entries, _ := s.files.Entries(dir)
	hasStateFiles := hasStateFile(s.files, dir)
	for _, entry := range entries {
		if entry.Special || isMetadata(entry.Name) {
			continue
		}
		entryPath := path.Join(dir, entry.Name)
		if !entry.Regular && isDir(s.files, entryPath) {
			const parentIsSystemRoot = false
			inEntry, _ := s.searchDir(entryPath, startDepth, parentIsSystemRoot)
			found = append(found, inEntry...)
		} else if hasStateFiles {
			found = append(found, s.searchFile(entryPath)...)
		}
	}
	return found
}
