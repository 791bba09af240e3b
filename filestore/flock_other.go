//go:build !windows

package filestore

import (
	"errors"
	"syscall"
)

const dirsCanSync = true

// lockFlags keep the open of a lock file from following a link, and from waiting for the other end of a pipe.
const lockFlags = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// flock reports whether it got the lock, without waiting.
func flock(fd uintptr) (bool, error) {
	err := syscall.Flock(int(fd), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, syscall.EINTR) {
		return false, nil
	}
	return err == nil, err
}
