package input

import (
	"errors"
	"io"
	"os"
)

// osFile implements file with an *os.File, for systems other than Linux. There, no read of a regular file waits.
type osFile struct{ *os.File }

func (f osFile) stat() (status, error) {
	info, err := f.Stat()
	if err != nil {
		return status{}, err
	}
	return statusOf(info), nil
}

// readEntries lists the names in the directory, without their types, and reports whether there are more than limit.
func (f osFile) readEntries(limit int) (entries []Entry, more bool, err error) {
	// ReadDir is not used: it may look up each entry's type by path, and that lookup is not confined to the root.
	names, err := f.Readdirnames(limit + 1)
	if err != nil && err != io.EOF {
		return nil, false, err
	}
	for _, name := range names {
		entries = append(entries, Entry{Name: name})
	}
	return entries, len(names) > limit, nil
}

// openChild is an optional shortcut for opening a file in this directory, which only Linux offers. On
// errors.ErrUnsupported, the caller opens the file by its full path.
func (osFile) openChild(string) (file, error) { return nil, errors.ErrUnsupported }
