package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"syscall"
)

// This file has what Update and Delete can still do on a disk that has no room for a lock file. Where that is
// not enough, the functions return noLockFile, the error that says why there is no lock file.

// A removalRequest is an error with which the function of an Update asks to remove the value.
// Unlike a nil value, it is also granted without a lock file, when other processes cannot be kept
// out completely. It is not part of the API: only checkpoint.State.Delete uses it.
type removalRequest interface{ RequestsRemoval() }

func isRemovalRequest(err error) bool {
	_, ok := err.(removalRequest)
	return ok
}

// updateWithoutLockFile is Update on a full disk. It can keep the value or grant a removalRequest, but cannot write.
func (s *Store) updateWithoutLockFile(ctx context.Context, key string, change func(old []byte) ([]byte, error), noLockFile error) error {
	unlock, err := s.lockValue(ctx, key, s.fs.Open)
	if errors.Is(err, syscall.EBADF) {
		// NFSv4 needs a file that is open for writing. The first attempt avoids that, because an overlay would copy the file.
		unlock, err = s.lockValue(ctx, key, func(path string) (File, error) { return s.fs.OpenFile(path, os.O_RDWR, 0) })
	}
	if err != nil {
		return wrapInOpError(err, "update", key)
	}
	defer unlock()

	old, _, err := s.read(s.Path(key))
	if err != nil && err != ErrKeyNotFound {
		return wrapInOpError(err, "update", key)
	}

	_, err = change(old)
	switch {
	case err == nil:
		err = noLockFile
	case isRemovalRequest(err):
		err = s.removeIfUnchanged(key, old, noLockFile)
	case err == ErrUnchanged:
		err = s.keepWithoutLockFile(key, old, noLockFile)
	default:
		return err // the caller's own error is not wrapped
	}
	return wrapInOpError(err, "update", key)
}

// canLockValue reports whether key has no lock file, and either a regular file or none. On Windows,
// a locked file cannot be read.
func (s *Store) canLockValue(key string) bool {
	_, err := s.statRegular(s.Path(key))
	regularOrMissing := err == nil || err == ErrKeyNotFound
	return regularOrMissing && s.isMissing(s.helperPath(key, "lck")) && runtime.GOOS != "windows"
}

// lockValue locks the file of key itself, if it exists. This excludes all other callers in this process. It excludes other processes
// only if they have no lock file either, so the caller must not write the value.
func (s *Store) lockValue(ctx context.Context, key string, open func(path string) (File, error)) (unlock func(), err error) {
	ctx, cancel := withPatience(ctx)
	defer cancel()
	path := s.Path(key)
	f, err := open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s.lockInProcess(ctx, s.helperPath(key, "lck"))
	}
	if err != nil {
		return nil, err
	}
	leave, err := s.lockInProcess(ctx, s.helperPath(key, "lck"))
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	unlock = func() { closeQuietly(f); leave() }
	if fd, ok := fileDescriptor(f); ok {
		err = s.poll(ctx, path, func() (bool, error) { return flock(fd) })
	}
	if err != nil {
		unlock()
	}
	return unlock, err
}

// keepWithoutLockFile is keep without a write.
func (s *Store) keepWithoutLockFile(key string, old []byte, noLockFile error) error {
	if old == nil {
		return noLockFile
	}
	if err := s.syncFile(s.Path(key)); err != nil || s.syncFailed.Load() {
		s.syncFailed.Store(true)
		return errors.Join(noLockFile, err)
	}
	return s.syncDirOf(key)
}

// removeIfUnchanged removes key, unless another process has locked or written it since old was read.
func (s *Store) removeIfUnchanged(key string, old []byte, noLockFile error) error {
	if old == nil {
		// There is nothing to remove, but an earlier removal may not be durable yet.
		if s.syncFailed.Load() {
			return &NotDurableError{s.Path(key), noLockFile}
		}
		return s.syncDirOf(key)
	}
	// The lock file is checked first, because a writer removes it only after it has written the key.
	if !s.isMissing(s.helperPath(key, "lck")) {
		return noLockFile
	}
	now, _, err := s.read(s.Path(key))
	if err != nil && err != ErrKeyNotFound {
		return err
	}
	if now != nil && !bytes.Equal(now, old) {
		return noLockFile
	}
	return s.removeWithoutLockFile(key, noLockFile)
}

// syncDirOf syncs the directory without changing it.
func (s *Store) syncDirOf(key string) error {
	return s.durably(key, func(string, string) error { return nil })
}

// removeWithoutLockFile removes a key that was not locked a moment ago. A concurrent Update may take the lock now, read the value
// and write it back. The check after the removal detects that: such an Update either still has its lock file, or has already written
// the key.
func (s *Store) removeWithoutLockFile(key string, noLockFile error) error {
	// The temporary file may belong to a concurrent writer, so it is neither removed nor used for touchDir.
	err := s.removeIfRegular(key, func(path, _ string) error {
		existed, err := s.remove(path)
		if err == nil && !existed && s.syncFailed.Load() {
			return &NotDurableError{path, noLockFile}
		}
		return err
	})
	if err != nil {
		return err
	}
	if !s.isMissing(s.helperPath(key, "lck")) || !s.isMissing(s.Path(key)) { // in this order
		return &UncertainError{s.Path(key), fmt.Errorf("another call changed %q at the same time", s.Path(key))}
	}
	return nil
}
