package input

import (
	"io/fs"
	"syscall"

	"golang.org/x/sys/unix"
)

// pathStep is the step for Linux: a descriptor opened with O_PATH|O_NOFOLLOW. That pins the file without really opening
// it, so a device is not woken, and a directory needs only search permission.
type pathStep struct {
	fd     descriptor
	parent descriptor // the directory it was found in; the walk keeps it open
	name   string
	kind   fs.FileMode
}

// openTop opens the directory root as the first step of a walk.
func openTop(root string) (step, error) {
	fd, err := openDescriptor(unix.AT_FDCWD, root, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	return &pathStep{fd: fd, kind: fs.ModeDir}, nil
}

func (s *pathStep) mode() fs.FileMode { return s.kind }

func (s *pathStep) stat() (status, error) { return s.fd.stat() }

// lookUpChild opens name in this directory with O_PATH, without following a link. The caller closes the result.
func (s *pathStep) lookUpChild(name string) (step, error) {
	fd, err := openDescriptor(s.fd, name, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return nil, err
	}
	st, err := fd.stat()
	if err != nil {
		fd.Close()
		return nil, err
	}
	return &pathStep{fd: fd, parent: s.fd, name: name, kind: st.mode}, nil
}

// linkTarget returns the target of the symbolic link. It reads the link through its open descriptor and not by name, so
// replacing the link after the lookup cannot change the result.
func (s *pathStep) linkTarget() (string, error) {
	var buf [unix.PathMax]byte
	n, err := unix.Readlinkat(int(s.fd), "", buf[:])
	if err != nil {
		return "", err
	}
	return string(buf[:n]), nil
}

// open opens the file or directory for reading, which its O_PATH descriptor does not allow. A file is opened by its name in
// the parent directory, and is refused if it has become a link since the lookup.
func (s *pathStep) open() (file, error) {
	if s.kind.IsDir() {
		return s.fd.openChild(".")
	}
	return s.parent.openChild(s.name)
}

func (s *pathStep) close() { s.fd.Close() }

// fileTypeOf converts the file type in a stat mode to the type bits of fs.FileMode.
func fileTypeOf(mode uint32) fs.FileMode {
	switch mode & syscall.S_IFMT {
	case syscall.S_IFREG:
		return 0 // a regular file has no type bit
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

// retryOnEINTR repeats a system call for as long as a signal interrupts it, which happens on FUSE and NFS file systems.
func retryOnEINTR(call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if err != syscall.EINTR {
			return n, err
		}
	}
}
