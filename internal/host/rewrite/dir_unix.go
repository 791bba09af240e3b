//go:build unix

package rewrite

import (
	"cmp"
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// checkMayCreateIn returns an error if this process lacks the permission to create a file in dir, or if dir is read-only.
func checkMayCreateIn(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	err = cmp.Or(dir.Sync(), dir.Close())
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) { // some file systems cannot sync a directory
		return nil
	}
	return err
}
