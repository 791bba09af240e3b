//go:build unix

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

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// flakyOS fails one call on real files, which unlike simulated ones have locks and owners.
type flakyOS struct {
	filestore.OS
	call  string // such as "open .k.lck"
	err   error
	times int
	full  bool // no file can be created
}

func (o *flakyOS) fails(call, path string) bool {
	if o.times == 0 || o.call != call+" "+filepath.Base(path) {
		return false
	}
	o.times--
	return true
}

func (o *flakyOS) Open(name string) (flakyFile, error) { return o.OpenFile(name, os.O_RDONLY, 0) }

func (o *flakyOS) OpenFile(name string, flag int, perm fs.FileMode) (flakyFile, error) {
	if o.fails("open", name) {
		return flakyFile{}, o.err
	}
	if o.full && flag&os.O_CREATE != 0 {
		return flakyFile{}, syscall.ENOSPC
	}
	f, err := os.OpenFile(name, flag, perm)
	return flakyFile{f, o}, err
}

type flakyFile struct {
	*os.File
	os *flakyOS
}

func (f flakyFile) Fd() uintptr {
	if f.os.fails("lock", f.Name()) {
		return ^uintptr(0)
	}
	return f.File.Fd()
}

func (f flakyFile) Stat() (fs.FileInfo, error) {
	if f.os.fails("stat", f.Name()) {
		return nil, f.os.err
	}
	return f.File.Stat()
}

func (f flakyFile) Sync() error {
	if f.os.fails("sync", f.Name()) {
		return f.os.err
	}
	return f.File.Sync()
}

func (f flakyFile) Chown(uid, gid int) error {
	if f.os.fails("chown", f.Name()) {
		return f.os.err
	}
	return f.File.Chown(uid, gid)
}

func TestFaultsOfLocksAndOwners(t *testing.T) {
	for _, c := range []struct {
		call  string
		err   error
		times int
		fatal bool
	}{
		{"open .k.lck", syscall.EMFILE, 1, true},
		{"lock .k.lck", syscall.EBADF, 1, true},
		{"stat .k.lck", syscall.EIO, 1, false},
		{"open k", syscall.ENOENT, 1, false},
		{"chown .k.tmp", syscall.EDQUOT, 1, true},
		{"chown .k.tmp", syscall.EPERM, 2, false},
	} {
		disk := &flakyOS{call: c.call, err: c.err}
		s, err := filestore.Open(disk, t.TempDir())
		must(t, err)
		must(t, s.Write("k", []byte("old")))
		disk.times = c.times
		value, want := "new", error(nil)
		if c.fatal {
			value, want = "old", c.err
		}
		if err := s.Write("k", []byte("new")); !errors.Is(err, want) || disk.times > 0 {
			t.Errorf("%+v: %v, %d faults left", c, err, disk.times)
		}
		wantValue(t, s, "k", value)
		must(t, s.Write("k", nil)) // no lock is left held
	}
}

func TestFaultsOfOpen(t *testing.T) {
	for n := 1; ; n++ {
		disk := faultfs.Wrap(crashfs.New(), faultfs.Rule{From: n, Err: syscall.EIO})
		_, err := filestore.Open(disk, storeDir)
		if disk.Fired() == 0 {
			must(t, err)
			return
		}
		if call := disk.Calls()[n-1]; call.Call != faultfs.CloseDir && !errors.Is(err, syscall.EIO) {
			t.Errorf("%v failed, and Open returned %v", call, err)
		}
	}
}

func TestCanceledBeforeLock(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := open(t, t.TempDir()).Lock(ctx, "k"); err != context.Canceled {
		t.Errorf("Lock: %v", err)
	}
}

func TestFileTooLarge(t *testing.T) {
	s := open(t, t.TempDir())
	must(t, s.Write("k", nil))
	must(t, os.Truncate(s.Path("k"), 256<<20+1))
	if _, err := s.Read("k"); err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("Read: %v", err)
	}
}

func TestOwnerIsKept(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("not root")
	}
	s := open(t, t.TempDir())
	must(t, s.Write("k", nil))
	must(t, os.Chown(s.Path("k"), 1234, 5678))
	for _, key := range []string{"k", "k.old-00000001"} {
		must(t, s.Write(key, nil))
		var stat syscall.Stat_t
		if err := syscall.Stat(s.Path(key), &stat); err != nil || stat.Uid != 1234 || stat.Gid != 5678 {
			t.Errorf("%s belongs to %d:%d, %v", key, stat.Uid, stat.Gid, err)
		}
	}
}

func TestBackupsAreListedApart(t *testing.T) {
	s, err := filestore.Open(afero.NewMemMapFs(), "/")
	must(t, err)
	keys := []string{"k", "k.old-1", "k.old-style"}
	backups := []string{"k.ckpt-backup-20261225T064612Z", "k.ckpt-backup-20261225T064612Z-2", "k.old-64cbf453"}
	for _, key := range slices.Concat(keys, backups) {
		must(t, s.Write(key, nil))
	}
	if got, err := s.List(); err != nil || !slices.Equal(got, keys) {
		t.Errorf("List: %q, %v", got, err)
	}
	if got, err := s.Backups(); err != nil || !slices.Equal(got, backups) {
		t.Errorf("Backups: %q, %v", got, err)
	}
}
