//go:build unix

package filestore_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

func wantNoValue(t *testing.T, s *filestore.Store, key string) {
	t.Helper()
	if got, err := s.Read(key); err != filestore.ErrKeyNotFound {
		t.Errorf("Read(%q) = %q, %v; want ErrKeyNotFound", key, got, err)
	}
}

// The mode is kept, unless it is the reason why the file cannot be read.
func TestUnreadableFileIsReplacedAndRemoved(t *testing.T) {
	for cause, wantMode := range map[syscall.Errno]fs.FileMode{syscall.EIO: 0o240, syscall.EACCES: 0o600} {
		disk := &flakyOS{call: "open k", err: cause, times: -1}
		s, err := filestore.Open(disk, t.TempDir())
		must(t, err)
		must(t, s.Write("k", []byte("old")))
		must(t, os.Chmod(s.Path("k"), 0o240))
		if err := s.Update(t.Context(), "k", func([]byte) ([]byte, error) { return nil, nil }); !errors.Is(err, cause) {
			t.Errorf("Update returned %v, want %v", err, cause)
		}
		must(t, s.Write("k", []byte("newer")))
		info, err := os.Stat(s.Path("k"))
		must(t, err)
		if info.Mode() != wantMode || info.Size() != int64(len("newer")) {
			t.Errorf("%v: the file has mode %v and %d bytes, want %v and the new value", cause, info.Mode(), info.Size(), wantMode)
		}
		must(t, s.Delete("k"))
		wantNoValue(t, s, "k")
	}
}

// fullOS has no inode left.
type fullOS struct {
	filestore.OS
	beforeRemove, afterRemove func()
}

func (*fullOS) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag&^os.O_CREATE, perm)
	if flag&os.O_CREATE != 0 && errors.Is(err, fs.ErrNotExist) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ENOSPC}
	}
	return f, err
}

func (o *fullOS) Remove(name string) error {
	if o.beforeRemove != nil {
		o.beforeRemove()
		defer o.afterRemove()
	}
	return os.Remove(name)
}

// openFull returns two stores of one directory with the key k. Only the second can create files.
func openFull(t *testing.T, disk *fullOS) (full, other *filestore.Store) {
	dir := t.TempDir()
	full, err := filestore.Open(disk, dir)
	must(t, err)
	other = open(t, dir)
	must(t, other.Write("k", []byte("old")))
	return full, other
}

func TestDeleteOnAFullDisk(t *testing.T) {
	s, other := openFull(t, &fullOS{})
	if err := s.Write("k", nil); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Write returned %v, want ENOSPC", err)
	}

	unlock, err := other.Lock(t.Context(), "k")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	// Delete would wait for a minute.
	if err := s.DeleteContext(ctx, "k"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Delete returned %v, want it to wait for the lock", err)
	}
	wantValue(t, s, "k", "old")
	unlock()

	must(t, s.Delete("k"))
	wantNoValue(t, s, "k")
	must(t, s.Delete("k"))
}

// Without a lock file, Delete cannot keep an Update from writing the old value back.
func TestDeleteOnAFullDiskNoticesAnUpdate(t *testing.T) {
	for _, updateEndsFirst := range []bool{false, true} {
		disk := &fullOS{}
		s, other := openFull(t, disk)
		hasRead, mayWrite, updated := make(chan bool), make(chan bool), make(chan error)
		finishUpdate := func() {
			close(mayWrite)
			must(t, <-updated)
		}
		disk.beforeRemove = func() {
			go func() {
				updated <- other.Update(t.Context(), "k", func(old []byte) ([]byte, error) {
					close(hasRead)
					<-mayWrite
					return old, nil
				})
			}()
			<-hasRead
		}
		disk.afterRemove = func() {
			if updateEndsFirst {
				finishUpdate()
			}
		}
		if err := s.Delete("k"); !errors.Is(err, filestore.ErrUncertain) {
			t.Errorf("the Update ends first: %v: Delete returned %v, want ErrUncertain", updateEndsFirst, err)
		}
		if !updateEndsFirst {
			finishUpdate()
		}
	}
}

// After a failed fsync, only another change of the directory makes a removal durable.
func TestDeleteOnAFullDiskAfterAFailedSync(t *testing.T) {
	disk := faultfs.Wrap(crashfs.New())
	s, err := filestore.Open(disk, storeDir)
	must(t, err)
	must(t, s.Write("k", nil))
	for _, fault := range []faultfs.Rule{{Call: faultfs.SyncDir, Err: syscall.EIO}, {Call: faultfs.Create, Err: syscall.ENOSPC}} {
		disk.Inject(fault)
		if err := s.Delete("k"); !errors.Is(err, filestore.ErrUncertain) {
			t.Errorf("%+v: Delete returned %v, want ErrUncertain", fault, err)
		}
		disk.Clear()
	}
	must(t, s.Delete("k"))
}

func TestUpdateOnAFullDisk(t *testing.T) {
	s, other := openFull(t, &fullOS{})
	must(t, keep("k").do(s))
	refusal := errors.New("no")
	for _, c := range []struct {
		key           string
		value         []byte
		returns, want error
	}{
		{"k", []byte("new"), nil, syscall.ENOSPC},
		{"k", nil, nil, syscall.ENOSPC},
		{"k", nil, refusal, refusal},
		{"n", nil, filestore.ErrUnchanged, syscall.ENOSPC},
	} {
		if err := s.Update(t.Context(), c.key, func([]byte) ([]byte, error) { return c.value, c.returns }); !errors.Is(err, c.want) {
			t.Errorf("%+v: Update returned %v", c, err)
		}
	}
	wantValue(t, s, "k", "old")

	// Without a lock file, updates still wait for each other, and for one that has a lock file.
	elsewhere, err := filestore.Open(&fullOS{}, s.Path(""))
	must(t, err)
	for _, first := range []*filestore.Store{s, elsewhere, other} {
		must(t, first.Update(t.Context(), "k", func([]byte) ([]byte, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			defer cancel()
			if err := s.Update(ctx, "k", func([]byte) ([]byte, error) { return nil, refusal }); !errors.Is(err, filestore.ErrLocked) {
				t.Errorf("the second Update returned %v, want ErrLocked", err)
			}
			return nil, filestore.ErrUnchanged
		}))
	}
	must(t, keep("k").do(s))
}

// Without a lock file nothing may be written, so nothing makes up for a failed fsync.
func TestUpdateOnAFullDiskAfterAFault(t *testing.T) {
	for _, call := range []string{"open k", "sync k"} {
		disk := &flakyOS{full: true, call: call, err: syscall.EIO, times: 1}
		s, err := filestore.Open(disk, t.TempDir())
		must(t, err)
		must(t, os.WriteFile(s.Path("k"), nil, 0o600))
		if err := keep("k").do(s); !errors.Is(err, syscall.EIO) {
			t.Errorf("%s fails: Update returned %v, want EIO", call, err)
		}
		if err := keep("k").do(s); errors.Is(err, syscall.ENOSPC) != (call == "sync k") {
			t.Errorf("after %s has failed, Update returned %v", call, err)
		}
		disk.full = false
		must(t, keep("k").do(s))
	}
}

// openHookOS calls a function before it opens the value of k.
type openHookOS struct {
	flakyOS
	beforeOpen func()
}

func (o *openHookOS) Open(name string) (flakyFile, error) {
	if filepath.Base(name) == "k" {
		o.beforeOpen()
	}
	return o.flakyOS.Open(name)
}

// Room for a lock file appears just after an Update has found none, and another call takes the lock.
func TestUpdateOnAFullDiskWaitsWithinTheProcess(t *testing.T) {
	disk := &openHookOS{flakyOS: flakyOS{full: true}}
	s, err := filestore.Open(disk, t.TempDir())
	must(t, err)
	must(t, os.WriteFile(s.Path("k"), nil, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	disk.beforeOpen = func() {
		disk.full = false
		unlock, err := s.Lock(ctx, "k")
		must(t, err)
		t.Cleanup(unlock)
		cancel()
	}
	if err := s.Update(ctx, "k", func([]byte) ([]byte, error) { return nil, filestore.ErrUnchanged }); !errors.Is(err, filestore.ErrLocked) {
		t.Errorf("Update returned %v, want ErrLocked", err)
	}
}

func TestValueRemovedBeforeItIsOpened(t *testing.T) {
	s, err := filestore.Open(&flakyOS{call: "open k", err: syscall.ENOENT, times: 1}, t.TempDir())
	must(t, err)
	must(t, os.WriteFile(s.Path("k"), nil, 0o600))
	wantNoValue(t, s, "k")
}

func TestLeftoverThatCannotBeRemoved(t *testing.T) {
	s := open(t, t.TempDir())
	must(t, s.Write("k", []byte("old")))
	must(t, os.MkdirAll(s.Path(".k.tmp/below"), 0o700))
	if err := s.Write("k", []byte("new")); err == nil || errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("Write returned %v, want a certain failure", err)
	}
	wantValue(t, s, "k", "old")
}

func TestBackupWithoutItsOriginal(t *testing.T) {
	s := open(t, t.TempDir())
	must(t, s.Write("k.old-00000001", nil))
	if info, err := os.Stat(s.Path("k.old-00000001")); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v and the error %v, want the mode of a new file", info, err)
	}
}

func TestDeletionRemovesWhatACrashLeft(t *testing.T) {
	s := open(t, t.TempDir())
	for name, remove := range map[string]func() error{
		"Delete":  func() error { return s.Delete("k") },
		"Update":  func() error { return s.Update(t.Context(), "k", func([]byte) ([]byte, error) { return nil, nil }) },
		"a State": func() error { return requestRemoval(t.Context(), s, func() {}) },
	} {
		for _, file := range []string{"k", ".k.lck", ".k.nxt", ".k.tmp"} {
			must(t, os.WriteFile(filepath.Join(s.Dir(), file), nil, 0o600))
		}
		must(t, remove())
		if left, err := os.ReadDir(s.Dir()); err != nil || len(left) > 0 {
			t.Errorf("%s left %v behind: %v", name, left, err)
		}
	}
}
