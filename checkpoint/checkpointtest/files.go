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
	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
	"github.com/kubeckpt/ckpt/migrate"
)

// Files checks that the files of earlier releases can still be read. It keeps one file for each version in dir, such as
// testdata/claims, and creates the file for the newest version if it is missing. The function sample fills in the value for that
// file, and must produce the same value each time.
//
// Files returns an error in these cases:
//   - A file in dir can no longer be read, or has a JSON member that the type of its version has no field for.
//   - The sample cannot be stored without loss.
//   - The sample is now encoded differently from the existing file of the newest version. This means that the type of a version
//     in use has changed.
//   - Options.Export is set and Options.Import rejects the new file, so the old program could not read it either.
//
// Files does not check that the up functions convert the values correctly. Use [Values] for that.
func Files[T any](dir string, options checkpoint.Options[T], sample func(*T)) error {
	options.Observe = func(checkpoint.Event) {}
	state, store, err := openInMemory(options)
	if err != nil {
		return err
	}
	err = state.Update(context.Background(), func(v *T) error { sample(v); return nil })
	if err != nil {
		return err
	}
	now, err := store.Read(key)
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
		err = fmt.Errorf("%s is in use, but the sample is now encoded as %s; %s", newest, now, adviceOnChangedType(options.Version))
	}
	_, loadErr := Values(dir, options)
	return errors.Join(err, loadErr)
}

// adviceOnChangedType says what to do after the type of a version in use has changed. A new field changes a checksum that an old
// program computes from its own type, so that program would reject the file after a rollback.
func adviceOnChangedType[T any](version migrate.Version[T]) string {
	for _, link := range chain.Version[T](version).Links() {
		if link.Checksummed || link.Verify != nil {
			return fmt.Sprintf("keep the old types and add a new version, even for a new field, "+
				"because version %s has its own checksum, and the old program would reject the file after a rollback", link.Name)
		}
	}
	return "add a new version; if you only added fields, you can remove the file instead, " +
		"unless you may roll back to a release that uses the kubelet's checkpoint manager"
}

// Values returns the value that each JSON file in dir loads as, by the name of the file, such as "v1.json". Call it after [Files], and
// compare each value with what you expect. That tests the up functions and Options.Import.
//
// Values returns an error if dir has no such file, or if one of the files fails the first check of Files.
func Values[T any](dir string, options checkpoint.Options[T]) (map[string]T, error) {
	names, err := fs.Glob(os.DirFS(filepath.Clean(dir)), "*.json")
	if err == nil && len(names) == 0 {
		return nil, fmt.Errorf("there is no JSON file in %s", dir)
	}
	values := map[string]T{}
	for _, name := range names {
		path := filepath.Join(dir, name)
		value, loadErr := load(path, options)
		if loadErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, loadErr))
			continue
		}
		values[name] = value
	}
	return values, err
}

// load returns the value in a file. It fails if loading reports a loss.
func load[T any](path string, options checkpoint.Options[T]) (value T, err error) {
	var losses error
	options.Observe = func(e checkpoint.Event) {
		if e.Kind != checkpoint.Imported {
			losses = errors.Join(losses, errors.New(e.String()))
		}
	}
	state, store, err := openInMemory(options)
	if err != nil {
		return value, err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return value, err
	}
	if err := store.Write(key, text); err != nil {
		return value, err
	}
	value, err = state.Load()
	return value, errors.Join(err, losses)
}

// key is the name of a state in the store of openInMemory.
const key = "state"

func openInMemory[T any](options checkpoint.Options[T]) (*checkpoint.State[T], *filestore.Store, error) {
	store, err := filestore.Open(afero.NewMemMapFs(), "/")
	if err != nil {
		return nil, nil, err
	}
	state, err := checkpoint.OpenIn(store, key, &options)
	return state, store, err
}

// sameVersions reports whether two files contain the same versions. It ignores the members for the old program, which can change
// without a new version.
func sameVersions(a, b []byte) bool {
	return reflect.DeepEqual(statefile.Parse(a).Versions, statefile.Parse(b).Versions)
}
