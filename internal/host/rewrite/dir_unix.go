//go:build unix

package rewrite

import "golang.org/x/sys/unix"

// guardFlags keep an open from following a link, and from waiting for the other end of a pipe.
const guardFlags = unix.O_NOFOLLOW | unix.O_NONBLOCK

// checkMayWriteIn returns an error if this process may not create a file in dir and sync dir, or if dir is read-only.
// Without AT_EACCESS, the check would ignore the capabilities of a user other than root.
func checkMayWriteIn(dir string) error {
	return unix.Faccessat(unix.AT_FDCWD, dir, unix.R_OK|unix.W_OK|unix.X_OK, unix.AT_EACCESS)
}
