package input

import (
	"bytes"
	"encoding/binary"
	"io"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// descriptor is an open file, used through its file descriptor alone. An os.File would wait in Go's poller for some
// files of /proc, and creating one costs as much as reading a small file.
type descriptor int

// openDescriptor opens name, relative to the directory dir.
func openDescriptor(dir descriptor, name string, flags int) (descriptor, error) {
	fd, err := retryOnEINTR(func() (int, error) { return unix.Openat(int(dir), name, flags|unix.O_CLOEXEC, 0) })
	return descriptor(fd), err
}

// openFile opens path for reading, without waiting for the writer of a pipe.
func openFile(path string) (file, error) {
	return openDescriptor(unix.AT_FDCWD, path, unix.O_RDONLY|openFlags)
}

// openChild opens name in the directory d, without following a link. Callers have already seen that name is not a symbolic
// link, so finding one (ELOOP) means that the file was replaced, and the error is errSwapped.
func (d descriptor) openChild(name string) (file, error) {
	child, err := openDescriptor(d, name, unix.O_RDONLY|unix.O_NOFOLLOW|openFlags)
	if err == syscall.ELOOP {
		err = errSwapped
	}
	return child, err
}

func (d descriptor) Close() error { return syscall.Close(int(d)) }

// Read makes one read system call, retried on EINTR. It returns io.EOF at the end of the file.
func (d descriptor) Read(p []byte) (int, error) {
	n, err := retryOnEINTR(func() (int, error) { return syscall.Read(int(d), p) })
	switch {
	case err != nil:
		return 0, err
	case n == 0 && len(p) > 0:
		return 0, io.EOF
	}
	return n, nil
}

// ReadAt fills p from offset on. It returns io.EOF if the file ends first.
func (d descriptor) ReadAt(p []byte, offset int64) (read int, err error) {
	for read < len(p) {
		n, err := retryOnEINTR(func() (int, error) { return syscall.Pread(int(d), p[read:], offset+int64(read)) })
		if err != nil {
			return read, err
		}
		if n == 0 {
			return read, io.EOF
		}
		read += n
	}
	return read, nil
}

func (d descriptor) stat() (status, error) {
	var st syscall.Stat_t
	_, err := retryOnEINTR(func() (int, error) { return 0, syscall.Fstat(int(d), &st) })
	public := st.Mode&othersMayRead != 0
	written, changed := time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())
	return status{mode: fileTypeOf(st.Mode), size: st.Size, written: written, changed: changed, public: public}, err
}

// systemChangeTime returns the inode's change time from a result of package os, or the zero time if info has none.
func systemChangeTime(info fs.FileInfo) time.Time {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(st.Ctim.Unix())
	}
	return time.Time{}
}

// The offsets of the fields in the kernel's struct linux_dirent64. It has the inode (8 bytes), a position (8), the length
// of the record (2), the type (1), and the name with a NUL.
const (
	direntLengthOffset = 16
	direntTypeOffset   = 18
	direntNameOffset   = 19
)

// readEntries lists the directory with the types that the kernel reports, unsorted and without "." and "..". If there are
// more than limit entries, it returns no entries and more is true.
func (d descriptor) readEntries(limit int) (entries []Entry, more bool, err error) {
	buf := make([]byte, 16<<10)
	for {
		n, err := retryOnEINTR(func() (int, error) { return syscall.ReadDirent(int(d), buf) })
		if err != nil || n <= 0 {
			return entries, false, err
		}
		entries, err = appendDirents(entries, buf[:n])
		if len(entries) > limit {
			return nil, true, nil
		}
		if err != nil {
			return entries, false, err
		}
	}
}

// appendDirents parses records, the output of the system call getdents64, and appends them to entries. It skips ".", ".."
// and deleted entries. A record with an impossible length gives EIO.
func appendDirents(entries []Entry, records []byte) ([]Entry, error) {
	for len(records) > direntNameOffset {
		length := int(binary.NativeEndian.Uint16(records[direntLengthOffset:]))
		if length <= direntNameOffset || length > len(records) {
			return entries, syscall.EIO
		}
		entry, inode := parseDirent(records[:length])
		records = records[length:]
		isDeleted := inode == 0
		if isDeleted || entry.Name == "." || entry.Name == ".." {
			continue
		}
		// Double the capacity. By itself, append grows a large slice slowly, and creates five times as much garbage.
		if len(entries) == cap(entries) {
			const minGrowth = 64
			entries = slices.Grow(entries, len(entries)+minGrowth)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// parseDirent decodes one struct linux_dirent64 of the kernel.
func parseDirent(record []byte) (entry Entry, inode uint64) {
	name, _, _ := bytes.Cut(record[direntNameOffset:], []byte{0})
	entry.Name = string(name)
	switch record[direntTypeOffset] {
	case unix.DT_REG:
		entry.Regular = true
	case unix.DT_DIR:
		entry.Dir = true
	case unix.DT_LNK, unix.DT_UNKNOWN:
		// Only a lookup can tell what the name leads to.
	default:
		entry.Special = true
	}
	return entry, binary.NativeEndian.Uint64(record)
}
