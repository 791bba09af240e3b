package rewrite

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// A file that could not be put back stays in the log, so that it can be undone later.
func TestUndoAfterFailedRollback(t *testing.T) {
	stuck := 0
	for from := 1; from < 10; from++ {
		fs := faultfs.Wrap(fresh(t))
		d := on(fs)
		files := todo(t, d)
		fs.Inject(faultfs.Rule{Call: faultfs.Rename, From: from, To: from + 1, Err: syscall.EIO})
		err := d.Replace(files)
		fs.Clear()
		if err == nil || !strings.Contains(err.Error(), "could not be put back") {
			continue
		}
		stuck++
		last, err := d.PlanUndo("")
		if err == nil {
			err = d.Replace(last)
		}
		if old := len(todo(t, d)); err != nil || old != len(names) {
			t.Errorf("renames fail from number %d: after an undo, %d files are old (%v); want all %d", from, old, err, len(names))
		}
	}
	if stuck == 0 {
		t.Error("no rollback failed; want at least one")
	}
}

// A file that was created and cannot be read has not been undone.
func TestUndoOfUnreadableNewFile(t *testing.T) {
	d, files := newStateDir(t)
	files = append(files, File{Path: d.Path + "/cpu_manager_state", New: []byte("new")})
	if err := d.Replace(files); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(files[0].Path); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(files[0].Path, 0o700); err != nil {
		t.Fatal(err)
	}
	if last, err := d.PlanUndo(""); err == nil || !strings.Contains(err.Error(), "cpu_manager_state") {
		t.Errorf("got %v, %v; want an error that names the file", last, err)
	}
}

func TestFailedRollbackOfNewFileNamesNoBackup(t *testing.T) {
	fs := faultfs.Wrap(fresh(t))
	d := on(fs)
	created := File{Path: todo(t, d)[0].Path, New: []byte("new")}
	fs.Inject(faultfs.Rule{Call: faultfs.Remove, Err: syscall.EIO})
	err := d.rollBack([]File{created})
	if err == nil || strings.Contains(err.Error(), "previous content") {
		t.Errorf("got %v; want an error that mentions no previous content", err)
	}
}
