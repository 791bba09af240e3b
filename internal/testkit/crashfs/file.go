package crashfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"time"
)

// file is an open file. It stays usable when its name is gone.
type file struct {
	fs     *FS
	ino    int
	name   string // as it was opened
	base   string // as its directory has it
	flag   int
	off    int64
	listed string // the last name that Readdir has returned
	closed bool
}

var (
	errNegativeOffset = errors.New("negative offset")
	errAppendOnly     = errors.New("invalid use of WriteAt on file opened with O_APPEND")
)

// use takes the lock and returns the node, or why the call cannot be.
func (h *file) use(op string, ok func(*node) error) (*node, error) {
	h.fs.mu.Lock()
	n := h.fs.live[h.ino]
	err := ok(n)
	if h.closed {
		err = fs.ErrClosed
	}
	if err != nil {
		h.fs.mu.Unlock()
		return nil, &fs.PathError{Op: op, Path: h.name, Err: err}
	}
	return n, nil
}

func always(*node) error { return nil }

func (h *file) mayRead(n *node) error {
	switch {
	case h.flag&os.O_WRONLY != 0:
		return syscall.EBADF
	case n.mode.IsDir():
		return syscall.EISDIR
	}
	return nil
}

func (h *file) mayWrite(*node) error {
	if h.flag&writing == 0 {
		return syscall.EBADF
	}
	return nil
}

func (h *file) mayList(n *node) error {
	switch {
	case !n.mode.IsDir():
		return syscall.ENOTDIR
	case len(n.kids) == 0 && !h.fs.live.reachableFrom(rootIno)[h.ino]:
		return syscall.ENOENT // the directory was removed
	}
	return nil
}

func (h *file) Name() string { return h.name }

func (h *file) Close() error {
	n, err := h.use("close", always)
	if err != nil {
		return err
	}
	defer h.fs.mu.Unlock()
	h.closed = true
	h.fs.open--
	if h.flag&writing != 0 || n.mode.IsDir() {
		h.fs.do(Op{Kind: Close, Ino: h.ino, Name: h.base})
	}
	return nil
}

func (h *file) Read(p []byte) (int, error) {
	n, err := h.use("read", h.mayRead)
	if err != nil {
		return 0, err
	}
	defer h.fs.mu.Unlock()
	count := n.read(p, h.off)
	h.off += int64(count)
	if count == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	return count, nil
}

func (h *file) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, &fs.PathError{Op: "readat", Path: h.name, Err: errNegativeOffset}
	}
	n, err := h.use("read", h.mayRead)
	if err != nil {
		return 0, err
	}
	defer h.fs.mu.Unlock()
	count := n.read(p, off)
	if count < len(p) {
		return count, io.EOF
	}
	return count, nil
}

func (n *node) read(p []byte, off int64) int { return copy(p, n.data[min(off, int64(len(n.data))):]) }

func (h *file) Write(p []byte) (int, error) {
	n, err := h.use("write", h.mayWrite)
	if err != nil {
		return 0, err
	}
	defer h.fs.mu.Unlock()
	if h.flag&os.O_APPEND != 0 && len(p) > 0 {
		h.off = int64(len(n.data))
	}
	h.write(p, h.off)
	h.off += int64(len(p))
	return len(p), nil
}

func (h *file) WriteAt(p []byte, off int64) (int, error) {
	switch {
	case h.flag&os.O_APPEND != 0:
		return 0, &fs.PathError{Op: "writeat", Path: h.name, Err: errAppendOnly}
	case off < 0:
		return 0, &fs.PathError{Op: "writeat", Path: h.name, Err: errNegativeOffset}
	}
	if _, err := h.use("write", h.mayWrite); err != nil {
		return 0, err
	}
	defer h.fs.mu.Unlock()
	h.write(p, off)
	return len(p), nil
}

// write changes the file. The caller holds the lock.
func (h *file) write(p []byte, off int64) {
	if len(p) == 0 {
		return
	}
	h.fs.do(Op{Kind: Write, Ino: h.ino, Name: h.base, Off: off, Data: slices.Clone(p)})
	if h.flag&os.O_SYNC != 0 {
		h.fs.do(Op{Kind: Sync, Ino: h.ino, Name: h.base})
	}
}

func (h *file) WriteString(s string) (int, error) { return h.Write([]byte(s)) }

func (h *file) Truncate(size int64) error {
	if _, err := h.use("truncate", always); err != nil {
		return err
	}
	defer h.fs.mu.Unlock()
	if size < 0 || h.flag&writing == 0 {
		return &fs.PathError{Op: "truncate", Path: h.name, Err: syscall.EINVAL}
	}
	h.fs.do(Op{Kind: Truncate, Ino: h.ino, Name: h.base, Off: size})
	return nil
}

// Chmod sets the permissions of the file.
func (h *file) Chmod(mode fs.FileMode) error {
	n, err := h.use("chmod", always)
	if err != nil {
		return err
	}
	defer h.fs.mu.Unlock()
	h.fs.do(Op{Kind: Chmod, Ino: h.ino, Name: h.base, Mode: n.mode&fs.ModeType | mode&fs.ModePerm})
	return nil
}

func (h *file) Sync() error {
	n, err := h.use("sync", always)
	if err != nil {
		return err
	}
	defer h.fs.mu.Unlock()
	kind := Sync
	if n.mode.IsDir() {
		kind = SyncDir
	}
	h.fs.do(Op{Kind: kind, Ino: h.ino, Name: h.base})
	return nil
}

func (h *file) Seek(off int64, whence int) (int64, error) {
	n, err := h.use("seek", always)
	if err != nil {
		return 0, err
	}
	defer h.fs.mu.Unlock()
	switch whence {
	case io.SeekCurrent:
		off += h.off
	case io.SeekEnd:
		off += int64(len(n.data))
	}
	if off < 0 {
		return 0, &fs.PathError{Op: "seek", Path: h.name, Err: syscall.EINVAL}
	}
	h.off = off
	if off == 0 {
		h.listed = ""
	}
	return off, nil
}

func (h *file) Stat() (fs.FileInfo, error) {
	n, err := h.use("stat", always)
	if err != nil {
		return nil, err
	}
	defer h.fs.mu.Unlock()
	return infoOf(h.base, n), nil
}

// Readdir continues after the last name that it has returned, so a caller may remove entries between two calls.
func (h *file) Readdir(count int) ([]fs.FileInfo, error) {
	n, err := h.use("readdir", h.mayList)
	if err != nil {
		return nil, err
	}
	defer h.fs.mu.Unlock()
	names := slices.DeleteFunc(n.names(), func(name string) bool { return name <= h.listed })
	if count > 0 {
		if len(names) == 0 {
			return nil, io.EOF
		}
		names = names[:min(count, len(names))]
	}
	infos := make([]fs.FileInfo, 0, len(names))
	for _, name := range names {
		infos = append(infos, infoOf(name, h.fs.live[n.kids[name]]))
		h.listed = name
	}
	return infos, nil
}

func (h *file) Readdirnames(count int) ([]string, error) {
	infos, err := h.Readdir(count)
	names := make([]string, 0, len(infos))
	for _, info := range infos {
		names = append(names, info.Name())
	}
	return names, err
}

type info struct {
	name string
	mode fs.FileMode
	size int64
}

func infoOf(name string, n *node) fs.FileInfo { return info{name, n.mode, int64(len(n.data))} }

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) Mode() fs.FileMode  { return i.mode }
func (i info) ModTime() time.Time { return time.Time{} }
func (i info) IsDir() bool        { return i.mode.IsDir() }
func (i info) Sys() any           { return nil }
