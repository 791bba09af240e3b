package input

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Stdin is the path argument that means standard input.
// A file of that name is read as "./-".
const Stdin = "-"

// maxEntries is the most entries that a directory may have, because its whole listing is sorted in memory.
const maxEntries = 100_000

// Item is one file to read, or the reason why there is none.
type Item struct {
	Name string // the path argument itself, or the path of a file in a directory that was given

	reader *Reader
	err    error      // why the lookup has failed; Load returns it
	dir    *sharedDir // the open directory that listed the file; if nil, Name is looked up
	base   string     // the file's name in dir
}

// Load reads the item's file or pipe into buf, and grows buf if necessary. If the item could not be looked up,
// Load returns that error. Otherwise the result and the errors are those of [Reader.ReadFile].
func (i Item) Load(buf []byte) (Contents, error) {
	if i.err != nil {
		return Contents{Bytes: buf[:0]}, i.err
	}
	if i.reader.Pipes[i.Name] != nil { // ReadFile would keep the content of every pipe in memory
		data, err := i.reader.readPipe(i.Name, buf)
		return Contents{Bytes: data}, err
	}
	// Reading through the open directory is faster, but only ReadFile records or replays lookups (Tap) and enforces the quota.
	canUseOpenDir := i.dir != nil && i.reader.Tap == nil && i.reader.quota == nil
	if canUseOpenDir {
		if contents, ok, err := i.reader.readListed(i.dir, i.base, i.Name, buf); ok {
			return contents, err
		}
	}
	return i.reader.ReadFile(i.Name, buf)
}

// Expand yields the files that paths stand for, in the order of paths.
//
// Each of Reader.Pipes may appear only once. A directory stands for the well-known files
// (Reader.Known) in it, in the order of that list. If it has none of them, it stands for its regular files and links to
// regular files, sorted by name, without hidden files and subdirectories. Backups are left out too, unless the directory has
// nothing else. Any other path is yielded as it is, even if it cannot be read; Load then reports the error.
//
// Files are looked up as the sequence is consumed, and are opened only by Load. Only the listing of one directory is in memory
// at a time. Iterating again repeats all lookups, but a pipe is then at its end.
func (r *Reader) Expand(paths []string) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for i, path := range paths {
			items, err := r.expandPath(path, paths[:i])
			if err != nil {
				items = singleItem(Item{Name: path, err: err})
			}
			for item := range items {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// expandPath returns the files that one path stands for. A pipe and a path that is no directory stand for
// themselves. A directory stands for the well-known files (r.Known) in it. If it has none, it stands for its regular files,
// without hidden ones and normally without backups. A pipe is an error if it is also among earlierPaths.
func (r *Reader) expandPath(path string, earlierPaths []string) (iter.Seq[Item], error) {
	itself := singleItem(Item{Name: path, reader: r})
	if pipe := r.Pipes[path]; pipe != nil {
		if slices.ContainsFunc(earlierPaths, func(earlier string) bool { return r.Pipes[earlier] == pipe }) {
			return nil, &Error{Path: path, Reason: StdinTwice, Message: "is a pipe, which is read only once"}
		}
		return itself, nil
	}
	info, err := r.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return itself, nil
	}
	known, err := r.knownFilesIn(path)
	if err != nil {
		return nil, err
	}
	if len(known) > 0 {
		return slices.Values(known), nil
	}
	dir, err := r.open(path, requireDirectory)
	if err != nil {
		return nil, err
	}
	entries, err := listAll(path, dir, maxEntries)
	if err != nil {
		dir.Close()
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Dir || !e.isVisible() })
	return r.regularFilesIn(path, newSharedDir(dir), r.withoutBackups(entries)), nil
}

func requireDirectory(path string, mode fs.FileMode) error {
	if mode.IsDir() {
		return nil
	}
	return systemError(path, syscall.ENOTDIR)
}

// Names returns the names in a directory, sorted, without hidden ones, pipes, sockets and devices.
func (r *Reader) Names(dir string) (names []string, err error) {
	entries, err := r.Entries(dir)
	for _, e := range entries {
		if e.isVisible() {
			names = append(names, e.Name)
		}
	}
	return names, err
}

// Entries returns all that is in a directory, sorted by name.
func (r *Reader) Entries(dir string) (entries []Entry, err error) {
	defer func() { r.ReportLimit(err) }()
	f, err := r.open(dir, requireDirectory)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return listAll(dir, f, maxEntries)
}

// withoutBackups removes backups and the backup log from entries, unless nothing else would be left.
func (r *Reader) withoutBackups(entries []Entry) []Entry {
	if r.BackupMark == "" {
		return entries
	}
	isBackup := func(e Entry) bool { return strings.Contains(e.Name, r.BackupMark) || e.Name == r.BackupLog }
	hasOtherFiles := slices.ContainsFunc(entries, func(e Entry) bool { return !isBackup(e) })
	if !hasOtherFiles {
		return entries
	}
	return slices.DeleteFunc(entries, isBackup)
}

// knownFilesIn returns an item for each well-known file name (r.Known) that exists in dir. It does so whatever the file's
// type is, because a pipe in the place of cpu_manager_state must be reported. If permission is denied for all of the names,
// it returns one error for dir instead.
func (r *Reader) knownFilesIn(dir string) ([]Item, error) {
	var found []Item
	var denied []error
	for _, name := range r.Known {
		item := Item{Name: joinUncleaned(dir, name), reader: r}
		_, item.err = r.Stat(item.Name)
		switch ReasonOf(item.err) {
		case Permission: // the item is still listed below, so that loading it reports the error
			denied = append(denied, item.err)
		case Missing, NotDirectory:
			continue
		}
		found = append(found, item)
	}
	if len(denied) > 0 && len(denied) == len(r.Known) {
		// Every name was denied, so the fault lies with the directory. Report it once, with the system's error.
		return nil, systemError(dir, errors.Unwrap(denied[0]))
	}
	return found, nil
}

// listAll returns the entries of the open directory dir, sorted by name, and fails if there are more than limit. path
// is for error messages.
func listAll(path string, dir file, limit int) ([]Entry, error) {
	entries, more, err := dir.readEntries(limit)
	if err != nil {
		return nil, systemError(path, err)
	}
	if more {
		return nil, &Error{Path: path, Reason: TooManyFiles, Err: syscall.EFBIG,
			Message: fmt.Sprintf("is a directory with more than %d entries", limit)}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}

// regularFilesIn yields an item for each regular file among the entries of dir, the open directory at path, and
// releases dir at the end. An entry that cannot be looked up gives an error item. So does a directory without any file,
// since silence would look like success.
func (r *Reader) regularFilesIn(path string, dir *sharedDir, entries []Entry) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		defer dir.releaseRef()
		yieldedAny := false
		for _, e := range entries {
			item := Item{Name: joinUncleaned(path, e.Name), reader: r}
			if e.Regular {
				item.dir, item.base = dir, e.Name
			} else { // a symbolic link, or an entry whose type the listing does not give
				info, err := r.Stat(item.Name)
				if err == nil && !info.Mode().IsRegular() {
					continue
				}
				item.err = err
			}
			yieldedAny = true
			if !yield(item) {
				return
			}
		}
		if !yieldedAny {
			yield(Item{Name: path, err: &Error{Path: path, Reason: NoFiles, Err: fs.ErrNotExist,
				Message: "is a directory without a file to read"}})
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
