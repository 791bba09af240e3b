//go:build unix

package filestore_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

type removalRequest struct{ error }

func (removalRequest) RequestsRemoval() {}

// requestRemoval removes k as a State does. It calls meanwhile after the old value was read.
func requestRemoval(ctx context.Context, s *filestore.Store, meanwhile func()) error {
	return s.Update(ctx, "k", func([]byte) ([]byte, error) {
		meanwhile()
		return nil, removalRequest{}
	})
}

func TestRemovalOnAFullDiskWaitsForTheLock(t *testing.T) {
	s, other := openFull(t, &fullOS{})
	unlock, err := other.Lock(t.Context(), "k")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := requestRemoval(ctx, s, func() {}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want Update to wait for the lock", err)
	}
	wantValue(t, s, "k", "old")
	unlock()

	must(t, requestRemoval(t.Context(), s, func() {}))
	wantNoValue(t, s, "k")
}

func TestRemovalOnAFullDiskYieldsToAnotherProcess(t *testing.T) {
	t.Run("it writes the key", func(t *testing.T) {
		s, other := openFull(t, &fullOS{})
		err := requestRemoval(t.Context(), s, func() { must(t, other.Write("k", []byte("new"))) })
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v, want ENOSPC", err)
		}
		wantValue(t, s, "k", "new")
	})
	t.Run("it takes the lock", func(t *testing.T) {
		s, other := openFull(t, &fullOS{})
		err := requestRemoval(t.Context(), s, func() {
			unlock, err := other.Lock(t.Context(), "k")
			must(t, err)
			t.Cleanup(unlock)
		})
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v, want ENOSPC", err)
		}
		wantValue(t, s, "k", "old")
	})
	t.Run("it creates a key that was missing", func(t *testing.T) {
		s, other := openFull(t, &fullOS{})
		must(t, other.Delete("k"))
		must(t, requestRemoval(t.Context(), s, func() { must(t, other.Write("k", []byte("new"))) }))
		wantValue(t, s, "k", "new")
	})
}

// After a failed fsync, only another change of the directory makes a removal durable.
func TestRemovalOnAFullDiskAfterAFailedSync(t *testing.T) {
	disk := faultfs.Wrap(crashfs.New())
	s, err := filestore.Open(disk, storeDir)
	must(t, err)
	must(t, s.Write("k", []byte("old")))
	disk.Inject(faultfs.Rule{Call: faultfs.SyncDir, Err: syscall.EIO})
	if err := requestRemoval(t.Context(), s, func() {}); !errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("the fsync fails: got %v, want ErrUncertain", err)
	}
	disk.Clear()
	disk.Inject(faultfs.Rule{Call: faultfs.Create, Err: syscall.ENOSPC, To: -1})
	if err := requestRemoval(t.Context(), s, func() {}); !errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("repeated on a full disk: got %v, want ErrUncertain", err)
	}
}

// The first removal takes effect, but its fsync fails. Without a lock file, the second has no way to change the directory again.
func TestRemovalWithoutALockFileAfterAFailedSync(t *testing.T) {
	disk := &flakyOS{full: true}
	s, err := filestore.Open(disk, filepath.Join(t.TempDir(), "store"))
	must(t, err)
	must(t, os.WriteFile(s.Path("k"), []byte("old"), 0o600))
	disk.call, disk.err, disk.times = "sync store", syscall.EIO, 1
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		if err := requestRemoval(t.Context(), s, func() {}); !errors.Is(err, filestore.ErrUncertain) || !errors.Is(err, cause) {
			t.Errorf("got %v, want ErrUncertain because of %v", err, cause)
		}
		wantNoValue(t, s, "k")
	}
	disk.full = false
	must(t, requestRemoval(t.Context(), s, func() {}))
}

// The removal cannot rule out another writer if it cannot read the value again.
func TestRemovalWithoutALockFileKeepsTheValueAfterAFault(t *testing.T) {
	disk := &flakyOS{full: true, call: "open k", err: syscall.EIO}
	s, err := filestore.Open(disk, t.TempDir())
	must(t, err)
	must(t, os.WriteFile(s.Path("k"), []byte("old"), 0o600))
	err = requestRemoval(t.Context(), s, func() { disk.times = 1 })
	if !errors.Is(err, syscall.EIO) || errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("got %v, want a certain failure with EIO", err)
	}
	wantValue(t, s, "k", "old")
	must(t, requestRemoval(t.Context(), s, func() {}))
	wantNoValue(t, s, "k")
}

// Delete finds no inode for its lock file. Then inodes become free, and another process starts to write the key.
func TestDeleteWithoutALockFileLeavesAWriterAlone(t *testing.T) {
	s, err := filestore.Open(&flakyOS{call: "open .k.lck", err: syscall.ENOSPC, times: -1}, t.TempDir())
	must(t, err)
	tmp := filepath.Join(s.Dir(), ".k.tmp")
	must(t, os.WriteFile(tmp, []byte("new"), 0o600))
	must(t, s.Delete("k"))
	must(t, os.Rename(tmp, s.Path("k")))
	wantValue(t, s, "k", "new")
}
