package checkpointtest_test

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
)

func TestFaultsFindsAnIgnoredWriteError(t *testing.T) {
	prepare := func(afero.Fs) error { return nil }
	check := func(disk afero.Fs, err error) error {
		if got, _ := afero.ReadFile(disk, "/value"); err == nil && string(got) != "new" {
			return fmt.Errorf("the file contains %q", got)
		}
		return nil
	}
	for name, write := range map[string]func(afero.File) (int, error){
		"Write":       func(f afero.File) (int, error) { return f.Write([]byte("new")) },
		"WriteString": func(f afero.File) (int, error) { return f.WriteString("new") },
		"WriteAt":     func(f afero.File) (int, error) { return f.WriteAt([]byte("new"), 0) },
	} {
		for _, ignoresError := range []bool{false, true} {
			work := func(disk afero.Fs) error {
				f, err := disk.Create("/value")
				if err != nil {
					return err
				}
				if _, err = write(f); ignoresError {
					err = nil
				}
				return errors.Join(err, f.Close())
			}
			if _, err := checkpointtest.Faults(prepare, work, check); (err != nil) != ignoresError {
				t.Errorf("%s, ignoring its error: %t: Faults returned %v", name, ignoresError, err)
			}
		}
	}
}

func TestFaultsRejectsWorkThatAlwaysFails(t *testing.T) {
	broken := errors.New("a bug")
	work := func(disk afero.Fs) error { return errors.Join(disk.Mkdir("/driver", 0o755), broken) }
	if _, err := checkpointtest.Faults(nil, work, func(afero.Fs, error) error { return nil }); !errors.Is(err, broken) {
		t.Errorf("got %v, want the error of the work", err)
	}
}

// writeUnsynced returns work that writes files named /0, /1 and so on, and syncs nothing.
func writeUnsynced(files int, data []byte) func(afero.Fs) error {
	return func(disk afero.Fs) (err error) {
		for i := range files {
			err = errors.Join(err, afero.WriteFile(disk, fmt.Sprint("/", i), data, 0o600))
		}
		return err
	}
}

func TestCrashesStopsAtTheFirstFailure(t *testing.T) {
	data := bytes.Repeat([]byte("x"), 600)
	for name, fails := range map[string]func(file []byte, err error, done bool) bool{
		"a torn file":             func(file []byte, _ error, _ bool) bool { return len(file) > 0 && !bytes.Equal(file, data) },
		"a file lost in the end":  func(_ []byte, err error, done bool) bool { return done && err != nil },
		"a file empty in the end": func(file []byte, err error, done bool) bool { return done && err == nil && len(file) == 0 },
	} {
		failures := 0
		disks, err := checkpointtest.Crashes(nil, writeUnsynced(3, data), func(disk afero.Fs, done bool) error {
			if file, err := afero.ReadFile(disk, "/2"); fails(file, err, done) {
				failures++
				return errors.New(name)
			}
			return nil
		})
		if failures != 1 || disks > 10_000 {
			t.Errorf("%s: %d of %d checks failed, want one of up to 10,000", name, failures, disks)
		}
		for _, want := range []string{name, "not synced at the crash: directory /, file /0, file /1, file /2\n"} {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: the report lacks %q:\n%v", name, want, err)
			}
		}
	}
}

func TestCrashesSaysIfItChecksASample(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged) // where log/slog writes by default
	defer log.SetOutput(os.Stderr)
	for _, c := range []struct {
		files, size, mostDisks int
		isSample               bool
	}{
		{files: 1, size: 600, mostDisks: 1000},
		{files: 3, size: 600, mostDisks: 10_000, isSample: true},
		{files: 70, size: 10, mostDisks: 10_000, isSample: true},
		{files: 1, size: 1 << 20, mostDisks: 200, isSample: true},
	} {
		logged.Reset()
		data := bytes.Repeat([]byte("x"), c.size)
		sawAll, sawNone := false, false
		disks, err := checkpointtest.Crashes(nil, writeUnsynced(c.files, data), func(disk afero.Fs, done bool) error {
			if !done {
				return nil
			}
			files, err := afero.ReadDir(disk, "/")
			size := 0
			for _, file := range files {
				size += int(file.Size())
			}
			sawAll = sawAll || size == c.files*c.size
			sawNone = sawNone || len(files) == 0
			return err
		})
		if err != nil || disks > c.mostDisks || !sawAll || !sawNone {
			t.Errorf("%+v: %d disks, %v; saw all files: %t; saw no file: %t", c, disks, err, sawAll, sawNone)
		}
		if strings.Contains(logged.String(), "only a sample") != c.isSample {
			t.Errorf("%+v: the log has %q", c, logged.String())
		}
	}
}
