package filestore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// operations are what a program does with a store, and what becomes of it.
var operations = []struct {
	name   string
	do     func(*filestore.Store) error
	change step
}{
	{"write", func(s *filestore.Store) error { return s.Write("k", []byte("new")) }, put("k", "new")},
	{"first write", func(s *filestore.Store) error { return s.Write("n", []byte("new")) }, put("n", "new")},
	{"update", func(s *filestore.Store) error {
		return s.Update(context.Background(), "k", func(old []byte) ([]byte, error) { return append(old, "er"...), nil })
	}, put("k", "older")},
	{"delete", func(s *filestore.Store) error { return s.Delete("k") }, del("k")},
	{"update to nothing", func(s *filestore.Store) error {
		return s.Update(context.Background(), "k", func([]byte) ([]byte, error) { return nil, nil })
	}, del("k")},
	{"keep", keep("k").doIn, keep("k")},
	{"keep what is gone", keep("n").doIn, keep("n")},
	{"delete what is gone", func(s *filestore.Store) error { return s.Delete("n") }, del("n")},
	{"read", func(s *filestore.Store) error { _, err := s.Read("k"); return err }, del("n")},
	{"list", func(s *filestore.Store) error { _, err := s.List(); return err }, del("n")},
}

// faults are the ways in which a call fails.
var faults = []faultfs.Rule{
	{Err: syscall.EIO}, {Err: syscall.EIO, To: -1}, {Err: syscall.EIO, After: true}, {Err: syscall.EIO, After: true, To: -1},
	{Err: syscall.ENOSPC}, {Err: syscall.ENOSPC, To: -1}, {Err: syscall.EACCES, To: -1},
	{Call: faultfs.Write, Short: true}, {Call: faultfs.Write, Short: true, Err: syscall.ENOSPC},
}

// mustSurface tells the calls whose failure means that something may not be on the disk.
func mustSurface(c faultfs.Seen) bool {
	switch c.Call {
	case faultfs.Write, faultfs.Chmod, faultfs.Sync, faultfs.Close:
		return isTemp(c.Path)
	case faultfs.SyncDir, faultfs.Stat:
		return c.Path == storeDir
	}
	return false
}

// Every call of every operation fails in turn, in every way. What the error says has to
// be true, of what a reader sees and of what a crash leaves.
func TestFaultAnywhere(t *testing.T) {
	before := contents{"k": "old", "l": "other"}
	runs := 0
	for _, op := range operations {
		allowed := map[bool][]contents{true: {op.change.after(before)}, false: {before}}
		for _, rule := range faults {
			for rule.From = 1; ; rule.From++ {
				disk, err := workload{before: before}.disk()
				must(t, err)
				faulty := faultfs.Wrap(disk)
				s, err := filestore.Open(faulty, storeDir)
				must(t, err)
				opened := len(faulty.Calls())
				faulty.Inject(rule)
				err = op.do(s)
				if faulty.Fired() == 0 {
					break
				}
				runs++
				calls := faulty.Calls()[opened:]
				faulty.Clear()
				fail := func(format string, args ...any) {
					t.Errorf("%s, %+v, calls %v, returned %v: %s", op.name, rule, calls, err, fmt.Sprintf(format, args...))
				}
				if err != nil && !errors.Is(err, rule.Err) && !errors.Is(err, io.ErrShortWrite) {
					fail("the cause is not in the error")
				}
				if call := calls[min(rule.From, len(calls))-1]; err == nil && rule.Call == "" && mustSurface(call) {
					fail("hides the failure of %v", call)
				}
				want := allowed[err == nil]
				if errors.Is(err, filestore.ErrUncertain) {
					want = append(allowed[true], before)
				}
				if got, rerr := read(s); rerr != nil || !got.among(want) {
					fail("the store holds %q, %v", got, rerr)
				}
				if n := disk.OpenHandles(); n > 0 {
					fail("%d files are open", n)
				}
				last := len(disk.Trace())
				for img := range disk.Images(crashfs.AnySubset, crashfs.Outcomes{}) {
					if img.After != last {
						continue
					}
					if cerr := recovered(img.FS, want); cerr != nil {
						fail("after a crash: %v", cerr)
						break
					}
				}
			}
		}
	}
	t.Logf("%d runs", runs)
	if runs < 450 {
		t.Errorf("only %d runs", runs)
	}
}

// After a failed fsync of a directory the kernel may report the next one as done although
// nothing was written. So a repeated Delete changes the directory again before it.
func TestDeleteAfterAFailedSync(t *testing.T) {
	disk, err := workload{before: contents{"k": "old"}}.disk()
	must(t, err)
	s, err := filestore.Open(faultfs.Wrap(disk, faultfs.Rule{Call: faultfs.SyncDir, Path: "s", Err: syscall.EIO}), storeDir)
	must(t, err)
	if err := s.Delete("k"); !errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("Delete: %v", err)
	}
	before := len(disk.Trace())
	must(t, s.Delete("k"))
	if again := disk.Trace()[before:]; !slices.ContainsFunc(again, func(op crashfs.Op) bool { return op.Kind == crashfs.Create }) {
		t.Errorf("the directory was not changed again: %v", again)
	}
}

// An xfs that has shut itself down reports success from the fsync of a directory, and an
// error from its fstat.
func TestShutDownAfterSync(t *testing.T) {
	faulty := faultfs.Wrap(crashfs.New())
	s, err := filestore.Open(faulty, storeDir)
	must(t, err)
	faulty.Inject(faultfs.Rule{Call: faultfs.Stat, Path: "s", Err: syscall.EIO})
	if err := s.Write("k", nil); !errors.Is(err, filestore.ErrUncertain) {
		t.Errorf("Write: %v", err)
	}
}

// A mistake is a file system that turns the store on it into one with a mistake: it
// leaves out, moves or falsifies calls. So the code under test is the real one.
type mistake struct {
	afero.Fs
	sync     func(m *mistake, f afero.File, name string) error // nil: as it should be
	rename   func(m *mistake, from, to string) error
	openFile func(m *mistake, name string, flag int) (afero.File, error)
	noClose  bool // its error is ignored
	removed  bool // the last change was the removal of a key
}

func (m *mistake) OpenFile(name string, flag int, mode os.FileMode) (afero.File, error) {
	if m.openFile != nil && flag&os.O_CREATE != 0 {
		return m.openFile(m, name, flag)
	}
	f, err := m.Fs.OpenFile(name, flag, mode)
	if err != nil {
		return nil, err
	}
	return mistakenFile{f, m, name}, nil
}

func (m *mistake) Open(name string) (afero.File, error) { return m.OpenFile(name, os.O_RDONLY, 0) }

func (m *mistake) Rename(from, to string) error {
	m.removed = false
	if m.rename != nil {
		return m.rename(m, from, to)
	}
	return m.Fs.Rename(from, to)
}

func (m *mistake) Chmod(name string, mode os.FileMode) error {
	if m.openFile != nil {
		return nil // there is no such file
	}
	return m.Fs.Chmod(name, mode)
}

func (m *mistake) Remove(name string) error {
	m.removed = !isTemp(name)
	return m.Fs.Remove(name)
}

// reallySync opens a file or directory and syncs it.
func (m *mistake) reallySync(name string) error {
	f, err := m.Fs.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

type mistakenFile struct {
	afero.File
	m    *mistake
	name string
}

func (f mistakenFile) Sync() error {
	if f.m.sync == nil {
		return f.File.Sync()
	}
	return f.m.sync(f.m, f.File, f.name)
}

func (f mistakenFile) Close() error {
	err := f.File.Close()
	if f.m.noClose {
		return nil
	}
	return err
}

// syncIf syncs only what passes.
func syncIf(pass func(m *mistake, name string) bool) func(*mistake, afero.File, string) error {
	return func(m *mistake, f afero.File, name string) error {
		if pass(m, name) {
			return f.Sync()
		}
		return nil
	}
}

func isTemp(name string) bool { return strings.HasSuffix(name, ".tmp") }

// mistakes have the tests that show them: a crash that leaves only what was synced (S),
// what happened before some moment (P), or any subset (X); or a fault (F).
var mistakes = []struct {
	name, shown string
	m           mistake
}{
	{"none", "", mistake{}},
	{"no fsync of the file", "SPX", mistake{sync: syncIf(func(_ *mistake, name string) bool { return !isTemp(name) })}},
	{"fsync of the file after the rename", "X", mistake{
		sync: syncIf(func(_ *mistake, name string) bool { return !isTemp(name) }),
		rename: func(m *mistake, from, to string) error {
			return errors.Join(m.Fs.Rename(from, to), m.reallySync(to))
		}}},
	{"fsync of the directory before the rename", "SPX", mistake{
		sync: syncIf(func(m *mistake, name string) bool { return name != storeDir || m.removed }),
		rename: func(m *mistake, from, to string) error {
			return errors.Join(m.reallySync(storeDir), m.Fs.Rename(from, to))
		}}},
	{"no fsync of the directory", "SPX", mistake{sync: syncIf(func(_ *mistake, name string) bool { return name != storeDir })}},
	{"no fsync of the parent directory", "SPX", mistake{sync: syncIf(func(_ *mistake, name string) bool { return isTemp(name) || name == storeDir })}},
	{"no fsync after a removal", "SPX", mistake{sync: syncIf(func(m *mistake, _ string) bool { return !m.removed })}},
	{"old file removed first", "PX", mistake{rename: func(m *mistake, from, to string) error {
		_ = m.Fs.Remove(to)
		return m.Fs.Rename(from, to)
	}}},
	{"written in place", "PX", mistake{
		openFile: func(m *mistake, name string, _ int) (afero.File, error) {
			key := strings.TrimSuffix(strings.TrimPrefix(path.Base(name), "."), ".tmp")
			return m.Fs.OpenFile(path.Join(storeDir, key), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
		},
		rename: func(*mistake, string, string) error { return nil }}},
	{"error of fsync ignored", "F", mistake{sync: func(_ *mistake, f afero.File, _ string) error { _ = f.Sync(); return nil }}},
	{"error of close ignored", "F", mistake{noClose: true}},
}

// Each mistake has to be found, and by just the tests that can see it: dropping all that
// was not synced, the usual test, misses three of them.
func TestMistakesAreShown(t *testing.T) {
	for _, c := range mistakes {
		on := func(fsys afero.Fs) (store, error) {
			m := c.m
			m.Fs = fsys
			return filestore.Open(&m, storeDir)
		}
		shown := ""
		for _, model := range []struct {
			letter string
			m      crashfs.Model
		}{{"S", crashfs.Synced}, {"P", crashfs.Prefix}, {"X", crashfs.AnySubset}} {
			if explore(t, named()[:5], on, model.m).First != nil {
				shown += model.letter
			}
		}
		for _, call := range []faultfs.Call{faultfs.Sync, faultfs.Close} {
			faulty := faultfs.Wrap(crashfs.New(), faultfs.Rule{Call: call, Err: syscall.EIO})
			s, err := on(faulty)
			must(t, err)
			if s.Write("k", nil) == nil && faulty.Fired() > 0 {
				shown += "F"
			}
		}
		t.Logf("%-42s %s", c.name, shown)
		if shown != c.shown {
			t.Errorf("%s: shown by %q, want %q", c.name, shown, c.shown)
		}
	}
}

func TestMountedFile(t *testing.T) {
	disk := faultfs.Wrap(afero.NewMemMapFs())
	s, err := filestore.Open(disk, "/")
	if err != nil {
		t.Fatal(err)
	}
	disk.Inject(faultfs.Rule{Call: faultfs.Rename, Err: syscall.EBUSY})
	if err := s.Write("k", nil); !errors.Is(err, syscall.EBUSY) || !strings.Contains(err.Error(), "mount its directory") {
		t.Error(err)
	}
}
