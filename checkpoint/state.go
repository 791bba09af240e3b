package checkpoint

import (
	"bytes"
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
	// ErrDamaged means that the file is damaged, and that the rest of it does not prove what was stored. A file in another program's
	// format can give this error too, and needs Options.Import. If the program can rebuild its state from other sources, see
	// Options.StartEmpty.
	ErrDamaged = errors.New("the file is damaged")
	// ErrNewer means that the file has intact versions, but this program knows none of them. Run the release that wrote the file. That
	// can be an older release, if its versions were removed from Options.Version. If another version in the file is damaged, the error
	// also matches ErrDamaged.
	ErrNewer = errors.New("the file was written by a newer release")
	// ErrIncompatible means that this program cannot read the file, although it shows no damage. Either its value does not fit the
	// program's type, or the State can tell that the file has another program's format. Update does not change a file that gives this
	// error, even with Options.StartEmpty.
	ErrIncompatible = errors.New("the file does not fit this program")
	// ErrRemoved means that the file was removed after this program had used it, so the stored state is lost.
	ErrRemoved = errors.New("the file was removed while this program ran: put it back, or restart the program to start empty")
)

// Options configure a [State]. All fields are optional.
type Options[T any] struct {
	// Version is the newest version of the value. The default is "v1", with no earlier versions.
	Version migrate.Version[T]
	// StartEmpty makes the State continue if the file is damaged, or is removed while the program runs. The State uses the previous
	// version or the export if one is intact, even if it lacks data. Otherwise it uses an empty value. Set this option only if the
	// program can rebuild its state from other sources.
	//
	// Without Import, this option can empty another program's intact file. A file looks damaged if it is not JSON, or if it begins
	// with a member "checksum" that the State cannot verify.
	StartEmpty bool
	// Import reads the file of the old program: the last release that did not use a State. It is called for every file that no State
	// wrote, including damaged files. It must therefore verify the old checksum, and return an error for any content that it does
	// not recognize. That includes an empty file, unless the old program writes one. YAML decoders accept an empty file.
	//
	// The first Update keeps a copy of the imported file. A file of the form {"checksum":…,"v1":{…}} needs no Import if its
	// checksum covers its JSON.
	//
	// An error means that the file is damaged, unless it matches ErrNewer, ErrIncompatible, errors.ErrUnsupported, fs.ErrNotExist
	// or fs.ErrPermission, or comes from a context, the network or a system call.
	//
	// A file that starts like a State's own, with a list of checksums and a version, is never imported. If such a file is damaged,
	// Import may be called with only the members that Export wrote.
	Import func(file []byte) (T, error)
	// Export returns the JSON object that the old program would write for a value. The members of that object are written next to
	// the versions, so that a rollback to the old program loses nothing. After a rollback, Import reads what the old program wrote.
	// Export receives a copy of the value, and may modify it.
	//
	// Update fails if a member has the name of a version that the State writes. Leave that member out if the old program can read the
	// State's version instead. Otherwise, give the version another name before any State has written it.
	//
	// Some old programs keep the members that they do not know, in their original order. The State cannot tell the changes of such a
	// program from damage, so it fails with ErrDamaged. If only one byte has changed, the State takes that for damage and repairs it.
	// This repair works only while Export is set, and still returns the same bytes for the stored value.
	//
	// If Import is set and Export is not, the State adds members that the old program cannot decode. After a rollback, the old
	// program then fails instead of starting with an empty state. This is not always possible; see
	// https://github.com/kubeckpt/ckpt/blob/main/docs/switch.md.
	Export func(T) ([]byte, error)
	// Observe receives the events that an operator should know about. It is not called again while the content of the file stays the
	// same. The default logs events with log/slog.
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
	begun   int // the number of changes that have begun
	pending int // the number of changes that have begun and not ended
}

// decoded is a file and a private copy of its value. If the file is unchanged, the next Update uses that value instead of decoding
// the file.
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
	reported bool // whether the events were passed to Options.Observe
}

// Open returns the state that is stored in the file at path. It creates the directory if needed, but does not read or create the
// file. The name of the file must be a valid key for [filestore.ValidateKey], of at most 237 characters. options may be nil.
//
// A new file gets the mode 0600. To choose another mode, set [filestore.Store.Mode] and use [OpenIn].
func Open[T any](path string, options *Options[T]) (*State[T], error) {
	dir, key := filepath.Split(path)
	store, err := filestore.Open(filestore.OS{}, dir)
	if err != nil {
		return nil, fmt.Errorf("open state %q: %w", path, err)
	}
	return OpenIn(store, key, options)
}

// OpenIn is like [Open], but keeps the state under a key of a store. Use it for other file systems, such as an in-memory one in
// tests.
func OpenIn[T any](store *filestore.Store, key string, options *Options[T]) (*State[T], error) {
	s := &State[T]{store: store, key: key, caches: chain.NewCaches()}
	if options != nil {
		s.options = *options
	}
	s.version = chain.Version[T](s.options.Version)
	if newest := s.version.Links()[0]; newest.Verify != nil && !newest.Sealed {
		return nil, s.wrapError("open", errors.New("the newest version must not be Verified, because a State has its own checksums"))
	}
	if s.options.Export != nil && s.options.Import == nil {
		return nil, s.wrapError("open", errors.New("Options.Export needs Options.Import, which reads what the old program writes after a rollback"))
	}
	if s.options.Observe == nil {
		s.options.Observe = logEvent
	}
	checks := []error{
		s.options.Version.Check(),
		checkKey(key),
		checkStorable(reflect.TypeFor[T]()),
	}
	for _, err := range checks {
		if err != nil {
			return nil, s.wrapError("open", err)
		}
	}
	return s, nil
}

// Load returns the value in the file, or an empty value if there is no file.
//
// If a process was killed during an Update, Load may return a new value that is not durable yet. A power cut can then bring back the
// old value.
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

// Update changes the value. It calls change with the value in the file, or with an empty value if there is no file, and stores the
// result. If change returns an error, nothing is written, and Update returns an error that wraps it.
//
// change may use other States, but must not update this one. Such a call would block until its context ends, or for one minute if
// the context has no deadline.
//
// If decoding the stored JSON would give a different value, Update fails and names the field. An unchanged value is made durable
// without being written again.
//
// After an error, the file still contains the old value. The exception is an error that matches filestore.ErrUncertain: the file may
// then contain either value. In that case call Update again, with a change that is safe to apply twice.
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
		// This update drops data from the file. Save the copy first, so that an interrupted update loses nothing and can be
		// repeated.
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

// Delete removes the file, unless reading it gives [ErrNewer]. A missing file is not an error.
// Delete also works on a disk on which no file can be created; see [docs/durability.md].
//
// Delete leaves any copies that an Update has saved, which are named KEY.old-NUMBER. A program with many short-lived States can
// list them with [filestore.Store.Backups], and delete them from the store. Also delete them before a rollback to a program that
// calls ListCheckpoints of the kubelet's manager, which lists the copies as checkpoints.
//
// [docs/durability.md]: https://github.com/kubeckpt/ckpt/blob/main/docs/durability.md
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

// write replaces the file with the result of change, and keeps s.last consistent with the file.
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
		turn = s.begun
		before = old
		s.last = now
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

// read decodes a file, which is nil if it does not exist. It returns the value, and the content to store in s.last.
func (s *State[T]) read(file []byte) (value T, now content, err error) {
	s.mu.Lock()
	last, pending := s.last, s.pending > 0
	s.mu.Unlock()
	same := last.known && (file == nil) == (last.file == nil) && bytes.Equal(file, last.file)
	if same && last.payload != nil {
		value, err = s.decodeVersion(s.version.Name(), last.payload)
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
		s.last = content{} // the operator may move an unreadable file away, which must not cause ErrRemoved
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
		e.Path = s.store.Path(s.key)
		s.options.Observe(e)
	}
}
