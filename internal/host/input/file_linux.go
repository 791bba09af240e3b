package input

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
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

// openChild opens name in the directory d, without following a link.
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
		if n <= 0 {
			return read, cmp.Or(err, io.EOF)
		}
		read += n
	}
	return read, nil
}

func (d descriptor) stat() (status, error) {
	var st syscall.Stat_t
	_, err := retryOnEINTR(func() (int, error) { return 0, syscall.Fstat(int(d), &st) })
	return status{mode: fileTypeOf(st.Mode), size: st.Size, written: time.Unix(st.Mtim.Unix()), public: st.Mode&0o004 != 0}, err
}

// A record that the kernel gives of an entry: its inode (8 bytes), a position
// (8), the length of the record (2), the type (1), and the name with a NUL.
const (
	recordLength = 16
	recordType   = 18
	recordName   = 19
)

// readEntries lists the directory with the types that the kernel reports, unsorted and without "." and "..". If there are
// more than limit entries, it returns no entries and more is true.
func (d descriptor) readEntries(limit int) (entries []Entry, more bool, err error) {
	buf := make([]byte, 16<<10)
	for seen := 0; ; {
		n, err := retryOnEINTR(func() (int, error) { return syscall.ReadDirent(int(d), buf) })
		if err != nil || n <= 0 {
			return entries, false, err
		}
		for rest := buf[:n]; len(rest) > recordName; {
			size := int(binary.NativeEndian.Uint16(rest[recordLength:]))
			if size <= recordName || size > len(rest) {
				return entries, false, syscall.EIO
			}
			record := rest[:size]
			rest = rest[size:]
			text, _, _ := bytes.Cut(record[recordName:], []byte{0})
			name := string(text)
			isDeleted := binary.NativeEndian.Uint64(record) == 0 // it has no inode
			if isDeleted || name == "." || name == ".." {
				continue
			}
			seen++
			if seen > limit {
				return nil, true, nil
			}
			if len(entries) == cap(entries) { // append alone grows a large slice slowly, and creates five times as much garbage
				entries = slices.Grow(entries, len(entries)+64)
			}
			kind := record[recordType]
			special := !slices.Contains([]byte{unix.DT_REG, unix.DT_DIR, unix.DT_LNK, unix.DT_UNKNOWN}, kind)
			entries = append(entries, Entry{Name: name, Regular: kind == unix.DT_REG, Dir: kind == unix.DT_DIR, Special: special})
		}
	}
}
