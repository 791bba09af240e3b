package input

import (
	"archive/tar"
	"bytes"
	"errors"
	"hash/crc32"
	"io/fs"
	"path"
	"strings"
	"syscall"
	"time"
)

// Archive is what is held in memory of a tar archive. Nothing of it is ever written.
type Archive struct {
	top  *archived
	held int
}

// NewArchive returns an empty one.
func NewArchive() *Archive { return &Archive{top: newDirectory()} }

func newDirectory() *archived { return &archived{kind: fs.ModeDir, files: map[string]*archived{}} }

// archived is a file, a directory or a link in an archive.
type archived struct {
	kind    fs.FileMode
	written int64
	data    []byte
	link    string
	files   map[string]*archived // of a directory
	// skipped has hashes of the other names in a directory, as there may be millions.
	skipped map[uint32]struct{}
	gap     Gap  // why nothing but the name is known
	taken   bool // see Take
}

// An entry takes so many bytes beside its content, and a skipped file so many in all.
const entryCost, skipCost = 256, 16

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
	errSkipped  Gap = "is not read from an archive: unpack it first"
	errHardLink Gap = "is a hard link to a file that was not kept in memory: pack with tar --hard-dereference"
	errSparse   Gap = "is a sparse file: pack without tar --sparse"
	errShed     Gap = "is in a directory that is too large to read from an archive"
)

// ErrTaken: the file belongs to a directory that was taken out.
var ErrTaken = errors.New("comes too late")

var errBlocked = errors.New("cannot be unpacked: something else has its place")

// Held is how many bytes of memory it takes.
func (a *Archive) Held() int { return a.held }

// Add adds what h describes, with the content of a file, or the gap in its place. Of two
// files with one name, the last one counts, as if they were unpacked.
func (a *Archive) Add(h *tar.Header, content []byte, gap Gap) error {
	entry := &archived{kind: h.FileInfo().Mode().Type(), written: h.ModTime.UnixNano(), data: content, gap: gap}
	switch h.Typeflag {
	case tar.TypeDir:
		_, err := a.directory(h.Name)
		return err
	case tar.TypeSymlink:
		entry.link = strings.Clone(h.Linkname)
	case tar.TypeLink: // another name for a file, or for a symbolic link
		if entry = a.member(h.Linkname); entry == nil || entry.files != nil || entry.taken {
			entry = &archived{gap: errHardLink}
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

// Skip notes only that there is a file of this name. Its directory does not list it.
func (a *Archive) Skip(name string) {
	in, name := path.Split(name)
	if dir, _ := a.directory(in); dir != nil {
		if dir.skipped == nil {
			dir.skipped = map[uint32]struct{}{}
		}
		before := len(dir.skipped)
		dir.skipped[hash(name)] = struct{}{}
		a.held += (len(dir.skipped) - before) * skipCost
	}
}

func hash(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// clean makes a path relative to the top, which it cannot leave.
func clean(name string) string {
	if !path.IsAbs(name) {
		name = "/" + name
	}
	return path.Clean(name)[1:]
}

// directory finds or makes one. It is nil without an error if it was shed.
func (a *Archive) directory(name string) (*archived, error) {
	dir := a.top
	for part, rest := "", clean(name); rest != ""; {
		part, rest, _ = strings.Cut(rest, "/")
		next := dir.files[part]
		switch {
		case next == nil:
			next = newDirectory()
			dir.files[strings.Clone(part)] = next
			a.held += next.cost(part)
		case next.taken:
			return nil, ErrTaken
		case next.gap == errShed:
			return nil, nil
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

// Shed makes room: the innermost directory with more than half of what is held becomes a
// gap. It returns its path.
func (a *Archive) Shed() (name string) {
	var weigh func(dir *archived, at string) int
	weigh = func(dir *archived, at string) int {
		bytes := len(dir.skipped) * skipCost
		for part, entry := range dir.files {
			if entry.files == nil {
				bytes += entry.cost(part)
			} else {
				bytes += entryCost + len(part) + weigh(entry, path.Join(at, part))
			}
		}
		if name == "" && (bytes > a.held/2 || dir == a.top) {
			name, *dir = at, archived{kind: fs.ModeDir, gap: errShed}
			a.held -= bytes
		}
		return bytes
	}
	if weigh(a.top, "/"); name == "/" {
		*a = *NewArchive()
	}
	return name
}

func (a *archived) cost(name string) (bytes int) {
	for name, entry := range a.files {
		bytes += entry.cost(name)
	}
	return bytes + entryCost + len(name) + len(a.data) + len(a.link) + len(a.skipped)*skipCost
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
	*to, *dir = *dir, archived{taken: true}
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
	return status{mode: a.kind, size: int64(len(a.data)), written: time.Unix(0, a.written)}, nil
}

func (a *archived) child(name string) (step, error) {
	if c := a.files[name]; c != nil {
		if c.gap != "" {
			return nil, c.gap
		}
		return c, nil
	}
	if len(a.skipped) > 0 {
		if _, ok := a.skipped[hash(name)]; ok {
			return nil, errSkipped
		}
	}
	return nil, syscall.ENOENT
}

func (a *archived) target() (string, error) { return a.link, nil }

func (a *archived) open() (file, error) { return &archivedFile{bytes.NewReader(a.data), a}, nil }

func (a *archived) close() {}

// archivedFile is an open one.
type archivedFile struct {
	*bytes.Reader
	of *archived
}

func (f *archivedFile) Close() error { return nil }

func (f *archivedFile) stat() (status, error) { return f.of.stat() }

func (f *archivedFile) list(limit int) (entries []entry, more bool, err error) {
	for name, e := range f.of.files {
		entries = append(entries, entry{name: name, regular: e.kind.IsRegular(), dir: e.kind.IsDir(), special: e.kind&^(fs.ModeDir|fs.ModeSymlink) != 0})
	}
	return entries, len(f.of.files) > limit, nil
}

func (f *archivedFile) child(string) (file, error) { return nil, errors.ErrUnsupported }
