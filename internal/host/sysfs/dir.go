package sysfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Limits for what is read from /sys and /proc.
const (
	attributeLimit = 64 << 10 // bytes of a file in /sys; none is larger than a page, which has at most this size
	listLimit      = 32 << 20 // bytes of /proc/cpuinfo; enough for 8,192 CPUs
	entryLimit     = 1 << 20  // entries of a directory; that of a NUMA node has one for each 128 MiB of memory
)

// Dir is an fs.FS of one directory, such as /sys, that no symbolic link can lead out of. The kernel's own links in /sys
// are relative and stay inside.
type Dir struct {
	root   *os.Root
	denied *bool // the result of Denied; the subdirectories that are opened from this Dir set it too
}

// Denied reports whether this process was refused access to anything below d. The kubelet runs as root, so it may then see
// more of the machine than ckpt has seen.
func (d *Dir) Denied() bool { return *d.denied }

// recordDenial returns err unchanged. If it is a permission error, Denied reports true from then on.
func (d *Dir) recordDenial(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		*d.denied = true
	}
	return err
}

// OpenDir opens the directory that path names.
func OpenDir(path string) (*Dir, error) {
	return newDir(os.OpenRoot(asDir(path)))
}

// OpenDirIn opens the directory path inside the directory root. Links cannot
// leave root.
func OpenDirIn(root, path string) (*Dir, error) {
	outer, err := os.OpenRoot(asDir(root))
	if err != nil {
		return nil, withoutPath(err)
	}
	defer outer.Close()
	return newDir(outer.OpenRoot(asDir(path)))
}

// asDir returns a path that can only name a directory. OpenRoot needs that, because it would wait for the writer of a pipe.
func asDir(path string) string { return path + "/" }

// newDir wraps the results of an OpenRoot call. An error is returned without its path.
func newDir(r *os.Root, err error) (*Dir, error) {
	if err != nil {
		return nil, withoutPath(err)
	}
	return &Dir{root: r, denied: new(bool)}, nil
}

// Close closes the directory.
func (d *Dir) Close() error { return d.root.Close() }

// Open implements fs.FS. It does not wait for the other end of a named pipe.
func (d *Dir) Open(name string) (fs.File, error) {
	if !fs.ValidPath(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	f, err := d.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, d.recordDenial(err)
	}
	return f, nil
}

// readFile reads a regular file of at most limit bytes, and removes trailing NUL bytes. tar adds those, because each
// file of /sys claims to have the size of a page.
func readFile(fsys fs.FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}
	}
	blob, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(blob)) > limit {
		return nil, &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("more than %d bytes", limit)}
	}
	return bytes.TrimRight(blob, "\x00"), nil
}
