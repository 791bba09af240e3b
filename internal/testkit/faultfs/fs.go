package faultfs

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/afero"
)

var (
	_ afero.Fs      = (*FS)(nil)
	_ afero.Lstater = (*FS)(nil)
)

// Name returns "faultfs".
func (f *FS) Name() string { return "faultfs" }

// Create is OpenFile with O_CREATE and O_TRUNC.
func (f *FS) Create(name string) (afero.File, error) {
	return f.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o666)
}

// Open is OpenFile for reading.
func (f *FS) Open(name string) (afero.File, error) { return f.OpenFile(name, os.O_RDONLY, 0) }

// OpenFile is the call Create, Open or OpenDir.
func (f *FS) OpenFile(name string, flag int, perm fs.FileMode) (afero.File, error) {
	call := Open
	if flag&os.O_CREATE != 0 {
		call = Create
	} else if info, err := f.inner.Stat(name); err == nil && info.IsDir() {
		call = OpenDir
	}
	var inner afero.File
	err := f.intercept(call, name, pathError("open", name), func() (err error) {
		inner, err = f.inner.OpenFile(name, flag, perm)
		return err
	})
	if err != nil {
		if inner != nil {
			err = errors.Join(err, inner.Close())
		}
		return nil, err
	}
	h := &file{File: inner, fs: f, dir: call == OpenDir}
	if fd, ok := inner.(descriptor); ok {
		return openFile{h, fd}, nil
	}
	return h, nil
}

// Mkdir may fail.
func (f *FS) Mkdir(name string, perm fs.FileMode) error {
	return f.intercept(Mkdir, name, pathError("mkdir", name), func() error { return f.inner.Mkdir(name, perm) })
}

// MkdirAll may fail before it makes anything.
func (f *FS) MkdirAll(name string, perm fs.FileMode) error {
	return f.intercept(Mkdir, name, pathError("mkdir", name), func() error { return f.inner.MkdirAll(name, perm) })
}

// Remove may fail.
func (f *FS) Remove(name string) error {
	return f.intercept(Remove, name, pathError("remove", name), func() error { return f.inner.Remove(name) })
}

// RemoveAll may fail before it removes anything.
func (f *FS) RemoveAll(name string) error {
	return f.intercept(Remove, name, pathError("remove", name), func() error { return f.inner.RemoveAll(name) })
}

// Rename may fail.
func (f *FS) Rename(from, to string) error {
	return f.intercept(Rename, from, linkError("rename", from, to), func() error { return f.inner.Rename(from, to) })
}

// Stat may fail.
func (f *FS) Stat(name string) (info fs.FileInfo, err error) {
	err = f.intercept(Stat, name, pathError("stat", name), func() error {
		info, err = f.inner.Stat(name)
		return err
	})
	return info, err
}

// LstatIfPossible may fail.
func (f *FS) LstatIfPossible(name string) (info fs.FileInfo, ok bool, err error) {
	err = f.intercept(Stat, name, pathError("lstat", name), func() error {
		if l, is := f.inner.(afero.Lstater); is {
			info, ok, err = l.LstatIfPossible(name)
		} else {
			info, err = f.inner.Stat(name)
		}
		return err
	})
	return info, ok, err
}

// Chmod may fail.
func (f *FS) Chmod(name string, mode fs.FileMode) error {
	return f.intercept(Chmod, name, pathError("chmod", name), func() error { return f.inner.Chmod(name, mode) })
}

// Chown may fail.
func (f *FS) Chown(name string, uid, gid int) error {
	return f.intercept(Chown, name, pathError("chown", name), func() error { return f.inner.Chown(name, uid, gid) })
}

// Chtimes never fails of itself.
func (f *FS) Chtimes(name string, atime, mtime time.Time) error {
	return f.inner.Chtimes(name, atime, mtime)
}
