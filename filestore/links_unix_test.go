//go:build unix

package filestore_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/filestore"
)

// privateFile makes a file outside the store, and checks at the end of the test that its mode has not changed.
func privateFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "private")
	must(t, os.WriteFile(path, nil, 0o400))
	t.Cleanup(func() { wantMode(t, path, 0o400) })
	return path
}

func wantMode(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	must(t, err)
	if info.Mode() != want {
		t.Errorf("%s has the mode %v, want %v", path, info.Mode(), want)
	}
}

// followingOS cannot tell a link from its target, like the file system of checkpoint.NewCheckpointManager.
type followingOS struct{ filestore.OS }

func (followingOS) LstatIfPossible(name string) (fs.FileInfo, bool, error) {
	info, err := os.Stat(name)
	return info, false, err
}

func TestLinkInPlaceOfALockFileIsRefused(t *testing.T) {
	for _, fsys := range []filestore.FS[*os.File]{filestore.OS{}, followingOS{}} {
		private := privateFile(t)
		absent := private + ".absent"
		for _, target := range []string{private, absent, filepath.Dir(private), ".k.lck"} {
			s, err := filestore.Open(fsys, t.TempDir())
			must(t, err)
			lock := s.Path(".k.lck")
			must(t, os.Symlink(target, lock))
			for _, change := range []step{put("k", "new"), keep("k"), del("k")} {
				if refusal, ok := errors.AsType[*filestore.NotRegularError](change.do(s)); !ok || refusal.Path != lock {
					t.Errorf("%T, link to %s, %+v: got %v, want a NotRegularError for the lock file", fsys, target, change, refusal)
				}
			}
			if _, err := os.Readlink(lock); err != nil {
				t.Errorf("the link was removed: %v", err)
			}
		}
		if _, err := os.Lstat(absent); err == nil {
			t.Error("the target of a link was created")
		}
	}
}

func TestWritesThatOtherFilesDoNotPrevent(t *testing.T) {
	for name, plant := range map[string]func(private, dir string) error{
		"a link as .nxt":           func(private, dir string) error { return os.Symlink(private, dir+"/.k.nxt") },
		"a link as .tmp":           func(private, dir string) error { return os.Symlink(private, dir+"/.k.tmp") },
		"a second name as .lck":    func(private, dir string) error { return os.Link(private, dir+"/.k.lck") },
		"a second name as .nxt":    func(private, dir string) error { return os.Link(private, dir+"/.k.nxt") },
		"a read-only pipe as .lck": func(_, dir string) error { return syscall.Mkfifo(dir+"/.k.lck", 0o444) },
		"a read-only pipe as .nxt": func(_, dir string) error { return syscall.Mkfifo(dir+"/.k.nxt", 0o444) },
	} {
		t.Run(name, func(t *testing.T) {
			s, err := filestore.Open(unprivilegedOS{}, t.TempDir())
			must(t, err)
			must(t, plant(privateFile(t), s.Dir()))
			must(t, s.Write("k", []byte("new")))
			wantValue(t, s, "k", "new")
		})
	}
}

// unprivilegedOS does not open a read-only pipe for writing, even for root.
type unprivilegedOS struct{ filestore.OS }

func (unprivilegedOS) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	if info, err := os.Lstat(name); err == nil && info.Mode() == fs.ModeNamedPipe|0o444 && flag&(os.O_RDWR|os.O_EXCL) == os.O_RDWR {
		return nil, syscall.EACCES
	}
	return os.OpenFile(name, flag, perm)
}

// swappingOS puts a link in place of the first file with some suffix, as soon as that file has been created.
type swappingOS struct {
	filestore.OS
	suffix, target string
	swapped        bool
}

func (o *swappingOS) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if err == nil && !o.swapped && strings.HasSuffix(name, o.suffix) {
		o.swapped = true
		err = errors.Join(os.Remove(name), os.Symlink(o.target, name))
	}
	return f, err
}

func TestLinkThatReplacesANewFileIsNotFollowed(t *testing.T) {
	for _, suffix := range []string{".tmp", ".lck"} {
		disk := &swappingOS{suffix: suffix, target: privateFile(t)}
		s, err := filestore.Open(disk, t.TempDir())
		must(t, err)
		s.Mode = 0o666
		_ = s.Write("k", []byte("new")) // it may fail; privateFile checks what matters
		if !disk.swapped {
			t.Errorf("the store has created no %s file", suffix)
		}
	}
}

func TestBackupTakesNoModeThroughALink(t *testing.T) {
	s, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	must(t, os.Symlink(privateFile(t), s.Path("k")))
	must(t, s.Write("k.old-00000001", nil))
	wantMode(t, s.Path("k.old-00000001"), 0o600)
}

func TestLockFileIsReadableWhateverTheUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	s, err := filestore.Open(filestore.OS{}, t.TempDir())
	must(t, err)
	unlock, err := s.Lock(t.Context(), "k")
	must(t, err)
	defer unlock()
	wantMode(t, s.Path(".k.lck"), 0o644)
}

func TestPipeInPlaceOfTheDirectory(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	if _, err := filestore.Open(filestore.OS{}, pipe); err == nil || !strings.Contains(err.Error(), "is not a directory") {
		t.Errorf("got %v, want an error that says that it is not a directory", err)
	}
}
