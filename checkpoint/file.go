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

// A reading is the result of decoding a file.
type reading[T any] struct {
	value   T
	payload []byte // the JSON of the newest version, if it was read and there are no events
	events  []Event
	guards  []string // names of the old program's JSON members; see oldMembers
}

// decode reads the text of a file.
func (s *State[T]) decode(text []byte) (reading[T], error) {
	var checksummed []string
	for _, link := range s.version.Links() {
		if link.Checksummed {
			checksummed = append(checksummed, link.Name)
		}
	}
	f := statefile.Parse(text, checksummed...)
	if f.Legacy != nil {
		// The file has a State 1 envelope, and other members next to it. If those members are valid on their own, the file is not
		// damaged: the old program was the last to write it.
		r, err := s.decodeFile(statefile.Parse(f.Legacy, checksummed...), f.Legacy)
		isRewritten := err == nil && !s.legacyIsUnchanged(f, r.value)
		if isRewritten || errors.Is(err, errImportFailed) {
			r.payload = nil
			r.events = append(r.events, Event{Kind: Dropped, Lost: []string{statefile.EnvelopeMember}})
			return r, err
		}
	}
	r, err := s.decodeFile(f, text)
	if errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNewer) { // the release that wrote the file may still read it
		r, err = s.startEmpty(err)
	}
	r.guards = s.oldMembers(f)
	return r, err
}

func (s *State[T]) decodeFile(f statefile.File, text []byte) (r reading[T], err error) {
	if f.Superseded != nil && s.onlyGainedMembers(*f.Superseded, text) {
		f = *f.Superseded
	}
	foreign := f.Format == statefile.Foreign
	if foreign && s.options.Import != nil {
		r.events = []Event{{Kind: Imported}}
		if f.Superseded != nil {
			r.events = append(r.events, Event{Kind: Dropped, Lost: f.Superseded.Names()})
		}
		r.value, err = s.importFile(text)
		return r, err
	}
	isMisnamed := func(l chain.Link) bool { return l.Checksummed && f.HasMisnamed(l.Name) }
	if foreign && len(f.Intact()) > 0 && (f.Damaged || slices.ContainsFunc(s.version.Links(), isMisnamed)) {
		return s.decodePartlyIntact(f, text)
	}
	if !foreign && f.Check() != nil {
		return s.decodeDamaged(f)
	}
	for _, link := range s.version.Links() {
		if version := f.Version(link.Name); version.Intact {
			return s.decodeDocument(f, chain.Document{Version: version.Name, JSON: version.JSON})
		}
	}
	if len(f.Intact()) == 0 && f.Fault == nil && !statefile.Signed(text) {
		return r, fmt.Errorf("%w: it was not written by a State, so it was not changed; "+
			"if an earlier release of this program wrote it, set Options.Import", ErrIncompatible)
	}
	return r, s.whyUnreadable(f)
}

// indexOf returns the position of a version in the chain, which starts with the newest.
func (s *State[T]) indexOf(version string) int {
	return slices.Index(s.options.Version.Names(), version)
}

// decodeDocument returns the value in one version of a file, and the events about what that value leaves out.
func (s *State[T]) decodeDocument(f statefile.File, doc chain.Document) (r reading[T], err error) {
	r.value, err = s.decodeVersion(doc.Version, doc.JSON)
	if err != nil {
		return r, fmt.Errorf("%w: %w; the file is intact, so run the release that wrote it, or correct Options.Version", ErrIncompatible, err)
	}
	if f.Format == statefile.State1 {
		r.events = append(r.events, Event{Kind: Imported})
	}
	at := s.indexOf(doc.Version)
	unknown, err := s.version.Links()[at].Dropped(doc.Version, doc.JSON)
	if lost := append(s.unreadMembers(f, doc), unknown...); len(lost) > 0 {
		r.events = append(r.events, Event{Kind: Dropped, Lost: lost})
	}
	if len(r.events) == 0 && at == 0 {
		r.payload = doc.JSON
	}
	return r, err
}

// decodeVersion returns the value in the JSON of one version. The value has no nil maps.
func (s *State[T]) decodeVersion(name string, data []byte) (T, error) {
	value, err := s.version.Decode(chain.Document{Version: name, JSON: data})
	if s.version.IsSealed() { // Decode has done this for other versions
		roundtrip.Fill(&value)
	}
	return value, err
}

// unreadMembers lists the JSON members outside the version that was read, which an Update will drop. These are members that other
// programs added, a damaged export, and unknown or stale versions. Each such version is followed by the members in which it differs
// from the version that was read.
func (s *State[T]) unreadMembers(f statefile.File, read chain.Document) []string {
	lost := slices.Clone(f.Others)
	names := s.options.Version.Names()
	if f.Export != nil && !f.Export.Intact {
		lost = append(lost, f.Export.Members...)
	}
	unknown := slices.DeleteFunc(slices.Clone(f.Versions), func(v statefile.Version) bool { return slices.Contains(names, v.Name) })
	for _, v := range append(unknown, f.Stale...) {
		lost = append(lost, v.Name)
		if v.Intact {
			lost = append(lost, roundtrip.Lost(v.Name, v.JSON, read.JSON)...)
		}
	}
	return slices.Compact(lost)
}

// whyUnreadable returns the error for a file that has no intact version that this program knows.
func (s *State[T]) whyUnreadable(f statefile.File) error {
	switch {
	case len(f.Intact()) > 0:
		err := fmt.Errorf("%w: it has version %q, but this program knows only %q; run the release that wrote the file",
			ErrNewer, f.Intact(), s.options.Version.Names())
		if f.Damaged {
			return fmt.Errorf("%w, and %w", ErrDamaged, err)
		}
		return err
	case f.Fault != nil:
		return fmt.Errorf("%w: %w", ErrDamaged, f.Fault)
	}
	return fmt.Errorf("%w, or needs Options.Import: no checksum matches", ErrDamaged)
}

// startEmpty handles a damaged file. It returns an empty value if Options.StartEmpty is set, and otherwise the error with advice.
func (s *State[T]) startEmpty(damage error) (r reading[T], err error) {
	if !s.options.StartEmpty {
		return r, fmt.Errorf("%w; if you have an up-to-date backup of the file, restore it; a copy named %s.old-NUMBER is not one, "+
			"because it lacks all later changes; without a backup, run the previous release if its version is intact, "+
			"which loses what the newest version added; otherwise stop everything that uses the resources in the file, "+
			"and then move the file away to start with an empty state", damage, s.key)
	}
	return s.emptyReading(Event{Kind: Damaged, Err: damage})
}

// emptyReading returns an empty value with non-nil maps, and the event that explains why it is empty.
func (s *State[T]) emptyReading(why Event) (reading[T], error) {
	unsealed := chain.First[T](s.version.Name()) // an empty value has no checksum to verify
	value, err := unsealed.Decode(chain.Document{Version: unsealed.Name(), JSON: []byte("null")})
	return reading[T]{value: value, events: []Event{why}}, err
}

// checkStorable returns an error if t is a struct that has fields, but would always be encoded as {}.
func checkStorable(t reflect.Type) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t.NumField() == 0 {
		return nil
	}
	if slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported) {
		return nil
	}
	if text, err := json.Marshal(reflect.New(t).Interface()); err != nil || string(text) != "{}" {
		return nil // the type has its own method for encoding
	}
	return fmt.Errorf("%v has no exported field, so none of its data would be stored", t)
}

// encode returns the file content for a value. It fails if decoding that content would give a different value.
func (s *State[T]) encode(value *T, guards []string) (content, error) {
	copies := 1 // for the next Update
	if s.options.Export != nil {
		copies++
	}
	docs, backs, err := s.encodeVersions(value, copies)
	if err != nil {
		return content{}, err
	}
	now := content{known: true}
	if s.options.Export != nil {
		now.file, err = s.encodeWithExport(docs, backs[1])
	} else {
		now.guards = s.withLikelyMembers(guards)
		now.file = statefile.EncodeWithGuards(docs, now.guards)
	}
	if err != nil {
		return content{}, err
	}
	now.payload = statefile.Newest(now.file, docs)
	s.spare.Store(&decoded[T]{now.file, backs[0], now.guards})
	return now, nil
}

// encodeVersions returns the documents to store for a value, and copyCount copies of the value that have no nil maps.
func (s *State[T]) encodeVersions(value *T, copyCount int) ([]chain.Document, []T, error) {
	if !s.version.IsSealed() {
		return s.version.Encode(value, s.caches, copyCount)
	}
	// A Sealed version tells nil maps from empty ones. Load returns empty ones, so store those, or the next Update would write an
	// unchanged value again.
	_, filled, err := roundtrip.Marshal(value)
	if err != nil {
		return nil, nil, fmt.Errorf("version %s: %w", s.version.Name(), err)
	}
	docs, copies, err := s.version.Encode(&filled, s.caches, copyCount)
	for i := range copies {
		roundtrip.Fill(&copies[i])
	}
	return docs, copies, err
}
