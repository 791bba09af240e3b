package filestore

import (
	"math/rand/v2"
	"syscall"
)

// shareDirectoryLock locks one random byte. The first release locks the whole file, shared
// for Write and exclusively for Update, so this conflicts with both but not with itself.
func shareDirectoryLock(fd uintptr) (bool, error) {
	const ofdSetLock = 37 // F_OFD_SETLK
	return acquired(syscall.FcntlFlock(fd, ofdSetLock, &syscall.Flock_t{Type: syscall.F_WRLCK, Start: rand.Int64N(1 << 62), Len: 1}))
}
