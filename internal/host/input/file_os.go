package input

import (
	"errors"
	"io"
	"os"
)

// osFile implements file with an *os.File.
type osFile struct {
	*os.File
	src io.Reader // of its bytes
}

// newOSFile wraps the results of an open call as a file whose reads never wait. It passes err on, and closes f if it
// fails itself.
func newOSFile(f *os.File, err error) (file, error) {
	if err != nil {
		return nil, err
	}
	src, err := newNonblockingReader(f)
	if err != nil {
		f.Close()
		return nil, err
	}
	return osFile{f, src}, nil
}

// Read reads what is available, without waiting for data.
func (f osFile) Read(p []byte) (int, error) { return f.src.Read(p) }

func (f osFile) stat() (status, error) {
	info, err := f.Stat()
	if err != nil {
		return status{}, err
	}
	return statusOf(info), nil
}

// readEntries lists the names in the directory, without their types, and reports whether there are more than limit.
func (f osFile) readEntries(limit int) (entries []entry, more bool, err error) {
	// Only names: their types would be looked up by path, past the root.
	names, err := f.Readdirnames(limit + 1)
	if err != nil && err != io.EOF {
		return nil, false, err
	}
	for _, name := range names {
		entries = append(entries, entry{name: name})
	}
	return entries, len(names) > limit, nil
}

// openChild always returns errors.ErrUnsupported, so that the caller looks the whole path up.
func (osFile) openChild(string) (file, error) { return nil, errors.ErrUnsupported }
