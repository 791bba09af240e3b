//go:build !windows

package filestore

import (
	"errors"
	"syscall"
)

const dirsCanSync = true

// flock reports whether it got the lock, without waiting.
func flock(fd uintptr) (bool, error) {
	return acquired(syscall.Flock(int(fd), syscall.LOCK_EX|syscall.LOCK_NB))
}

// acquired converts the result of a locking call. It returns false without an error if another process has the lock.
func acquired(err error) (bool, error) {
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, syscall.EINTR) {
		return false, nil
	}
	return err == nil, err
}
