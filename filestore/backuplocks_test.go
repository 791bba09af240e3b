package filestore_test

import (
	"slices"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
)

func TestRemovingABackupRemovesOnlyTheStaleLocksOfBackups(t *testing.T) {
	const removed, staleLock = "k.old-00000001", ".k.old-00000002.lck"
	others := []string{".k.lck", ".k.old-00000002.tmp", "k", "k.old-00000002", "k.old-00000002.lck"}
	for name, c := range map[string]struct {
		disk afero.Fs
		want []string
	}{
		"on a real disk": {afero.NewOsFs(), others},
		// A store in memory makes no lock files, so a file of that name is not its own.
		"in memory": {afero.NewMemMapFs(), append([]string{staleLock}, others...)},
	} {
		dir := t.TempDir()
		s, err := filestore.Open(c.disk, dir)
		must(t, err)
		for _, file := range append([]string{removed, staleLock}, others...) {
			must(t, afero.WriteFile(c.disk, s.Path(file), nil, 0o600))
		}
		must(t, s.Update(t.Context(), removed, func([]byte) ([]byte, error) { return nil, nil }))

		infos, err := afero.ReadDir(c.disk, dir)
		must(t, err)
		var got []string
		for _, info := range infos {
			got = append(got, info.Name())
		}
		if want := slices.Sorted(slices.Values(c.want)); !slices.Equal(got, want) {
			t.Errorf("%s: the directory has %q, want %q", name, got, want)
		}
	}
}
