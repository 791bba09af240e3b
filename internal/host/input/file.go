package input

import (
	"io"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// file is an open file or directory. Reading it never waits for data.
type file interface {
	io.ReadCloser
	io.ReaderAt
	stat() (status, error)
	// readEntries returns what is in a directory, unless it has more than limit entries.
	readEntries(limit int) (entries []Entry, more bool, err error)
	// openChild opens the regular file of that name in a directory.
	openChild(name string) (file, error)
}

// openFlags guard against a pipe or a terminal that takes a file's place after its type was checked. With them, opening a pipe does
// not wait for a writer, and a terminal does not become the controlling terminal of this process. Windows ignores them.
const openFlags = syscall.O_NONBLOCK | syscall.O_NOCTTY

// othersMayRead is the permission bit that lets every user read a file.
const othersMayRead = 0o004

// status is the part of a file's metadata that this package uses.
type status struct {
	mode    fs.FileMode // type bits only
	size    int64
	written time.Time // the modification time
	changed time.Time // the inode's change time (ctime); zero in an archive, and outside Linux
	public  bool      // every user may read the file
}

// statusOf extracts from info the metadata that this package uses.
func statusOf(info fs.FileInfo) status {
	public := info.Mode()&othersMayRead != 0
	return status{mode: info.Mode().Type(), size: info.Size(), written: info.ModTime(), changed: systemChangeTime(info), public: public}
}

// Entry is one name in a directory, with its type if the listing shows that. If none of the flags is set, the entry is a symbolic
// link or its type is unknown, and it must be looked up.
type Entry struct {
	Name    string
	Regular bool // surely a regular file
	Special bool // surely a pipe, socket or device
	Dir     bool // surely a directory
}

// isVisible reports whether e is neither hidden nor a pipe, socket or device.
func (e Entry) isVisible() bool { return !e.Special && !strings.HasPrefix(e.Name, ".") }

// listingLifetime is for how long after a listing its regular files are opened without
// checking their type again.
const listingLifetime = 3 * time.Second

// sharedDir is a directory that is kept open for the files in it. It counts
// references, and is closed when the last is released.
type sharedDir struct {
	file
	listed time.Time    // when the directory was listed; see listingLifetime
	users  atomic.Int32 // the number of references
}

// newSharedDir wraps a directory that was just listed. The caller holds the first reference.
func newSharedDir(f file) *sharedDir {
	d := &sharedDir{file: f, listed: time.Now()}
	d.users.Store(1)
	return d
}

// tryAcquire takes a reference, which keeps the directory open until releaseRef. It takes none and reports false if the
// directory is already closed, or if its listing is too old for the file types in it to be trusted.
func (d *sharedDir) tryAcquire() bool {
	if time.Since(d.listed) > listingLifetime {
		return false
	}
	for {
		users := d.users.Load()
		if users == 0 { // the last release has closed the directory
			return false
		}
		if d.users.CompareAndSwap(users, users+1) {
			return true
		}
	}
}

// releaseRef drops a reference, and closes the directory with the last one.
func (d *sharedDir) releaseRef() {
	if d.users.Add(-1) == 0 {
		d.Close()
	}
}
