package filestore

import (
	"errors"
	"syscall"
)

func isDiskFull(err error) bool {
	const diskFull = syscall.Errno(112) // ERROR_DISK_FULL
	return errors.Is(err, diskFull) || errors.Is(err, syscall.ENOSPC)
}
