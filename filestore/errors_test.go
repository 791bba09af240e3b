package filestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

func errorAs[E error](t *testing.T, err error) E {
	t.Helper()
	e, ok := errors.AsType[E](err)
	if !ok || e.Error() == "" {
		t.Fatalf("got %v, want a %T", err, e)
	}
	return e
}

// renameFails fails after or in place of a rename.
type renameFails struct {
	OS
	err syscall.Errno
}

func (f renameFails) Rename(from, to string) error {
	if f.err == syscall.EBUSY {
		return f.err
	}
	return errors.Join(f.OS.Rename(from, to), f.err)
}

func TestErrorTypes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(OS{}, t.TempDir())
	must(err)
	must(errors.Join(s.Write("a", nil), s.DeleteContext(t.Context(), "a"), s.Probe()))
	if left, err := os.ReadDir(s.Dir()); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	errorAs[*InvalidKeyError](t, s.Write("../a", nil))
	must(errors.Join(os.Mkdir(s.Path("dir"), 0o700), s.Write("large", nil), os.Truncate(s.Path("large"), DefaultMaxSize+1)))
	errorAs[*NotRegularError](t, s.Write("dir", nil))
	errorAs[*TooLargeError](t, s.Update(t.Context(), "large", func(old []byte) ([]byte, error) { return old, nil }))

	unlock, err := s.Lock(t.Context(), "locked")
	must(err)
	defer unlock()
	for wait := time.Millisecond; !errors.Is(err, ErrLocked) && wait < DefaultLockTimeout; wait *= 2 { // a short one can end before the call
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		err = s.DeleteContext(ctx, "locked")
		cancel()
	}
	if owner := errorAs[*LockedError](t, err).Owner; runtime.GOOS == "linux" && !strings.HasSuffix(owner, fmt.Sprint(", pid ", os.Getpid())) {
		t.Errorf("the lock is held by %q", owner)
	}
	if e := errorAs[*OpError](t, err); e.Op != "delete" || e.Key != "locked" {
		t.Errorf("got %#v, want the operation delete and the key locked", e)
	}
	own := fmt.Errorf("the caller's: %w", syscall.EIO)
	if err := s.Update(t.Context(), "a", func([]byte) ([]byte, error) { return nil, own }); err != own {
		t.Errorf("Update returns %#v", err)
	}

	write := func(fails syscall.Errno) error {
		s, err := Open(renameFails{err: fails}, s.Dir())
		must(err)
		return s.Write("a", nil)
	}
	errorAs[*OpError](t, write(syscall.EBUSY))
	errorAs[*MountPointError](t, write(syscall.EBUSY))
	if e := errorAs[*UncertainError](t, write(syscall.EIO)); e.Path != s.Path("a") {
		t.Errorf("uncertain is %s", e.Path)
	}
	closed, err := s.openDir()
	must(err)
	must(closed.Close())
	errorAs[*NotDurableError](t, syncDir(closed, s.Dir()))
}

// dirUnreadable cannot open one directory.
type dirUnreadable struct {
	OS
	dir *string
}

func (f dirUnreadable) Open(name string) (*os.File, error) {
	if name == *f.dir {
		return nil, syscall.EIO
	}
	return f.OS.Open(name)
}

func TestProbeFails(t *testing.T) {
	fs := dirUnreadable{dir: new(string)}
	s, err := Open(fs, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	*fs.dir = s.Dir()
	if err := s.Probe(); !errors.Is(err, syscall.EIO) {
		t.Errorf("with an unreadable directory: %v", err)
	}
	if s, err = Open(OS{}, t.TempDir()); err == nil {
		err = os.Mkdir(s.helperPath("probe", "lck"), 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	if s.Probe() == nil {
		t.Error("no error, although the lock cannot be taken")
	}
}
