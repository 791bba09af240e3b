package filestore

import (
	"errors"
	"fmt"
	"io/fs"
	"time"
)

var (
	// ErrKeyNotFound is what Read returns if a key has no value.
	ErrKeyNotFound = errors.New("key is not found")
	// ErrUncertain matches the error of a change that may or may not have happened, or that a power cut may undo. Repeat the call,
	// with a change that is safe to apply twice.
	ErrUncertain = errors.New("the change may or may not last")
	// ErrLocked matches the error of a call that gave up waiting for a lock. That error names the lock file, and lslocks(8) shows which
	// process has locked it.
	ErrLocked = errors.New("locked by a call that has not ended, or by another process")
)

// OpError says which operation on which key failed. It wraps most errors of Read, Write, Update, Delete and Probe, so use errors.Is
// or errors.As to find the cause.
//
// It does not wrap [ErrKeyNotFound], an [InvalidKeyError], the error of a context or of Update's function, or a bare *fs.PathError.
// Callers test those with == or os.IsPermission, which do not unwrap.
type OpError struct {
	Op  string // read, write, delete, update or probe
	Key string // empty for probe
	Err error
}

// Error returns the text of Err, which names the file.
func (e *OpError) Error() string { return e.Err.Error() }
func (e *OpError) Unwrap() error { return e.Err }

// wrapInOpError returns err in an OpError, unless err is nil or one of the errors that OpError does not wrap.
func wrapInOpError(err error, op, key string) error {
	switch err.(type) {
	case *fs.PathError:
	case *NotRegularError, interface{ Unwrap() error }, interface{ Unwrap() []error }:
		return &OpError{op, key, err}
	}
	return err
}

// InvalidKeyError is returned for a key that breaks the rule of [ValidateKey].
type InvalidKeyError struct{ Key string }

func (e *InvalidKeyError) Error() string {
	return fmt.Sprintf("invalid key: %q: use up to %d letters, digits, '-', '_' and '.', with a letter or digit at both ends", e.Key, maxKey)
}

// LockedError is returned if a call gives up waiting for a lock. It matches [ErrLocked], and wraps the context's error.
type LockedError struct {
	Path   string // the lock file
	Owner  string // "NAME, pid N"; empty if /proc/locks does not show the holder
	Waited time.Duration

	cause error
}

func (e *LockedError) Error() string        { return fmt.Sprintf("%v: %q: %v", ErrLocked, e.Path, e.cause) }
func (e *LockedError) Is(target error) bool { return target == ErrLocked }
func (e *LockedError) Unwrap() error        { return e.cause }

// NotRegularError is returned if something other than a regular file, such as a directory or a link, has the name of a key or
// of its lock file.
type NotRegularError struct {
	Path string
	Mode fs.FileMode
}

func (e *NotRegularError) Error() string { return fmt.Sprintf("%q is not a regular file", e.Path) }

// TooLargeError is returned if a value to read or write is larger than [DefaultMaxSize].
type TooLargeError struct{ Size, Limit int64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%d bytes, but no more than %d bytes can be read", e.Size, e.Limit)
}

// MountPointError is returned if the rename that replaces a file fails with EBUSY. The usual cause is that a container mounts
// the file instead of its directory.
type MountPointError struct {
	Path string
	Err  error
}

func (e *MountPointError) Error() string {
	return fmt.Sprintf("%v: if the file is a mount, mount its directory instead", e.Err)
}
func (e *MountPointError) Unwrap() error { return e.Err }

// UncertainError is returned if a change may or may not have happened, as when a network file system loses the reply to a
// rename. It matches [ErrUncertain].
type UncertainError struct {
	Path string
	Err  error
}

func (e *UncertainError) Error() string        { return fmt.Sprintf("%v: %v", ErrUncertain, e.Err) }
func (e *UncertainError) Is(target error) bool { return target == ErrUncertain }
func (e *UncertainError) Unwrap() error        { return e.Err }

// NotDurableError is returned if a change is visible, but the directory could not be synced. A power cut may undo the change.
// The error matches [ErrUncertain].
type NotDurableError struct {
	Path string
	Err  error
}

func (e *NotDurableError) Error() string        { return fmt.Sprintf("%v: %v", ErrUncertain, e.Err) }
func (e *NotDurableError) Is(target error) bool { return target == ErrUncertain }
func (e *NotDurableError) Unwrap() error        { return e.Err }
