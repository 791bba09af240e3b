//go:build !linux && !windows

package filestore

import "syscall"

// shareDirectoryLock conflicts with an Update of the first release.
func shareDirectoryLock(fd uintptr) (bool, error) {
	return acquired(syscall.Flock(int(fd), syscall.LOCK_SH|syscall.LOCK_NB))
}
