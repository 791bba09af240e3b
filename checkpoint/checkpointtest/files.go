package checkpointtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// Files checks that the files of earlier releases can still be read. It keeps one file for each version in dir, such as
// testdata/claims, and creates the file for the newest version if it is missing. The function sample fills in the value for that
// file, and must produce the same value each time.
//
// Files returns an error in these cases:
//   - A file in dir can no longer be read, or reading it would lose data.
//   - The sample cannot be stored without loss.
//   - The sample is now encoded differently from the existing file of the newest version. This means that the type of a version
//     in use has changed.
//   - Options.Export is set and Options.Import rejects the new file, so the old program could not read it either.
func Files[T any](dir string, options checkpoint.Options[T], sample func(*T)) error {
	var events []checkpoint.Event
	options.Observe = func(e checkpoint.Event) { events = append(events, e) }
	store, err := filestore.Open(afero.NewMemMapFs(), "/")
	if err != nil {
		return err
	}
	state, err := checkpoint.OpenIn(store, "state", &options)
	if err != nil {
		return err
	}
	err = state.Update(context.Background(), func(v *T) error { sample(v); return nil })
	if err != nil {
		return err
	}
	now, err := store.Read("state")
	if err != nil {
		return err
	}
	if options.Export != nil {
		if _, err := options.Import(now); err != nil {
			return fmt.Errorf("the old program could not read %s: Options.Import: %w", now, err)
		}
	}
	newest := filepath.Join(dir, options.Version.Name()+".json")
	was, err := os.ReadFile(newest)
	if errors.Is(err, fs.ErrNotExist) {
		if err = os.MkdirAll(dir, 0o755); err == nil {
			err = os.WriteFile(newest, now, 0o644)
		}
		was = now
	}
	if err != nil {
		return err
	}
	if !sameVersions(was, now) {
		err = fmt.Errorf("%s is in use, but the sample is now encoded as %s; "+
			"if you only added fields, remove the file, and otherwise add a new version", newest, now)
	}
	files, gerr := fs.Glob(os.DirFS(filepath.Clean(dir)), "*.json")
	err = errors.Join(err, gerr)
	for _, name := range files {
		path := filepath.Join(dir, name)
		text, rerr := os.ReadFile(path)
		if rerr == nil {
			rerr = store.Write("state", text)
		}
		events = nil
		if rerr == nil {
			_, rerr = state.Load()
		}
		if rerr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, rerr))
		}
		for _, e := range events {
			if e.Kind != checkpoint.Imported {
				err = errors.Join(err, fmt.Errorf("%s: %v", path, e))
			}
		}
	}
	return err
}

// sameVersions reports whether two files contain the same versions. It ignores the members for the old program, which can change
// without a new version.
func sameVersions(a, b []byte) bool {
	return reflect.DeepEqual(statefile.Parse(a).Versions, statefile.Parse(b).Versions)
}
