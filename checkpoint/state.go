package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/migrate"
)

var (
	// ErrDamaged says that no version in the file is as it was written. If the state can be
	// found out again, set StartEmpty.
	ErrDamaged = errors.New("the file is damaged")
	// ErrNewer says that the file is intact, but only in versions that this program does
	// not know. Run the release that wrote it, or a later one.
	ErrNewer = errors.New("the file was written by a newer release")
	// ErrRemoved says that somebody has removed the file since this program used it, and
	// with it what was prepared.
	ErrRemoved = errors.New("the file was removed while this program ran: put it back, or restart the program to start empty")
)

// Options are the choices of a State. None are needed.
type Options[T any] struct {
	// Version is the newest version. The default is "v1", without any before it.
	Version migrate.Version[T]
	// StartEmpty goes on with an empty state if the file is damaged, or removed while the
	// program runs. It is for what can be found out again.
	StartEmpty bool
	// NoFallBack takes the file for damaged if its newest version is, and does not use the
	// one before. It is for a step down that leaves out what must not be forgotten.
	NoFallBack bool
	// Import reads every file that no State has written, also a damaged one: it must verify
	// the old checksum, and return an error for what it does not know. The first Update
	// keeps a copy of the file. A file {"checksum":…,"v1":{…}} needs no Import if the
	// checksum is of its JSON.
	//
	// An error means that the file is damaged, unless it matches ErrNewer or
	// errors.ErrUnsupported, or comes from a context, the network or a system call.
	Import func(file []byte) (T, error)
	// Export returns the file that the old program would write for a value, a JSON object.
	// Its members are written beside the versions, so that a rollback to that program loses
	// nothing; Import reads what it has written then. Export gets a copy, which it may edit.
	//
	// With Import alone, the file gets members that make the old program fail where that is
	// possible. docs/switch.md says where it is not.
	Export func(T) ([]byte, error)
	// Observe gets events that are not errors, but that an operator should see, once for
	// each content of the file. The default logs them with log/slog.
	Observe func(Event)
}

// A State is one value of type T in one file. It is safe for concurrent use.
type State[T any] struct {
	options Options[T]
	store   *filestore.Store
	key     string
	version chain.Version[T]
	caches  chain.Caches // guarded by the store's lock of key
	spare   atomic.Pointer[decoded[T]]

	mu      sync.Mutex
	last    content
	begun   int // changes
	pending int // those that have not ended
}

// decoded is the value of a file, to which nobody else has a reference. It saves the next
// Update from decoding the file, if that is still the same.
type decoded[T any] struct {
	file   []byte
	value  T
	guards []string
}

// content is a file as it was last read or written, so that its events are reported once,
// and its checksums are verified once.
type content struct {
	known    bool
	file     []byte // nil: there was none
	payload  []byte // the newest version, if there are no events
	events   []Event
	guards   []string
	reported bool // the events
}

// Open returns the state in the file at path. Its directory is made if need be; the file
// is neither read nor made.
func Open[T any](path string, options *Options[T]) (*State[T], error) {
	dir, key := filepath.Split(path)
	store, err := filestore.Open(filestore.OS{}, dir)
	if err != nil {
		return nil, fmt.Errorf("open state %q: %w", path, err)
	}
	return OpenIn(store, key, options)
}

// OpenIn returns the state that a store has under a key. It is for stores on other file
// systems, such as one in memory in tests.
func OpenIn[T any](store *filestore.Store, key string, options *Options[T]) (*State[T], error) {
	s := &State[T]{store: store, key: key, caches: chain.NewCaches()}
	if options != nil {
		s.options = *options
	}
	s.version = chain.Version[T](s.options.Version)
	if s.version.Links()[0].Verify != nil {
		return nil, s.wrapError("open", errors.New("the newest version must not be Verified: a State has its own checksums"))
	}
	if s.options.Export != nil && s.options.Import == nil {
		return nil, s.wrapError("open", errors.New("set Options.Import too, to read what the old program writes after a rollback"))
	}
	if s.options.Observe == nil {
		s.options.Observe = logEvent
	}
	err := cmp.Or(s.options.Version.Check(), filestore.ValidateKey(key), filestore.ValidateKey(s.copyKey(0)), checkStorable(reflect.TypeFor[T]()))
	if err != nil {
		return nil, s.wrapError("open", err)
	}
	return s, nil
}

// Load returns the value in the file, or an empty one if there is no file. If a process
// was killed while it wrote the value, a power cut may still bring back the old one.
func (s *State[T]) Load() (T, error) {
	s.mu.Lock()
	begun, noWriter := s.begun, s.pending == 0
	s.mu.Unlock()
	file, err := s.store.Read(s.key)
	if err != nil && !errors.Is(err, filestore.ErrKeyNotFound) {
		return *new(T), s.wrapError("load", err)
	}
	value, now, err := s.read(file)
	s.mu.Lock()
	noWriter = noWriter && s.pending == 0 && s.begun == begun
	if noWriter && err == nil {
		s.last = now
	}
	s.mu.Unlock()
	if err == ErrRemoved && !noWriter {
		return s.Load() // this program itself has just made or deleted the file
	}
	if err != nil {
		return *new(T), s.wrapError("load", err)
	}
	if noWriter { // otherwise the change reports the events
		s.report(now)
	}
	return value, nil
}

// Update changes the value. The function gets the one in the file, or an empty one; if
// it returns an error, nothing is written. It may use other States; an Update of this
// one would wait for itself until ctx ends, or a minute.
//
// Update fails, and names the field, if the new value would not come back from the file.
// An unchanged value is made durable without being written again.
//
// After an error the old value is in the file, unless the error matches
// filestore.ErrUncertain: then call again, with a change that does no harm when made
// twice.
func (s *State[T]) Update(ctx context.Context, change func(*T) error) error {
	var was content
	err := s.write(ctx, func(old []byte) (now content, err error) {
		var value T
		if spare := s.spare.Swap(nil); spare != nil && bytes.Equal(spare.file, old) {
			value, was.guards = spare.value, spare.guards
		} else {
			value, was, err = s.read(old)
			if err != nil {
				return now, err
			}
		}
		s.noteFile(old)
		if err := change(&value); err != nil {
			return now, err
		}
		now, err = s.encode(&value, was.guards)
		if err != nil || old == nil || len(was.events) == 0 {
			return now, err
		}
		// Something in the file will be lost. The copy comes first: an update that is cut
		// short can be done again.
		path, err := s.keepCopy(ctx, old)
		for i := range was.events {
			was.events[i].Copy = path
		}
		was.reported = false
		return now, err
	})
	if err == nil {
		s.report(was)
	}
	return s.wrapError("update", err)
}

// noteFile remembers that there is a file, so that its removal is noticed even if the Update is refused.
func (s *State[T]) noteFile(file []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if file != nil && s.last.file == nil {
		s.begun++ // a Load that has just found no file looks again
		s.last = content{file: file}
	}
}

// Delete removes the file, unless a newer release wrote it. A missing file is not an error.
// Delete also works on a disk on which no file can be created; see docs/durability.md.
func (s *State[T]) Delete(ctx context.Context) error {
	return s.wrapError("delete", s.write(ctx, func(old []byte) (now content, err error) {
		if _, _, err := s.read(old); errors.Is(err, ErrNewer) {
			return now, err
		}
		return content{known: true, reported: true}, nil
	}))
}

// removalRequest asks filestore.Store.Update to remove the file, even if the disk has no room for a
// lock file. The store recognizes it by the method RequestsRemoval.
type removalRequest struct{}

func (removalRequest) Error() string    { return "the file is to be removed" }
func (removalRequest) RequestsRemoval() {}

// write changes the file, and keeps what is remembered of it in step.
func (s *State[T]) write(ctx context.Context, change func(old []byte) (content, error)) error {
	var turn int
	var before []byte
	err := s.store.Update(ctx, s.key, func(old []byte) ([]byte, error) {
		now, err := change(old)
		if err != nil {
			return nil, err
		}
		s.mu.Lock()
		s.begun++
		s.pending++
		turn, before, s.last = s.begun, old, now
		s.mu.Unlock()
		if now.file == nil {
			return nil, removalRequest{}
		}
		if bytes.Equal(now.file, old) {
			return nil, filestore.ErrUnchanged
		}
		return now.file, nil
	})
	if turn == 0 {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending--
	if err != nil && s.begun == turn {
		if s.last.file == nil && errors.Is(err, filestore.ErrUncertain) {
			before = nil // this program may have deleted it
		}
		s.last = content{file: before} // so that its removal is still noticed
	}
	return err
}

// read returns what a file says, and what to remember of it.
func (s *State[T]) read(file []byte) (value T, now content, err error) {
	s.mu.Lock()
	last, pending := s.last, s.pending > 0
	s.mu.Unlock()
	same := last.known && (file == nil) == (last.file == nil) && bytes.Equal(file, last.file)
	if same && last.payload != nil {
		value, err = s.version.Decode(chain.Document{Version: s.version.Name(), JSON: last.payload})
		return value, last, err
	}
	var r reading[T]
	hadFile := last.file != nil && !pending
	switch {
	case file != nil:
		r, err = s.decode(file)
	case hadFile || last.wasRemoved():
		if !s.options.StartEmpty {
			return value, now, ErrRemoved
		}
		r, err = s.emptyReading(Event{Kind: Removed})
	default:
		r, err = s.emptyReading(Event{Kind: Missing})
	}
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last = content{} // such a file may be moved away
	}
	return r.value, content{known: true, file: file, payload: r.payload, events: r.events, guards: r.guards, reported: same}, err
}

func (c content) wasRemoved() bool { return len(c.events) > 0 && c.events[0].Kind == Removed }

func (s *State[T]) wrapError(op string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s state %q: %w", op, s.store.Path(s.key), err)
}

func (s *State[T]) report(c content) {
	if c.reported {
		return
	}
	for _, e := range c.events {
		e.Path, e.Key = s.store.Path(s.key), s.key
		s.options.Observe(e)
	}
}
