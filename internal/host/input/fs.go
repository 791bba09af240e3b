package input

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
)

// FS returns what r finds below dir as a file system. Links may leave dir, but not the
// root. Unlike Names, it lists hidden and special files.
func (r *Reader) FS(dir string) (*FS, error) {
	if _, err := r.Stat(dir); err != nil {
		return nil, err
	}
	return &FS{r: r, dir: dir}, nil
}

// FS is an fs.FS of the files that a Reader finds below one directory.
type FS struct {
	r   *Reader
	dir string
}

// refuseSpecial returns an error unless mode is that of a directory or a regular file.
func refuseSpecial(path string, mode fs.FileMode) error {
	if mode.IsDir() {
		return nil
	}
	return requireRegular(path, mode)
}

// Open implements fs.FS for regular files and directories. It fails for a member of an archive whose content was not kept
// in memory in full.
func (d *FS) Open(name string) (fs.File, error) {
	path := joinUncleaned(d.dir, name)
	f, err := d.r.open(path, refuseSpecial)
	if held, ok := f.(*archivedFile); ok && held.member.Gap != "" {
		err = held.member.Gap
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: cmp.Or(errors.Unwrap(err), err)}
	}
	return &fsFile{file: f, r: d.r, path: path}, nil
}

// Lstat describes a file, or a link itself.
func (d *FS) Lstat(name string) (fs.FileInfo, error) { return d.r.Lstat(joinUncleaned(d.dir, name)) }

// fsFile implements fs.ReadDirFile.
type fsFile struct {
	file
	r      *Reader
	path   string
	listed bool
	left   []Entry // not returned yet
}

func (f *fsFile) Stat() (fs.FileInfo, error) {
	st, err := f.stat()
	return fileInfo{f.path, st}, err
}

// Readdirnames lists a directory as *os.File does.
func (f *fsFile) Readdirnames(n int) (names []string, err error) {
	if !f.listed {
		f.left, err = listAll(f.path, f.file, maxEntries)
		if err != nil {
			return nil, err
		}
		f.listed = true
	}
	if n > 0 && len(f.left) == 0 {
		return nil, io.EOF
	}
	for len(f.left) > 0 && (n <= 0 || len(names) < n) {
		names = append(names, f.left[0].Name)
		f.left = f.left[1:]
	}
	return names, nil
}

// ReadDir returns the next n entries, or all if n <= 0. It skips those that were removed since the listing.
func (f *fsFile) ReadDir(n int) (entries []fs.DirEntry, err error) {
	names, err := f.Readdirnames(n)
	for _, name := range names {
		switch info, err := f.r.Lstat(joinUncleaned(f.path, name)); {
		case err == nil:
			entries = append(entries, fs.FileInfoToDirEntry(info))
		case !errors.Is(err, fs.ErrNotExist): // else removed since it was listed
			return entries, err
		}
	}
	return entries, err
}
