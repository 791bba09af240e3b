package rewrite

import (
	"errors"
	"math/rand/v2"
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
		last, err := d.PlanUndo(nil)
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
	if last, err := d.PlanUndo(nil); err == nil || !strings.Contains(err.Error(), "cpu_manager_state") {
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

// Fixes and undos alternate at random, and some of them crash after writing the log. There are only three contents, so
// the same hashes occur again and again.
func TestEachUndoTakesBackOneFix(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		d := on(fresh(t))
		file := todo(t, d)[0]
		history := []string{string(file.Old)}
		for step := range 25 {
			current := history[len(history)-1]
			next := string(rune('a' + r.IntN(3)))
			files := []File{{Path: file.Path, Old: []byte(current), New: []byte(next)}}
			after := append(history, next)
			if next == current || r.IntN(3) == 0 {
				undo, err := d.PlanUndo(nil)
				if len(history) == 1 && undo == nil && err == nil {
					continue
				}
				if len(history) == 1 || len(undo) != 1 || string(undo[0].New) != history[len(history)-2] {
					t.Fatalf("seed %d, step %d: after the contents %q, the undo is %+v, %v", seed, step, history, undo, err)
				}
				files, after = undo, history[:len(history)-1]
			}
			if crashes := r.IntN(5) == 0; crashes {
				logOnly(t, d, files)
				continue
			}
			if err := d.Replace(files); err != nil {
				t.Fatal(err)
			}
			history = after
		}
	}
}

func logOnly(t *testing.T, d *Dir, files []File) {
	log, readErr := d.readLog()
	entry, entryErr := d.newEntry(files)
	if err := errors.Join(readErr, entryErr, d.writeLog(append(log, entry))); err != nil {
		t.Fatal(err)
	}
}
