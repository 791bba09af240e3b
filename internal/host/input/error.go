package input

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"syscall"
)

// Reason is a stable code for why a path could not be read.
type Reason string

const (
	Missing      Reason = "missing"        // nothing has that name
	DanglingLink Reason = "dangling-link"  // a symbolic link to nothing
	Permission   Reason = "permission"     // the file or a directory before it may not be read
	Directory    Reason = "directory"      // a directory where a file was expected
	FIFO         Reason = "fifo"           // a named or shell pipe
	Socket       Reason = "socket"         // a Unix socket
	Device       Reason = "device"         // a block or character device
	Irregular    Reason = "irregular"      // neither a regular file nor any of the above
	NotDirectory Reason = "not-directory"  // the path continues behind a file
	SymlinkLoop  Reason = "symlink-loop"   // more than maxLinks symbolic links
	TooLarge     Reason = "too-large"      // more bytes than Reader.Limit
	BadPath      Reason = "bad-path"       // empty, too long, or with a NUL byte
	BadRoot      Reason = "bad-root"       // Reader.Root cannot be opened
	StdinTwice   Reason = "stdin-twice"    // the same pipe for the second time
	NoFiles      Reason = "no-files"       // a directory without a file to read
	TooManyFiles Reason = "too-many-files" // a directory with more than maxEntries entries
	IO           Reason = "io"             // any other system error
)

// Error reports a path that could not be read.
//
// Message completes a sentence that starts with the path, such as "is a named
// pipe, not a regular file". Err is the system's error, if there was one, and
// is found by errors.Is.
type Error struct {
	Path    string // as it was given
	Reason  Reason
	Message string
	Err     error
}

func (e *Error) Error() string { return strconv.Quote(e.Path) + " " + e.Message }

func (e *Error) Unwrap() error { return e.Err }

// ReasonOf returns the reason of the *Error in err, or "" if there is none.
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// requireRegular returns an error unless mode is that of a regular file.
func requireRegular(path string, mode fs.FileMode) error {
	if mode.IsRegular() {
		return nil
	}
	return wrongTypeError(path, mode)
}

// wrongTypeError returns an error such as "is a directory, not a regular file" for a file of this mode.
func wrongTypeError(path string, mode fs.FileMode) *Error {
	e := &Error{Path: path}
	var what string
	switch {
	case mode.IsDir():
		e.Reason, e.Err, what = Directory, syscall.EISDIR, "a directory"
	case mode&fs.ModeNamedPipe != 0:
		e.Reason, what = FIFO, "a named pipe"
	case mode&fs.ModeSocket != 0:
		e.Reason, what = Socket, "a socket"
	case mode&fs.ModeCharDevice != 0:
		e.Reason, what = Device, "a character device"
	case mode&fs.ModeDevice != 0:
		e.Reason, what = Device, "a block device"
	default:
		e.Reason, what = Irregular, "a special file"
	}
	e.Message = "is " + what + ", not a regular file"
	return e
}

// systemError turns an error of the system into an *Error with a reason and a message.
func systemError(path string, err error) *Error {
	err = Cause(err)
	e := &Error{Path: path, Err: err}
	gap, isGap := errors.AsType[Gap](err)
	dangling, isDangling := errors.AsType[*danglingError](err)
	switch {
	case isGap:
		e.Reason, e.Message = IO, string(gap)
	case isDangling:
		e.Reason = DanglingLink
		e.Message = fmt.Sprintf("leads through a symbolic link to %q, which does not exist", dangling.target)
	case path == "":
		e.Reason, e.Message = BadPath, "is an empty path"
	case errors.Is(err, fs.ErrNotExist):
		e.Reason, e.Message = Missing, "does not exist"
	case errors.Is(err, fs.ErrPermission):
		e.Reason, e.Message = Permission, "cannot be read: permission denied"
	case errors.Is(err, syscall.ENOTDIR):
		e.Reason, e.Message = NotDirectory, "does not exist, because a part of the path is not a directory"
	case errors.Is(err, syscall.ELOOP):
		e.Reason, e.Message = SymlinkLoop, fmt.Sprintf("has a loop of symbolic links, or more than %d of them", maxLinks)
	case errors.Is(err, syscall.ENAMETOOLONG):
		e.Reason, e.Message = BadPath, "is too long for a path"
	case errors.Is(err, syscall.EINVAL):
		e.Reason, e.Message = BadPath, "is not a valid path"
	case errors.Is(err, syscall.EISDIR):
		return wrongTypeError(path, fs.ModeDir)
	default:
		e.Reason, e.Message = IO, "cannot be read: "+err.Error()
	}
	return e
}

// Cause returns the cause of the *fs.PathError in err, or err itself if there is none. It is for messages that name the
// path themselves.
func Cause(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

// readError turns an error in reading a file that is already open into an *Error with a reason and a message. The reason is
// never BadPath: the path was good enough to open the file, so an EINVAL must have another cause.
func readError(path string, err error) *Error {
	e := systemError(path, err)
	if e.Reason == BadPath {
		e.Reason, e.Message = IO, "cannot be read: "+e.Err.Error()
	}
	return e
}

// inRootError turns the error of looking up path inside a root directory into an *Error with a reason and a message. If the
// root itself cannot be opened, the reason is BadRoot.
func inRootError(path string, err error) *Error {
	e := systemError(path, err)
	if rootErr, ok := errors.AsType[*rootError](err); ok {
		e.Reason = BadRoot
		e.Message = fmt.Sprintf("cannot be looked up in the root %q: %s", rootErr.root, Cause(rootErr.err))
	}
	return e
}

// errSwapped means that a file was replaced by a symbolic link between its lookup and its opening. Reader.open then starts again.
var errSwapped = errors.New("replaced by a symbolic link while it was opened")

// MissingTarget returns the target of the symbolic link that err is about, or "" unless its reason is DanglingLink.
func MissingTarget(err error) string {
	if dangling, ok := errors.AsType[*danglingError](err); ok {
		return dangling.target
	}
	return ""
}

// danglingError means that a path leads through a symbolic link whose target does not exist. It wraps ENOENT.
type danglingError struct {
	target string // the link's target, as it is written in the link
}

func (e *danglingError) Error() string {
	return fmt.Sprintf("symbolic link to %q, which does not exist", e.target)
}

func (e *danglingError) Unwrap() error { return syscall.ENOENT }
