package filestore_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/nolocks"
)

// sharedOS is a file system that other users write too.
type sharedOS struct {
	filestore.OS
	nfs      bool   // as on NFSv4, locking a read-only descriptor fails with EBADF
	full     bool   // no file can be created
	foreign  string // while the file of this name exists, it belongs to another user
	released bool   // that user removes the file just after this one was refused to write it
}

func (o sharedOS) Open(name string) (sharedFile, error) { return o.OpenFile(name, os.O_RDONLY, 0) }

func (o sharedOS) OpenFile(name string, flag int, perm fs.FileMode) (sharedFile, error) {
	writes := flag&syscall.O_ACCMODE != os.O_RDONLY
	if o.full && flag&os.O_CREATE != 0 {
		return sharedFile{}, syscall.EDQUOT
	}
	if _, statErr := os.Stat(name); writes && filepath.Base(name) == o.foreign && statErr == nil {
		if o.released {
			_ = os.Remove(name)
		}
		return sharedFile{}, syscall.EACCES
	}
	f, err := os.OpenFile(name, flag, perm)
	return sharedFile{f, writes || !o.nfs}, err
}

type sharedFile struct {
	*os.File
	lockable bool
}

func (f sharedFile) Fd() uintptr {
	if !f.lockable {
		return ^uintptr(0)
	}
	return f.File.Fd()
}

func wantFiles(t *testing.T, s *filestore.Store, want ...string) {
	t.Helper()
	got, err := fs.Glob(os.DirFS(s.Dir()), "*")
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the directory has %q, %v; want %q", got, err, want)
	}
}

func TestLocksThroughAWritableDescriptor(t *testing.T) {
	s, err := filestore.Open(sharedOS{nfs: true}, t.TempDir())
	must(t, err)
	must(t, s.Write("k", []byte("old")))
	for _, leftover := range []string{".k.lck", ".k.nxt"} {
		must(t, os.WriteFile(s.Path(leftover), nil, 0o644))
	}
	must(t, s.Write("k", []byte("new")))
	wantValue(t, s, "k", "new")
	wantFiles(t, s, "k")
}

func TestRemovalOnAFullNFS(t *testing.T) {
	s, err := filestore.Open(sharedOS{nfs: true, full: true}, t.TempDir())
	must(t, err)
	must(t, os.WriteFile(s.Path("k"), []byte("old"), 0o600))
	must(t, requestRemoval(t.Context(), s, func() {}))
	wantFiles(t, s)
}

func TestLockFileOfAnotherUser(t *testing.T) {
	for _, nfs := range []bool{false, true} {
		s, err := filestore.Open(sharedOS{nfs: nfs, foreign: ".k.lck"}, t.TempDir())
		must(t, err)
		held, err := os.OpenFile(s.Path(".k.lck"), os.O_RDONLY|os.O_CREATE, 0o644)
		must(t, err)
		must(t, syscall.Flock(int(held.Fd()), syscall.LOCK_EX))

		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		_, err = s.Lock(ctx, "k")
		cancel()
		if !errors.Is(err, filestore.ErrLocked) {
			t.Errorf("NFS %v: Lock returned %v, want ErrLocked", nfs, err)
		}
		wantFiles(t, s, ".k.lck")

		if nfs { // elsewhere, it is enough that the holder has ended
			must(t, os.Remove(held.Name()))
		}
		must(t, held.Close())
		must(t, s.Write("k", nil))
		wantFiles(t, s, "k")
	}
}

func TestFileSystemWithoutLocks(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ENOLCK, syscall.ENOSYS, syscall.EOPNOTSUPP} {
		t.Run(errno.Error(), func(t *testing.T) {
			s := open(t, t.TempDir())
			must(t, s.Write("k", []byte("old")))
			unlock, err := s.Lock(t.Context(), "held")
			must(t, err)
			defer unlock()
			other, err := filestore.Open(&another{}, s.Dir())
			must(t, err)

			nolocks.FailFlock(t, errno)
			for _, err := range []error{s.Write("k", nil), s.Delete("k"), keep("k").do(s), s.Probe(), other.Write("held", nil)} {
				if !errors.Is(err, errno) || !strings.Contains(err.Error(), "the file system does not support locks") {
					t.Errorf("got %v, want an error about the missing locks", err)
				}
			}
			wantValue(t, s, "k", "old")
			wantFiles(t, s, ".held.lck", ".k.lck", ".probe.lck", "k")
		})
	}
}

// racedOS lets a rival act between the opening of a file and its locking. The locking then fails.
type racedOS struct {
	sharedOS
	rival *func()
}

func (o racedOS) OpenFile(name string, flag int, perm fs.FileMode) (sharedFile, error) {
	f, err := os.OpenFile(name, flag, perm)
	if strings.HasSuffix(name, ".lck") {
		(*o.rival)()
	}
	return sharedFile{File: f, lockable: false}, err
}

func TestFailedLockKeepsTheLockOfARival(t *testing.T) {
	holder := open(t, t.TempDir())
	takeLock := func() {
		unlock, err := holder.Lock(t.Context(), "k")
		must(t, err)
		t.Cleanup(unlock)
	}
	failing, err := filestore.Open(racedOS{rival: &takeLock}, holder.Dir())
	must(t, err)
	if _, err := failing.Lock(t.Context(), "k"); !errors.Is(err, syscall.EBADF) {
		t.Fatalf("got %v, want the error of flock", err)
	}

	third, err := filestore.Open(&another{}, holder.Dir())
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := third.Lock(ctx, "k"); !errors.Is(err, filestore.ErrLocked) {
		t.Errorf("got %v while the lock is held, want ErrLocked", err)
	}
}

func TestLockFileOfAnotherUserDisappears(t *testing.T) {
	s, err := filestore.Open(sharedOS{foreign: ".k.lck", released: true}, t.TempDir())
	must(t, err)
	must(t, os.WriteFile(s.Path(".k.lck"), nil, 0o644))
	must(t, s.Write("k", nil))
	wantFiles(t, s, "k")
}
