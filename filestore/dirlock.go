package filestore

import (
	"context"
	"errors"
	"io/fs"
	"os"
)

// directoryLock is the file that the first release of this package locks for a change of any key. That release never removes it.
const directoryLock = ".ckpt.lock"

// lockDirectory keeps programs of the first release from writing, if one has ever used the
// directory. It does not exclude other callers of lockDirectory.
func (s *Store) lockDirectory(ctx context.Context) (unlock func(), err error) {
	if !s.shared {
		return func() {}, nil
	}
	path := s.Path(directoryLock)
	f, err := s.fs.OpenFile(path, os.O_RDWR, 0)
	// That release could not share a directory between users either, and a file that it
	// left behind as root must not shut everybody else out.
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	fd, ok := fileDescriptor(f)
	if !ok { // in an overlay, which that release does not see
		return func() { closeQuietly(f) }, nil
	}
	err = s.poll(ctx, path, func() (bool, error) {
		locked, err := shareDirectoryLock(fd)
		if err != nil {
			err = &fs.PathError{Op: "lock", Path: path, Err: err}
		}
		return locked, err
	})
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	return func() { closeQuietly(f) }, nil
}
