package crashfs

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/afero"
)

// FS is a file system in memory with a trace. Use New.
type FS struct {
	mu    sync.Mutex
	base  tree // what was durable when the trace began
	live  tree // what a running system shows
	trace []Op
	next  int // inode
	open  int // handles
}

var _ afero.Fs = (*FS)(nil)

// New returns an empty file system.
func New() *FS { return newFromTree(newTree(), rootIno) }

func newFromTree(t tree, last int) *FS {
	return &FS{base: t, live: maps.Clone(t), next: last}
}

// Checkpoint makes everything durable and begins a new trace.
func (f *FS) Checkpoint() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.base, f.trace = maps.Clone(f.live), nil
}

// Mark notes what the caller has been told, an acknowledgement for instance.
func (f *FS) Mark(v any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trace = append(f.trace, Op{Kind: Mark, Mark: v})
}

// Trace returns the operations since the last Checkpoint.
func (f *FS) Trace() []Op {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]Op(nil), f.trace...)
}

// OpenHandles returns how many files are open.
func (f *FS) OpenHandles() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open
}

// do applies an operation and notes it. The caller holds the lock.
func (f *FS) do(op Op) {
	op.apply(f.live)
	f.trace = append(f.trace, op)
}

func (f *FS) create(at place, mode fs.FileMode) int {
	f.next++
	f.do(Op{Kind: Create, Ino: f.next, Dir: at.dir, Name: at.name, Mode: mode})
	return f.next
}

// Name returns "crashfs".
func (f *FS) Name() string { return "crashfs" }

// Create is open(2) with O_CREAT and O_TRUNC.
func (f *FS) Create(name string) (afero.File, error) {
	return f.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o666)
}

// Open opens a file or directory for reading.
func (f *FS) Open(name string) (afero.File, error) { return f.OpenFile(name, os.O_RDONLY, 0) }

const writing = os.O_WRONLY | os.O_RDWR

// OpenFile is open(2). Of the flags it knows those of package os.
func (f *FS) OpenFile(name string, flag int, perm fs.FileMode) (afero.File, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fail := func(err error) (afero.File, error) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	excl := flag&os.O_CREATE != 0 && flag&os.O_EXCL != 0
	at, err := f.live.lookup(name)
	if err != nil {
		return fail(err)
	}
	n := f.live[at.ino]
	switch {
	case n == nil && flag&os.O_CREATE == 0:
		return fail(syscall.ENOENT)
	case n == nil:
		at.ino = f.create(at, perm&fs.ModePerm)
	case excl:
		return fail(syscall.EEXIST)
	case n.mode.IsDir() && flag&(writing|os.O_CREATE|os.O_TRUNC) != 0:
		return fail(syscall.EISDIR)
	case flag&os.O_TRUNC != 0:
		f.do(Op{Kind: Truncate, Ino: at.ino, Name: at.name})
	}
	f.open++
	return &file{fs: f, ino: at.ino, name: name, base: at.name, flag: flag}, nil
}

// Mkdir makes a directory.
func (f *FS) Mkdir(name string, perm fs.FileMode) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, err := f.live.lookup(name)
	if err == nil && at.ino != 0 {
		err = syscall.EEXIST
	}
	if err != nil {
		return &fs.PathError{Op: "mkdir", Path: name, Err: err}
	}
	f.create(at, perm&fs.ModePerm|fs.ModeDir)
	return nil
}

// MkdirAll makes a directory and those above it.
func (f *FS) MkdirAll(name string, perm fs.FileMode) error {
	err := f.Mkdir(name, perm)
	if parent := filepath.Dir(name); errors.Is(err, syscall.ENOENT) && parent != name {
		if err := f.MkdirAll(parent, perm); err != nil {
			return err
		}
		err = f.Mkdir(name, perm)
	}
	if !errors.Is(err, syscall.EEXIST) {
		return err
	}
	if info, err := f.Stat(name); err != nil || info.IsDir() {
		return err
	}
	return &fs.PathError{Op: "mkdir", Path: name, Err: syscall.ENOTDIR}
}

// Remove removes a file or an empty directory.
func (f *FS) Remove(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, err := f.live.find(name)
	if err == nil {
		err = f.remove(at)
	}
	if err != nil {
		return &fs.PathError{Op: "remove", Path: name, Err: err}
	}
	return nil
}

func (f *FS) remove(at place) error {
	switch {
	case at.ino == rootIno:
		return syscall.EBUSY
	case len(f.live[at.ino].kids) > 0:
		return syscall.ENOTEMPTY
	}
	f.do(Op{Kind: Remove, Ino: at.ino, Dir: at.dir, Name: at.name})
	return nil
}

// RemoveAll removes a file or a directory tree, if it exists. It removes one entry at a time, so a crash can leave a part of the tree.
func (f *FS) RemoveAll(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, err := f.live.find(name)
	switch {
	case name == "." || strings.HasSuffix(name, "/."):
		err = syscall.EINVAL // package os refuses such a name
	case err == syscall.ENOENT:
		return nil
	case err == nil:
		err = f.removeTree(at)
	}
	if err != nil {
		return &fs.PathError{Op: "removeall", Path: name, Err: err}
	}
	return nil
}

func (f *FS) removeTree(at place) error {
	n := f.live[at.ino]
	for _, name := range n.names() {
		if err := f.removeTree(place{dir: at.ino, name: name, ino: n.kids[name]}); err != nil {
			return err
		}
	}
	return f.remove(at)
}

// Rename renames a file or directory. It replaces a file atomically. Like os.Rename, it never replaces a directory, not even an
// empty one.
func (f *FS) Rename(from, to string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	fail := func(err error) error { return &os.LinkError{Op: "rename", Old: from, New: to, Err: err} }
	src, err := f.live.lookup(from)
	if err != nil {
		return fail(err)
	}
	dst, err := f.live.lookup(to)
	if err != nil {
		return fail(err)
	}
	moved, replaced := f.live[src.ino], f.live[dst.ino]
	switch {
	case moved == nil:
		return fail(syscall.ENOENT)
	case replaced != nil && replaced.mode.IsDir():
		return fail(syscall.EEXIST)
	case f.live.reachableFrom(src.ino)[dst.dir]:
		return fail(syscall.EINVAL)
	case replaced != nil && moved.mode.IsDir():
		return fail(syscall.ENOTDIR)
	case src == dst:
		return nil
	}
	f.do(Op{Kind: Rename, Ino: src.ino, Dir: src.dir, Name: src.name, ToDir: dst.dir, To: dst.name})
	return nil
}

// Stat returns what a running system shows.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, err := f.live.find(name)
	if err != nil {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	return infoOf(at.name, f.live[at.ino]), nil
}

// Chmod sets the permissions of a file.
func (f *FS) Chmod(name string, mode fs.FileMode) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, err := f.live.find(name)
	if err != nil {
		return &fs.PathError{Op: "chmod", Path: name, Err: err}
	}
	f.do(Op{Kind: Chmod, Ino: at.ino, Name: at.name, Mode: f.live[at.ino].mode&fs.ModeType | mode&fs.ModePerm})
	return nil
}

// Chown does nothing: there are no owners.
func (f *FS) Chown(name string, _, _ int) error { _, err := f.Stat(name); return err }

// Chtimes does nothing: there are no times.
func (f *FS) Chtimes(name string, _, _ time.Time) error { _, err := f.Stat(name); return err }
