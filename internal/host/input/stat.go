package input

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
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

// Lstat is Stat, but describes a symbolic link itself.
func (r *Reader) Lstat(path string) (info fs.FileInfo, err error) {
	err = r.visitLast(path, func(l link) error {
		if r.Tap != nil {
			r.Tap.lookedUp(path, l, nil)
		}
		info, err = fileInfoOf(path, l)
		return err
	})
	if err != nil && r.Tap != nil {
		_, err = r.Tap.lookedUp(path, nil, err)
	}
	return info, err
}

// Readlink returns the text of a symbolic link. The error is an *Error.
func (r *Reader) Readlink(path string) (target string, err error) {
	if r.Tap != nil {
		return "", systemError(path, errNotRecorded)
	}
	err = r.visitLast(path, func(l link) error {
		if l.mode()&fs.ModeSymlink == 0 {
			return &Error{Path: path, Reason: IO, Message: "is not a symbolic link", Err: syscall.EINVAL}
		}
		target, err = l.linkTarget()
		if err != nil {
			return systemError(path, err)
		}
		return nil
	})
	return target, err
}

// link is a place that may be a symbolic link.
type link interface {
	place
	linkTarget() (string, error)
}

func (p unrootedPlace) linkTarget() (string, error) { return os.Readlink(p.path) }

// visitLast looks path up without following a link in its last component, and calls visit with what it found.
func (r *Reader) visitLast(path string, visit func(link) error) error {
	if (r.Archive == nil && r.Root == "") || path == "" {
		info, err := os.Lstat(path)
		if err != nil {
			return systemError(path, err)
		}
		return visit(unrootedPlace{path, info})
	}
	dir, name := filepath.Split(path)
	if name == "." || name == ".." {
		dir, name = path, ""
	}
	w, err := r.walkInRoot(cmp.Or(dir, "."))
	if err != nil {
		return inRootError(path, err)
	}
	defer w.close()
	if name == "" {
		return visit(w.currentStep())
	}
	last, err := w.currentStep().lookUpChild(name)
	if err != nil {
		return systemError(path, err)
	}
	defer last.close()
	return visit(last)
}

func fileInfoOf(path string, p place) (fs.FileInfo, error) {
	st, err := p.stat()
	if err != nil {
		return nil, systemError(path, err)
	}
	return fileInfo{path, st}, nil
}

// fileInfo implements fs.FileInfo.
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
