package input

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Stat describes what path leads to, without opening it. Of the permissions, it reports
// only whether every user may read. The error is an *Error.
func (r *Reader) Stat(path string) (fs.FileInfo, error) {
	p, err := r.findPlace(path)
	if err != nil {
		return nil, err
	}
	defer p.close()
	return fileInfoOf(path, p)
}

// Lstat describes the file at path without opening it. If that file is a symbolic link, it describes the link and not its
// target.
func (r *Reader) Lstat(path string) (fs.FileInfo, error) {
	found, err := r.lookUpNoFollow(path)
	if r.Tap != nil {
		// A Recording records the lookup, and an Index may replace its error with a Gap. The place that the Tap returns
		// differs from found only in how it is opened, so Lstat does not need it.
		_, err = r.Tap.lookedUp(path, found, err)
	}
	if err != nil {
		return nil, err
	}
	defer found.close()
	return fileInfoOf(path, found)
}

// ChangeTime returns when the file was last created, written or renamed, or had its attributes changed (its ctime).
// Unlike the modification time, a program cannot set it. info must come from Stat or Lstat. The result is zero for a file
// in an archive, and outside Linux.
func ChangeTime(info fs.FileInfo) time.Time {
	if own, ok := info.(fileInfo); ok {
		return own.changed
	}
	return time.Time{}
}

// Readlink returns the target of a symbolic link, or "" if path is not a link or cannot be read. It always returns "" while
// r records or replays files for ckpt collect (r.Tap), because a recording does not keep the targets of links.
func (r *Reader) Readlink(path string) string {
	if r.Tap != nil {
		return ""
	}
	link, err := r.lookUpNoFollow(path)
	if err != nil {
		return ""
	}
	defer link.close()
	target, _ := link.linkTarget()
	return target
}

// lookUpNoFollow looks path up without following a link in its last component. The caller closes the place.
func (r *Reader) lookUpNoFollow(path string) (place, error) {
	unrooted := r.Archive == nil && r.Root == ""
	if unrooted || path == "" { // an empty path gives the same error with or without a root
		info, err := os.Lstat(path)
		if err != nil {
			return nil, systemError(path, err)
		}
		return unrootedPlace{path, info}, nil
	}
	dir, name := filepath.Split(path)
	if name == "" || name == "." || name == ".." { // these always mean a directory, never a link
		return r.lookUp(path)
	}
	w, err := r.walkInRoot(cmp.Or(dir, "."))
	if err != nil {
		return nil, inRootError(path, err)
	}
	last, err := w.currentStep().lookUpChild(name)
	if err != nil {
		w.close()
		return nil, systemError(path, err)
	}
	w.steps = append(w.steps, last)
	return w, nil
}

func fileInfoOf(path string, p place) (fs.FileInfo, error) {
	st, err := p.stat()
	if err != nil {
		return nil, systemError(path, err)
	}
	return fileInfo{path, st}, nil
}

// fileInfo implements fs.FileInfo with only the metadata in status. Its method Sys always returns nil.
type fileInfo struct {
	path string
	status
}

func (i fileInfo) Name() string       { return filepath.Base(i.path) }
func (i fileInfo) Size() int64        { return i.size }
func (i fileInfo) ModTime() time.Time { return i.written }
func (i fileInfo) IsDir() bool        { return i.mode.IsDir() }
func (i fileInfo) Sys() any           { return nil }

// Mode returns the type bits, with 0444 if every user may read the file and else 0400. The real permissions are not
// kept.
func (i fileInfo) Mode() fs.FileMode {
	if i.public {
		return i.mode | 0o444
	}
	return i.mode | 0o400
}
