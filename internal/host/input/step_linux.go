package input

import (
	"io/fs"
	"syscall"
	"unsafe"
)

// oPath is O_PATH, which package syscall leaves out on some machines although
// Linux has one value for all that Go runs on.
const oPath = 0x200000

// openTop opens the directory root as the first step of a walk.
func openTop(root string) (step, error) { return openPathStep(root) }

// pathStep is the step for Linux: a descriptor opened with O_PATH|O_NOFOLLOW. That pins the file without really opening
// it, so a device is not woken, and a directory needs only search permission.
type pathStep struct {
	fd     int
	parent int // descriptor of the directory it was found in; the walk keeps it open
	name   string
	kind   fs.FileMode
}

// openPathStep opens dir with O_PATH, as the first step of a walk.
func openPathStep(dir string) (step, error) {
	fd, err := retryOnEINTR(func() (int, error) {
		return syscall.Open(dir, oPath|syscall.O_DIRECTORY|syscall.O_CLOEXEC, 0)
	})
	if err != nil {
		return nil, err
	}
	return &pathStep{fd: fd, parent: fd, name: ".", kind: fs.ModeDir}, nil
}

func (s *pathStep) mode() fs.FileMode { return s.kind }

func (s *pathStep) stat() (status, error) { return descriptor(s.fd).stat() }

// lookUpChild opens name in this directory with O_PATH, without following a link. The caller closes the result.
func (s *pathStep) lookUpChild(name string) (step, error) {
	fd, err := retryOnEINTR(func() (int, error) {
		return syscall.Openat(s.fd, name, oPath|syscall.O_NOFOLLOW|syscall.O_CLOEXEC, 0)
	})
	if err != nil {
		return nil, err
	}
	var st syscall.Stat_t
	if err := syscall.Fstat(fd, &st); err != nil {
		syscall.Close(fd)
		return nil, err
	}
	return &pathStep{fd: fd, parent: s.fd, name: name, kind: fileTypeOf(st.Mode)}, nil
}

// linkTarget returns the text of the symbolic link. It asks the descriptor, so the text is that of the very link
// found.
func (s *pathStep) linkTarget() (string, error) {
	var buf [4096]byte // PATH_MAX, which bounds the text of a link
	var empty byte
	n, _, errno := syscall.Syscall6(syscall.SYS_READLINKAT, uintptr(s.fd),
		uintptr(unsafe.Pointer(&empty)), uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)), 0, 0)
	if errno != 0 {
		return "", errno
	}
	return string(buf[:n]), nil
}

// open opens the file or directory for reading. A file is opened by name again, and refused if it has become a link.
func (s *pathStep) open() (file, error) {
	if s.kind.IsDir() {
		return openAt(s.fd, ".")
	}
	return openAt(s.parent, s.name)
}

func (s *pathStep) close() { syscall.Close(s.fd) }

// fileTypeOf converts the file type in a stat mode to the type bits of fs.FileMode.
func fileTypeOf(mode uint32) fs.FileMode {
	switch mode & syscall.S_IFMT {
	case syscall.S_IFREG:
		return 0
	case syscall.S_IFDIR:
		return fs.ModeDir
	case syscall.S_IFLNK:
		return fs.ModeSymlink
	case syscall.S_IFIFO:
		return fs.ModeNamedPipe
	case syscall.S_IFSOCK:
		return fs.ModeSocket
	case syscall.S_IFCHR:
		return fs.ModeDevice | fs.ModeCharDevice
	case syscall.S_IFBLK:
		return fs.ModeDevice
	}
	return fs.ModeIrregular
}

// retryOnEINTR repeats a call that a signal interrupted: FUSE and NFS do that.
func retryOnEINTR(call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if err != syscall.EINTR {
			return n, err
		}
	}
}
