package rewrite

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// source reads the files of a Dir. It is an interface so that tests can use a disk that crashes.
type source interface {
	// read returns the content of a regular file, or nil if the file does not exist.
	read(path string, limit int64) ([]byte, error)
	// list returns the sorted names in a directory, without subdirectories and special files.
	list(dir string) ([]string, error)
}

// nodeRoot is the root directory of a node, or "" for this machine. Its methods take paths of this process, which begin with that
// directory. They follow links as if the directory were "/", and refuse a path outside it.
type nodeRoot string

// readerOf returns a reader of the node, and the name by which that reader finds path.
func (root nodeRoot) readerOf(path string) (files *input.Reader, name string, err error) {
	if root == "" {
		return new(input.Reader), path, nil
	}
	realRoot, err := (&input.Reader{Root: string(root)}).Resolve("/")
	if err != nil {
		return nil, "", err
	}
	name, err = filepath.Rel(realRoot, path)
	if err != nil || !filepath.IsLocal(name) {
		return nil, "", fmt.Errorf("%q is outside %q", path, root)
	}
	return &input.Reader{Root: realRoot}, name, nil
}

// resolve returns path without links, so that the operating system cannot leave the root. Without a root, path stays as it is.
func (root nodeRoot) resolve(path string) (string, error) {
	files, name, err := root.readerOf(path)
	if err != nil || root == "" {
		return name, err
	}
	return files.Resolve(name)
}

// locate returns where the links in path lead, even if nothing exists there.
func (root nodeRoot) locate(path string) (string, error) {
	files, name, err := root.readerOf(path)
	if err != nil {
		return "", err
	}
	located, err := files.Locate(name)
	return located, withPath(err, path)
}

// read refuses a link in place of the file, because a write would refuse it too.
func (root nodeRoot) read(path string, limit int64) ([]byte, error) {
	files, name, err := root.readerOf(path)
	if err != nil {
		return nil, err
	}
	if info, err := files.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return nil, &filestore.NotRegularError{Path: path, Mode: info.Mode()}
	}
	files.Limit = limit
	content, err := files.ReadFile(name, nil)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, withPath(err, path)
	}
	return content.Bytes, nil
}

func (root nodeRoot) list(dir string) (names []string, err error) {
	files, name, err := root.readerOf(dir)
	if err != nil {
		return nil, err
	}
	entries, err := files.Entries(name)
	for _, entry := range entries {
		if !entry.Dir && !entry.Special {
			names = append(names, entry.Name)
		}
	}
	return names, withPath(err, dir)
}

// withPath makes an error of package input name the path of this process, and not the name within the root.
func withPath(err error, path string) error {
	if failure, ok := errors.AsType[*input.Error](err); ok {
		failure.Path = path
	}
	return err
}

// readFile returns the content of a state file or a backup, or nil if the file does not exist.
func (d *Dir) readFile(path string) ([]byte, error) {
	content, err := d.files.read(path, filestore.DefaultMaxSize)
	return content, explainError(path, err)
}
