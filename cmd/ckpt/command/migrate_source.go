package command

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// migrateSource is what the PATH of ckpt migrate stands for: a file, a directory of files, or a node.
type migrateSource struct {
	path  string // as the user gave it
	isDir bool
	node  *host.Options // set if path is the directory of a node, or a copy of its kubelet's directory
	// reader reads the files. For a whole node it stays below the node's root, so that no link leads out of the node.
	reader *input.Reader
}

// findMigrateSource decides what path stands for, as ckpt fix does. It fails for an archive, and for several nodes.
func findMigrateSource(cmd *cobra.Command, path string) (s migrateSource, err error) {
	s = migrateSource{path: path, isDir: new(rootFlag).isDirectory(cmd, path)}
	if s.isDir {
		s.node, err = writableNodeIn(cmd, "" /* root */, path)
	} else if host.IsArchive(path) {
		err = archiveError(cmd, path)
	}
	root := ""
	if s.isWholeNode() {
		root = s.node.Root
	}
	s.reader = host.NewFileReader(root, pipesOf(cmd))
	return s, err
}

func (s *migrateSource) isWholeNode() bool { return s.node != nil && !s.node.Bare }

// files returns the paths of the files to migrate. It fails if there are none.
func (s *migrateSource) files(cmd *cobra.Command) (paths []string, err error) {
	if !s.isDir {
		return []string{s.path}, nil
	}
	if !s.isWholeNode() {
		return new(rootFlag).filesIn(cmd, s.path)
	}
	kubeletDir := host.ReadLayout(*s.node).Dir
	for _, f := range kubelet.Files() {
		if _, err := s.reader.Stat(f.Path(kubeletDir)); !host.IsMissing(err) {
			paths = append(paths, f.Path(kubeletDir))
		}
	}
	if paths == nil {
		return nil, asUndecided(fmt.Errorf("the node at %q has no state files", s.path))
	}
	return paths, nil
}

// shown returns the path by which the user reaches one of the files. It starts with PATH if the file is below that.
func (s *migrateSource) shown(file string) string {
	if !s.isWholeNode() {
		return file
	}
	file = filepath.Join(s.reader.Root, file)
	absolutePath, _ := filepath.Abs(s.path)
	absoluteFile, _ := filepath.Abs(file)
	if rest, err := filepath.Rel(absolutePath, absoluteFile); err == nil && filepath.IsLocal(rest) {
		return filepath.Join(s.path, rest)
	}
	return file
}

// shownToMove is like shown, but resolves the links to the file's directory. mv would follow them out of the node.
func (s *migrateSource) shownToMove(file string) string {
	dir, err := s.reader.Locate(filepath.Dir(file))
	if err != nil || s.reader.Root == "" || dir == filepath.Join(s.reader.Root, filepath.Dir(file)) {
		return s.shown(file)
	}
	return filepath.Join(dir, filepath.Base(file))
}

// parseRelease returns the release for a value of --kubelet. If the source belongs to a node, that may be "current" or "next".
func (s *migrateSource) parseRelease(ctx context.Context, text string) (string, error) {
	if text != host.Current && text != host.Next {
		return parseRelease(text)
	}
	where, _, hasNode := host.NodeOfFile(host.Options{}, s.path)
	if s.node != nil {
		where, hasNode = *s.node, true
	}
	if !hasNode {
		return parseRelease(text) // its error says that a node is needed
	}
	where.Releases = []string{text}
	snap, err := readNode(ctx, where)
	if err != nil {
		return "", err
	}
	if len(snap.Releases) == 0 {
		return "", asUndecided(errors.New("ckpt does not know the release of this node's kubelet; give --kubelet a release such as 1.37"))
	}
	return snap.Releases[0], nil
}
