package filestore_test

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/filestore"
)

// releasingFS removes the first lock file just after it was opened, as its previous holder does when it unlocks.
type releasingFS struct {
	filestore.OS
	lockPath string
}

func (r *releasingFS) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := r.OS.OpenFile(name, flag, perm)
	if err == nil && r.lockPath == "" && strings.HasSuffix(name, ".job.lck") {
		r.lockPath = name
		err = os.Remove(name)
	}
	return f, err
}

// A lock on a removed file excludes nobody, because the next process creates a new file.
func TestLockIsNotTakenOnRemovedFile(t *testing.T) {
	fsys := &releasingFS{}
	store, err := filestore.Open(fsys, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	unlock, err := store.Lock(t.Context(), "job")
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	other, err := os.OpenFile(fsys.lockPath, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := syscall.Flock(int(other.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("a second attempt to lock the file gave %v, want EWOULDBLOCK", err)
	}
}
