//go:build unix

package rewrite

import "golang.org/x/sys/unix"

// checkMayWriteIn returns an error if this process may not create a file in dir and sync dir, or if dir is read-only.
// Without AT_EACCESS, the check would ignore the capabilities of a user other than root.
func checkMayWriteIn(dir string) error {
	return unix.Faccessat(unix.AT_FDCWD, dir, unix.R_OK|unix.W_OK|unix.X_OK, unix.AT_EACCESS)
}
