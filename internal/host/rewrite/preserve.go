package rewrite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/filestore"
)

// preservingFS is a file system on which a new file gets the mode, owner and attributes of the
// one that it replaces, and a backup those of its original in dir.
type preservingFS struct {
	filestore.OS
	dir string
}

// Rename renames from to to. If to replaces or backs up a file in p.dir, from first gets that file's mode, owner and
// extended attributes, and is synced.
func (p preservingFS) Rename(from, to string) error {
	name, _, _ := strings.Cut(filepath.Base(to), BackupMark)
	if err := preserve(filepath.Join(p.dir, name), from); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// preserve gives a file the mode, owner and extended attributes of original, if that exists, and syncs it.
func preserve(original, path string) error {
	info, err := os.Stat(original)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = copyAttributes(original, path)
	if err == nil {
		err = f.Chmod(info.Mode()) // after the owner, which resets it
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}
