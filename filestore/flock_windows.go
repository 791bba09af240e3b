package filestore

import (
	"errors"
	"syscall"
	"unsafe"
)

// dirsCanSync is false: NTFS journals a rename by itself.
const dirsCanSync = false

// lockFlags is empty: on Windows, only the check before the open refuses a link.
const lockFlags = 0

var lockFileEx = syscall.NewLazyDLL("kernel32.dll").NewProc("LockFileEx")

// flock reports whether it got the lock, without waiting.
func flock(fd uintptr) (bool, error) {
	const (
		failImmediately = 1
		exclusive       = 2
		violation       = syscall.Errno(33)
		pending         = syscall.Errno(997)
	)
	var at syscall.Overlapped // the first byte
	ok, _, err := lockFileEx.Call(fd, failImmediately|exclusive, 0, 1, 0, uintptr(unsafe.Pointer(&at)))
	if ok != 0 {
		return true, nil
	}
	if errors.Is(err, violation) || errors.Is(err, pending) {
		return false, nil
	}
	return false, err
}
