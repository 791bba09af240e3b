//go:build unix

package rewrite

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// connect connects to the socket at path, and disconnects. If path is too long for a socket address, it opens the directory and
// connects through /proc/self/fd.
func connect(path string) error {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	if err := syscall.SetNonblock(fd, true); err != nil { // so that a listener that hangs cannot block ckpt
		return err
	}
	err = syscall.Connect(fd, &syscall.SockaddrUnix{Name: path})
	if err == syscall.EINVAL { // the path is too long
		return connectThroughProc(fd, path)
	}
	return err
}

// connectThroughProc connects fd to the socket at path, by an address whose length does not depend on the socket's directory.
func connectThroughProc(fd int, path string) error {
	dir, err := os.OpenFile(filepath.Dir(path), os.O_RDONLY|syscall.O_DIRECTORY, 0) // a pipe would block without that flag
	if err != nil {
		return err
	}
	defer dir.Close()
	shortPath := fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path))
	return syscall.Connect(fd, &syscall.SockaddrUnix{Name: shortPath})
}
