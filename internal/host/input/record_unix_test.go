//go:build unix

package input

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"
)

// A recording answers what was asked as the directory did, and all else with a gap.
func TestRecording(t *testing.T) {
	root := t.TempDir()
	put := func(name, text string) error { return os.WriteFile(root+name, []byte(text), 0o600) }
	if err := errors.Join(os.MkdirAll(root+"/d/e", 0o755), put("/d/a", "one"), put("/d/empty", ""), put("/d/key", "SECRET"), put("/other", "SECRET"),
		put("/large", "0123456789"), os.Symlink("/d", root+"/l"), os.Symlink("loop", root+"/loop")); err != nil {
		t.Fatal(err)
	}
	ask := func(r *Reader) string {
		answers := fmt.Sprintln(r.Names("/l"))
		for _, name := range []string{"/l/a", "/l/empty", "/l/none", "/l/e", "/d/e/../a", "/large", "/loop"} {
			c, err := r.ReadFile(name, nil)
			if err != nil {
				c = Contents{}
			}
			answers += fmt.Sprintln(c, err)
		}
		return answers
	}
	recording := NewRecording(9)
	want, recorded := ask(&Reader{Root: root, Limit: 9}), ask(&Reader{Root: root, Tap: recording})
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	if err := errors.Join(recording.WriteTree(w, "top"), w.Close()); err != nil || bytes.Contains(packed.Bytes(), []byte("SECRET")) {
		t.Fatal("a file that was not read is packed, or", err)
	}
	tree, err := read(packed.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	replay := &Reader{Archive: tree, Root: "/top", Tap: new(recording.Index())}
	if got := ask(replay); got != want || recorded != want {
		t.Errorf("recorded:\n%sreplayed:\n%swant:\n%s", recorded, got, want)
	}
	_, listed := replay.ReadFile("/l/key", nil)
	_, unseen := replay.Lstat("/other")
	_, unlisted := replay.Names("/l/e")
	if !IsGap(listed) || !IsGap(unseen) || !IsGap(unlisted) {
		t.Error(listed, unseen, unlisted)
	}
}
