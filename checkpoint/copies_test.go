package checkpoint_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/filestore"
)

// docs/switch.md says to delete the keys of Store.Backups before a rollback to a program that lists its checkpoints.
func TestDeletingTheBackupsLeavesOnlyTheCheckpointsInUse(t *testing.T) {
	type claim struct{ Device string }
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	// The kubelet's manager lists every name that does not start with a dot.
	wantListed := func(want ...string) {
		t.Helper()
		entries, err := os.ReadDir(dir)
		check(err)
		var got []string
		for _, entry := range entries {
			if !strings.HasPrefix(entry.Name(), ".") {
				got = append(got, entry.Name())
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the old program lists %q, want %q", got, want)
		}
	}
	for _, key := range []string{"deleted", "kept"} {
		path := filepath.Join(dir, key)
		check(os.WriteFile(path, []byte(`{"Device":"gpu-0"}`), 0o600))
		state, err := checkpoint.Open(path, &checkpoint.Options[claim]{
			Import:  func(file []byte) (c claim, err error) { err = json.Unmarshal(file, &c); return c, err },
			Export:  func(c claim) ([]byte, error) { return json.Marshal(c) },
			Observe: func(checkpoint.Event) {},
		})
		check(err)
		check(state.Update(t.Context(), func(c *claim) error { c.Device = "gpu-1"; return nil }))
		if key == "deleted" {
			check(state.Delete(t.Context()))
		}
	}
	wantListed("deleted.old-00000001", "kept", "kept.old-00000001")

	store, err := filestore.Open(filestore.OS{}, dir)
	check(err)
	backups, err := store.Backups()
	check(err)
	for _, key := range backups {
		check(store.Delete(key))
	}
	wantListed("kept")
}

// An Update that drops a field copies the file first. No I/O error may lose that copy, or an earlier one.
func TestFaultLosesNoCopy(t *testing.T) {
	type wide struct{ Kept, Dropped string }
	type narrow struct{ Kept string }
	write := func(disk afero.Fs, text string) error {
		s, err := openOn(disk, checkpoint.Options[wide]{})
		if err != nil {
			return err
		}
		return s.Update(t.Context(), func(w *wide) error { w.Dropped = text; return nil })
	}
	drop := func(disk afero.Fs) error {
		s, err := openOn(disk, checkpoint.Options[narrow]{})
		if err != nil {
			return err
		}
		return s.Update(t.Context(), func(n *narrow) error { n.Kept += "x"; return nil })
	}
	setUp := func(disk afero.Fs) error { return errors.Join(write(disk, "first"), drop(disk), write(disk, "second")) }
	_, err := checkpointtest.Faults(setUp, drop, func(disk afero.Fs, _ error) error {
		has := func(name, text string) bool {
			found, _ := afero.FileContainsBytes(disk, filepath.Join(dir, name), []byte(text))
			return found
		}
		if !has("claims.old-00000001", "first") {
			return errors.New("the first copy is lost")
		}
		if !has("claims", "second") && !has("claims.old-00000002", "second") {
			return errors.New("the field was dropped without a copy")
		}
		return nil
	})
	must(t, err)
}
