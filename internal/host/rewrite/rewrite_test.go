package rewrite

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// newStateDir makes files with the content "old", and returns them to be replaced by "new".
func newStateDir(t *testing.T, names ...string) (d *Dir, files []File) {
	t.Helper()
	d = Open("", t.TempDir())
	for _, name := range names {
		path := filepath.Join(d.Path, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("old"), 0o600), os.Chmod(path, 0o640)); err != nil {
			t.Fatal(err)
		}
		files = append(files, File{Path: path, Old: []byte("old"), New: []byte("new")})
	}
	return d, files
}

func check(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != want {
		t.Errorf("%s: %q, %v; want %q", path, got, err, want)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().Perm() != 0o640 {
		t.Errorf("%s: mode %v", path, info.Mode())
	}
}

func TestReplaceAndUndo(t *testing.T) {
	d, files := newStateDir(t, "cpu_manager_state", "device-plugins/kubelet_internal_checkpoint")
	if err := d.Replace(files); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		check(t, f.Path, "new")
		check(t, f.Backup, "old")
		if filepath.Dir(f.Backup) != d.Path { // a kubelet empties device-plugins
			t.Errorf("backup %s", f.Backup)
		}
	}
	last, err := d.PlanUndo(nil)
	if err != nil || len(last) != 2 {
		t.Fatal(last, err)
	}
	if err := d.Replace(last); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		check(t, f.Path, "old")
	}
}

func TestUndoNeedsIntactBackup(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"missing": os.Remove,
		"altered": func(path string) error { return os.WriteFile(path, []byte("odd"), 0o640) },
	} {
		t.Run(name, func(t *testing.T) {
			d, files := newStateDir(t, "cpu_manager_state")
			if err := d.Replace(files); err != nil {
				t.Fatal(err)
			}
			if err := spoil(files[0].Backup); err != nil {
				t.Fatal(err)
			}
			last, err := d.PlanUndo(nil)
			if err == nil {
				err = d.Replace(last)
			}
			if err == nil || !strings.Contains(err.Error(), "the backup of") {
				t.Errorf("got %v; want an error about the backup", err)
			}
			check(t, files[0].Path, "new")
		})
	}
}

// A node that needs a fix after each boot does not fill its disk.
func TestBackupsAreBounded(t *testing.T) {
	effort.Long(t)
	d, files := newStateDir(t, "cpu_manager_state", "memory_manager_state")
	if err := d.Replace(files[1:]); err != nil {
		t.Fatal(err)
	}
	var made []string
	synctest.Test(t, func(t *testing.T) {
		for range maxEntries + 5 {
			if err := d.Replace(files[:1]); err != nil {
				t.Fatal(err)
			}
			files[0].Old, files[0].New = files[0].New, files[0].Old
			made = append(made, files[0].Backup)
			time.Sleep(time.Minute) // until the next boot
		}
	})
	cpu, err := filepath.Glob(d.Path + "/cpu*" + BackupMark + "*")
	if err != nil || !slices.Equal(cpu, made[5:]) {
		t.Errorf("want the newest %d backups, got %d: %q, %v", maxEntries, len(cpu), cpu, err)
	}
	check(t, files[1].Backup, "old")
}

// A missing file is made, and removed again.
func TestMakeAndUndo(t *testing.T) {
	d, files := newStateDir(t, "cpu_manager_state", "memory_manager_state")
	lost := &files[1]
	if err := os.Remove(lost.Path); err != nil {
		t.Fatal(err)
	}
	if err := d.Replace(files); err == nil || !strings.Contains(err.Error(), "has changed since it was read") {
		t.Error(err)
	}
	check(t, files[0].Path, "old")
	lost.Old = nil
	if err := d.Replace(files); err != nil || lost.Backup != "" {
		t.Fatal(lost.Backup, err)
	}
	if got, err := os.ReadFile(lost.Path); string(got) != "new" {
		t.Error(string(got), err)
	}
	last, err := d.PlanUndo(nil)
	if err == nil {
		err = d.Replace(last)
	}
	if _, there := os.Stat(lost.Path); err != nil || there == nil {
		t.Error("not undone", err)
	}
	check(t, files[0].Path, "old")
	if last, err := d.PlanUndo(nil); last != nil || err != nil {
		t.Error(last, err)
	}
}

// What has changed since is neither replaced nor undone.
func TestChangedSince(t *testing.T) {
	d, files := newStateDir(t, "cpu_manager_state", "memory_manager_state")
	files[1].Old = []byte("older")
	if err := d.Replace(files); err == nil || !strings.Contains(err.Error(), "has changed since it was read") {
		t.Error(err)
	}
	check(t, files[0].Path, "old")
	check(t, files[1].Path, "old")
	if last, err := d.PlanUndo(nil); last != nil || err != nil {
		t.Error("undoes what was not done", last, err)
	}
	files[1].Old = []byte("old")
	if err := errors.Join(d.Replace(files), os.WriteFile(files[0].Path, []byte("newer"), 0o640)); err != nil {
		t.Fatal(err)
	}
	if last, err := d.PlanUndo(nil); err == nil || !strings.Contains(err.Error(), "nothing was undone") {
		t.Error(last, err)
	}
}

var names = []string{"a", "b"}

// fresh makes files with the content "old" on a file system in memory.
func fresh(t *testing.T) *crashfs.FS {
	t.Helper()
	fs := crashfs.New()
	err := fs.Mkdir("/s", 0o755)
	for _, name := range names {
		err = errors.Join(err, afero.WriteFile(fs, path.Join("/s", name), []byte("old"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	fs.Checkpoint()
	return fs
}

// on returns the directory of these files, as fs has it.
func on(fs afero.Fs) *Dir {
	return &Dir{Path: "/s", files: simulated{fs}, store: func(dir, _ string) (*filestore.Store, error) { return filestore.Open(fs, dir) }}
}

// simulated reads a file system in memory.
type simulated struct{ afero.Fs }

func (s simulated) read(path string, _ int64) ([]byte, error) {
	content, err := afero.ReadFile(s, path)
	if os.IsNotExist(err) {
		return nil, nil
	}
	return content, err
}

func (s simulated) list(dir string) (names []string, err error) {
	infos, err := afero.ReadDir(s, dir)
	for _, info := range infos {
		names = append(names, info.Name())
	}
	return names, err
}

// todo returns the files that are still old. Each is old or new.
func todo(t *testing.T, d *Dir) (files []File) {
	t.Helper()
	for _, name := range names {
		f := File{Path: path.Join("/s", name), New: []byte("new")}
		var err error
		if f.Old, err = d.readFile(f.Path); err != nil || !slices.Contains([]string{"old", "new"}, string(f.Old)) {
			t.Fatalf("%s: got %q, %v; want the old or the new content", name, f.Old, err)
		}
		if string(f.Old) == "old" {
			files = append(files, f)
		}
	}
	return files
}

// After a crash at any moment each file is old or new, the same call again completes
// the change, and all of it can be undone.
func TestCrashAnywhere(t *testing.T) {
	fs := fresh(t)
	if err := on(fs).Replace(todo(t, on(fs))); err != nil {
		t.Fatal(err)
	}
	images, partly := 0, 0
	for image := range fs.Images(crashfs.AnySubset, crashfs.Outcomes{Whole: true}) {
		images++
		d := on(image.FS)
		left := todo(t, d)
		if len(left) == 1 {
			partly++
		}
		if err := d.Replace(left); err != nil {
			t.Fatal(err)
		}
		if len(todo(t, d)) > 0 {
			t.Fatal("not completed")
		}
		for range 2 {
			last, err := d.PlanUndo(nil)
			if err == nil {
				err = d.Replace(last)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if len(todo(t, d)) != len(names) {
			t.Fatal("not undone")
		}
	}
	if images < 20 || partly < 2 {
		t.Errorf("%d images, %d with one of two files written", images, partly)
	}
}

// On a disk that is full from some moment on, or read-only, a failed call leaves all
// files as they were, or says which is not.
func TestFaultAnywhere(t *testing.T) {
	failed := 0
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EROFS, syscall.EACCES} {
		for _, call := range []faultfs.Call{faultfs.Create, faultfs.Write, faultfs.Sync, faultfs.Rename} {
			for from := 1; ; from++ {
				fs := faultfs.Wrap(fresh(t))
				files := todo(t, on(fs))
				fs.Inject(faultfs.Rule{Call: call, From: from, To: -1, Err: errno})
				err := on(fs).Replace(files)
				if fs.Fired() == 0 {
					break
				}
				fs.Clear()
				failed++
				left := todo(t, on(fs))
				if !errors.Is(err, errno) {
					t.Fatalf("%s %d: got %v, want %v", call, from, err, errno)
				}
				for _, f := range files {
					isOld := slices.ContainsFunc(left, func(old File) bool { return old.Path == f.Path })
					if !isOld && !strings.Contains(err.Error(), strconv.Quote(f.Path)+" could not be put back") {
						t.Errorf("%s %d: %s is still new, but the error does not say so: %v", call, from, f.Path, err)
					}
				}
			}
		}
	}
	if failed < 30 {
		t.Errorf("only %d faults", failed)
	}
}

// The backups of a file in device-plugins lie in another directory than the file.
func TestUnloggedBackupIsNamedOnlyIfItDiffers(t *testing.T) {
	for _, name := range []string{"cpu_manager_state", "device-plugins/kubelet_internal_checkpoint"} {
		d, files := newStateDir(t, name)
		if err := errors.Join(d.Replace(files), os.Remove(filepath.Join(d.Path, Log))); err != nil {
			t.Fatal(err)
		}
		if found, err := d.UnloggedBackups(nil); err != nil || len(found) != 1 {
			t.Errorf("%s: got %v, %v; want its backup", name, found, err)
		}
		if err := os.WriteFile(files[0].Path, files[0].Old, 0o640); err != nil {
			t.Fatal(err)
		}
		if found, err := d.UnloggedBackups(nil); err != nil || len(found) != 0 {
			t.Errorf("%s is the same as its backup: got %v, %v; want none", name, found, err)
		}
	}
}
