package filestore_test

import (
	"context"
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/storemark"
	"github.com/kubeckpt/ckpt/internal/testkit/nolocks"
)

type optionalLocksOS struct {
	filestore.OS
	storemark.OptionalLocks
}

// openWithOptionalLocks returns a store in which the key k has the value "old".
func openWithOptionalLocks(t *testing.T) *filestore.Store {
	t.Helper()
	s, err := filestore.Open(optionalLocksOS{}, t.TempDir())
	must(t, err)
	must(t, s.Write("k", []byte("old")))
	return s
}

func TestOptionalLocksAllowChangesWithoutFlock(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ENOLCK, syscall.ENOSYS, syscall.EOPNOTSUPP} {
		t.Run(errno.Error(), func(t *testing.T) {
			s := openWithOptionalLocks(t)
			nolocks.FailFlock(t, errno)

			must(t, s.Write("k", []byte("new")))
			wantValue(t, s, "k", "new")
			wantFiles(t, s, "k")

			must(t, s.Update(t.Context(), "k", func(old []byte) ([]byte, error) { return append(old, "er"...), nil }))
			wantValue(t, s, "k", "newer")
			wantFiles(t, s, "k")

			must(t, s.Delete("k"))
			wantFiles(t, s)
		})
	}
}

// The file may belong to a process for which locks work.
func TestOptionalLocksKeepAnExistingLockFile(t *testing.T) {
	s := openWithOptionalLocks(t)
	must(t, os.WriteFile(s.Path(".k.lck"), nil, 0o644))
	nolocks.FailFlock(t, syscall.ENOLCK)

	must(t, s.Write("k", []byte("new")))
	wantValue(t, s, "k", "new")
	wantFiles(t, s, ".k.lck", "k")
}

func TestOptionalLocksWaitWhereFlockWorks(t *testing.T) {
	s := openWithOptionalLocks(t)
	unlock, err := open(t, s.Dir()).Lock(t.Context(), "k")
	must(t, err)
	defer unlock()

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := s.DeleteContext(ctx, "k"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeleteContext to wait for the lock", err)
	}
	wantValue(t, s, "k", "old")
}

func TestOptionalLocksReportOtherErrorsOfFlock(t *testing.T) {
	s := openWithOptionalLocks(t)
	nolocks.FailFlock(t, syscall.EIO)

	if err := s.Write("k", []byte("new")); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
	wantValue(t, s, "k", "old")
}
