package input

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// fs.ReadDirFile forbids an empty batch without an error.
func TestReadDirSkipsRemovedBatch(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := new(Reader).FS(dir)
	if err != nil {
		t.Fatal(err)
	}
	f, err := files.Open(".")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	listing := f.(fs.ReadDirFile)
	if _, err := listing.ReadDir(1); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "b")); err != nil {
		t.Fatal(err)
	}
	if entries, err := listing.ReadDir(1); err != nil || len(entries) != 1 || entries[0].Name() != "c" {
		t.Errorf("after b was removed: got %v, %v; want c", entries, err)
	}
	if entries, err := listing.ReadDir(1); err != io.EOF {
		t.Errorf("at the end: got %v, %v; want io.EOF", entries, err)
	}
}
