package input

import (
	"slices"
	"strings"
)

// IsCompanion reports whether a base name is that of a file in which macOS keeps the extended attributes of another.
// Its tar adds one for each file and directory.
func IsCompanion(name string) bool { return strings.HasPrefix(name, "._") }

// withoutCompanions returns p, but if it is a directory, its listing lacks the companions of macOS.
func withoutCompanions(p place) place {
	if !p.mode().IsDir() {
		return p
	}
	return placeWithOpener{p, func() (file, error) {
		dir, err := p.open()
		return companionFilter{dir}, err
	}}
}

type companionFilter struct{ file }

func (f companionFilter) readEntries(limit int) ([]entry, bool, error) {
	entries, more, err := f.file.readEntries(limit)
	return slices.DeleteFunc(entries, func(e entry) bool { return IsCompanion(e.name) }), more, err
}
