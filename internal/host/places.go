package host

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node"
)

// Place is one node that was found in a path argument. If Err is set, it is instead a part of the path that could not
// be searched, and may contain nodes.
type Place struct {
	Options
	// Path is the node's directory. For a node in an archive, it starts with the archive's path. The last element is
	// used as the node's name if the node's files do not give one.
	Path string
	Err  error
}

// Places are the nodes that the path arguments of a command stand for.
type Places struct {
	*search
	stdin   *bufio.Reader
	matches []match
	size    int64 // of all archives that are files
	read    atomic.Int64
	stopped atomic.Bool
}

// FindPlaces returns the nodes in paths. Each path is a directory or an archive within opts.Root, or "-" for stdin.
//
// It returns nil if the paths should be treated as single files instead. That is so if they contain no node and no archive,
// or if any path is a state file or a directory of state files that belong to no node. In these cases it consumes nothing
// of stdin.
func FindPlaces(opts Options, stdin *bufio.Reader, paths []string) *Places {
	p := &Places{search: newSearch(opts), stdin: stdin}
	for _, at := range paths {
		add := p.addFile
		if at != input.Stdin && (isDir(p.files, at) || opts.isDefaultKubeletDir(at)) {
			add = p.addDir
		}
		if !add(at) {
			return nil
		}
	}
	if !slices.ContainsFunc(p.matches, func(m match) bool { return m.err == nil }) {
		return nil
	}
	return p
}

// addDir adds the nodes and archives in dir to p.matches, or an error if it has none, and returns true. But if dir has
// state files that belong to no node, it adds nothing and returns false: the caller should treat them as single files.
func (p *Places) addDir(dir string) bool {
	if one, ok := p.namedNode(dir); ok {
		p.matches = append(p.matches, match{node: one})
		return true
	}
	names, _ := p.files.Names(dir)
	has := func(test func(string) bool) bool {
		return slices.ContainsFunc(names, func(name string) bool { return test(path.Join(dir, name)) })
	}
	if (hasStateFile(p.files, dir) || has(p.isCheckpoint)) && !p.hasNodeRootBelow(dir, 1) {
		return false
	}
	found, hasNode := p.findNodesBelow(dir, 0)
	switch {
	case hasNode || slices.ContainsFunc(found, match.isArchive): // added below
	case has(p.mayBeCheckpoint):
		return false
	default:
		found = []match{{err: notCheckedError(dir)}}
	}
	for _, m := range found {
		if m.archive != "" {
			p.addFile(m.archive)
		} else {
			p.matches = append(p.matches, m)
		}
	}
	return true
}

// WithNodesBelow returns paths, followed by the archives and kubelet directories that are found below them. It is for
// commands that read single files, which would otherwise see only the files directly in each directory. It adds a kubelet's
// directory only if that is at var/lib/kubelet below a node's root, and ignores the errors of the search.
func WithNodesBelow(opts Options, paths []string) []string {
	all := slices.Clone(paths)
	for _, dir := range paths {
		s := newSearch(opts)
		if dir == input.Stdin || isDir(s.files, dir+"/pods") { // a kubelet's volumes are not searched
			continue
		}
		entries, _ := s.files.Entries(dir)
		// If dir has state files, the caller reads only those, and would miss an archive beside them.
		readsOnlyState := hasStateFile(s.files, dir)
		for _, e := range entries {
			var found []match
			switch at := path.Join(dir, e.Name); {
			case e.Special || isMetadata(e.Name):
			case !e.Regular && isDir(s.files, at):
				const depth, parentIsSystemRoot = 0, false
				found, _ = s.searchDir(at, depth, parentIsSystemRoot)
			case readsOnlyState:
				found = s.searchFile(at)
			}
			for _, m := range found {
				if m.isArchive() {
					all = append(all, m.archive)
				} else if m.err == nil && !m.node.Bare {
					all = append(all, path.Join(m.dir, node.StateDir))
				}
			}
		}
	}
	return all
}

// addFile adds the archive at the path at to p.matches, or an error if the file is unreadable or no archive, and returns
// true. But if the file may be a state file, it adds nothing and returns false: the caller should treat it as a single
// file.
func (p *Places) addFile(at string) bool {
	head, err := p.peekHead(at)
	switch {
	case err != nil: // added below
	case unpack.Recognize(head) && !isStateName(filepath.Base(at)):
		if info, err := p.files.Stat(at); err == nil {
			p.size += info.Size()
		}
	case p.mayBeCheckpoint(at):
		return false
	default:
		err = fmt.Errorf("%s is not a tar archive", displayName(at))
	}
	p.matches = append(p.matches, match{archive: at, err: err})
	return true
}

// mayBeCheckpoint reports whether a file starts like JSON or is named like a state file, and is not named like an
// archive.
func (p *Places) mayBeCheckpoint(at string) bool {
	head, _ := p.peekHead(at)
	return !IsArchive(at) && (sniff.Guess(head) == sniff.JSON || looksLikeStateFile(at))
}

// isCheckpoint reports whether the file at the path at is readable and is a state file, judging by its name or its content.
// It is false for other JSON, such as a list of pods.
func (p *Places) isCheckpoint(at string) bool {
	if !p.mayBeCheckpoint(at) {
		return false
	}
	c, err := p.files.ReadFile(at, nil)
	return err == nil && (looksLikeStateFile(at) || kubelet.Judge(c.Bytes, kubelet.Options{}).State != kubelet.StateOther)
}

// peekHead returns the first bytes of a file. It fails only if the file cannot be opened; the caller meets other errors
// when it reads the whole file.
func (p *Places) peekHead(at string) ([]byte, error) {
	in := p.stdin
	if at != input.Stdin {
		f, err := p.files.Open(at)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = bufio.NewReaderSize(f, unpack.HeadSize)
	}
	head, _ := in.Peek(unpack.HeadSize)
	return head, nil
}

// displayName returns a path as messages show it.
func displayName(at string) string {
	if at == input.Stdin {
		return "standard input"
	}
	return strconv.Quote(at)
}

// All yields the nodes in the order of the paths. Each archive is read when its turn comes.
func (p *Places) All(yield func(Place) bool) {
	for _, m := range p.matches {
		if m.err != nil || m.archive == "" {
			if !yield(Place{Options: m.node, Path: cmp.Or(m.node.nodeDir(), "/"), Err: m.err}) {
				return
			}
			continue
		}
		for opts, err := range p.nodesInArchive(m.archive) {
			switch name := displayName(m.archive); {
			case errors.Is(err, io.ErrUnexpectedEOF):
				err = fmt.Errorf("%s is truncated, so some nodes may be missing", name)
			case errors.Is(err, unpack.ErrChecksum):
				err = fmt.Errorf("%s is damaged, so the answers for its nodes may be wrong: %w", name, err)
			case err != nil:
				err = fmt.Errorf("%s: %w", name, err)
			}
			if !yield(Place{Options: opts, Path: path.Join(m.archive, opts.nodeDir()), Err: err}) {
				return
			}
		}
	}
}

// ErrSeveral is the error of [Places.Only] for more than one node.
var ErrSeveral = errors.New("several nodes were found")

// Only returns the single node that the paths contain. It fails if there is no node, if there are several, or if a part of
// the paths could not be searched. It stops reading archive files when ctx ends.
func (p *Places) Only(ctx context.Context) (only Options, err error) {
	defer context.AfterFunc(ctx, func() { p.stopped.Store(true) })()
	found := false
	for place := range p.All {
		switch {
		case place.Err != nil:
			return Options{}, place.Err
		case found:
			return Options{}, ErrSeveral
		}
		only = place.Options
		found = true
	}
	if !found {
		return Options{}, errors.New("no node was found")
	}
	return only, nil
}

// nodeDir returns the directory whose name serves as the node's name. That is the node's root. But if only the kubelet's
// directory was copied and the copy is called "kubelet", it is the parent of that directory.
func (opts Options) nodeDir() string {
	dir := filepath.ToSlash(opts.Root)
	if opts.Bare {
		dir = strings.TrimSuffix(dir, "/kubelet")
	}
	return dir
}

// nodesInArchive yields the nodes in the archive file at the path at, or on standard input if that is "-". The bytes that
// it reads from a file are added to the count that [Places.Progress] reports.
func (p *Places) nodesInArchive(at string) iter.Seq2[Options, error] {
	if at == input.Stdin {
		return NodesInArchive(p.opts, p.stdin)
	}
	return func(yield func(Options, error) bool) {
		info, err := p.files.Stat(at)
		var f input.File
		if err == nil {
			f, err = p.files.Open(at)
		}
		if err != nil {
			yield(Options{}, err)
			return
		}
		defer f.Close()
		NodesInArchive(p.opts, io.NewSectionReader(countingReader{f, p}, 0, info.Size()))(yield)
	}
}

// countingReader counts the bytes that are read for [Places.Progress], and fails once reading was stopped.
type countingReader struct {
	io.ReaderAt
	of *Places
}

// ReadAt reads, and adds the bytes to the progress. It returns context.Canceled once reading was stopped.
func (c countingReader) ReadAt(p []byte, offset int64) (int, error) {
	if c.of.stopped.Load() {
		return 0, context.Canceled
	}
	n, err := c.ReaderAt.ReadAt(p, offset)
	c.of.read.Add(int64(n))
	return n, err
}

// Progress returns the share of the archives that has been read, from 0 to 1, or 0 if that is unknown. It may be called
// while All runs.
func (p *Places) Progress() float64 {
	if p.size == 0 {
		return 0
	}
	return min(float64(p.read.Load())/float64(p.size), 1)
}
