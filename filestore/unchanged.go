package filestore

import "errors"

// ErrUnchanged is returned by the function passed to [Store.Update] to keep the current value. Update then makes that value durable
// without writing it again, and returns nil. This also works on a full disk.
var ErrUnchanged = errors.New("the value is unchanged")

// keep makes the value of key durable as it is. Whoever wrote it may not have synced it.
func (s *Store) keep(key string) error {
	path := s.Path(key)
	if s.syncFile(path) != nil {
		// A second fsync would prove nothing, and Windows syncs no file that is open for reading.
		data, like, err := s.read(path)
		if err == nil {
			return s.replace(key, data, like)
		}
		if err != ErrKeyNotFound {
			return err
		}
	}
	return s.durably(key, s.touchDir)
}

func (s *Store) syncFile(path string) error {
	f, err := s.fs.Open(path)
	if err != nil {
		return err
	}
	defer closeQuietly(f)
	return f.Sync()
}
