package rewrite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/storemark"
)

// preservingFS is a file system on which a new file gets the mode, owner and attributes of the
// one that it replaces, and a backup those of its original in dir.
type preservingFS struct {
	filestore.OS
	storemark.AnyName
	dir string
}

// Rename moves a temporary file, at the path from, to the path to. If the destination is a file in p.dir, or a backup of
// such a file, the temporary file first gets the mode, owner and extended attributes of that file.
func (p preservingFS) Rename(from, to string) error {
	originalName, _, _ := strings.Cut(filepath.Base(to), BackupMark) // a backup is named FILE.ckpt-backup-TIME
	if err := copyMetadata(filepath.Join(p.dir, originalName), from); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// copyMetadata gives the file at path the mode, owner and extended attributes of original, and syncs it. It does
// nothing if original does not exist.
func copyMetadata(original, path string) error {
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
		err = f.Chmod(info.Mode()) // this comes second, because a change of owner clears the setuid and setgid bits
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}
