//go:build unix

package filestore_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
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
