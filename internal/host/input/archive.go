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
	held int
}

// NewArchive returns an empty archive.
func NewArchive() *Archive { return &Archive{top: newArchiveDir()} }

func newArchiveDir() *archiveEntry {
	return &archiveEntry{kind: fs.ModeDir, files: map[string]*archiveEntry{}}
}

// archiveEntry is a file, a directory or a link in an Archive.
type archiveEntry struct {
	Held
	link    string
	files   map[string]*archiveEntry // of a directory
	size    int64
	written int64 // in Unix nanoseconds
	kind    fs.FileMode
	public  bool
	partial bool // a directory that may lack entries; see Shed
	taken   bool // see Take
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
	_, is := errors.AsType[Gap](err)
	return is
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
	entry := &archiveEntry{kind: h.FileInfo().Mode().Type(), written: h.ModTime.UnixNano(), size: h.Size,
		public: h.Mode&0o004 != 0, Held: content}
	switch h.Typeflag {
	case tar.TypeDir:
		dir, err := a.ensureDirectory(h.Name)
		if err == nil {
			dir.written = entry.written
		}
		return err
	case tar.TypeSymlink:
		entry.link = strings.Clone(h.Linkname)
	case tar.TypeLink: // another name for a file, or for a symbolic link
		entry.Gap = errHardLink // stays only if the target is missing, a directory or already taken
		if first := a.findMember(h.Linkname); first != nil && first.files == nil && !first.taken {
			*entry = *first
			entry.Priority = content.Priority
		}
	}
	in, name := path.Split(cleanRelative(h.Name))
	dir, err := a.ensureDirectory(in)
	if dir == nil || name == "" {
		return err
	}
	switch old := dir.files[name]; {
	case old == nil:
	case old.taken:
		return ErrTaken
	case old.files != nil:
		return errBlocked
	default:
		a.held -= old.totalCost(name)
	}
	dir.files[strings.Clone(name)] = entry
	a.held += entry.totalCost(name)
	return nil
}

// GapIfUnreadable returns the reason not to read the archive member h, or "" if it may be read. A member is not read if it
// is larger than limit. Nor is a sparse file, because a few bytes of an archive can stand for terabytes of such a file.
func GapIfUnreadable(h *tar.Header, limit int64) Gap {
	switch {
	case h.Size > limit:
		return Gap(tooLargeMessage(limit))
	case h.Typeflag == tar.TypeGNUSparse, h.PAXRecords["GNU.sparse.major"] != "", h.PAXRecords["GNU.sparse.map"] != "":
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

// ensureDirectory returns the directory with that path, and creates it and its parents if necessary.
func (a *Archive) ensureDirectory(name string) (*archiveEntry, error) {
	dir := a.top
	for part, rest := "", cleanRelative(name); rest != ""; {
		part, rest, _ = strings.Cut(rest, "/")
		next := dir.files[part]
		switch {
		case next == nil:
			next = newArchiveDir()
			next.partial = dir.partial // it may have been shed
			dir.files[strings.Clone(part)] = next
			a.held += next.totalCost(part)
		case next.taken:
			return nil, ErrTaken
		case next.files == nil:
			return nil, errBlocked
		}
		dir = next
	}
	return dir, nil
}

// findMember returns the entry of the archive at the path name, without following links. It returns nil if there is none.
func (a *Archive) findMember(name string) *archiveEntry {
	at := a.top
	for part, rest := "", cleanRelative(name); rest != ""; {
		part, rest, _ = strings.Cut(rest, "/")
		at = at.files[part]
		if at == nil {
			break
		}
	}
	return at
}

// totalCost returns the bytes of memory that the entry takes under this name, with all entries below it.
func (a *archiveEntry) totalCost(name string) (bytes int) {
	for name, entry := range a.files {
		bytes += entry.totalCost(name)
	}
	return bytes + a.ownCost(name)
}

// ownCost returns the bytes of memory that the entry takes under this name, without the entries below it.
func (a *archiveEntry) ownCost(name string) int {
	if a.files != nil {
		return entryCost + directoryCost + len(name)
	}
	return entryCost + len(name) + len(a.Bytes) + len(a.link)
}

// Take moves the existing directory name into a new archive, where it has the same path, and returns that archive.
// Adding to the directory then fails with ErrTaken. Taking "/" leaves this archive empty.
func (a *Archive) Take(name string) *Archive {
	dir, taken := a.top, NewArchive()
	to := taken.top
	for part := range strings.SplitSeq(cleanRelative(name), "/") {
		if part == "" { // the top itself
			*taken, *a = *a, *taken // the caller gets everything, and a becomes empty
			return taken
		}
		dir = dir.files[part]
		to.files[part] = newArchiveDir()
		to = to.files[part]
	}
	taken.held = dir.totalCost("")
	a.held -= taken.held - entryCost // one entry stays behind, to mark the directory as taken
	*to = *dir
	*dir = archiveEntry{taken: true, Held: Held{Priority: Essential}} // so that Shed drops this mark last
	return taken
}

// walkTo looks up the path name, following links, as if the archive's directory at the path root were "/".
func (a *Archive) walkTo(root, name string) (*walk, error) {
	top := a.findMember(root)
	if top == nil || top.files == nil {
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

// open returns a reader of the bytes held in memory, or the entry's Gap if none were kept.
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

// readEntries lists the directory, unsorted, and reports whether it has more than limit entries. It fails if
// [Archive.Shed] has removed some of them.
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

// openChild always returns errors.ErrUnsupported, so that the caller looks the whole path up.
func (f *archivedFile) openChild(string) (file, error) { return nil, errors.ErrUnsupported }
