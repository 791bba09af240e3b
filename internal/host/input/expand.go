package input

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"slices"
	"sort"
	"strings"
	"syscall"
)

// Stdin is the path argument that means standard input.
// A file of that name is read as "./-".
const Stdin = "-"

// maxEntries bounds the names of a directory held in memory to be sorted.
const maxEntries = 100_000

// Item is one file to read, or the reason why there is none.
type Item struct {
	Name string // the path argument, or what a directory among them led to

	reader *Reader
	err    error
	dir    *sharedDir // that was listed with the file; nil: the name is looked up
	base   string     // its name there
}

// Load reads the item into buf, with the results and errors of [Reader.ReadFile].
func (i Item) Load(buf []byte) (Contents, error) {
	switch {
	case i.err != nil:
		return Contents{Bytes: buf[:0]}, i.err
	case i.Name == Stdin:
		return i.reader.readStdin(buf)
	case i.dir != nil && i.reader.Tap == nil && i.reader.quota == nil:
		if c, ok, err := i.reader.readListed(i.dir, i.base, i.Name, buf); ok {
			return c, err
		}
	}
	return i.reader.ReadFile(i.Name, buf)
}

// Expand gives the files that paths stand for, in the order of paths:
//
//   - "-" is standard input, once;
//   - a directory is those of Reader.Known that are in it, in that order, or,
//     if none is, all its regular files but hidden ones (and links to regular
//     files), sorted by name, without going into subdirectories;
//   - anything else is itself, also if it cannot be read: Load tells.
//
// Files are looked up as the sequence is consumed and opened by Load, so memory
// does not grow with their number. Going through the sequence again looks
// everything up again, but standard input is then at its end.
func (r *Reader) Expand(paths []string) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		stdin := false
		for _, path := range paths {
			var items iter.Seq[Item]
			switch {
			case path != Stdin:
				items = r.expandPath(path)
			case stdin:
				err := &Error{Path: path, Reason: StdinTwice, Message: "is standard input, which is read only once"}
				items = singleItem(r.errorItem(path, err))
			default:
				stdin = true
				items = singleItem(Item{Name: path, reader: r})
			}
			for item := range items {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// expandPath returns the items for one path other than "-", by the rules of Expand. A failure becomes an item that
// carries the error.
func (r *Reader) expandPath(path string) iter.Seq[Item] {
	p, err := r.findPlace(path)
	if err != nil {
		return singleItem(r.errorItem(path, err))
	}
	defer p.close()
	if !p.mode().IsDir() {
		return singleItem(Item{Name: path, reader: r})
	}
	known, err := r.knownFilesIn(path)
	if err != nil {
		return singleItem(r.errorItem(path, err))
	}
	if len(known) > 0 {
		return slices.Values(known)
	}
	f, err := p.open()
	if err != nil {
		return singleItem(r.errorItem(path, systemError(path, err)))
	}
	entries, err := listVisible(path, f, maxEntries)
	if err != nil {
		f.Close()
		return singleItem(r.errorItem(path, err))
	}
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.dir })
	return r.regularFilesIn(path, newSharedDir(f), r.withoutBackups(entries))
}

// Names returns the names in a directory, sorted, without hidden ones, pipes, sockets and devices.
func (r *Reader) Names(dir string) ([]string, error) {
	names, _, err := r.NamesAndSpecials(dir)
	return names, err
}

// NamesAndSpecials is Names, and also returns the sorted names of the pipes, sockets and devices, hidden or not.
func (r *Reader) NamesAndSpecials(dir string) (names, specials []string, err error) {
	entries, err := r.list(dir)
	names = make([]string, 0, len(entries))
	for _, e := range entries {
		switch {
		case e.special:
			specials = append(specials, e.name)
		case e.isVisible():
			names = append(names, e.name)
		}
	}
	return names, specials, err
}

// Entry is a name in a directory.
type Entry struct {
	Name    string
	Regular bool // it is surely a regular file, and need not be looked up
}

// Entries lists a directory as Names does, but includes hidden names, and marks those known to be regular files.
func (r *Reader) Entries(dir string) (found []Entry, err error) {
	entries, err := r.list(dir)
	for _, e := range entries {
		if !e.special {
			found = append(found, Entry{e.name, e.regular})
		}
	}
	return found, err
}

// list returns all that is in a directory, sorted by name.
func (r *Reader) list(dir string) ([]entry, error) {
	p, err := r.findPlace(dir)
	if err != nil {
		return nil, err
	}
	defer p.close()
	if !p.mode().IsDir() {
		return nil, systemError(dir, syscall.ENOTDIR)
	}
	f, err := p.open()
	if err != nil {
		return nil, systemError(dir, err)
	}
	defer f.Close()
	return listAll(dir, f, maxEntries)
}

// withoutBackups removes backups and the backup log from entries, unless nothing else would be left.
func (r *Reader) withoutBackups(entries []entry) []entry {
	if r.BackupMark == "" {
		return entries
	}
	backup := func(e entry) bool { return strings.Contains(e.name, r.BackupMark) || e.name == r.BackupLog }
	if !slices.ContainsFunc(entries, func(e entry) bool { return !backup(e) }) {
		return entries
	}
	return slices.DeleteFunc(entries, backup)
}

// errorItem returns an item whose Load fails with err.
func (r *Reader) errorItem(path string, err error) Item { return Item{Name: path, reader: r, err: err} }

// knownFilesIn returns an item for each of r.Known that dir has, of whatever type: a pipe in the place of
// cpu_manager_state must be reported. If permission is denied for all of them, it returns one error for dir instead.
func (r *Reader) knownFilesIn(dir string) ([]Item, error) {
	var found []Item
	var denied []error
	for _, name := range r.Known {
		item := Item{Name: joinUncleaned(dir, name), reader: r}
		p, err := r.findPlace(item.Name)
		switch {
		case err == nil:
			p.close()
		case errors.Is(err, fs.ErrPermission):
			denied = append(denied, err)
		case err.(*Error).Reason == Missing, err.(*Error).Reason == NotDirectory:
			continue
		}
		item.err = err
		found = append(found, item)
	}
	if len(denied) > 0 && len(denied) == len(r.Known) {
		// The directory itself may not be searched: report that once.
		return nil, systemError(dir, errors.Unwrap(denied[0]))
	}
	return found, nil
}

// listVisible is listAll without hidden names, pipes, sockets and devices.
func listVisible(path string, dir file, limit int) ([]entry, error) {
	entries, err := listAll(path, dir, limit)
	return slices.DeleteFunc(entries, func(e entry) bool { return !e.isVisible() }), err
}

// listAll returns the entries of the open directory dir, sorted by name, and fails if there are more than limit. path
// is for error messages.
func listAll(path string, dir file, limit int) ([]entry, error) {
	entries, more, err := dir.readEntries(limit)
	if err != nil {
		return nil, systemError(path, err)
	}
	if more {
		return nil, &Error{Path: path, Reason: TooManyFiles, Err: syscall.EFBIG,
			Message: fmt.Sprintf("is a directory with more than %d entries", limit)}
	}
	sort.Slice(entries, func(i, j int) bool { return entries[i].name < entries[j].name })
	return entries, nil
}

// regularFilesIn yields an item for each regular file among the entries of dir, the open directory at path, and
// releases dir at the end. An entry that cannot be looked up gives an error item. So does a directory without any file,
// since silence would look like success.
func (r *Reader) regularFilesIn(path string, dir *sharedDir, entries []entry) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		defer dir.releaseRef()
		some := false
		for _, e := range entries {
			item := Item{Name: joinUncleaned(path, e.name), reader: r}
			if e.regular {
				item.dir, item.base = dir, e.name
			} else if p, err := r.findPlace(item.Name); err != nil {
				item.err = err
			} else {
				skip := !p.mode().IsRegular()
				p.close()
				if skip {
					continue
				}
			}
			some = true
			if !yield(item) {
				return
			}
		}
		if !some {
			yield(r.errorItem(path, &Error{Path: path, Reason: NoFiles, Err: fs.ErrNotExist,
				Message: "is a directory without a file to read"}))
		}
	}
}

// joinUncleaned joins dir and name without cleaning the result: to clean "link/.." would change its meaning.
func joinUncleaned(dir, name string) string {
	if os.IsPathSeparator(dir[len(dir)-1]) {
		return dir + name
	}
	return dir + "/" + name
}

func singleItem(item Item) iter.Seq[Item] {
	return func(yield func(Item) bool) { yield(item) }
}
