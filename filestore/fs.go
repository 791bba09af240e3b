package filestore

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// FS is the file system that a store uses. [OS] and every afero.Fs implement it. The file type is a type parameter, so that programs
// that use only OS do not link afero.
type FS[F File] interface {
	Open(name string) (F, error)
	OpenFile(name string, flag int, perm fs.FileMode) (F, error)
	Mkdir(name string, perm fs.FileMode) error
	Remove(name string) error
	Rename(from, to string) error
	Stat(name string) (fs.FileInfo, error)
	Chmod(name string, mode fs.FileMode) error
}

// File is an open file or directory.
type File interface {
	io.ReadWriteCloser
	Stat() (fs.FileInfo, error)
	Readdir(n int) ([]fs.FileInfo, error)
	Sync() error
}

// lstater is afero.Lstater.
type lstater interface {
	LstatIfPossible(name string) (fs.FileInfo, bool, error)
}

// OS is the file system of the operating system.
type OS struct{}

// Open is os.Open.
func (OS) Open(name string) (*os.File, error) { return os.Open(name) }

// OpenFile is os.OpenFile.
func (OS) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// Mkdir is os.Mkdir.
func (OS) Mkdir(name string, perm fs.FileMode) error { return os.Mkdir(name, perm) }

// Remove is os.Remove.
func (OS) Remove(name string) error { return os.Remove(name) }

// Rename is os.Rename.
func (OS) Rename(from, to string) error { return os.Rename(from, to) }

// Stat is os.Stat.
func (OS) Stat(name string) (fs.FileInfo, error) { return os.Stat(name) }

// LstatIfPossible is os.Lstat.
func (OS) LstatIfPossible(name string) (fs.FileInfo, bool, error) {
	info, err := os.Lstat(name)
	return info, true, err
}

// Chmod is os.Chmod.
func (OS) Chmod(name string, mode fs.FileMode) error { return os.Chmod(name, mode) }

// anyFile adapts an FS[F] to an FS[File], so that Store needs no type parameter.
type anyFile[F File] struct{ FS[F] }

func (a anyFile[F]) Open(name string) (File, error) { return asFile(a.FS.Open(name)) }

func (a anyFile[F]) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	return asFile(a.FS.OpenFile(name, flag, perm))
}

// asFile keeps a failure's nil file from becoming an interface that is not nil.
func asFile[F File](f F, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return f, nil
}

// closeQuietly closes a file and ignores the error. Use it only where no unsynced write can be lost.
func closeQuietly(f File) { _ = f.Close() }

// chmod sets the mode of f, which was created at path. It prefers the descriptor, because a link may have taken the file's place.
func (s *Store) chmod(f File, path string, mode fs.FileMode) error {
	if f, ok := f.(interface{ Chmod(fs.FileMode) error }); ok {
		return f.Chmod(mode)
	}
	return s.fs.Chmod(path, mode)
}

// openDir opens the directory of the store, and makes it if somebody has removed it.
func (s *Store) openDir() (File, error) {
	d, err := s.fs.Open(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err = s.makeDir(s.dir); err == nil {
			d, err = s.fs.Open(s.dir)
		}
	}
	return d, err
}

// makeDir creates dir and any missing parents, and makes each durable before it creates the next. If dir already exists, a failure
// to sync its parent is ignored, because this process may have no access to the parent.
func (s *Store) makeDir(dir string) error {
	parent := filepath.Dir(dir)
	err := s.fs.Mkdir(dir, 0o755)
	if errors.Is(err, fs.ErrNotExist) && parent != dir {
		if err = s.makeDir(parent); err == nil {
			err = s.fs.Mkdir(dir, 0o755)
		}
	}
	existed := errors.Is(err, fs.ErrExist) || (errors.Is(err, fs.ErrPermission) && s.exists(dir)) // afero.ReadOnlyFs refuses without looking
	if err != nil && !existed {
		return err
	}
	d, err := s.fs.Open(parent)
	if err == nil {
		defer closeQuietly(d)
		err = syncDir(d, dir)
	}
	if existed {
		return nil
	}
	return err
}

// syncDir makes what was done in an open directory durable.
func syncDir(dir File, changed string) error {
	err := dir.Sync()
	if err == nil || !dirsCanSync {
		// An xfs that has shut itself down returns 0 from fsync, but not from fstat.
		_, err = dir.Stat()
	}
	if err != nil {
		return &NotDurableError{changed, err}
	}
	return nil
}
