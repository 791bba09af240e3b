package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/kubeckpt/ckpt/filestore"
)

// Read returns the value in the file at path. Use it to inspect the state of another program: it creates nothing and needs no write
// access. Unlike [State.Load], Read treats a missing file as an error, because the path may be wrong. That error matches
// fs.ErrNotExist.
//
// If T lacks some fields of the file, each call logs a warning that an update would drop them. A program that only reads can set
// [Options.Observe] to ignore that event.
func Read[T any](path string, options *Options[T]) (value T, err error) {
	dir, key := filepath.Split(path)
	store, err := filestore.Open(existingDirs{}, dir)
	if err != nil {
		return value, fmt.Errorf("read state %q: %w", path, err)
	}
	s, err := OpenIn(store, key, options)
	if err != nil {
		return value, err
	}
	file, err := store.Read(key)
	if errors.Is(err, filestore.ErrKeyNotFound) {
		err = fs.ErrNotExist
	}
	if err != nil {
		return value, s.wrapError("read", err)
	}
	r, err := s.decode(file)
	if err != nil {
		return value, s.wrapError("read", err)
	}
	s.report(content{events: r.events})
	return r.value, nil
}

// existingDirs keeps a store from creating its directory.
type existingDirs struct{ filestore.OS }

// Mkdir claims that the directory is there. If it is not, opening it fails.
func (existingDirs) Mkdir(string, fs.FileMode) error { return fs.ErrExist }
