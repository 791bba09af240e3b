//go:build unix

package checkpoint_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/migrate"
)

// diskWithoutInodes opens files that exist, and creates none.
type diskWithoutInodes struct{ filestore.OS }

func (diskWithoutInodes) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag&^os.O_CREATE, perm)
	if flag&os.O_CREATE != 0 && errors.Is(err, fs.ErrNotExist) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ENOSPC}
	}
	return f, err
}

func openWithoutInodes(t *testing.T, path string) *checkpoint.State[claimsV2] {
	t.Helper()
	store, err := filestore.Open(diskWithoutInodes{}, filepath.Dir(path))
	must(t, err)
	s, err := checkpoint.OpenIn(store, filepath.Base(path), quietV2)
	must(t, err)
	return s
}

func TestDeleteWithoutInodes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	must(t, open(t, path, quietV2).Update(t.Context(), prepare("a", claimV2{})))
	s := openWithoutInodes(t, path)
	_, err := s.Load()
	must(t, err)

	for range 2 { // the second time there is no file
		must(t, s.Delete(t.Context()))
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want the file to be gone", err)
		}
		if got, err := s.Load(); err != nil || len(got.Claims) != 0 {
			t.Errorf("Load returned %v and the error %v, want an empty state", got, err)
		}
	}
}

func TestDeleteWithoutInodesKeepsANewerFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	newer := *quietV2
	newer.Version = migrate.First[claimsV2]("v9")
	must(t, open(t, path, &newer).Update(t.Context(), prepare("a", claimV2{})))

	if err := openWithoutInodes(t, path).Delete(t.Context()); !errors.Is(err, checkpoint.ErrNewer) {
		t.Errorf("got %v, want ErrNewer", err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("got %v, want the file to stay", err)
	}
}
