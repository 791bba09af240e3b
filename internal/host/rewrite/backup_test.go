package rewrite

import (
	"errors"
	"strconv"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// Only the backup or the log fails here. The file itself could still be written.
func TestNoChangeWithoutBackupAndLog(t *testing.T) {
	for _, unwritable := range []string{BackupMark, Log} {
		for action, content := range map[string][]byte{"replace": []byte("new"), "delete": nil} {
			t.Run(action+" without "+unwritable, func(t *testing.T) {
				d := on(faultfs.Wrap(fresh(t), faultfs.Rule{Call: faultfs.Write, Path: "*" + unwritable + "*", To: -1, Err: syscall.ENOSPC}))
				files := todo(t, d)
				files[0].New = content
				if err := d.Replace(files); !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("got %v, want ENOSPC", err)
				}
				if unchanged := todo(t, d); len(unchanged) != len(files) {
					t.Errorf("only %d of %d files are unchanged", len(unchanged), len(files))
				}
			})
		}
	}
}

func TestLogKeepsTheLast100Records(t *testing.T) {
	d := on(fresh(t))
	f := todo(t, d)[0]
	for i := range 103 {
		f.Why = strconv.Itoa(i)
		if err := d.Replace([]File{f}); err != nil {
			t.Fatal(err)
		}
		f.Old, f.New = f.New, f.Old
	}
	log, err := d.readLog()
	if err != nil || len(log) != 100 {
		t.Fatalf("got %d records, %v", len(log), err)
	}
	if first, last := log[0].Files[0].Why, log[99].Files[0].Why; first != "3" || last != "102" {
		t.Errorf("got records %s to %s, want 3 to 102", first, last)
	}
}
