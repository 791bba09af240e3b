package input

import (
	"errors"
	"io"
	"io/fs"
)

// FS returns the files below dir as a file system that is read through r. A symbolic link may lead out of dir, but not out
// of r.Root. Directory listings include hidden and special files.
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
	if err != nil {
		if cause := errors.Unwrap(err); cause != nil {
			err = cause // the PathError already names the file
		}
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	if archived, ok := f.(*archivedFile); ok && archived.member.Gap != "" { // Gap says why only an excerpt was kept
		return nil, &fs.PathError{Op: "open", Path: name, Err: archived.member.Gap}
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
	listed bool    // the directory has been listed into unread
	unread []Entry // the entries that Readdirnames has not returned yet
}

func (f *fsFile) Stat() (fs.FileInfo, error) {
	st, err := f.stat()
	return fileInfo{f.path, st}, err
}

// Readdirnames returns the next n names in the directory, sorted, and io.EOF when none are left. If n <= 0, it returns all
// remaining names and no io.EOF, as *os.File does.
func (f *fsFile) Readdirnames(n int) (names []string, err error) {
	if !f.listed {
		f.unread, err = listAll(f.path, f.file, maxEntries)
		if err != nil {
			return nil, err
		}
		f.listed = true
	}
	count := len(f.unread)
	if n > 0 {
		if count == 0 {
			return nil, io.EOF
		}
		count = min(count, n)
	}
	for _, entry := range f.unread[:count] {
		names = append(names, entry.Name)
	}
	f.unread = f.unread[count:]
	return names, nil
}

// ReadDir returns the next n entries, or all if n <= 0. It skips those that were removed since the listing.
func (f *fsFile) ReadDir(n int) ([]fs.DirEntry, error) {
	for {
		names, err := f.Readdirnames(n)
		if err != nil {
			return nil, err
		}
		entries, err := f.existingEntries(names)
		if err != nil || len(entries) > 0 || n <= 0 {
			return entries, err
		}
		// The whole batch was removed. fs.ReadDirFile forbids an empty batch without an error, so read the next one.
	}
}

// existingEntries returns the entries of the directory f that have these names, without those that no longer exist.
func (f *fsFile) existingEntries(names []string) (entries []fs.DirEntry, _ error) {
	for _, name := range names {
		info, err := f.r.Lstat(joinUncleaned(f.path, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return entries, err
		}
		entries = append(entries, fs.FileInfoToDirEntry(info))
	}
	return entries, nil
}
