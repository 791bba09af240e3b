package filestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
)

const (
	// DefaultMaxSize is the size of the largest value.
	//
	// Deprecated: The limit cannot be changed.
	DefaultMaxSize = maxSize
	// DefaultLockTimeout is how long a change waits whose context has no deadline.
	//
	// Deprecated: Give the context a deadline.
	DefaultLockTimeout = patience
	// BackupMark separates the key from the time in the name of a backup.
	//
	// Deprecated: Use [Store.Backups].
	BackupMark = ".ckpt-backup-"
)

// Dir returns the directory of the store.
//
// Deprecated: Use [Store.Path].
func (s *Store) Dir() string { return s.dir }

// LockTimeout returns [DefaultLockTimeout].
//
// Deprecated: Give the context a deadline.
func (s *Store) LockTimeout() time.Duration { return patience }

// DeleteContext is Delete, but waits for the lock no longer than ctx.
//
// Deprecated: Use [Store.Update] with a function that returns nil.
func (s *Store) DeleteContext(ctx context.Context, key string) error {
	return s.delete(ctx, key)
}

// Probe checks that the directory can be written durably, with a temporary file.
//
// Deprecated: Write and delete a key.
func (s *Store) Probe() (err error) {
	defer wrapInOpError(&err, "probe", "")
	unlock, err := s.Lock(context.Background(), "probe")
	if err != nil {
		return err
	}
	defer unlock()
	dir, err := s.openDir()
	if err != nil {
		return err
	}
	defer closeQuietly(dir)
	tmp := s.helperPath("probe", "tmp")
	return errors.Join(s.writeSynced(tmp, []byte("probe\n"), nil), s.removeIfExists(tmp), syncDir(dir, s.dir))
}

// OpError says which operation on which key failed. It does not wrap [ErrKeyNotFound], an
// invalid key, the error of a context or of Update's function, or a bare *fs.PathError: callers
// test those with == or os.IsPermission, which do not unwrap.
//
// Deprecated: Use errors.As with *fs.PathError.
type OpError struct {
	Op  string // read, write, delete, update or probe
	Key string // empty for probe
	Err error
}

// Error returns the text of Err, which names the file.
func (e *OpError) Error() string { return e.Err.Error() }
func (e *OpError) Unwrap() error { return e.Err }

func wrapInOpError(err *error, op, key string) {
	switch (*err).(type) {
	case *fs.PathError:
	case *NotRegularError, interface{ Unwrap() error }, interface{ Unwrap() []error }:
		*err = &OpError{op, key, *err}
	}
}

// InvalidKeyError reports a string that cannot be a key.
//
// Deprecated: Use [ValidateKey].
type InvalidKeyError struct{ Key string }

func (e *InvalidKeyError) Error() string {
	return fmt.Sprintf("invalid key: %q: use up to %d letters, digits, '-', '_' and '.', with a letter or digit at both ends", e.Key, maxKey)
}

// LockedError reports a call that gave up waiting for a lock.
//
// Deprecated: Use errors.Is with [ErrLocked].
type LockedError struct {
	Path   string // the lock file
	Owner  string // "NAME, pid N"; empty if /proc/locks does not show the holder
	Waited time.Duration

	cause error
}

func (e *LockedError) Error() string        { return fmt.Sprintf("%v: %q: %v", ErrLocked, e.Path, e.cause) }
func (e *LockedError) Is(target error) bool { return target == ErrLocked }
func (e *LockedError) Unwrap() error        { return e.cause }

// lockOwner names the process that holds a lock file. It asks the kernel only after a wait has
// failed, so that holders need not write their names.
func (s *Store) lockOwner(path string) string {
	if !s.shared {
		return fmt.Sprintf("%s, pid %d", filepath.Base(os.Args[0]), os.Getpid())
	}
	info, err := s.fs.Stat(path)
	if err != nil {
		return ""
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, flockHolder(info))
}

// NotRegularError reports that something other than a regular file has the name of a key.
//
// Deprecated: Treat it like any other error.
type NotRegularError struct {
	Path string
	Mode fs.FileMode
}

func (e *NotRegularError) Error() string { return fmt.Sprintf("%q is not a regular file", e.Path) }

// TooLargeError reports a value over the limit.
//
// Deprecated: Treat it like any other error.
type TooLargeError struct{ Size, Limit int64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%d bytes, but no more than %d bytes can be read", e.Size, e.Limit)
}

// MountPointError reports a file that cannot be replaced because it is a mount point.
//
// Deprecated: Use errors.Is with syscall.EBUSY.
type MountPointError struct {
	Path string
	Err  error
}

func (e *MountPointError) Error() string {
	return fmt.Sprintf("%v: if the file is a mount, mount its directory instead", e.Err)
}
func (e *MountPointError) Unwrap() error { return e.Err }

// UncertainError reports a change that may or may not have happened.
//
// Deprecated: Use errors.Is with [ErrUncertain].
type UncertainError struct {
	Path string
	Err  error
}

func (e *UncertainError) Error() string        { return fmt.Sprintf("%v: %v", ErrUncertain, e.Err) }
func (e *UncertainError) Is(target error) bool { return target == ErrUncertain }
func (e *UncertainError) Unwrap() error        { return e.Err }

// NotDurableError reports a change that is visible, but that a power cut may undo.
//
// Deprecated: Use errors.Is with [ErrUncertain].
type NotDurableError struct {
	Path string
	Err  error
}

func (e *NotDurableError) Error() string        { return fmt.Sprintf("%v: %v", ErrUncertain, e.Err) }
func (e *NotDurableError) Is(target error) bool { return target == ErrUncertain }
func (e *NotDurableError) Unwrap() error        { return e.Err }
