package input

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"
	"time"
)

// Archive is the file tree of a tar or zip archive, kept in memory as far as it fits. It is never unpacked to disk.
type Archive struct {
	top  *archiveEntry
	held int // the estimated bytes of memory that all entries take
}

// NewArchive returns an empty archive.
func NewArchive() *Archive { return &Archive{top: newArchiveDir()} }

func newArchiveDir() *archiveEntry {
	return &archiveEntry{kind: fs.ModeDir, files: map[string]*archiveEntry{}}
}

// archiveEntry is a file, a directory or a link in an Archive.
type archiveEntry struct {
	Held
	link    string                   // the target of a symbolic link
	files   map[string]*archiveEntry // the entries of a directory by name; nil for anything else
	size    int64                    // the size of the whole file, even if less of it is in memory
	written int64                    // the modification time, in Unix nanoseconds
	kind    fs.FileMode              // type bits only
	public  bool                     // every user may read the file
	partial bool                     // the directory may lack entries, because Shed has removed some to save memory
	taken   bool                     // the entry only marks the place of a directory that Take has moved to another archive
}

// Held is the part of a file's content that an Archive keeps in memory: all of it, an excerpt, or only the reason why
// not.
type Held struct {
	Bytes []byte
	// Gap says why Bytes is not the whole content. If Gap is set and Bytes is not empty, Bytes is an excerpt, which only Reader.Open
	// returns.
	Gap      Gap
	Priority Priority
}

// entryCost is the memory in bytes that an entry needs in addition to its name and content. A directory needs directoryCost more.
const entryCost, directoryCost = 160, 256

// Gap is the error for a file that may exist, but whose content is not available: an archive or a collection left it
// out, or a quota was used up. Its text completes a sentence that starts with the path.
type Gap string

func (g Gap) Error() string { return string(g) }

// IsGap reports whether err is or wraps a [Gap].
func IsGap(err error) bool {
	_, isGap := errors.AsType[Gap](err)
	return isGap
}

const (
	errTrimmed  Gap = "did not fit into memory with the rest of its archive; unpack the archive first"
	errHardLink Gap = "is a hard link to a file that was not kept in memory; create the archive with tar --hard-dereference"
	errSparse   Gap = "is a sparse file; create the archive without tar --sparse"
	errShed     Gap = "is in a directory that is too large to read from an archive"
)

// ErrTaken is returned by Add for a file in a directory that Take has already removed.
var ErrTaken = errors.New("comes after its directory has already been read")

var errBlocked = errors.New("cannot be unpacked, because the archive has both a file and a directory at one path")

// Held returns how many bytes of memory the archive takes.
func (a *Archive) Held() int { return a.held }

// Add adds the archive member h, with the content to keep of it. Of two files with one name the last counts, as if they
// were unpacked. Add fails with ErrTaken if h lies in a directory that Take has removed. It fails with another error if a
// file and a directory have the same path.
func (a *Archive) Add(h *tar.Header, content Held) error {
	if h.Typeflag == tar.TypeDir {
		dir, err := a.ensureDirectory(h.Name)
		if err == nil {
			dir.written = h.ModTime.UnixNano()
		}
		return err
	}
	entry := a.newFileEntry(h, content)
	dirPath, name := path.Split(cleanRelative(h.Name))
	dir, err := a.ensureDirectory(dirPath)
	if err != nil {
		return err
	}
	if name == "" { // the member's path is the root itself, which a file cannot replace
		return nil
	}
	if old := dir.files[name]; old != nil {
		if old.taken {
			return ErrTaken
		}
		if old.isDir() {
			return errBlocked
		}
		a.held -= old.totalCost(name)
	}
	dir.files[strings.Clone(name)] = entry
	a.held += entry.totalCost(name)
	return nil
}

// newFileEntry returns the entry for the archive member h, which is not a directory. A hard link becomes a copy of the entry
// that it points to. If the archive has no such file, reading the hard link fails with errHardLink.
func (a *Archive) newFileEntry(h *tar.Header, content Held) *archiveEntry {
	entry := &archiveEntry{kind: h.FileInfo().Mode().Type(), written: h.ModTime.UnixNano(), size: h.Size,
		public: h.Mode&othersMayRead != 0, Held: content}
	switch h.Typeflag {
	case tar.TypeSymlink:
		entry.link = strings.Clone(h.Linkname)
	case tar.TypeLink:
		target := a.findMember(h.Linkname)
		if target == nil || target.isDir() || target.taken {
			entry.Gap = errHardLink
			return entry
		}
		*entry = *target
		entry.Priority = content.Priority // the priority depends on the path, so the link keeps its own
	}
	return entry
}

func (a *archiveEntry) isDir() bool { return a.files != nil }

// GapIfUnreadable returns the reason not to read the archive member h, or "" if it may be read. A member is not read if it
// is larger than limit. Nor is a sparse file, because a few bytes of an archive can stand for terabytes of such a file.
func GapIfUnreadable(h *tar.Header, limit int64) Gap {
	if h.Size > limit {
		return Gap(tooLargeMessage(limit))
	}
	hasSparseRecords := h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.map"] != ""
	if h.Typeflag == tar.TypeGNUSparse || hasSparseRecords {
		return errSparse
	}
	return ""
}

// cleanRelative returns name as a clean path relative to the root, without a leading slash. A ".." cannot lead above
// the root, which itself is "".
func cleanRelative(name string) string {
	if !path.IsAbs(name) {
		name = "/" + name
	}
	return path.Clean(name)[1:]
}

// ensureDirectory returns the directory at the path name, and creates it and its parents if necessary. It fails with
// ErrTaken if Take has removed a directory on the path, and with errBlocked if a file is in the way.
func (a *Archive) ensureDirectory(name string) (*archiveEntry, error) {
	dir := a.top
	for part := range strings.SplitSeq(cleanRelative(name), "/") {
		if part == "" { // name is the root
			break
		}
		next := dir.files[part]
		switch {
		case next == nil:
			next = newArchiveDir()
			// If dir has lost entries to save memory, an earlier directory of this name may have been among them.
			next.partial = dir.partial
			dir.files[strings.Clone(part)] = next
			a.held += next.totalCost(part)
		case next.taken:
			return nil, ErrTaken
		case !next.isDir():
			return nil, errBlocked
		}
		dir = next
	}
	return dir, nil
}

// findMember returns the entry of the archive at the path name, without following links. It returns nil if there is none.
func (a *Archive) findMember(name string) *archiveEntry {
	entry := a.top
	for part := range strings.SplitSeq(cleanRelative(name), "/") {
		if part == "" { // name is the root
			break
		}
		entry = entry.files[part]
		if entry == nil {
			return nil
		}
	}
	return entry
}

// totalCost returns the bytes of memory that the entry takes under this name, with all entries below it.
func (a *archiveEntry) totalCost(name string) int {
	total := a.ownCost(name)
	for childName, child := range a.files {
		total += child.totalCost(childName)
	}
	return total
}

// ownCost returns the bytes of memory that the entry takes under this name, without the entries below it.
func (a *archiveEntry) ownCost(name string) int {
	if a.isDir() {
		return entryCost + directoryCost + len(name)
	}
	return entryCost + len(name) + len(a.Bytes) + len(a.link)
}

// Take moves the existing directory name into a new archive, where it has the same path, and returns that archive. It is for an
// archive of several nodes, which are handed out one at a time so that they need not all be in memory.
//
// A mark stays in the directory's place. If a file of that directory still turns up later, adding it fails with ErrTaken. If name
// is "/", everything is moved, and the old archive is left empty and without a mark.
func (a *Archive) Take(name string) *Archive {
	dirPath := cleanRelative(name)
	if dirPath == "" {
		everything := *a
		*a = *NewArchive()
		return &everything
	}
	taken := NewArchive()
	// Walk down to the directory in the old archive, and create the same path in the new one.
	source, destination := a.top, taken.top
	for part := range strings.SplitSeq(dirPath, "/") {
		source = source.files[part]
		destination.files[part] = newArchiveDir()
		destination = destination.files[part]
	}
	*destination = *source
	taken.held = destination.totalCost("")
	a.held -= taken.held

	// The mark has the highest priority, so that it is the last thing to be dropped when memory is short.
	*source = archiveEntry{taken: true, Held: Held{Priority: Essential}}
	a.held += entryCost
	return taken
}

// walkTo looks up the path name, following links, as if the archive's directory at the path root were "/".
func (a *Archive) walkTo(root, name string) (*walk, error) {
	top := a.findMember(root)
	if top == nil || !top.isDir() {
		return nil, &rootError{root, syscall.ENOENT}
	}
	w := &walk{steps: []step{top}}
	return w, w.followPath(name)
}

func (a *archiveEntry) mode() fs.FileMode { return a.kind }

func (a *archiveEntry) stat() (status, error) {
	return status{mode: a.kind, size: a.size, public: a.public, written: time.Unix(0, a.written)}, nil
}

// lookUpChild returns the entry of this directory with that name. If there is none, it returns ENOENT. But if entries of
// this directory were dropped to save memory, the name may have been among them, and the error is a Gap instead.
func (a *archiveEntry) lookUpChild(name string) (step, error) {
	if c := a.files[name]; c != nil {
		return c, nil
	}
	if a.partial {
		return nil, errShed
	}
	return nil, syscall.ENOENT
}

func (a *archiveEntry) linkTarget() (string, error) { return a.link, nil }

// open returns a reader of the entry's bytes in memory. If none of the file's content was kept, the error (a Gap) says why.
func (a *archiveEntry) open() (file, error) {
	if a.Gap != "" && a.Bytes == nil {
		return nil, a.Gap
	}
	return &archivedFile{bytes.NewReader(a.Bytes), a}, nil
}

// close does nothing: an entry in memory has nothing to release.
func (a *archiveEntry) close() {}

// archivedFile is an open file or directory of an archive.
type archivedFile struct {
	*bytes.Reader
	member *archiveEntry
}

// Close does nothing: the content is in memory.
func (f *archivedFile) Close() error { return nil }

func (f *archivedFile) stat() (status, error) { return f.member.stat() }

// readEntries lists the directory, unsorted, and reports whether it has more than limit entries. It fails if the listing
// would be incomplete, because entries were dropped to save memory.
func (f *archivedFile) readEntries(limit int) (entries []Entry, more bool, err error) {
	if f.member.partial {
		return nil, false, errShed
	}
	for name, e := range f.member.files {
		special := e.kind&^(fs.ModeDir|fs.ModeSymlink) != 0
		entries = append(entries, Entry{Name: name, Regular: e.kind.IsRegular(), Dir: e.kind.IsDir(), Special: special})
	}
	return entries, len(f.member.files) > limit, nil
}

// openChild is an optional shortcut for opening a file in this directory, which archives do not offer. On
// errors.ErrUnsupported, the caller opens the file by its full path.
func (f *archivedFile) openChild(string) (file, error) { return nil, errors.ErrUnsupported }
