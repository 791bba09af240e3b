package rewrite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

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

// Open opens a regular file or a directory, and follows a link only to a directory. The store has checked the type, but a pod may
// have replaced the file since.
func (preservingFS) Open(name string) (filestore.File, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|guardFlags, 0)
	if errors.Is(err, syscall.ELOOP) {
		f, err = os.Open(name + "/")
	}
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		f.Close()
		return nil, &filestore.NotRegularError{Path: name, Mode: info.Mode()}
	}
	return f, nil
}

// OpenFile returns a newFile for the store's temporary file, whose name is .KEY.tmp.
func (p preservingFS) OpenFile(name string, flag int, perm fs.FileMode) (filestore.File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	key, isTemporary := strings.CutSuffix(strings.TrimPrefix(filepath.Base(name), "."), ".tmp")
	if !isTemporary {
		return f, nil
	}
	originalName, _, _ := strings.Cut(key, BackupMark) // a backup is named FILE.ckpt-backup-TIME
	return newFile{File: f, original: filepath.Join(p.dir, originalName)}, nil
}

// newFile is a file that has just been created. original is the path of the file whose attributes it gets.
type newFile struct {
	*os.File
	original string
}

// Sync first gives the file the mode, owner and extended attributes of its original, if that exists. It uses only the descriptor,
// because a link may have taken the new file's place.
func (f newFile) Sync() error {
	info, err := os.Lstat(f.original)
	if errors.Is(err, fs.ErrNotExist) {
		return f.File.Sync()
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return &filestore.NotRegularError{Path: f.original, Mode: info.Mode()}
	}
	if err := copyAttributes(f.original, info, f.File); err != nil {
		return err
	}
	if err := f.Chmod(info.Mode()); err != nil { // this comes second, because a change of owner clears the setuid and setgid bits
		return err
	}
	return f.File.Sync()
}
