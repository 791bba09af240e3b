//go:build unix

package checkpoint_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
)

// As in the kubelet's manager, a link is followed for reading only, and even a broken one can be
// replaced and removed. .ci/kubelet compares the two managers.
func TestManagerAndLinks(t *testing.T) {
	dir := t.TempDir()
	link, target := filepath.Join(dir, "link"), filepath.Join(dir, "target")
	if err := os.WriteFile(target, []byte("kept"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := newManager(t, dir)
	for to, readable := range map[string]bool{"target": true, "missing": false, "link": false, "target/below": false} {
		makeLink := func() {
			if err := os.Symlink(to, link); err != nil {
				t.Fatal(err)
			}
		}
		makeLink()
		err := m.GetCheckpoint("link", stub{})
		if (err == nil) != readable || (err == checkpoint.ErrCheckpointNotFound) != (to == "missing") {
			t.Errorf("get through a link to %s: %v, want readable: %v", to, err, readable)
		}
		if err := m.RemoveCheckpoint("link"); err != nil {
			t.Fatalf("remove a link to %s: %v", to, err)
		}
		makeLink()
		if err := m.CreateCheckpoint("link", stub{}); err != nil {
			t.Fatalf("replace a link to %s: %v", to, err)
		}
		if info, err := os.Lstat(link); err != nil || !info.Mode().IsRegular() {
			t.Errorf("the link to %s became %v, %v; want a regular file", to, info, err)
		}
		if err := os.Remove(link); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(target); err != nil || string(got) != "kept" {
		t.Errorf("the target holds %q, %v; want it unchanged", got, err)
	}
}
