package filestore

import (
	"errors"
	"syscall"
	"unsafe"
)

// dirsCanSync is false: NTFS journals a rename by itself.
const dirsCanSync = false

var lockFileEx = syscall.NewLazyDLL("kernel32.dll").NewProc("LockFileEx")

// flock reports whether it got the lock, without waiting.
func flock(fd uintptr) (bool, error) {
	const exclusive = 2
	return lockByte(fd, exclusive, syscall.Overlapped{})
}

// shareDirectoryLock takes a shared lock on the byte that the first release locks.
func shareDirectoryLock(fd uintptr) (bool, error) {
	return lockByte(fd, 0, syscall.Overlapped{OffsetHigh: 0x7fffffff})
}

func lockByte(fd, flags uintptr, at syscall.Overlapped) (bool, error) {
	const (
		failImmediately = 1
		violation       = syscall.Errno(33)
		pending         = syscall.Errno(997)
	)
	ok, _, err := lockFileEx.Call(fd, failImmediately|flags, 0, 1, 0, uintptr(unsafe.Pointer(&at)))
	if ok != 0 {
		return true, nil
	}
	if errors.Is(err, violation) || errors.Is(err, pending) {
		return false, nil
	}
	return false, err
}
