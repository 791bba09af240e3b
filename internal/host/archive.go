package host

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node"
)

const (
	// A node waits until so many bytes, or so many nodes, are held, in case more of its files
	// follow those of other nodes.
	maxWaiting = 12 << 20
	maxBehind  = 1000
	// In an archive that has outgrown that, the files of each node have to be together anyway.
	maxStreaming = 8 << 20
	// Beyond maxWaiting, the largest files of a node become gaps, down to so many bytes of each priority.
	maxOrdinary  = 4 << 20
	maxPreferred = 16 << 20
	// maxHeld bounds one node with its state files and all its names.
	maxHeld = 64 << 20
	maxPath = 4096 // as Linux has it
)

// InArchive yields the nodes whose files are in an archive, or in several that follow
// each other, each node in a directory of its own. Memory does not grow with their number.
// An error is about a part of the archive that could not be read.
func InArchive(w Options, src io.Reader) iter.Seq2[Options, error] {
	return func(yield func(Options, error) bool) {
		members, err := unpack.NewReader(src)
		for ; err == nil; err = members.NextArchive() {
			w.Root, w.Archive = "", input.NewArchive()
			a := &archive{Archive: w.Archive, search: newSearch(w), yield: yield}
			if !a.read(members) {
				return
			}
		}
		if err != io.EOF {
			yield(Options{}, err)
		}
	}
}

// archive is one while it is read.
type archive struct {
	*input.Archive
	*search
	yield   func(Options, error) bool
	current string   // the last member
	waiting []string // directories that are probably nodes, or in one; the oldest first
	trimmed int      // bytes that were held after the last trim
	nested  bool     // it has other archives in it
	lost    error    // of the first file that could not be taken into account
}

// read reports whether to go on behind the archive.
func (a *archive) read(members unpack.Reader) bool {
	for {
		h, err := members.Next()
		if err == io.EOF {
			a.current = ""
			return a.release(0) && (a.lost == nil || a.yield(Options{}, a.lost)) && a.leftOver()
		}
		if err == nil {
			err = a.add(h, members)
		}
		if err != nil {
			if a.release(0) {
				a.yield(Options{}, err)
			}
			return false
		}
		window := maxWaiting
		if len(a.above) > 0 {
			window = maxStreaming
		}
		if !a.release(window) || !a.makeRoom() {
			return false
		}
	}
}

// add takes a file into account. After an error, the archive cannot be read any further.
func (a *archive) add(h *tar.Header, src io.Reader) error {
	if h.Name = path.Clean("/" + h.Name); len(h.Name) > maxPath || within(h.Name, "/"+finderMetadata) {
		return nil
	}
	a.current = h.Name
	a.nested = a.nested || IsArchive(h.Name)
	content, err := hold(h, src)
	if err != nil {
		return err
	}
	switch err := a.Add(h, content); {
	case err == nil:
		a.notice(h.Name)
	case a.lost != nil:
	case !errors.Is(err, input.ErrTaken):
		a.lost = fmt.Errorf("%q %w", h.Name, err)
	default:
		a.lost = fmt.Errorf("%q comes long after other files of its node, and was ignored: pack the files of each node together", h.Name)
	}
	return nil
}

// notice queues the directory that a member suggests to be a node. This only lets nodes go
// early and in their order: leftOver finds any others.
func (a *archive) notice(name string) {
	dir, _, found := strings.Cut(name+"/", node.StateDir+"/")
	if found {
		dir = path.Clean("/" + dir)
	} else if dir = path.Dir(name); !isStateName(path.Base(name)) && !strings.HasSuffix(name, manifestFile) {
		return
	}
	n := len(a.waiting)
	if n == 0 || a.waiting[n-1] != dir && n <= 2*maxBehind && !slices.Contains(a.waiting, dir) {
		a.waiting = append(a.waiting, dir)
	}
}

func within(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}

// release yields nodes, but not that of the current member, until no more than so many
// bytes, and maxBehind nodes, are held.
func (a *archive) release(most int) bool {
	for i := 0; i < len(a.waiting) && (most == 0 || a.Held() > most || len(a.waiting) > maxBehind); {
		if within(a.current, a.waiting[i]) {
			i++
			continue
		}
		one, ok := a.around(a.waiting[i])
		if ok && within(a.current, one.Root) && !slices.Contains(a.waiting[:i], one.Root) {
			a.waiting[i] = one.Root
			continue
		}
		a.waiting = slices.Delete(a.waiting, i, i+1)
		if ok && !within(a.current, one.Root) && !a.take(one) {
			return false
		}
	}
	return true
}

func (a *archive) take(one Options) bool {
	one.Archive = a.Take(one.Root)
	for dir := path.Dir(one.Root); !a.above[dir]; dir = path.Dir(dir) {
		a.above[dir] = true
	}
	return a.yield(one, nil)
}

// makeRoom keeps a large node within the limits: first contents give way, then names.
func (a *archive) makeRoom() bool {
	a.trimmed = min(a.trimmed, a.Held())
	if a.Held() > max(a.trimmed, maxWaiting)+maxOrdinary {
		a.Trim(input.Ordinary, maxOrdinary)
		a.Trim(input.Preferred, maxPreferred)
		a.trimmed = a.Held()
	}
	const least = maxHeld / 8
	for a.Held() > maxHeld {
		if a.Shed(input.Ordinary, least) != "" || a.Shed(input.Preferred, least) != "" {
			continue
		}
		dir := a.Shed(input.Essential, least)
		if !a.yield(Options{}, fmt.Errorf("%q was skipped: the limit for a node is %d MiB", dir, maxHeld>>20)) || len(dir) <= 1 {
			return false
		}
	}
	return true
}

// leftOver searches what remains of the archive as if it were a directory.
func (a *archive) leftOver() bool {
	if one, ok := a.root("/"); ok {
		return a.take(one)
	}
	found, some := a.below("/", 0)
	if !some { // it may be one of several archives in a row
		where, hint := "", ""
		if names, _ := a.files.Names("/"); len(names) == 1 {
			where = fmt.Sprintf(" in %q", names[0])
		}
		if a.nested {
			hint = "; if the nodes are in the archives inside, unpack the outer one"
		}
		return a.yield(Options{}, fmt.Errorf("no node was found%s: no directory has var/lib/kubelet%s", where, hint))
	}
	for _, f := range found {
		if f.archive != "" {
			f.err = fmt.Errorf("%q %w", f.archive, errNested)
		}
		// Nothing changes the archive any more, so these nodes can share it.
		if !a.yield(f.node, f.err) {
			return false
		}
	}
	return true
}

// IsArchive reports whether a file is named like an archive.
func IsArchive(name string) bool {
	switch ext := path.Ext(name); ext {
	case ".gz", ".xz", ".zst", ".bz2":
		return strings.HasSuffix(name, ".tar"+ext)
	case ".tar", ".tgz", ".txz", ".tzst", ".tbz2", ".zip":
		return true
	}
	return false
}
