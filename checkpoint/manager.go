package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"sync"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/state/readback"
)

// A Checkpoint is a value that can encode itself, decode itself and verify its own checksum.
//
// If the type is plain data, as package checksum defines it, CreateCheckpoint also calls these methods on new values of the type, from
// another goroutine. They should change nothing but their receiver.
type Checkpoint interface {
	// MarshalCheckpoint returns the bytes to store, including the checksum.
	MarshalCheckpoint() ([]byte, error)
	// UnmarshalCheckpoint reads what MarshalCheckpoint has returned.
	UnmarshalCheckpoint(blob []byte) error
	// VerifyChecksum returns an error, usually a *CorruptCheckpointError, if the decoded checksum does not match the decoded data.
	VerifyChecksum() error
}

// A CheckpointManager stores checkpoints by key. In a directory, the key is the name of the file. See filestore.ValidateKey for the
// rules for keys.
type CheckpointManager interface {
	// CreateCheckpoint writes checkpoint, and replaces any checkpoint with the same key.
	//
	// If the checkpoint's type is plain data, it first decodes the bytes into a new value. If they would be read as corrupt, it returns
	// an error and writes nothing. That error does not match ErrCorruptCheckpoint. Package checksum defines plain data, and lists the
	// values that cause the error and the limits of the check.
	CreateCheckpoint(checkpointKey string, checkpoint Checkpoint) error
	// GetCheckpoint decodes the stored data into checkpoint and verifies it. It returns ErrCheckpointNotFound if the key does not
	// exist. Errors from the checkpoint's own methods are returned unwrapped; checkpoint may then be partly or fully decoded.
	GetCheckpoint(checkpointKey string, checkpoint Checkpoint) error
	// RemoveCheckpoint removes the checkpoint with this key. A missing checkpoint is not an error.
	RemoveCheckpoint(checkpointKey string) error
	// ListCheckpoints returns the keys.
	ListCheckpoints() ([]string, error)
}

// Store is the storage behind a [CheckpointManager]. *filestore.Store implements it. A manager calls it from one goroutine at a
// time.
type Store interface {
	// Write stores data under key.
	Write(key string, data []byte) error
	// Read returns the data stored under key. If there is none, the error matches filestore.ErrKeyNotFound.
	Read(key string) ([]byte, error)
	// Delete removes the data stored under key. If there is none, it may return nil or filestore.ErrKeyNotFound.
	Delete(key string) error
	// List returns the keys.
	List() ([]string, error)
}

var _ Store = (*filestore.Store)(nil)

// NewCheckpointManager returns a manager for the files in a directory, and creates the directory if needed. If a file is a symbolic
// link, the manager reads the target but replaces or removes the link itself, as the kubelet's manager does. [docs/switch.md] lists
// the differences between the two managers.
//
// A new file gets the mode 0600. To choose another mode, set [filestore.Store.Mode] and use [NewManager].
//
// [docs/switch.md]: https://github.com/kubeckpt/ckpt/blob/main/docs/switch.md
func NewCheckpointManager(checkpointDir string) (CheckpointManager, error) {
	store, err := filestore.Open(followLinks{}, checkpointDir)
	if err != nil {
		return nil, err
	}
	return NewManager(store), nil
}

// followLinks is a file system on which a store follows symbolic links. With filestore.OS, a store refuses them.
type followLinks struct{ filestore.OS }

func (f followLinks) LstatIfPossible(name string) (fs.FileInfo, bool, error) {
	info, err := f.Stat(name)
	return info, false, err
}

// NewManager returns a manager that keeps its checkpoints in store.
func NewManager(store Store) CheckpointManager {
	return &manager{store: store}
}

type manager struct {
	mu    sync.Mutex // one method at a time, checkpoint's methods included
	store Store
}

func (m *manager) CreateCheckpoint(key string, checkpoint Checkpoint) error {
	if checkpoint == nil {
		return fmt.Errorf("checkpoint %q was not written: it is nil", key)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	blob, err := checkpoint.MarshalCheckpoint()
	if err != nil {
		return err
	}
	if err := readback.Check(reflect.TypeOf(checkpoint), blob); err != nil {
		return fmt.Errorf("checkpoint %q was not written: %w", key, err)
	}
	return m.store.Write(key, blob)
}

func (m *manager) GetCheckpoint(key string, checkpoint Checkpoint) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	blob, err := m.store.Read(key)
	if errors.Is(err, filestore.ErrKeyNotFound) {
		return ErrCheckpointNotFound
	}
	if err != nil {
		return err
	}
	if err := checkpoint.UnmarshalCheckpoint(blob); err != nil {
		return err
	}
	return checkpoint.VerifyChecksum()
}

func (m *manager) RemoveCheckpoint(key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.store.Delete(key)
	if errors.Is(err, filestore.ErrKeyNotFound) {
		return nil
	}
	return err
}

func (m *manager) ListCheckpoints() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys, err := m.store.List()
	if err != nil {
		return []string{}, fmt.Errorf("failed to list checkpoint store: %w", err)
	}
	return keys, nil
}
