//go:build unix

package filestore_test

import (
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/filestore"
)

func TestModeOfNewFiles(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	s, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	must(t, s.Write("default", nil))
	s.Mode = 0o644
	must(t, s.Write("default", nil))
	must(t, s.Write("default.old-00000001", nil))
	must(t, s.Write("written", nil))
	must(t, s.Update(t.Context(), "updated", func([]byte) ([]byte, error) { return []byte("new"), nil }))
	for key, want := range map[string]fs.FileMode{"default": 0o600, "default.old-00000001": 0o600, "written": 0o644, "updated": 0o644} {
		info, err := os.Stat(s.Path(key))
		must(t, err)
		if info.Mode() != want {
			t.Errorf("%s has the mode %v, want %v", key, info.Mode(), want)
		}
	}
}

func TestRemovingABackupRemovesStaleLocks(t *testing.T) {
	s, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	stale, held := s.Path(".k.old-00000002.lck"), s.Path(".k.old-00000009.lck")
	must(t, os.WriteFile(stale, nil, 0o644))
	unlock, err := s.Lock(t.Context(), "k.old-00000009")
	must(t, err)
	defer unlock()
	must(t, s.Update(t.Context(), "k.old-00000003", func([]byte) ([]byte, error) { return nil, nil }))
	if _, err := os.Stat(stale); err == nil {
		t.Error("the lock file of a killed process is still there")
	}
	if _, err := os.Stat(held); err != nil {
		t.Errorf("a lock file that is in use was removed: %v", err)
	}
}
