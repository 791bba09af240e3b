package command

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// packShuffled returns a tar archive of dir with its members in random order.
func packShuffled(t *testing.T, dir string, random *rand.Rand) *bytes.Buffer {
	t.Helper()
	tree := os.DirFS(dir)
	var names []string
	err := fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	})
	random.Shuffle(len(names), reflect.Swapper(names))
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, name := range names {
		info, _ := fs.Lstat(tree, name)
		target, _ := fs.ReadLink(tree, name)
		content, _ := fs.ReadFile(tree, name)
		h, err := tar.FileInfoHeader(info, target)
		if err == nil {
			h.Name, h.Format = dir+"/"+name, tar.FormatPAX
			err = w.WriteHeader(h)
		}
		if err == nil {
			_, err = w.Write(content[:h.Size])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return &packed
}

func TestArchiveGivesSameSnapshot(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	read := func(w host.Options) *node.Snapshot {
		w.Whole = true
		s, err := host.Read(t.Context(), w)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	options := cmp.Options{cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateApproxTime(time.Minute),
		cmp.Comparer(func(a, b []byte) bool { return reflect.DeepEqual(a, b) }), cmpopts.IgnoreTypes(node.Snapshot{}.Config), // derived from Source
		cmp.Comparer(func(a, b error) bool { return a == nil == (b == nil) && (a == nil || a.Error() == b.Error()) }),
		cmp.FilterPath(func(p cmp.Path) bool { return p.Last().String() == ".Opened" }, cmp.Ignore())} // a cache
	for _, s := range effort.Sample(fakenode.Situations) {
		dir := sharedTree(t, s)
		var got []*node.Snapshot
		for w, err := range host.NodesInArchive(host.Options{}, packShuffled(t, dir, random)) {
			if err != nil {
				t.Fatal(s.Title, err)
			}
			got = append(got, read(w))
		}
		if diff := cmp.Diff([]*node.Snapshot{read(host.Options{Root: dir})}, got, options); diff != "" {
			t.Errorf("%s: -directory +archive\n%s", s.Title, diff)
		}
	}
}
