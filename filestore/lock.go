package filestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"
)

// DefaultLockTimeout is how long a call waits for a lock if its context has no deadline.
const DefaultLockTimeout = time.Minute

// courtesy is how long a call lets the process that is next in line go first. It is limited because that process may be suspended.
const courtesy = time.Second

func withPatience(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, DefaultLockTimeout)
}

// Lock acquires the lock with the given name, which excludes other callers in this process and in others. It waits until ctx ends,
// or for one minute if ctx has no deadline. The lock is released when unlock is called or the process ends.
//
// Use it for work that must not run twice at once, such as a driver's Prepare while the next release of the driver starts. If that
// work changes a key, do not use the key as the name: Write, Update and Delete take the lock with the key's name themselves.
func (s *Store) Lock(ctx context.Context, name string) (unlock func(), err error) {
	if err := s.validateKey(name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := withPatience(ctx)
	defer cancel()
	path := s.helperPath(name, "lck")
	leave, err := s.lockInProcess(ctx, path)
	if err != nil || !s.shared {
		return leave, err
	}
	f, err := s.lockInTurn(ctx, path, s.helperPath(name, "nxt"))
	if err != nil {
		leave()
		return nil, err
	}
	lockedFiles.Store(&f, nil)
	return func() { lockedFiles.Delete(&f); s.unlock(f, path); leave() }, nil
}

// lockedFiles refers to the file of each lock that is held. If a caller drops unlock, the garbage collector would otherwise close the
// file, which releases the lock.
var lockedFiles sync.Map

// lockInTurn locks the file at path. A process that has to wait locks nextPath first, and
// the others defer to it. Otherwise a busy process would take the lock again before any
// waiter saw it free.
func (s *Store) lockInTurn(ctx context.Context, path, nextPath string) (f File, err error) {
	if _, err := s.fs.Stat(nextPath); err != nil {
		if f, err := s.tryLock(path); f != nil || err != nil {
			return f, err
		}
	}
	var next File
	start := time.Now()
	err = s.poll(ctx, path, func() (locked bool, err error) {
		if next == nil {
			// nextPath only makes waiting fair, so an error here is ignored.
			next, err = s.tryLock(nextPath)
			if next == nil && err == nil && time.Since(start) < courtesy {
				return false, nil
			}
		}
		f, err = s.tryLock(path)
		return f != nil, err
	})
	if next != nil {
		s.unlock(next, nextPath)
	}
	return f, err
}

// poll calls try until it gets the lock at path: a wait in the kernel could not be canceled.
// The pause does not grow, as that would favor newcomers over those who have waited longest.
func (s *Store) poll(ctx context.Context, path string, try func() (bool, error)) error {
	for start := time.Now(); ; {
		if locked, err := try(); locked || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return &LockedError{Path: path, Owner: s.lockOwner(path), Waited: time.Since(start), cause: ctx.Err()}
		case <-time.After(rand.N(4 * time.Millisecond)):
		}
	}
}

var errNoLocks = errors.New("the file system does not support locks")

// tryLock returns the locked file, or nil if another process has it.
func (s *Store) tryLock(path string) (File, error) {
	f, isReadOnly, err := s.openLockFile(path)
	if f == nil {
		return nil, err
	}
	locked, err := s.lockOpenFile(f, path)
	if locked {
		return f, nil
	}
	// The file stays, even if this call has created it. Another process may have locked it since.
	closeQuietly(f)
	if isReadOnly && errors.Is(err, syscall.EBADF) {
		return nil, nil // on NFSv4, another user's file counts as locked until it is removed
	}
	return nil, err
}

// openLockFile opens or creates a lock file. It returns nil and no error if the lock's holder has just removed the file.
//
// A link is refused and left in place. If two processes each removed it, both could get the lock.
func (s *Store) openLockFile(path string) (f File, isReadOnly bool, err error) {
	_, err = s.statRegular(path)
	if other, ok := err.(*NotRegularError); ok && other.Mode&fs.ModeNamedPipe == 0 { // a pipe can be locked like a file
		return nil, false, err
	}
	if err != nil {
		f, err = s.createLockFile(path)
		if !errors.Is(err, fs.ErrExist) {
			return f, false, err
		}
	}
	// NFSv4 grants an exclusive lock only on a file that is open for writing. Another user's file is opened for reading, which is
	// enough on other file systems.
	f, err = s.fs.OpenFile(path, os.O_RDWR|lockFlags, 0)
	isReadOnly = errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
	if isReadOnly {
		f, err = s.fs.OpenFile(path, os.O_RDONLY|lockFlags, 0)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, false, nil
	case errors.Is(err, syscall.ELOOP): // statRegular follows links on some file systems
		return nil, false, &NotRegularError{path, fs.ModeSymlink}
	}
	return f, isReadOnly, err
}

// createLockFile creates a lock file that every user can open. The mode of an existing lock file is never changed, because that
// file may be a hard link to another.
func (s *Store) createLockFile(path string) (File, error) {
	// With lockFlags, package os need not set O_NONBLOCK itself, which saves system calls.
	const create, mode = os.O_RDWR | os.O_CREATE | os.O_EXCL | lockFlags, 0o644
	f, err := s.fs.OpenFile(path, create, mode)
	if errors.Is(err, fs.ErrNotExist) { // somebody has removed the directory
		if err = s.makeDir(s.dir); err == nil {
			f, err = s.fs.OpenFile(path, create, mode)
		}
	}
	if err == nil {
		_ = s.chmod(f, path, mode) // overrides the umask; the lock works even if this fails
	}
	return f, err
}

// lockOpenFile reports whether it has locked f while f was still at path.
func (s *Store) lockOpenFile(f File, path string) (bool, error) {
	fd, ok := fileDescriptor(f)
	if !ok {
		err := s.checkInMemory(f)
		return err == nil, err
	}
	locked, err := flock(fd)
	if errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported) {
		err = fmt.Errorf("%w: %w", errNoLocks, err)
	}
	if err != nil {
		return false, &fs.PathError{Op: "lock", Path: path, Err: err}
	}
	return locked && s.isAt(f, path), nil
}

// unlock also removes the lock file. A process that has opened it meanwhile finds that it
// is no longer at its path, and tries again.
func (s *Store) unlock(f File, path string) {
	if s.isAt(f, path) {
		_ = s.fs.Remove(path) // if it stays, it does no harm
	}
	closeQuietly(f)
}

// removeStaleBackupLocks removes the lock files that killed processes have left for backups. The key of a removed backup is never
// changed again, so nothing else would remove them. Errors are ignored, because the files do no harm.
func (s *Store) removeStaleBackupLocks() {
	if !s.shared {
		return
	}
	infos, _ := s.readDir()
	for _, info := range infos {
		key := strings.TrimSuffix(strings.TrimPrefix(info.Name(), "."), ".lck")
		path := s.helperPath(key, "lck")
		if s.Path(info.Name()) != path || !backupSuffix.MatchString(key) {
			continue
		}
		if f, _ := s.tryLock(path); f != nil {
			s.unlock(f, path)
		}
	}
}

func (s *Store) isAt(f File, path string) bool {
	have, err := f.Stat()
	if err != nil {
		return false
	}
	want, err := s.fs.Stat(path)
	return err == nil && os.SameFile(have, want)
}

func fileDescriptor(f File) (uintptr, bool) {
	if f, ok := f.(interface{ Fd() uintptr }); ok {
		return f.Fd(), true
	}
	return 0, false
}

// place identifies a lock within this process.
type place struct {
	fs   any
	path string
}

// A turn is a lock within this process. A call acquires it by sending to held. It is removed from turns when no call has it or waits
// for it.
type turn struct {
	held  chan struct{}
	users int
}

var (
	turnsMu sync.Mutex
	turns   = map[place]*turn{}
)

// lockInProcess excludes the other callers in this process that want the lock file at path. They wait on a channel, and need not
// poll.
func (s *Store) lockInProcess(ctx context.Context, path string) (leave func(), err error) {
	p, start := place{s.id, path}, time.Now()
	turnsMu.Lock()
	t := turns[p]
	if t == nil {
		t = &turn{held: make(chan struct{}, 1)}
		turns[p] = t
	}
	t.users++
	turnsMu.Unlock()
	forget := func() {
		turnsMu.Lock()
		defer turnsMu.Unlock()
		t.users--
		if t.users == 0 {
			delete(turns, p)
		}
	}
	select {
	case t.held <- struct{}{}:
		return func() { <-t.held; forget() }, nil
	case <-ctx.Done():
		forget()
		return nil, &LockedError{Path: path, Owner: s.lockOwner(path), Waited: time.Since(start), cause: ctx.Err()}
	}
}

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
