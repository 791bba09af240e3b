package input

import (
	"slices"
	"strings"
)

// IsCompanion reports whether a base name has the form ._NAME. In such a companion file, the tar of macOS stores the
// extended attributes of NAME.
func IsCompanion(name string) bool { return strings.HasPrefix(name, "._") }

// withoutCompanions wraps the looked-up directory p so that its listing leaves out the ._NAME files of macOS. If p is not a
// directory, it is returned as it is.
func withoutCompanions(p place) place {
	if !p.mode().IsDir() {
		return p
	}
	openFiltered := func() (file, error) {
		dir, err := p.open()
		return companionFilter{dir}, err
	}
	return placeWithOpener{place: p, opener: openFiltered}
}

// companionFilter is an open directory whose listing leaves out the ._NAME files of macOS.
type companionFilter struct{ file }

// readEntries lists the directory without the ._NAME files that macOS adds. The bool reports whether it has more than limit
// entries.
func (f companionFilter) readEntries(limit int) ([]Entry, bool, error) {
	entries, more, err := f.file.readEntries(limit)
	return slices.DeleteFunc(entries, func(e Entry) bool { return IsCompanion(e.Name) }), more, err
}
