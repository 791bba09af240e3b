// Package filestore keeps small values in the files of one directory, so that they
// survive a crash of the process and of the machine.
//
//	s, err := filestore.Open(filestore.OS{}, "/var/lib/driver")
//	err = s.Write("claims", data)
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
// change removes them. A replaced file keeps its mode and, where permitted, its owner.
package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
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
	if _, s.shared = fileDescriptor(d); s.shared {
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
	annotate(&err, "read", key)
	return data, err
}

// read returns the content and the attributes of a file. It refuses what is not a regular
// file: opening a pipe can hang, and renaming a file over a link destroys the link.
func (s *Store) read(path string) ([]byte, fs.FileInfo, error) {
	stat := s.fs.Stat
	if l, ok := s.id.(lstater); ok {
		stat = func(path string) (fs.FileInfo, error) { info, _, err := l.LstatIfPossible(path); return info, err }
	}
	info, err := stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, ErrKeyNotFound
	}
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, &NotRegularError{path, info.Mode()}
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

// Write sets the value of key. Like Delete, it waits a minute at most for other
// changes of the key.
func (s *Store) Write(key string, data []byte) error {
	if data == nil {
		data = []byte{}
	}
	return s.update(context.Background(), "write", key, func([]byte) ([]byte, error) { return data, nil })
}

// Delete removes key and its value. That there is none is no error.
func (s *Store) Delete(key string) error {
	return s.update(context.Background(), "delete", key, func([]byte) ([]byte, error) { return nil, nil })
}

// Update sets the value of key to what change makes of the old one. Nil stands for no
// value, before and after. If change returns an error, nothing is written.
//
// The function may use other keys. A change of the same key would wait for itself,
// until ctx ends, or a minute if ctx has no deadline.
func (s *Store) Update(ctx context.Context, key string, change func(old []byte) ([]byte, error)) error {
	return s.update(ctx, "update", key, change)
}

func (s *Store) update(ctx context.Context, op, key string, change func(old []byte) ([]byte, error)) (err error) {
	var refused error
	defer func() {
		if refused == nil {
			annotate(&err, op, key)
		}
	}()
	ctx, cancel := withPatience(ctx)
	defer cancel()
	unlock, err := s.Lock(ctx, key)
	if err != nil {
		return err
	}
	defer unlock()
	unlockDir, err := s.lockDirectory(ctx)
	if err != nil {
		return err
	}
	defer unlockDir()
	path, tmp := s.Path(key), s.beside(key, "tmp")
	old, like, err := s.read(path)
	if err == ErrKeyNotFound {
		like, err = s.original(key), nil
	}
	if err != nil {
		return err
	}
	data, refused := change(old)
	if refused != nil {
		return refused
	}
	if len(data) > maxSize {
		return fmt.Errorf("%q would have %w", path, &TooLargeError{int64(len(data)), maxSize})
	}
	// Opened first: if descriptors have run out, nothing has happened yet.
	dir, err := s.openDir()
	if err != nil {
		return err
	}
	defer closeQuietly(dir)
	if data == nil {
		err = s.remove(path, tmp)
	} else {
		err = s.put(path, tmp, data, like)
	}
	if err != nil {
		return err
	}
	return syncDir(dir, path)
}

// original returns the attributes of the file that key is a backup of, or nil. A backup
// that root makes has to be of use to the owner of the original.
func (s *Store) original(key string) fs.FileInfo {
	if at := backupSuffix.FindStringIndex(key); at != nil {
		if info, err := s.fs.Stat(s.Path(key[:at[0]])); err == nil {
			return info
		}
	}
	return nil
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

// beside returns the name of a file that a change of key needs.
func (s *Store) beside(key, what string) string {
	return filepath.Join(s.dir, "."+key+"."+what)
}

// put replaces a file. The order of its steps is what the promise rests on.
func (s *Store) put(path, tmp string, data []byte, like fs.FileInfo) error {
	if err := s.fill(tmp, data, like); err != nil {
		return errors.Join(err, s.discard(tmp))
	}
	if err := s.fs.Rename(tmp, path); err != nil {
		if errors.Is(err, syscall.EBUSY) {
			err = &MountPointError{path, err}
		}
		return errors.Join(s.failed(path, tmp, err), s.discard(tmp))
	}
	return nil
}

// fill makes a new file and makes its bytes durable. After a failed fsync the file is
// given up: the kernel may have dropped its pages, and a second fsync proves nothing.
func (s *Store) fill(path string, data []byte, like fs.FileInfo) error {
	const create = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	f, err := s.fs.OpenFile(path, create, newMode)
	if errors.Is(err, fs.ErrExist) { // left by a process that was killed
		if err = s.fs.Remove(path); err == nil {
			f, err = s.fs.OpenFile(path, create, newMode)
		}
	}
	if err != nil {
		return err
	}
	n, err := f.Write(data)
	if err == nil && n < len(data) {
		err = fmt.Errorf("write %q: %w", path, io.ErrShortWrite)
	}
	if err == nil && like != nil {
		err = keepOwner(f, like)
	}
	if err == nil && like != nil && like.Mode().Perm() != newMode {
		err = s.fs.Chmod(path, like.Mode().Perm())
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

// remove removes a file that may be gone already.
func (s *Store) remove(path, tmp string) error {
	err := s.fs.Remove(path)
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return s.failed(path, path, err)
	}
	// The process that removed it may have died before its fsync, or the fsync failed. After
	// a failure, another fsync proves nothing unless the directory has changed again.
	if err := errors.Join(s.fill(tmp, nil, nil), s.discard(tmp)); err != nil {
		return &NotDurableError{path, err}
	}
	return nil
}

// failed returns the error of a change of path that should have taken away the file gone. It is
// uncertain unless the file is still there: on a network an answer can be lost.
func (s *Store) failed(path, gone string, err error) error {
	if _, serr := s.fs.Stat(gone); serr != nil {
		return &UncertainError{path, err}
	}
	return err
}

// discard removes a file that need not be there.
func (s *Store) discard(path string) error {
	if err := s.fs.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
