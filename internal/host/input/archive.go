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

// Archive is what is held in memory of an archive. Nothing of it is ever written.
type Archive struct {
	top  *archived
	held int
}

// NewArchive returns an empty one.
func NewArchive() *Archive { return &Archive{top: newDirectory()} }

func newDirectory() *archived { return &archived{kind: fs.ModeDir, files: map[string]*archived{}} }

// archived is a file, a directory or a link in an archive.
type archived struct {
	Held
	link    string
	files   map[string]*archived // of a directory
	size    int64
	written int64 // in Unix nanoseconds
	kind    fs.FileMode
	public  bool
	partial bool // a directory that may lack entries; see Shed
	taken   bool // see Take
}

// Held is what is kept of the content of a file.
type Held struct {
	Bytes []byte
	// Gap says why Bytes are not the content. If there are any, they are an excerpt, which
	// only Reader.Open hands out.
	Gap      Gap
	Priority Priority
}

// An entry takes so many bytes beside its name and content, and a directory so many more.
const entryCost, directoryCost = 160, 256

// Gap says why a file that is in an archive cannot be read. It completes a sentence that
// starts with the path.
type Gap string

func (g Gap) Error() string { return string(g) }

// IsGap reports whether err is about one.
func IsGap(err error) bool {
	_, is := errors.AsType[Gap](err)
	return is
}

const (
	errTrimmed  Gap = "did not fit into memory with the rest of its archive: unpack that first"
	errHardLink Gap = "is a hard link to a file that was not kept in memory: pack with tar --hard-dereference"
	errSparse   Gap = "is a sparse file: pack without tar --sparse"
	errShed     Gap = "is in a directory that is too large to read from an archive"
)

// ErrTaken: the file belongs to a directory that was taken out.
var ErrTaken = errors.New("comes too late")

var errBlocked = errors.New("cannot be unpacked: something else has its place")

// Held is how many bytes of memory it takes.
func (a *Archive) Held() int { return a.held }

// Add adds what h describes, with what is kept of its content. Of two
// files with one name, the last one counts, as if they were unpacked.
func (a *Archive) Add(h *tar.Header, content Held) error {
	entry := &archived{kind: h.FileInfo().Mode().Type(), written: h.ModTime.UnixNano(), size: h.Size, public: h.Mode&0o004 != 0, Held: content}
	switch h.Typeflag {
	case tar.TypeDir:
		dir, err := a.directory(h.Name)
		if err == nil {
			dir.written = entry.written
		}
		return err
	case tar.TypeSymlink:
		entry.link = strings.Clone(h.Linkname)
	case tar.TypeLink: // another name for a file, or for a symbolic link
		entry.Gap = errHardLink
		if first := a.member(h.Linkname); first != nil && first.files == nil && !first.taken {
			*entry = *first
			entry.Priority = content.Priority
		}
	}
	in, name := path.Split(clean(h.Name))
	dir, err := a.directory(in)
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
		a.held -= old.cost(name)
	}
	dir.files[strings.Clone(name)] = entry
	a.held += entry.cost(name)
	return nil
}

// Unfit says why the content of a file should not be read; "": it may be. A few bytes of
// an archive can stand for terabytes of sparse files.
func Unfit(h *tar.Header, limit int64) Gap {
	switch {
	case h.Size > limit:
		return Gap(tooLarge(limit))
	case h.Typeflag == tar.TypeGNUSparse, h.PAXRecords["GNU.sparse.major"] != "", h.PAXRecords["GNU.sparse.map"] != "":
		return errSparse
	}
	return ""
}

// clean makes a path relative to the top, which it cannot leave.
func clean(name string) string {
	if !path.IsAbs(name) {
		name = "/" + name
	}
	return path.Clean(name)[1:]
}

// directory finds or makes one.
func (a *Archive) directory(name string) (*archived, error) {
	dir := a.top
	for part, rest := "", clean(name); rest != ""; {
		part, rest, _ = strings.Cut(rest, "/")
		next := dir.files[part]
		switch {
		case next == nil:
			next = newDirectory()
			next.partial = dir.partial // it may have been shed
			dir.files[strings.Clone(part)] = next
			a.held += next.cost(part)
		case next.taken:
			return nil, ErrTaken
		case next.files == nil:
			return nil, errBlocked
		}
		dir = next
	}
	return dir, nil
}

// member looks a name up without following links; nil: there is none.
func (a *Archive) member(name string) *archived {
	at := a.top
	for part, rest := "", clean(name); rest != ""; {
		part, rest, _ = strings.Cut(rest, "/")
		if at = at.files[part]; at == nil {
			break
		}
	}
	return at
}

func (a *archived) cost(name string) (bytes int) {
	for name, entry := range a.files {
		bytes += entry.cost(name)
	}
	return bytes + a.ownCost(name)
}

func (a *archived) ownCost(name string) int {
	if a.files != nil {
		return entryCost + directoryCost + len(name)
	}
	return entryCost + len(name) + len(a.Bytes) + len(a.link)
}

// Take takes a directory out, into an archive of its own where it has the same path.
// Nothing can be added to it any more.
func (a *Archive) Take(name string) *Archive {
	dir, taken := a.top, NewArchive()
	to := taken.top
	for part := range strings.SplitSeq(path.Clean("/" + name)[1:], "/") {
		if part == "" {
			*taken, *a = *a, *taken
			return taken
		}
		dir, to.files[part] = dir.files[part], newDirectory()
		to = to.files[part]
	}
	taken.held = dir.cost("")
	a.held -= taken.held - entryCost
	*to, *dir = *dir, archived{taken: true, Held: Held{Priority: Essential}}
	return taken
}

// find walks to path as if the directory root of the archive were "/".
func (a *Archive) find(root, name string) (*walk, error) {
	top := a.member(root)
	if top == nil || top.files == nil {
		return nil, &rootError{root, syscall.ENOENT}
	}
	w := &walk{way: []step{top}}
	return w, w.follow(name)
}

func (a *archived) mode() fs.FileMode { return a.kind }

func (a *archived) stat() (status, error) {
	return status{mode: a.kind, size: a.size, public: a.public, written: time.Unix(0, a.written)}, nil
}

func (a *archived) child(name string) (step, error) {
	if c := a.files[name]; c != nil {
		return c, nil
	}
	if a.partial {
		return nil, errShed
	}
	return nil, syscall.ENOENT
}

func (a *archived) target() (string, error) { return a.link, nil }

func (a *archived) open() (file, error) {
	if a.Gap != "" && a.Bytes == nil {
		return nil, a.Gap
	}
	return &archivedFile{bytes.NewReader(a.Bytes), a}, nil
}

func (a *archived) close() {}

// archivedFile is an open one.
type archivedFile struct {
	*bytes.Reader
	of *archived
}

func (f *archivedFile) Close() error { return nil }

func (f *archivedFile) stat() (status, error) { return f.of.stat() }

func (f *archivedFile) list(limit int) (entries []entry, more bool, err error) {
	if f.of.partial {
		return nil, false, errShed
	}
	for name, e := range f.of.files {
		entries = append(entries, entry{name: name, regular: e.kind.IsRegular(), dir: e.kind.IsDir(), special: e.kind&^(fs.ModeDir|fs.ModeSymlink) != 0})
	}
	return entries, len(f.of.files) > limit, nil
}

func (f *archivedFile) child(string) (file, error) { return nil, errors.ErrUnsupported }
