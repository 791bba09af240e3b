//go:build !windows

package filestore

import (
	"errors"
	"syscall"
)

const dirsCanSync = true

// flock reports whether it got the lock, without waiting.
func flock(fd uintptr) (bool, error) {
	err := syscall.Flock(int(fd), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, syscall.EINTR) {
		return false, nil
	}
	return err == nil, err
}
