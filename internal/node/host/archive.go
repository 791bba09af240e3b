package host

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/rewrite"
	"github.com/kubeckpt/ckpt/internal/sniff"
)

const (
	// A node waits until so many bytes, or so many nodes, are held, in case more of its files
	// follow those of other nodes.
	maxWaiting = 16 << 20
	maxBehind  = 1000
	// maxHeld bounds the files of one node, and maxState a state file in an archive:
	// those of 5,000 pods have 9 MiB.
	maxHeld  = 64 << 20
	maxState = 16 << 20
	// maxNested is how deep in an archive the directory of a node may be.
	maxNested = 4
	maxPath   = 4096 // as Linux has it
)

// InArchive yields the nodes whose files are in a tar archive, or in several that follow
// each other, each node in a directory of its own. Memory does not grow with their number.
// An error is about a part of the archive that could not be read.
func InArchive(w Where, src io.Reader) iter.Seq2[Where, error] {
	return func(yield func(Where, error) bool) {
		in := bufio.NewReaderSize(src, 1<<16)
		for {
			a := &archive{w: w, Archive: input.NewArchive(), files: Reader("", nil), yield: yield, above: map[string]bool{}}
			a.files.Archive = a.Archive
			if !a.read(tar.NewReader(unended{in})) {
				return
			}
			if err := nextArchive(in); err != nil {
				if err != io.EOF {
					yield(Where{}, err)
				}
				return
			}
		}
	}
}

// unended makes the end of the input an error. Package tar does not insist on the marker
// at the end of an archive, but nothing else shows that one was cut between two files.
type unended struct{ io.Reader }

func (u unended) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// ErrTrailing is about what follows an archive, if that cannot be read.
var ErrTrailing = errors.New("an archive is followed by something else: join only archives that are compressed the same way")

// nextArchive skips the zeros that pad an archive. It returns io.EOF if nothing follows.
func nextArchive(in *bufio.Reader) error {
	for {
		block, err := in.Peek(512)
		switch {
		case sniff.Guess(block) == sniff.Tar:
			return nil
		case len(bytes.Trim(block, "\x00")) > 0:
			return ErrTrailing
		case err != nil:
			return err
		}
		in.Discard(len(block))
	}
}

// archive is one while it is read.
type archive struct {
	*input.Archive
	w      Where
	yield  func(Where, error) bool
	files  *input.Reader
	at     string          // the directory of the last file
	nodes  []Where         // that seem complete, the oldest first
	above  map[string]bool // the directories that nodes were in
	nested bool            // it has other archives in it
	lost   error           // of the first file that could not be taken into account
}

// read reports whether to go on behind the archive.
func (a *archive) read(t *tar.Reader) bool {
	for a.at = "/"; ; {
		h, err := t.Next()
		if err == io.EOF {
			a.leave("")
			return a.judge(0) && (a.lost == nil || a.yield(Where{}, a.lost)) && a.leftOver()
		}
		if err == nil || errors.Is(err, tar.ErrInsecurePath) { // names are only looked up here
			err = a.add(h, t)
		}
		if err != nil {
			if a.judge(0) {
				a.yield(Where{}, err)
			}
			return false
		}
		if !a.judge(maxWaiting) {
			return false
		}
		if a.Held() > maxHeld {
			dir := a.Shed()
			if !a.yield(Where{}, fmt.Errorf("%q was skipped: the limit for a node is %d MiB", dir, maxHeld>>20)) || dir == "/" {
				return false
			}
		}
	}
}

// add takes a file into account. After an error, the archive cannot be read any further.
func (a *archive) add(h *tar.Header, src io.Reader) error {
	if h.Name = path.Clean("/" + h.Name); len(h.Name) > maxPath {
		return nil
	}
	if !wanted(h) {
		a.Skip(h.Name)
		return nil
	}
	a.leave(h.Name)
	a.nested = a.nested || IsArchive(h.Name)
	content, gap, err := hold(h, src)
	if err != nil {
		return err
	}
	switch err := a.Add(h, content, gap); {
	case err == nil || a.lost != nil:
	case errors.Is(err, input.ErrTaken):
		a.lost = fmt.Errorf("%q comes long after other files of its node, and was ignored: pack the files of each node together", h.Name)
	default:
		a.lost = fmt.Errorf("%q %w", h.Name, err)
	}
	return nil
}

// leftOver yields an error for what is beside the nodes, and may have been meant as one.
func (a *archive) leftOver() bool {
	if len(a.above) == 0 { // it may be one of several archives in a row
		err := errors.New("no node was found: no directory has var/lib/kubelet")
		if names, _ := a.files.Names("/"); len(names) == 1 {
			err = fmt.Errorf("no node was found in %q: no directory has var/lib/kubelet", names[0])
		}
		if a.nested {
			err = fmt.Errorf("%w; if the nodes are in the archives inside, unpack the outer one", err)
		}
		return a.yield(Where{}, err)
	}
	for _, dir := range slices.Sorted(maps.Keys(a.above)) {
		names, _ := a.files.Names(dir)
		for _, name := range names {
			at := path.Join(dir, name)
			err := Incomplete(a.files, at)
			if IsArchive(at) {
				_, err = a.files.ReadFile(at, nil) // see hold
			}
			if err != nil && !a.above[at] && !a.yield(Where{}, err) {
				return false
			}
		}
	}
	return true
}

// leave goes on to a file, and looks whether the directories that it is not in are nodes.
func (a *archive) leave(name string) {
	for !within(name, a.at) {
		if left := a.at; strings.Count(left, "/") <= maxNested && !strings.HasSuffix(left, node.StateDir) {
			if one, ok := a.w.below(a.files, left); ok && (!one.Bare || hasState(a.files, left)) {
				a.nodes = slices.DeleteFunc(a.nodes, func(w Where) bool { return within(w.Root, left) })
				a.nodes = append(a.nodes, one)
			}
		}
		if a.at == "/" {
			return
		}
		a.at = path.Dir(a.at)
	}
	a.at = path.Dir(name)
}

func within(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}

// judge yields nodes until no more than so many bytes, and maxBehind nodes, are held.
func (a *archive) judge(most int) bool {
	for len(a.nodes) > 0 && (most == 0 || a.Held() > most || len(a.nodes) > maxBehind) {
		one := a.nodes[0]
		a.nodes = a.nodes[1:]
		if !isDir(a.files, one.Root) {
			continue // it was taken out with a node around it
		}
		one.Archive = a.Take(one.Root)
		for dir := path.Dir(one.Root); !a.above[dir]; dir = path.Dir(dir) {
			a.above[dir] = true
		}
		if !a.yield(one, nil) {
			return false
		}
	}
	return true
}

// wanted reports whether Read may want a file of a node.
func wanted(h *tar.Header) bool {
	has := func(part string) bool { return strings.Contains(h.Name, part) }
	return h.Typeflag == tar.TypeDir || h.Typeflag == tar.TypeSymlink || h.Typeflag == tar.TypeLink ||
		isState(h.Name) || isKubelet(h.Name) || IsArchive(h.Name) || has(rewrite.Log) ||
		strings.HasSuffix(h.Name, ".conf") || // --config-dir may be anywhere
		has("/var/log/pods/") || // its directory has the name of a pod
		has("/sos_commands/dpkg/") || has("/sos_commands/rpm/") || // see packaged
		has("/etc/") || has("/config.yaml") || has("/kubeadm-flags.env") || has("/systemd/system/kubelet.service") ||
		has("/sys/devices/system/cpu/") || has("/sys/devices/system/node/") || has("/sys/fs/cgroup/memory/") ||
		has("/proc/cpuinfo") || has("/proc/meminfo") || has("/proc/sys/kernel/hostname")
}

// IsArchive reports whether a file is named like an archive.
func IsArchive(name string) bool {
	switch ext := path.Ext(name); ext {
	case ".gz", ".xz", ".zst", ".bz2":
		return strings.HasSuffix(name, ".tar"+ext)
	default:
		return ext == ".tar" || ext == ".tgz" || ext == ".txz" || ext == ".zip"
	}
}

func isKubelet(name string) bool { return strings.HasSuffix(name, "bin/kubelet") }

// hold returns what is kept in memory of a file, or why nothing is.
func hold(h *tar.Header, content io.Reader) ([]byte, input.Gap, error) {
	limit := int64(config.MaxSize)
	switch {
	case h.Size == 0 || h.Typeflag == tar.TypeLink || !h.FileInfo().Mode().IsRegular():
		return nil, "", nil
	case strings.Contains(h.Name, "/var/log/pods/"):
		return nil, "is a log", nil
	case IsArchive(h.Name):
		return nil, "is an archive inside an archive: unpack the outer one", nil
	case isKubelet(h.Name):
		limit = maxBinary
	case isState(h.Name):
		limit = maxState
	}
	if gap := input.Unfit(h, limit); gap != "" {
		return nil, gap, nil
	}
	if isKubelet(h.Name) {
		return []byte("\x00" + version(content) + "\x00"), "", nil
	}
	held := make([]byte, h.Size)
	_, err := io.ReadFull(content, held)
	return held, "", err
}
