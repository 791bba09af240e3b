package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// decode returns the value in a file, and the events that come with it. If there are none
// and the newest version was read, payload is its JSON.
func (s *State[T]) decode(text []byte) (value T, payload []byte, events []Event, err error) {
	f := statefile.Parse(text)
	if f.Legacy != nil {
		// If that part is valid, it is not damaged: the old program wrote last.
		if value, _, events, err = s.decodeFile(statefile.Parse(f.Legacy), f.Legacy); err == nil {
			return value, nil, append(events, Event{Kind: Dropped, Lost: []string{statefile.EnvelopeMember}}), nil
		}
	}
	value, payload, events, err = s.decodeFile(f, text)
	if errors.Is(err, ErrDamaged) {
		return s.damaged(err)
	}
	return value, payload, events, err
}

func (s *State[T]) decodeFile(f statefile.File, text []byte) (value T, payload []byte, events []Event, err error) {
	foreign := f.Format == statefile.Foreign // what others have written is read whole or not at all
	if foreign && s.options.Import != nil {
		value, err = s.imported(text)
		return value, nil, []Event{{Kind: Imported}}, err
	}
	if foreign && len(f.Intact()) > 0 && f.Damaged {
		return value, nil, nil, errors.New("the checksum matches only a part of the file, which is left alone: set Options.Import, and see what the rest is")
	}
	links := s.version.Links()
	at := slices.IndexFunc(links, func(l chain.Link) bool { return f.Version(l.Name).Intact })
	if at < 0 {
		return value, nil, nil, s.withoutVersion(f, text)
	}
	newest, read, fellBack := links[0].Name, f.Version(links[at].Name), f.Damaged && at > 0
	if fellBack && s.options.NoFallBack {
		return value, nil, nil, fmt.Errorf("%w: no checksum matches version %s", ErrDamaged, newest)
	}
	if value, err = s.version.Decode(chain.Document{Version: read.Name, JSON: read.JSON}); err != nil {
		return value, nil, nil, fmt.Errorf("the file is intact, but does not fit this program: %w; run the release that wrote it, or correct Options.Version", err)
	}
	if f.Format == statefile.State1 {
		events = append(events, Event{Kind: Imported})
	}
	if fellBack {
		now, err := json.Marshal(&value)
		if err != nil {
			return value, nil, nil, err
		}
		events = append(events, Event{Kind: FellBack, Lost: roundtrip.Lost(newest, f.Version(newest).JSON, now)})
	}
	unknown, err := links[at].Dropped(read.Name, read.JSON)
	if lost := append(s.unread(f, read), unknown...); len(lost) > 0 {
		events = append(events, Event{Kind: Dropped, Lost: lost})
	}
	if len(events) == 0 && at == 0 {
		payload = read.JSON
	}
	return value, payload, events, err
}

// unread names what an Update drops beside the version that is read: foreign members, and each
// unknown or stale version, followed by the members in which it differs.
func (s *State[T]) unread(f statefile.File, read statefile.Version) []string {
	lost, names := slices.Clone(f.Others), s.options.Version.Names()
	unknown := slices.DeleteFunc(slices.Clone(f.Versions), func(v statefile.Version) bool { return slices.Contains(names, v.Name) })
	for _, v := range append(unknown, f.Stale...) {
		if lost = append(lost, v.Name); v.Intact {
			lost = append(lost, roundtrip.Lost(v.Name, v.JSON, read.JSON)...)
		}
	}
	return slices.Compact(lost)
}

// withoutVersion is for a file without any version that can be read here.
func (s *State[T]) withoutVersion(f statefile.File, text []byte) error {
	switch {
	case len(f.Intact()) > 0:
		return fmt.Errorf("%w: it has version %q, and known here are %q; run that release again", ErrNewer, f.Intact(), s.options.Version.Names())
	case f.Fault != nil:
		return fmt.Errorf("%w: %w", ErrDamaged, f.Fault)
	case !statefile.Signed(text):
		return errors.New("the file was not written by a State, and is left alone; if it is an old file of this program, set Options.Import")
	}
	return fmt.Errorf("%w, or needs Options.Import: no checksum matches", ErrDamaged)
}

func (s *State[T]) damaged(err error) (value T, payload []byte, events []Event, _ error) {
	if !s.options.StartEmpty {
		return value, nil, nil, fmt.Errorf("%w; to start empty, move it away when nothing is in use", err)
	}
	value, eerr := s.empty()
	return value, nil, []Event{{Kind: Damaged, Err: err}}, eerr
}

func (s *State[T]) imported(text []byte) (value T, err error) {
	if value, err = s.options.Import(text); err != nil {
		return value, fmt.Errorf("%w: Options.Import: %w", ErrDamaged, err)
	}
	_, back, err := roundtrip.Marshal(&value) // as if it had been in a file
	return back, err
}

// empty returns a value that can be used.
func (s *State[T]) empty() (T, error) {
	return s.version.Decode(chain.Document{Version: s.version.Name(), JSON: []byte("null")})
}

// storable returns an error for a struct of which JSON would keep nothing.
func storable(t reflect.Type) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t.NumField() == 0 || slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported) {
		return nil
	}
	if text, err := json.Marshal(reflect.New(t).Interface()); err != nil || string(text) != "{}" {
		return nil // it has a method that says what is stored
	}
	return fmt.Errorf("%v has no exported field, so nothing of it would be stored", t)
}

// encode returns the file that holds a value, or an error if the value would not come back.
func (s *State[T]) encode(value *T) (content, error) {
	docs, back, err := s.version.Encode(value)
	if err != nil {
		return content{}, err
	}
	file := statefile.Encode(docs)
	s.spare.Store(&decoded[T]{file, back})
	end := len(file) - len("}") // of the newest version
	return content{known: true, file: file, payload: file[end-len(docs[0].JSON) : end]}, nil
}
