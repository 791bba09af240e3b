package filestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/kubeckpt/ckpt/internal/storemark"
)

// Write sets the value of key, even if the old value cannot be read. It waits up to one minute for other changes of the key to
// finish.
func (s *Store) Write(key string, data []byte) (err error) {
	defer func() { err = wrapInOpError(err, "write", key) }()
	unlock, err := s.lockKey(context.Background(), key)
	if err != nil {
		return err
	}
	defer unlock()
	like, err := s.attributesToKeep(key)
	if err != nil {
		return err
	}
	return s.replace(key, data, like)
}

// Delete removes key and its value, even if the value cannot be read or the disk is full. A missing key is not an error. Delete
// waits up to one minute for other changes of the key to finish.
func (s *Store) Delete(key string) error { return s.DeleteContext(context.Background(), key) }

// DeleteContext is like [Store.Delete], but stops waiting for other changes when ctx ends.
func (s *Store) DeleteContext(ctx context.Context, key string) (err error) {
	defer func() { err = wrapInOpError(err, "delete", key) }()
	unlock, err := s.lockKey(ctx, key)
	if cannotCreate(err) && s.isMissing(s.helperPath(key, "lck")) {
		return s.removeWithoutLockFile(key, err)
	}
	if err != nil {
		return err
	}
	defer unlock()
	return s.removeIfRegular(key, s.removeLocked)
}

// Update calls change with the current value of key, and stores the result. A nil value means that the key does not exist: change
// receives nil for a missing key, and returns nil to delete the key. If change returns an error, nothing is written; see also
// [ErrUnchanged].
//
// change may use other keys, but must not change this one. Such a call would block until its context ends, or for one minute if the
// context has no deadline.
func (s *Store) Update(ctx context.Context, key string, change func(old []byte) ([]byte, error)) error {
	unlock, err := s.lockKey(ctx, key)
	if isDiskFull(err) && s.canLockValue(key) {
		return s.updateWithoutLockFile(ctx, key, change, err)
	}
	if err != nil {
		return wrapInOpError(err, "update", key)
	}
	defer unlock()

	old, like, err := s.read(s.Path(key))
	if err == ErrKeyNotFound {
		like = s.attributesOfOriginal(key)
	} else if err != nil {
		return wrapInOpError(err, "update", key)
	}

	data, err := change(old)
	switch {
	case err == nil && data != nil:
		err = s.replace(key, data, like)
	case err == nil, isRemovalRequest(err):
		if backupSuffix.MatchString(key) {
			s.removeStaleBackupLocks()
		}
		err = s.durably(key, s.removeLocked)
	case err == ErrUnchanged:
		err = s.keep(key)
	default:
		return err // the caller's own error is not wrapped
	}
	return wrapInOpError(err, "update", key)
}

// lockKey takes the lock that a change of key needs.
func (s *Store) lockKey(ctx context.Context, key string) (unlock func(), err error) {
	_, optional := s.id.(storemark.HasOptionalLocks)
	createsLockFile := false
	if optional {
		_, err := s.fs.Stat(s.helperPath(key, "lck"))
		createsLockFile = errors.Is(err, fs.ErrNotExist)
	}
	unlock, err = s.Lock(ctx, key)
	if optional && errors.Is(err, errNoLocks) {
		if createsLockFile { // only a store that promises no exclusion may remove a file that it has not locked
			_ = s.fs.Remove(s.helperPath(key, "lck"))
		}
		return func() {}, nil
	}
	return unlock, err
}

// attributesToKeep returns the mode and owner that the replacement of key's file should have. It returns nil if the defaults for a
// new file apply. That includes an old file that this process cannot read, because its attributes would make the replacement
// unreadable too.
func (s *Store) attributesToKeep(key string) (fs.FileInfo, error) {
	info, err := s.statRegular(s.Path(key))
	if isUnreachable(err) {
		return s.attributesOfOriginal(key), nil
	}
	if err != nil {
		return nil, err
	}
	if !s.mayRead(s.Path(key)) {
		return nil, nil
	}
	return info, nil
}

// mayRead reports whether the permissions of a regular file let this process read it.
func (s *Store) mayRead(path string) bool {
	f, err := s.fs.Open(path)
	if err == nil {
		closeQuietly(f)
	}
	return !errors.Is(err, fs.ErrPermission)
}

// attributesOfOriginal returns the attributes of the file that key is a backup of, or nil. The owner of the original must be able to
// use a backup that root has made.
func (s *Store) attributesOfOriginal(key string) fs.FileInfo {
	at := backupSuffix.FindStringIndex(key)
	if at == nil {
		return nil
	}
	path := s.Path(key[:at[0]])
	info, err := s.statRegular(path)
	if err != nil || !s.mayRead(path) {
		return nil
	}
	return info
}

// isUnreachable reports whether statRegular found no file behind a name. There may still be a
// broken link, on a file system that follows links.
func isUnreachable(err error) bool {
	return err == ErrKeyNotFound || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ELOOP) || errors.Is(err, syscall.ENOTDIR)
}

// cannotCreate reports whether err means that no file can be created in the directory.
func cannotCreate(err error) bool { return isDiskFull(err) || errors.Is(err, fs.ErrPermission) }

func (s *Store) isMissing(path string) bool {
	_, err := s.fs.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (s *Store) replace(key string, data []byte, like fs.FileInfo) error {
	if len(data) > DefaultMaxSize {
		return fmt.Errorf("%q would have %w", s.Path(key), &TooLargeError{int64(len(data)), DefaultMaxSize})
	}
	return s.durably(key, func(path, tmp string) error { return s.replaceFile(path, tmp, data, like) })
}

func (s *Store) removeIfRegular(key string, remove func(path, tmp string) error) error {
	if _, err := s.statRegular(s.Path(key)); err != nil && !isUnreachable(err) {
		return err
	}
	return s.durably(key, remove)
}

// durably changes the file of key, and syncs the directory.
func (s *Store) durably(key string, change func(path, tmp string) error) error {
	// Opened first: if descriptors have run out, nothing has happened yet.
	dir, err := s.openDir()
	if err != nil {
		return err
	}
	defer closeQuietly(dir)
	if err := change(s.Path(key), s.helperPath(key, "tmp")); err != nil {
		return err
	}
	if err := syncDir(dir, s.Path(key)); err != nil {
		s.syncFailed.Store(true)
		return err
	}
	return nil
}

// replaceFile writes data to tmp, syncs it, and renames it to path. Crash safety depends on this order.
func (s *Store) replaceFile(path, tmp string, data []byte, like fs.FileInfo) error {
	if err := s.writeSynced(tmp, data, like); err != nil {
		return errors.Join(err, s.removeIfExists(tmp))
	}
	if err := s.fs.Rename(tmp, path); err != nil {
		if errors.Is(err, syscall.EBUSY) {
			err = &MountPointError{path, err}
		}
		return errors.Join(s.failed(path, tmp, err), s.removeIfExists(tmp))
	}
	return nil
}

// createTemp creates a file, in place of one that a killed process has left.
func (s *Store) createTemp(path string) (File, error) {
	const create = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	f, err := s.fs.OpenFile(path, create, newMode)
	if !errors.Is(err, fs.ErrExist) {
		return f, err
	}
	if err := s.fs.Remove(path); err != nil {
		return nil, err
	}
	return s.fs.OpenFile(path, create, newMode)
}

// writeSynced makes a new file and makes its bytes durable. After a failed fsync the file is
// given up: the kernel may have dropped its pages, and a second fsync proves nothing.
func (s *Store) writeSynced(path string, data []byte, like fs.FileInfo) error {
	f, err := s.createTemp(path)
	if err != nil {
		return err
	}
	n, err := f.Write(data)
	if err == nil && n < len(data) {
		err = fmt.Errorf("write %q: %w", path, io.ErrShortWrite)
	}
	if err == nil && like != nil {
		err = keepOwner(f, like)
	}
	if mode := s.modeLike(like); err == nil && mode != newMode {
		err = s.chmod(f, path, mode)
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

// modeLike returns the permissions of like, or those for a new file if like is nil.
func (s *Store) modeLike(like fs.FileInfo) fs.FileMode {
	if like != nil {
		return like.Mode().Perm()
	}
	return cmp.Or(s.Mode.Perm(), newMode)
}

// removeLocked removes the file of a locked key, and the temporary file that a crashed write may have left.
func (s *Store) removeLocked(path, tmp string) error {
	if s.exists(tmp) {
		_ = s.fs.Remove(tmp) // a leftover must not prevent the deletion
	}
	existed, err := s.remove(path)
	if err != nil || existed {
		return err
	}
	return s.touchDir(path, tmp)
}

// remove removes a file that may be gone already.
func (s *Store) remove(path string) (existed bool, err error) {
	err = s.fs.Remove(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, s.failed(path, path, err)
	}
	return err == nil, s.checkGone(path)
}

// touchDir creates and removes tmp, so that the next fsync of the directory has something to write. It is for calls that find path
// already in the desired state. That state may not be durable: the process that made the change may have died before its fsync, or
// the fsync may have failed. After a failure, another fsync proves nothing unless the directory has changed again.
func (s *Store) touchDir(path, tmp string) error {
	f, err := s.createTemp(tmp)
	if cannotCreate(err) && !s.syncFailed.Load() {
		return nil
	}
	if err == nil {
		err = f.Close()
	}
	if err := errors.Join(err, s.removeIfExists(tmp)); err != nil {
		return &NotDurableError{path, err}
	}
	return nil
}

// failed returns the error for a failed rename or removal that affects path. The operation would have removed the file named gone.
// Unless that file still exists, the result is uncertain, because a network file system can apply an operation and lose the reply.
func (s *Store) failed(path, gone string, err error) error {
	if _, serr := s.fs.Stat(gone); serr != nil {
		return &UncertainError{path, err}
	}
	return err
}

// removeIfExists removes a file that need not be there.
func (s *Store) removeIfExists(path string) error {
	if err := s.fs.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
