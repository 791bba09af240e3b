package filestore_test

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// Every call to the layer in memory fails in turn. The base never changes, and an error is true.
func TestFaultsOfAnOverlay(t *testing.T) {
	base := open(t, t.TempDir())
	must(t, base.Write("k", []byte("old")))
	before := contents{"k": "old"}
	for _, change := range []step{put("k", "new"), put("n", "new"), keep("k"), del("k"), del("n")} {
		for n, fired := 1, true; fired; n++ {
			layer := faultfs.Wrap(afero.NewMemMapFs())
			s, err := filestore.Open(afero.NewCopyOnWriteFs(afero.NewOsFs(), layer), base.Path(""))
			must(t, err)
			layer.Inject(faultfs.Rule{From: n, Err: syscall.EIO})
			err = change.do(s)
			fired = layer.Fired() > 0
			layer.Clear()
			allowed := []contents{before}
			switch {
			case err == nil:
				allowed = []contents{change.after(before)}
			case errors.Is(err, filestore.ErrUncertain):
				allowed = append(allowed, change.after(before))
			}
			if got, rerr := read(s); rerr != nil || !got.among(allowed) {
				t.Errorf("%+v, call %d of %v: returned %v, and the store holds %q, %v", change, n, layer.Calls(), err, got, rerr)
			}
			deletesFromBase := change.key == "k" && change.value == nil && !change.unchanged
			if !fired && (err != nil) != deletesFromBase {
				t.Errorf("%+v: returned %v without a fault", change, err)
			}
			wantValue(t, base, "k", "old")
		}
	}
}

// hidingOS shows the descriptors of directories, but not those of the files that it creates.
type hidingOS struct{ afero.OsFs }

func (o hidingOS) OpenFile(name string, flag int, perm fs.FileMode) (afero.File, error) {
	f, err := o.OsFs.OpenFile(name, flag, perm)
	return struct{ afero.File }{f}, err
}

// Other processes see these files, so a lock in memory would protect nothing.
func TestRealFileWithoutDescriptor(t *testing.T) {
	s, err := filestore.Open(hidingOS{}, t.TempDir())
	must(t, err)
	if err := s.Write("k", nil); err == nil || !strings.Contains(err.Error(), "descriptors") {
		t.Errorf("Write returned %v, want an error about descriptors", err)
	}
}

func TestReadOnlyFs(t *testing.T) {
	disk, err := workload{before: contents{"k": "old"}}.disk()
	must(t, err)
	s, err := filestore.Open(afero.NewReadOnlyFs(disk), storeDir)
	must(t, err)
	if err := s.Write("k", nil); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("Write returned %v, want fs.ErrPermission", err)
	}
	wantValue(t, s, "k", "old")
}
