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
// # Guarantees
//
// When Write, Update or Delete returns nil, the change is on disk. After a crash at any moment, a key has either its complete old
// value or its complete new value. After an error, the key still has its old value, unless the error matches [ErrUncertain].
//
// Changes of the same key wait for each other, even across processes. Changes of different keys run concurrently. Readers never
// wait.
//
// These guarantees require a file system on which rename is atomic and fsync reaches the disk, such as ext4 or xfs. If the file system
// does not support locks, every change fails. [docs/durability.md] has the details, also for NFS, and describes what was tested.
//
// # Files
//
// The value of a key is stored in the file of that name. The kubelet's own store does the same, so each can read the other's files.
// Only regular files are read, replaced or removed.
//
// While a key is being changed, the directory also contains .KEY.lck and .KEY.tmp, and .KEY.nxt if another process is waiting. If a
// crash or a failed lock leaves these files behind, the next change of that key removes them. The store refuses a symbolic link
// in place of .KEY.lck. On Windows, it may follow that link instead.
//
// A new file gets the mode 0600, unless [Store.Mode] is set. A new directory gets 0755, less the umask. A replaced file keeps its
// mode and, where permitted, its owner. If the process cannot read the old file, its replacement is treated as a new file.
//
// [docs/durability.md]: https://github.com/kubeckpt/ckpt/blob/main/docs/durability.md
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
	"sync/atomic"
)

// DefaultMaxSize is the size in bytes of the largest value. It is far larger than any checkpoint, but small enough to read into
// memory. The limit cannot be changed.
const DefaultMaxSize = 256 << 20

const newMode = 0o600 // of a new file, as in the kubelet's store

// A Store is a directory of values. It is safe for concurrent use and needs no closing.
type Store struct {
	// Mode has the permissions of new files, such as 0644 for a reader that runs as another user. The umask does not reduce them.
	// Zero means 0600. Existing files keep their permissions. Set Mode before you use the store.
	Mode fs.FileMode

	fs     FS[File]
	id     any  // the file system itself
	shared bool // whether other processes can see the files, which then have descriptors that can be locked
	dir    string

	syncFailed atomic.Bool // an fsync of dir has failed, so that the next one proves nothing by itself
}

// Open returns the store in a directory, and creates the directory if needed. The file system is OS{} or an afero.Fs, such as
// afero's in-memory file system.
//
// Open refuses a file system that wraps real files and hides their descriptors, because it cannot lock such files. An example is
// afero's BasePathFs over OsFs. Use OS{} and the full path instead.
func Open[F File](fsys FS[F], dir string) (*Store, error) {
	if !reflect.ValueOf(fsys).Comparable() {
		return nil, fmt.Errorf("file system %T is not comparable; use a pointer to it", fsys)
	}
	s := &Store{fs: anyFile[F]{fsys}, id: fsys, dir: filepath.Clean(dir)}
	// Even if it exists: the process that made it may have died before it was durable.
	if err := s.makeDir(s.dir); err != nil {
		return nil, err
	}
	info, err := s.fs.Stat(s.dir)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() { // opening a pipe would hang
		return nil, fmt.Errorf("%q is not a directory", dir)
	}
	d, err := s.fs.Open(s.dir)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(d)
	_, s.shared = fileDescriptor(d)
	if s.shared {
		s.dir, err = filepath.Abs(s.dir)
	} else if os.SameFile(info, info) { // true only for a file of the operating system
		err = fmt.Errorf("file system %T hides the descriptors of its files, which are needed for locking; use filestore.OS and the full path", fsys)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Dir returns the directory of the store.
func (s *Store) Dir() string { return s.dir }

// Path returns the path of the file in which the value of key is stored.
func (s *Store) Path(key string) string { return filepath.Join(s.dir, key) }

// Read returns the value of key, or ErrKeyNotFound.
func (s *Store) Read(key string) ([]byte, error) {
	if err := s.validateKey(key); err != nil {
		return nil, err
	}
	data, _, err := s.read(s.Path(key))
	return data, wrapInOpError(err, "read", key)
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
	if info.Size() <= DefaultMaxSize {
		b.Grow(int(info.Size()) + bytes.MinRead)
		if _, err := b.ReadFrom(io.LimitReader(f, DefaultMaxSize+1)); err != nil {
			return nil, nil, err
		}
	}
	if info.Size() > DefaultMaxSize || b.Len() > DefaultMaxSize {
		return nil, nil, fmt.Errorf("%q has %w", path, &TooLargeError{max(info.Size(), int64(b.Len())), DefaultMaxSize})
	}
	return b.Bytes(), info, nil
}

// List returns the keys in sorted order. It leaves out the keys that [Store.Backups] returns.
func (s *Store) List() ([]string, error) { return s.list(false) }

// Backups returns the keys of backups in sorted order. A checkpoint.State names its backups KEY.old-NUMBER, and ckpt fix names them
// KEY.ckpt-backup-TIME.
func (s *Store) Backups() ([]string, error) { return s.list(true) }

func (s *Store) list(backups bool) ([]string, error) {
	infos, err := s.readDir()
	if err != nil {
		return nil, err
	}
	return s.keysOf(infos, backups), nil
}

func (s *Store) readDir() ([]fs.FileInfo, error) {
	dir, err := s.fs.Open(s.dir)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(dir)
	return dir.Readdir(-1)
}

// helperPath returns the name of a file that a change of key needs.
func (s *Store) helperPath(key, what string) string {
	return filepath.Join(s.dir, "."+key+"."+what)
}

// Probe checks that the directory can be written durably, with a temporary file. It changes no value.
func (s *Store) Probe() (err error) {
	defer func() { err = wrapInOpError(err, "probe", "") }()
	unlock, err := s.Lock(context.Background(), "probe")
	if err != nil {
		return err
	}
	defer unlock()
	dir, err := s.openDir()
	if err != nil {
		return err
	}
	defer closeQuietly(dir)
	tmp := s.helperPath("probe", "tmp")
	return errors.Join(s.writeSynced(tmp, []byte("probe\n"), nil), s.removeIfExists(tmp), syncDir(dir, s.dir))
}
