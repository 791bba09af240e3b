package checkpoint_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

func TestReadCreatesNothing(t *testing.T) {
	root := t.TempDir()
	for _, path := range []string{filepath.Join(root, "claims"), filepath.Join(root, "typo", "claims")} {
		if _, err := checkpoint.Read(path, quietV2); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Read of %s: got %v, want fs.ErrNotExist", path, err)
		}
	}
	glob(t, filepath.Join(root, "*"), 0)

	path := filepath.Join(root, "claims")
	must(t, open(t, path, quietV2).Update(t.Context(), prepare("a", claimV2{"gpu-0", true})))
	past := time.Unix(1e9, 0)
	must(t, os.Chtimes(root, past, past))
	var told events
	got, err := checkpoint.Read(path, &checkpoint.Options[claimsV1]{Observe: told.add})
	if err != nil || got.Claims["a"] != "gpu-0" || !slices.Equal(told.kinds(), []checkpoint.Kind{checkpoint.Dropped}) {
		t.Errorf("want claim a and an event about v2, got %v, %v and the error %v", got, told, err)
	}
	if info, err := os.Stat(root); err != nil || !info.ModTime().Equal(past) {
		t.Errorf("want the directory untouched, got %v and the error %v", info, err)
	}
	must(t, os.WriteFile(path, bad, 0o600))
	if _, err := checkpoint.Read(path, quietV2); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("Read of a damaged file: got %v, want ErrDamaged", err)
	}
}

func TestReadOnlyFs(t *testing.T) {
	disk := afero.NewMemMapFs()
	if _, err := openV2(afero.NewReadOnlyFs(disk)); err == nil {
		t.Error("want an error for a directory that is missing and cannot be made")
	}
	must(t, putOld(disk))
	s, err := openV2(afero.NewReadOnlyFs(disk))
	must(t, err)
	if got, err := s.Load(); err != nil || len(got.Claims) != 1 {
		t.Errorf("want one claim, got %v and the error %v", got, err)
	}
	if err := addNew(afero.NewReadOnlyFs(disk)); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("Update: got %v, want fs.ErrPermission", err)
	}
}

// A test can write over its fixtures without changing them.
func TestCopyOnWriteFs(t *testing.T) {
	fixtures := t.TempDir()
	path := filepath.Join(fixtures, "claims")
	must(t, open(t, path, quietV2).Update(t.Context(), prepare("a", claimV2{})))
	fixture := readFile(t, path)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	overlay := afero.NewCopyOnWriteFs(afero.NewOsFs(), afero.NewMemMapFs())
	var s *checkpoint.State[claimsV2]
	for _, uid := range []string{"a", "b", "c"} {
		store, err := filestore.Open(overlay, fixtures)
		must(t, err)
		s, err = checkpoint.OpenIn(store, "claims", quietV2)
		must(t, err)
		must(t, s.Update(ctx, prepare(uid, claimV2{})))
		must(t, s.Update(ctx, prepare(uid+"2", claimV2{})))
	}
	if got, err := s.Load(); err != nil || len(got.Claims) != 6 || !slices.Equal(readFile(t, path), fixture) {
		t.Errorf("want 6 claims and the fixture unchanged, got %v and the error %v", got, err)
	}
	for range 2 {
		if err := s.Delete(ctx); err == nil {
			t.Error("want an error from Delete, as the fixture stays")
		}
	}
}

// The kubelet repeats Prepare, also after a restart and on a full disk.
func TestUnchangedValueIsNotWritten(t *testing.T) {
	for _, full := range []faultfs.Call{faultfs.Write, faultfs.Create} {
		disk := faultfs.Wrap(afero.NewMemMapFs())
		s, err := openV2(disk)
		must(t, err)
		must(t, s.Update(t.Context(), prepare("old", was["old"])))
		disk.Inject(faultfs.Rule{Call: full, Err: syscall.ENOSPC, To: -1})
		must(t, s.Update(t.Context(), prepare("old", was["old"])))
		must(t, putOld(disk))
		if err := addNew(disk); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("a change without %s: got %v, want ENOSPC", full, err)
		}
	}
}

// An Update that finds its value in the file cannot know that the file is durable.
func TestUnchangedValueIsMadeDurable(t *testing.T) {
	elsewhere := afero.NewMemMapFs()
	must(t, errors.Join(putOld(elsewhere), addNew(elsewhere)))
	for name, leaveUnsynced := range map[string]func(afero.Fs) error{
		"after a failed fsync": func(disk afero.Fs) error {
			faulty := faultfs.Wrap(disk)
			s, err := openV2(faulty)
			faulty.Inject(faultfs.Rule{Call: faultfs.SyncDir, Err: syscall.EIO})
			if err == nil && !errors.Is(s.Update(t.Context(), prepare("new", is["new"])), filestore.ErrUncertain) {
				err = errors.New("want ErrUncertain")
			}
			return err
		},
		"after a copy without fsync": func(disk afero.Fs) error {
			return errors.Join(afero.WriteFile(disk, dir+"/copy", fileOn(t, elsewhere), 0o600), disk.Rename(dir+"/copy", dir+"/claims"))
		},
	} {
		for _, faults := range [][]faultfs.Rule{nil, {{Call: faultfs.Sync, Err: syscall.EIO}}} {
			work := func(disk afero.Fs) error {
				return errors.Join(leaveUnsynced(disk), addNew(faultfs.Wrap(disk, faults...)))
			}
			_, err := checkpointtest.Crashes(putOld, work, func(disk afero.Fs, done bool) error {
				if !done {
					return nil // TestCrashes has these
				}
				return holds(disk, nil, is)
			})
			if err != nil {
				t.Errorf("%s, with the faults %v: want no loss, got %v", name, faults, err)
			}
		}
	}
}
