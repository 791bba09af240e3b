package host

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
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
)

// Place is one node that was found in a path argument. If Err is set, it is instead a part of the path that could not
// be searched, and may contain nodes.
type Place struct {
	Options
	// Path is the node's directory. For a node in an archive, it starts with the archive's path. The last element is
	// used as the node's name if the node's files do not give one.
	Path string
	// ArchivePath is the file or pipe with the archive that contains the node, or "" for a node in a directory.
	ArchivePath string
	Err         error
}

// Places are the nodes that the path arguments of a command stand for.
type Places struct {
	*search
	pipes   input.Pipes
	matches []match // what was found in the arguments, in their order; the archives among them are not read yet

	// These concern archive files, and not an archive in a pipe.
	size    int64        // the total bytes of those files
	read    atomic.Int64 // how many of those bytes have been read
	stopped atomic.Bool  // makes further reads fail; it is set when the context of Only ends
}

// FindPlaces returns the nodes in paths. Each path is a directory or an archive within opts.Root, or one of pipes.
//
// It returns nil if the paths should be treated as single files instead. That is so if they contain no node and no archive,
// or if any path is a state file or a directory of state files that belong to no node. In these cases it consumes nothing
// of the pipes.
func FindPlaces(opts Options, pipes input.Pipes, paths []string) *Places {
	p := &Places{search: newSearch(opts), pipes: pipes}
	for _, arg := range paths {
		// /var/lib/kubelet stands for the node even if that directory does not exist.
		namesDir := pipes[arg] == nil && (isDir(p.files, arg) || opts.isDefaultKubeletDir(arg))
		var added bool
		if namesDir {
			added = p.addDir(arg)
		} else {
			added = p.addFile(arg)
		}
		if !added { // arg is a state file, or a directory of state files that belong to no node
			return nil
		}
	}
	if !slices.ContainsFunc(p.matches, match.mayHaveNode) {
		return nil
	}
	return p
}

// mayHaveNode reports whether m is a node, an archive, or a directory that the user may not read.
func (m match) mayHaveNode() bool {
	isFile := m.archive != ""
	return m.err == nil || (!isFile && errors.Is(m.err, fs.ErrPermission))
}

// addDir handles a path argument that is a directory. If the directory is a node, it adds that node to p.matches. Otherwise it
// adds the nodes and archives below the directory, or an error if there are none.
//
// If dir is a plain folder of state files, such as those attached to a bug report, it adds nothing and returns false: the
// caller should treat them as single files. It does the same if no node or archive lies below dir, but a file in dir may be a
// state file.
func (p *Places) addDir(dir string) (added bool) {
	if named, ok := p.namedNode(dir); ok {
		p.matches = append(p.matches, match{node: named})
		return true
	}
	names, _ := p.files.Names(dir)
	var entries []string
	for _, name := range names {
		entries = append(entries, path.Join(dir, name))
	}
	hasStateFiles := hasStateFile(p.files, dir) || slices.ContainsFunc(entries, p.isCheckpoint)
	const oneLevel = 1
	isFolderOfStateFiles := hasStateFiles && !p.hasNodeRootBelow(dir, oneLevel)
	if isFolderOfStateFiles {
		return false
	}
	found, hasNode := p.findNodesBelow(dir, startDepth)
	hasArchive := slices.ContainsFunc(found, match.isArchive)
	if !hasNode && !hasArchive {
		if slices.ContainsFunc(entries, p.mayBeCheckpoint) { // with no node in sight, any JSON file is worth checking
			return false
		}
		hasFolder := slices.ContainsFunc(entries, func(entry string) bool { return isDir(p.files, entry) })
		if !hasFolder || !slices.ContainsFunc(found, match.mayHaveNode) {
			// The user gets this one error for the directory, and none of the errors of the search below it.
			found = []match{{err: notCheckedError(dir)}}
		}
	}
	for _, m := range found {
		if m.isArchive() {
			p.addFile(m.archive) // this also checks the file's content, and counts its size for Progress
		} else {
			p.matches = append(p.matches, m)
		}
	}
	return true
}

// addFile handles a path argument that is not a directory. It adds an archive to p.matches. It adds an error instead if the file
// cannot be opened, or is neither an archive nor a possible state file.
//
// For a possible state file, it adds nothing and returns false: the caller should treat the argument as a single file.
func (p *Places) addFile(file string) (added bool) {
	head, err := p.peekHead(file)
	if err != nil {
		p.matches = append(p.matches, match{archive: file, err: err})
		return true
	}
	// A file with the name of a state file is judged as one, whatever it contains.
	isArchive := unpack.Recognize(head) && !IsStateName(filepath.Base(file))
	if isArchive {
		if info, err := p.files.Stat(file); err == nil {
			p.size += info.Size() // the total for Progress
		}
		p.matches = append(p.matches, match{archive: file})
		return true
	}
	if p.mayBeCheckpoint(file) {
		return false
	}
	p.matches = append(p.matches, match{archive: file, err: fmt.Errorf("%s is not a tar archive", displayName(file))})
	return true
}

// mayBeCheckpoint reports whether a file starts like JSON or is named like a state file, and is not named like an
// archive.
func (p *Places) mayBeCheckpoint(file string) bool {
	head, _ := p.peekHead(file)
	return !IsArchive(file) && (sniff.Guess(head) == sniff.JSON || looksLikeStateFile(file))
}

// isCheckpoint reports whether file is readable and is a state file, judging by its name or its content.
// It is false for other JSON, such as a list of pods.
func (p *Places) isCheckpoint(file string) bool {
	if !p.mayBeCheckpoint(file) {
		return false
	}
	c, err := p.files.ReadFile(file, nil)
	return err == nil && (looksLikeStateFile(file) || kubelet.Judge(c.Bytes, kubelet.Options{}).State != kubelet.StateOther)
}

// peekHead returns the first bytes of a file or pipe, without consuming them. It fails only
// if the file cannot be opened; the caller meets other errors when it reads the whole file.
func (p *Places) peekHead(file string) ([]byte, error) {
	if pipe := p.pipes[file]; pipe != nil {
		head, _ := io.ReadAll(io.LimitReader(pipe, unpack.HeadSize))
		pipe.Unread(head)
		return head, nil
	}
	f, err := p.files.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, unpack.HeadSize))
	return head, nil
}

// displayName returns a path as messages show it.
func displayName(file string) string {
	if file == input.Stdin {
		return "standard input"
	}
	return strconv.Quote(file)
}

// All yields the nodes in the order of the paths. Each archive is read when its turn comes. Whatever could not be searched or
// read is yielded as a Place with Err set, and the iteration goes on.
func (p *Places) All(yield func(Place) bool) {
	for _, m := range p.matches {
		if m.err != nil || !m.isArchive() { // an error, or a node in a directory
			if !yield(Place{Options: m.node, Path: cmp.Or(m.node.nodeDir(), "/"), Err: m.err}) {
				return
			}
			continue
		}
		for opts, err := range p.nodesInArchive(m.archive) {
			if err != nil {
				err = archiveError(m.archive, err)
			}
			if !yield(Place{Options: opts, Path: path.Join(m.archive, opts.nodeDir()), ArchivePath: m.archive, Err: err}) {
				return
			}
		}
	}
}

// archiveError words an error from reading an archive for the user. For a truncated or damaged archive, the message also says
// what that means for its nodes.
func archiveError(archive string, err error) error {
	name := displayName(archive)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%s is truncated, so some nodes may be missing", name)
	case errors.Is(err, unpack.ErrChecksum):
		return fmt.Errorf("%s is damaged, so the answers for its nodes may be wrong: %w", name, err)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// SeveralError is the error of [Places.Only] for more than one node. It has the first two nodes.
type SeveralError struct{ First, Second Place }

func (*SeveralError) Error() string { return "several nodes were found" }

// Only returns the single node that the paths contain. It fails if there is no node, if there are several, or if a part of
// the paths could not be searched. It stops reading archive files when ctx ends.
func (p *Places) Only(ctx context.Context) (Options, error) {
	unregister := context.AfterFunc(ctx, func() { p.stopped.Store(true) })
	defer unregister()
	var only *Place
	for place := range p.All {
		switch {
		case place.Err != nil:
			return Options{}, place.Err
		case only != nil:
			return Options{}, &SeveralError{First: *only, Second: place}
		}
		only = &place
	}
	if only == nil {
		return Options{}, errors.New("no node was found")
	}
	return only.Options, nil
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

// nodesInArchive yields the nodes in an archive, which is a file or a pipe. The bytes that
// it reads from a file are added to the count that [Places.Progress] reports.
func (p *Places) nodesInArchive(file string) iter.Seq2[Options, error] {
	if pipe := p.pipes[file]; pipe != nil {
		return NodesInArchive(p.opts, bufio.NewReader(pipe))
	}
	return func(yield func(Options, error) bool) {
		info, err := p.files.Stat(file)
		if err != nil {
			yield(Options{}, err)
			return
		}
		f, err := p.files.Open(file)
		if err != nil {
			yield(Options{}, err)
			return
		}
		defer f.Close()
		counted := io.NewSectionReader(countingReader{f, p}, 0, info.Size())
		nodes := NodesInArchive(p.opts, counted)
		nodes(yield)
	}
}

// countingReader counts the bytes that are read for [Places.Progress], and fails once reading was stopped.
type countingReader struct {
	io.ReaderAt
	places *Places
}

// ReadAt reads, and adds the bytes to the progress. It returns context.Canceled once reading was stopped.
func (c countingReader) ReadAt(p []byte, offset int64) (int, error) {
	if c.places.stopped.Load() {
		return 0, context.Canceled
	}
	n, err := c.ReaderAt.ReadAt(p, offset)
	c.places.read.Add(int64(n))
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
