package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// After a rollback, the old program may change its own members and keep the others where they are. The file then looks damaged, and
// its newest version is intact but out of date. The code in this file notices that.

// errMaybeOutdated is for changes that either the old program or damage has made. Each choice of a value could lose data.
var errMaybeOutdated = fmt.Errorf("%w, or the old program has changed it after a rollback", ErrDamaged)

// decodeUnlessOutdated returns the value of newest, the newest version that a State wrote to f. If the old program may have changed
// the file since, it returns that program's value or an error.
func (s *State[T]) decodeUnlessOutdated(f statefile.File, newest chain.Document) (reading[T], error) {
	r, err := s.decodeDocument(f, newest)
	if err != nil {
		return r, err
	}
	imported, isChanged, err := s.changedExport(f, newest)
	switch {
	case err != nil:
		return r, err
	case isChanged && s.options.StartEmpty:
		return reading[T]{value: imported}.afterFallingBack([]string{newest.Version}), nil
	case isChanged:
		return r, fmt.Errorf("%w: the exported members differ from version %s", errMaybeOutdated, newest.Version)
	}

	// If the file has checksums of two different texts of the previous version, the State wrote one and the old program the other.
	written := s.versionBefore(newest.Version, r.value)
	proved := s.provedVersions(f)
	at := slices.IndexFunc(proved, func(d chain.Document) bool { return d.Version == written.Version && !bytes.Equal(d.JSON, written.JSON) })
	if at >= 0 && f.AlmostHasChecksum(written) {
		r, err = s.decodeDocument(f, proved[at])
		r.events = append(r.events, Event{Kind: Dropped, Lost: []string{newest.Version}})
		return r, err
	}
	if !f.MayHaveReplaced(written, newest) {
		return r, nil
	}
	if !s.options.StartEmpty {
		return r, fmt.Errorf("%w: version %s may be out of date", errMaybeOutdated, newest.Version)
	}
	if at >= 0 {
		r, err = s.decodeDocument(f, proved[at])
	}
	return r.afterFallingBack([]string{newest.Version}), err
}

// versionBefore returns the document that a State writes beside the named version of a value. Its JSON is nil if this program cannot
// convert the value.
func (s *State[T]) versionBefore(name string, value T) chain.Document {
	older := s.options.Version.Names()[s.indexOf(name)+1:]
	if len(older) == 0 {
		return chain.Document{}
	}
	doc, _ := s.options.Version.EncodeAs(older[0], value)
	return chain.Document{Version: older[0], JSON: doc.JSON}
}

// changedExport returns the value in the old program's members of f, if it differs from the value that the State exported beside
// newest. One changed byte counts as damage, and so do members that Options.Import rejects.
func (s *State[T]) changedExport(f statefile.File, newest chain.Document) (imported T, isChanged bool, err error) {
	if f.Export == nil || s.options.Import == nil || (f.Export.Intact && len(f.Others) == 0) {
		return imported, false, nil
	}
	original := f.Export.Object
	if !f.Export.Intact {
		original = s.exportOf(newest)
		if f.AlmostExports(original) {
			return imported, false, nil
		}
	}
	imported, err = s.importFile(f.OldMembers())
	if errors.Is(err, ErrDamaged) {
		return imported, false, nil
	}
	if err != nil || original == nil {
		return imported, true, err
	}
	exported, err := s.importFile(original)
	return imported, err != nil || !reflect.DeepEqual(imported, exported), nil
}

// exportOf returns the result of Options.Export for the value in doc, or nil if there is none.
func (s *State[T]) exportOf(doc chain.Document) []byte {
	value, err := s.decodeVersion(doc.Version, doc.JSON)
	if err != nil || s.options.Export == nil {
		return nil
	}
	file, err := s.options.Export(value)
	if err != nil {
		return nil
	}
	return file
}
