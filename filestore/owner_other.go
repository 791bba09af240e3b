//go:build !windows

package filestore

import (
	"errors"
	"io/fs"
	"syscall"
)

// keepOwner gives f the owner and group of another file, as far as this process may. Users
// who share a file through its group can keep only the group.
func keepOwner(f File, like fs.FileInfo) error {
	owner, known := like.Sys().(*syscall.Stat_t)
	file, ok := f.(interface{ Chown(uid, gid int) error })
	if !known || !ok {
		return nil
	}
	for _, uid := range []int{int(owner.Uid), -1} {
		err := file.Chown(uid, int(owner.Gid))
		// EINVAL: the user namespace does not map the ID.
		if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) {
			return err
		}
	}
	return nil
}
