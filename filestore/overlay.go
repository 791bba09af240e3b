package filestore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// An overlay, such as afero.CopyOnWriteFs, shows a directory of the operating system, but keeps
// new files elsewhere and cannot remove the files below them.

// checkInMemory returns an error unless a lock file without a descriptor is in memory. No other process sees such a file or the
// values, so the lock within this process is enough.
func (s *Store) checkInMemory(f File) error {
	info, err := f.Stat()
	if err == nil && os.SameFile(info, info) { // true only for a file of the operating system
		return fmt.Errorf("file system %T hides the descriptors of its files, which are needed for locking", s.id)
	}
	return err
}

// checkGone returns an error if a file is still there after its removal.
func (s *Store) checkGone(path string) error {
	if _, plain := s.id.(OS); plain {
		return nil
	}
	_, err := s.fs.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = fmt.Errorf("%q still exists after its removal; it may be in the lower layer of an overlay", path)
	}
	return &UncertainError{path, err}
}

func (s *Store) exists(path string) bool {
	_, err := s.fs.Stat(path)
	return err == nil
}
