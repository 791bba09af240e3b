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
	address := &syscall.SockaddrUnix{Name: path}
	err = syscall.Connect(fd, address)
	if pathTooLong := err == syscall.EINVAL; !pathTooLong {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	address.Name = fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path))
	return syscall.Connect(fd, address)
}
