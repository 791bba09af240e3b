package checkpointtest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func syncPath(disk afero.Fs, path string) error {
	f, err := disk.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// statesOf returns the different disks that a power cut can leave, each as a list of its paths.
func statesOf(t *testing.T, prepare, work func(afero.Fs) error) []string {
	t.Helper()
	seen := map[string]bool{}
	_, err := checkpointtest.Crashes(prepare, work, func(disk afero.Fs, _ bool) error {
		var paths []string
		err := afero.Walk(disk, "/", func(path string, _ fs.FileInfo, err error) error {
			paths = append(paths, path)
			return err
		})
		seen[strings.ReplaceAll(strings.Join(paths, " "), `\`, "/")] = true
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(seen))
}

func TestAPowerCutInterruptsRemoveAll(t *testing.T) {
	prepare := func(disk afero.Fs) error {
		return errors.Join(disk.MkdirAll("/a/b", 0o755), afero.WriteFile(disk, "/a/c", nil, 0o600))
	}
	got := statesOf(t, prepare, func(disk afero.Fs) error { return disk.RemoveAll("/a") })
	if want := []string{"/", "/ /a", "/ /a /a/b", "/ /a /a/b /a/c", "/ /a /a/c"}; !slices.Equal(got, want) {
		t.Errorf("got the states %q, want %q", got, want)
	}
}

func TestNoDirectoryContainsItselfAfterAPowerCut(t *testing.T) {
	prepare := func(disk afero.Fs) error { return disk.MkdirAll("/a/b", 0o755) }
	swap := func(disk afero.Fs) error { return errors.Join(disk.Rename("/a/b", "/b"), disk.Rename("/a", "/b/a")) }
	got := statesOf(t, prepare, swap)
	if !slices.Contains(got, "/ /a /a/b") || !slices.Contains(got, "/ /b /b/a") {
		t.Errorf("the states %q lack the first or the last", got)
	}
}

func TestALoopEmptiesADirectoryInBatches(t *testing.T) {
	work := func(disk afero.Fs) error {
		dir, err := disk.Open("/")
		if err != nil {
			return err
		}
		defer dir.Close()
		for range 3 {
			names, err := dir.Readdirnames(2)
			if err == io.EOF {
				return nil
			}
			for _, name := range names {
				err = errors.Join(err, disk.Remove(name))
			}
			if err != nil {
				return err
			}
		}
		return errors.New("the directory does not end")
	}
	if got := statesOf(t, writeUnsynced(3, nil), work); !slices.Contains(got, "/") {
		t.Errorf("none of the states %q is empty", got)
	}
}

func TestAJournalNeedsASync(t *testing.T) {
	prepare := func(disk afero.Fs) error { return afero.WriteFile(disk, "/journal", []byte("a\n"), 0o600) }
	check := func(disk afero.Fs, done bool) error {
		got, err := afero.ReadFile(disk, "/journal")
		if done && string(got) != "a\nb\n" {
			return fmt.Errorf("the journal is %q", got)
		}
		return err
	}
	for _, c := range []struct {
		flag            int
		syncs, isBroken bool
	}{{syncs: true}, {flag: os.O_SYNC}, {isBroken: true}} {
		work := func(disk afero.Fs) error {
			f, err := disk.OpenFile("/journal", os.O_WRONLY|os.O_APPEND|c.flag, 0)
			if err != nil {
				return err
			}
			_, err = f.WriteString("b\n")
			if c.syncs {
				err = errors.Join(err, f.Sync())
			}
			return errors.Join(err, f.Close())
		}
		if _, err := checkpointtest.Crashes(prepare, work, check); (err != nil) != c.isBroken {
			t.Errorf("%+v: Crashes returned %v", c, err)
		}
	}
}

func TestASyncMakesTheModeOfADirectoryDurable(t *testing.T) {
	prepare := func(disk afero.Fs) error { return disk.Mkdir("/a", 0o755) }
	work := func(disk afero.Fs) error { return errors.Join(disk.Chmod("/a", 0o700), syncPath(disk, "/a")) }
	_, err := checkpointtest.Crashes(prepare, work, func(disk afero.Fs, done bool) error {
		info, err := disk.Stat("/a")
		if err == nil && done && info.Mode().Perm() != 0o700 {
			return fmt.Errorf("the mode is %v", info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// Each bug shows for only a few operations. The large file makes the sample as small as it can be.
func TestTheSmallestSampleFindsALateSync(t *testing.T) {
	write := func(disk afero.Fs, name, text string) error { return afero.WriteFile(disk, name, []byte(text), 0o600) }
	prepare := func(disk afero.Fs) error {
		return errors.Join(write(disk, "/large", strings.Repeat("x", 1<<20)), write(disk, "/state", "old"), disk.Mkdir("/d", 0o755))
	}
	// The state is a value, or the name of a file that must exist.
	check := func(disk afero.Fs, _ bool) error {
		state, err := afero.ReadFile(disk, "/state")
		if err == nil && string(state) != "old" && string(state) != "new" {
			_, err = disk.Stat(string(state))
		}
		return err
	}
	for bug, work := range effort.FewOf(1, map[string]func(disk afero.Fs, others func(afero.Fs) error) error{
		"the file is synced after its rename": func(disk afero.Fs, others func(afero.Fs) error) error {
			return errors.Join(write(disk, "/tmp", "new"), others(disk), disk.Rename("/tmp", "/state"), syncPath(disk, "/state"))
		},
		"the file is overwritten in place": func(disk afero.Fs, others func(afero.Fs) error) error {
			err := others(disk)
			f, openErr := disk.OpenFile("/state", os.O_WRONLY|os.O_SYNC, 0)
			if openErr != nil {
				return openErr
			}
			_, writeErr := f.WriteString("new")
			return errors.Join(err, writeErr, f.Close())
		},
		"a directory is synced after the pointer to it": func(disk afero.Fs, others func(afero.Fs) error) error {
			return errors.Join(others(disk), write(disk, "/d/new", ""), write(disk, "/tmp", "/d/new"), syncPath(disk, "/tmp"),
				disk.Rename("/tmp", "/state"), syncPath(disk, "/d"))
		},
	}) {
		others := writeUnsynced(12, []byte("cdi"))
		if _, err := checkpointtest.Crashes(prepare, func(disk afero.Fs) error { return work(disk, others) }, check); err == nil {
			t.Errorf("Crashes misses that %s", bug)
		}
	}
}

func TestTheReportOfACrashShowsTheEndsOfALargeFile(t *testing.T) {
	data := slices.Concat([]byte(`{"first":"`), bytes.Repeat([]byte("x"), 1<<20), []byte("\x1b\",\"last\":1}"))
	_, err := checkpointtest.Crashes(writeUnsynced(1, data), func(afero.Fs) error { return nil }, func(afero.Fs, bool) error {
		return errors.New("any failure")
	})
	report := fmt.Sprint(err)
	if len(report) > 1000 {
		t.Fatalf("the report has %d bytes", len(report))
	}
	for _, want := range []string{"-- /0 --\n" + `{"first":"xxx`, fmt.Sprint(len(data)-160, " more bytes"), `xxx\x1b","last":1}`} {
		if !strings.Contains(report, want) {
			t.Errorf("the report lacks %q:\n%s", want, report)
		}
	}
}

func TestTheReportOfAFaultNamesItsKind(t *testing.T) {
	rename := func(disk afero.Fs) error { return disk.Rename("/0", "/state") }
	for i, want := range []string{
		`rename of "/0" failed with EIO and had no effect`,
		`rename of "/0" took effect but reported EIO`,
		`rename of "/0" and all later operations failed with ENOSPC`,
	} {
		checks := 0
		_, err := checkpointtest.Faults(writeUnsynced(1, nil), rename, func(afero.Fs, error) error {
			checks++
			if checks > i {
				return errors.New("any failure")
			}
			return nil
		})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the report lacks %q: %v", want, err)
		}
	}
}
