package filestore_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
)

func open(t testing.TB, dir string) *filestore.Store {
	t.Helper()
	s, err := filestore.Open(filestore.OS{}, dir)
	must(t, err)
	return s
}

func wantValue(t testing.TB, s *filestore.Store, key, want string) {
	t.Helper()
	if got, err := s.Read(key); err != nil || string(got) != want {
		t.Errorf("Read(%q) = %q, %v; want %q", key, got, err, want)
	}
}

func TestRoundTrip(t *testing.T) {
	for name, fsys := range map[string]afero.Fs{
		"os": afero.NewOsFs(), "memory": afero.NewMemMapFs(), "layers": afero.NewCopyOnWriteFs(afero.NewMemMapFs(), afero.NewMemMapFs()),
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "a", "b")
			s, err := filestore.Open(fsys, dir)
			must(t, err)
			for _, value := range []string{"one", "two", "", "two"} {
				must(t, s.Write("k", []byte(value)))
				wantValue(t, s, "k", value)
			}
			must(t, s.Write("a", nil))
			wantValue(t, s, "a", "")
			must(t, fsys.Mkdir(filepath.Join(dir, "sub"), 0o755))
			must(t, afero.WriteFile(fsys, filepath.Join(dir, "no key"), nil, 0o600))
			if keys, err := s.List(); err != nil || !slices.Equal(keys, []string{"a", "k"}) {
				t.Errorf("List() = %q, %v", keys, err)
			}
			must(t, s.Delete("k"))
			must(t, s.Delete("k"))
			if _, err := s.Read("k"); err != filestore.ErrKeyNotFound {
				t.Errorf("Read of a missing key: %v", err)
			}
			// As with the kubelet's store, the directory may go and come.
			must(t, fsys.RemoveAll(filepath.Dir(dir)))
			must(t, s.Write("k", []byte("v")))
			wantValue(t, s, "k", "v")
		})
	}
}

func TestValidateKey(t *testing.T) {
	for key, valid := range map[string]bool{
		"a": true, "0": true, "a-b_c.d": true, "cpu_manager_state": true, strings.Repeat("a", 250): true,
		"": false, ".": false, "..": false, ".a": false, "a.": false, "-a": false, "a/b": false, "a b": false,
		"a\x00b": false, "ä": false, "a\n": false, strings.Repeat("a", 251): false,
	} {
		if err := filestore.ValidateKey(key); (err == nil) != valid {
			t.Errorf("ValidateKey(%q) = %v, want valid %v", key, err, valid)
		}
		s := open(t, t.TempDir())
		_, rerr := s.Read(key)
		werr := s.Write(key, nil)
		if (werr == nil) != valid || errors.Is(rerr, filestore.ErrKeyNotFound) != valid {
			t.Errorf("%q: Read: %v, Write: %v", key, rerr, werr)
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	type byValue struct {
		afero.Fs
		_ []int
	}
	for name, test := range map[string]struct {
		fsys afero.Fs
		dir  string
		want string
	}{
		"a file":           {afero.NewOsFs(), file, "not a directory"},
		"below a file":     {afero.NewOsFs(), file + "/x", "not a directory"},
		"no descriptors":   {afero.NewBasePathFs(afero.NewOsFs(), t.TempDir()), "/", "full path"},
		"not to be locked": {byValue{Fs: afero.NewOsFs()}, t.TempDir(), "use a pointer"},
	} {
		if s, err := filestore.Open(test.fsys, test.dir); s != nil || err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, %v; want no store, and %q", name, s, err, test.want)
		}
	}
}

func TestUpdateThatFails(t *testing.T) {
	s := open(t, t.TempDir())
	no := errors.New("no")
	err := s.Update(t.Context(), "k", func(old []byte) ([]byte, error) {
		if old != nil {
			t.Errorf("old value %q of a missing key", old)
		}
		return []byte("x"), no
	})
	if err != no {
		t.Errorf("Update: %v", err)
	}
	if err := s.Write("k", make([]byte, 256<<20+1)); err == nil || !strings.Contains(err.Error(), "can be read") {
		t.Errorf("Write of what Read refuses: %v", err)
	}
	if keys, err := s.List(); len(keys) > 0 || err != nil {
		t.Errorf("written: %q, %v", keys, err)
	}
}

// another file system is the operating system's, too. Stores on several of them have only
// the locks of files in common, as those of several processes do.
type another struct {
	filestore.OS
	_ int // pointers to values without size may be equal
}

// Stores of one directory exclude each other for the same key only, and leave no file
// behind. Those of the operating system do it as processes do: by locks of open files.
func TestLock(t *testing.T) {
	memory := afero.NewMemMapFs()
	for name, open := range map[string]func(dir string) (*filestore.Store, error){
		"os":     func(dir string) (*filestore.Store, error) { return filestore.Open(&another{}, dir) },
		"memory": func(dir string) (*filestore.Store, error) { return filestore.Open(memory, dir) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			a, err := open(dir)
			must(t, err)
			b, err := open(dir)
			must(t, err)
			must(t, a.Update(t.Context(), "k", func([]byte) ([]byte, error) {
				must(t, b.Write("another", nil))
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
				defer cancel()
				_, err := b.Lock(ctx, "k")
				if !errors.Is(err, filestore.ErrLocked) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), ".k.lck") {
					t.Errorf("Lock while it is held: %v", err)
				}
				return []byte("0"), nil
			}))
			const writers, each = 4, 25
			var wg sync.WaitGroup
			for range writers {
				wg.Go(func() {
					s, err := open(dir)
					for range each {
						if err == nil {
							err = s.Update(t.Context(), "k", func(old []byte) ([]byte, error) {
								n, err := strconv.Atoi(string(old))
								return []byte(strconv.Itoa(n + 1)), err
							})
						}
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			wantValue(t, a, "k", strconv.Itoa(writers*each))
			if names, err := filepath.Glob(filepath.Join(dir, ".*")); err != nil || len(names) > 0 {
				t.Errorf("left behind: %q, %v", names, err)
			}
		})
	}
}

// The kubelet removes unknown files from its device plugin directory when it starts. A
// lock that was taken on one of them must not be given back in another's name.
func TestLockFileRemovedWhileHeld(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	other, err := filestore.Open(&another{}, dir)
	must(t, err)
	unlock, err := s.Lock(t.Context(), "k")
	must(t, err)
	must(t, os.Remove(filepath.Join(dir, ".k.lck")))
	again, err := other.Lock(t.Context(), "k")
	must(t, err)
	unlock()
	if _, err := os.Stat(filepath.Join(dir, ".k.lck")); err != nil {
		t.Errorf("the other's lock file is gone: %v", err)
	}
	again()
}

func TestLargestValueIsRead(t *testing.T) {
	s := open(t, t.TempDir())
	must(t, s.Write("k", nil))
	must(t, os.Truncate(s.Path("k"), filestore.DefaultMaxSize))
	if data, err := s.Read("k"); err != nil || len(data) != filestore.DefaultMaxSize {
		t.Errorf("Read returned %d bytes and the error %v", len(data), err)
	}
}
