package checkpointtest_test

import (
	"errors"
	"fmt"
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
