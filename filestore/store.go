// Package filestore keeps small values in the files of one directory, so that they
// survive a crash of the process and of the machine.
//
//	s, err := filestore.Open(filestore.OS{}, "/var/lib/driver")
//	err = s.Write("claims", data)
//	data, err = s.Read("claims")
//
// Most programs need only [Open], [Store.Read], [Store.Write] and [Store.Delete], and
// [Store.Update] to change a value that others change too.
//
// # What is promised
//
// When Write, Update or Delete returns nil, its effect is on disk. After a crash at
// any moment a key has its old value or its new one, whole. An error means that the
// old value is still there, with one exception: [ErrUncertain].
//
// Changes of one key wait for each other, in this process and in others; those of
// different keys do not. Readers never wait.
//
// This needs a file system on which rename is atomic and fsync reaches the disk, as
// ext4 and xfs are. docs/durability.md has the details, and how they were tested.
//
// # Files
//
// The value of a key is the file of that name, as in the kubelet's own store: either
// reads what the other wrote. While a key is changed, .KEY.lck and .KEY.tmp are beside
// it, and .KEY.nxt while another process waits. If a crash leaves them behind, the next
// change removes them. A replaced file keeps its mode and, where permitted, its owner,
// unless the process may not read it. Only regular files are read, replaced or removed.
package filestore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
)

var (
	// ErrKeyNotFound is what Read returns if a key has no value.
	ErrKeyNotFound = errors.New("key is not found")
	// ErrUncertain is in the error of a change that may or may not have happened, or that
	// a power cut may undo. Repeat the call, with a change that does no harm when made twice.
	ErrUncertain = errors.New("the change may or may not last")
)

const (
	maxSize = 256 << 20 // far above any checkpoint, and far below what would hurt
	newMode = 0o600     // of a new file, as in the kubelet's store
)

// A Store is a directory of values. It is safe for concurrent use and needs no closing.
type Store struct {
	fs     FS[File]
	id     any  // the file system itself
	shared bool // with other processes; its files have descriptors, which can be locked
	dir    string

	syncFailed atomic.Bool // an fsync of dir has failed, so that the next one proves nothing by itself
}

// Open returns the store in a directory, which is made if it is not there. The file
// system is OS{}, or any afero.Fs, such as the one in memory.
func Open[F File](fsys FS[F], dir string) (*Store, error) {
	if !reflect.ValueOf(fsys).Comparable() {
		return nil, fmt.Errorf("file system %T cannot be told from others: use a pointer to it", fsys)
	}
	s := &Store{fs: anyFile[F]{fsys}, id: fsys, dir: filepath.Clean(dir)}
	// Even if it exists: the process that made it may have died before it was durable.
	if err := s.makeDir(s.dir); err != nil {
		return nil, err
	}
	d, err := s.fs.Open(s.dir)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(d)
	info, err := d.Stat()
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%q is not a directory", dir)
	}
	_, s.shared = fileDescriptor(d)
	if s.shared {
		s.dir, err = filepath.Abs(s.dir)
	} else if os.SameFile(info, info) { // true only of the operating system's
		err = fmt.Errorf("file system %T hides the descriptors of its files, which locks need: use filestore.OS and the full path", fsys)
	}
	return s, err
}

// Path returns the name of the file that has the value of key.
func (s *Store) Path(key string) string { return filepath.Join(s.dir, key) }

// Read returns the value of key, or ErrKeyNotFound.
func (s *Store) Read(key string) ([]byte, error) {
	if err := ValidateKey(key); err != nil {
		return nil, err
	}
	data, _, err := s.read(s.Path(key))
	wrapInOpError(&err, "read", key)
	return data, err
}

// statRegular returns the attributes of a file, or ErrKeyNotFound. It refuses what is not a
// regular file: opening a pipe can hang, and renaming a file over a link destroys the link.
func (s *Store) statRegular(path string) (fs.FileInfo, error) {
	stat := s.fs.Stat
	if l, ok := s.id.(lstater); ok {
		stat = func(path string) (fs.FileInfo, error) { info, _, err := l.LstatIfPossible(path); return info, err }
	}
	info, err := stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrKeyNotFound
	}
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &NotRegularError{path, info.Mode()}
	}
	return info, nil
}

// read returns the content and the attributes of a regular file.
func (s *Store) read(path string) ([]byte, fs.FileInfo, error) {
	info, err := s.statRegular(path)
	if err != nil {
		return nil, nil, err
	}
	f, err := s.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, ErrKeyNotFound
	}
	if err != nil {
		return nil, nil, err
	}
	defer closeQuietly(f)
	var b bytes.Buffer
	if info.Size() <= maxSize {
		b.Grow(int(info.Size()) + bytes.MinRead)
		if _, err := b.ReadFrom(io.LimitReader(f, maxSize+1)); err != nil {
			return nil, nil, err
		}
	}
	if info.Size() > maxSize || b.Len() > maxSize {
		return nil, nil, fmt.Errorf("%q has %w", path, &TooLargeError{max(info.Size(), int64(b.Len())), maxSize})
	}
	return b.Bytes(), info, nil
}

// List returns the keys in order, without those of [Store.Backups].
func (s *Store) List() ([]string, error) { return s.list(false) }

// Backups returns, in order, the keys that hold earlier values of other keys: KEY.old-NUMBER
// of a checkpoint.State, and KEY.ckpt-backup-TIME of ckpt fix.
func (s *Store) Backups() ([]string, error) { return s.list(true) }

func (s *Store) list(backups bool) ([]string, error) {
	dir, err := s.fs.Open(s.dir)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(dir)
	infos, err := dir.Readdir(-1)
	if err != nil {
		return nil, err
	}
	return keysOf(infos, backups), nil
}

// helperPath returns the name of a file that a change of key needs.
func (s *Store) helperPath(key, what string) string {
	return filepath.Join(s.dir, "."+key+"."+what)
}
