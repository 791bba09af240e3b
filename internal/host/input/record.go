package input

import (
	"archive/tar"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Tap sees each lookup of a Reader, and may change its result: a *Recording or an *Index.
type Tap interface {
	lookedUp(name string, p place, err error) (place, error)
}

// Index lists what the files written by a Recording cannot show: which paths were missing, empty or unreadable. As the
// Tap of a Reader of those files, it turns everything that was not recorded into a Gap. Paths are relative to the root.
type Index struct {
	Missing []string
	// Whole lists the directories that were listed, and the files that really are empty. Any other empty file is a placeholder for a
	// file that was seen but not read.
	Whole      []string
	Unreadable map[string]Gap
}

const errNotRecorded Gap = "was not collected"

// lookedUp implements Tap for reading the output of ckpt collect. A lookup of the path name in the collected files has
// either found p or failed with err, and lookedUp corrects that result for files that were not collected.
//
// A path counts as missing only if it was missing on the node, and can be opened only if its content was collected.
// Otherwise the lookup or the open fails with a Gap.
func (x *Index) lookedUp(name string, p place, err error) (place, error) {
	key := cleanRelative(name)
	_, missing := slices.BinarySearch(x.Missing, key)
	_, whole := slices.BinarySearch(x.Whole, key)
	gap, unreadable := x.Unreadable[key]
	if !unreadable {
		gap = errNotRecorded
	}
	switch {
	case err != nil && !missing && IsAbsent(err):
		return nil, systemError(name, gap)
	case err != nil || whole:
		return p, err
	}
	// A file with content was recorded. What remains is a placeholder, or a directory that was not listed.
	if st, err := p.stat(); err == nil && st.mode.IsRegular() && st.size > 0 {
		return p, nil
	}
	return placeWithOpener{p, func() (file, error) { return nil, gap }}, nil
}

// IsAbsent reports whether err says that nothing exists at a path. That is so if the path is missing, is a dangling link,
// or has a file where it needs a directory.
func IsAbsent(err error) bool {
	return slices.Contains([]Reason{Missing, DanglingLink, NotDirectory}, ReasonOf(err))
}

// placeWithOpener is a place whose open method is replaced by a function.
type placeWithOpener struct {
	place
	opener func() (file, error)
}

func (r placeWithOpener) open() (file, error) { return r.opener() }

// Recording is a Tap that keeps every file, listing and error that a Reader meets, for ckpt collect to pack. It stores
// each under the path that was asked for, so a link's target takes the place of the link. It is for one goroutine.
type Recording struct {
	limit   int64
	entries map[string]*recorded
}

// recorded is what a Recording knows of one path.
type recorded struct {
	status
	content                []byte
	exists, missing, whole bool // whole: the file was read, or the directory was listed
	unreadable             Gap
}

// NewRecording returns an empty Recording, in which a file of more than limit bytes counts as unreadable.
func NewRecording(limit int64) *Recording {
	return &Recording{limit: limit, entries: map[string]*recorded{}}
}

// entryFor returns the record of a path, and creates it if there is none.
func (r *Recording) entryFor(name string) *recorded {
	key := cleanRelative(name)
	if r.entries[key] == nil {
		r.entries[key] = new(recorded)
	}
	return r.entries[key]
}

// lookedUp implements Tap. It records the outcome of looking up the path name, which has either found p or failed with err.
// After a success it also records that the parent directories exist, and returns p wrapped so that opening it records its
// content too.
func (r *Recording) lookedUp(name string, p place, err error) (place, error) {
	e := r.entryFor(name)
	if err != nil {
		e.missing = IsAbsent(err)
		if !e.missing {
			e.unreadable = Gap(err.(*Error).Message)
		}
		return nil, err
	}
	for i, c := range name {
		if c == '/' {
			dir := r.entryFor(name[:i])
			dir.exists, dir.mode = true, fs.ModeDir
		}
	}
	// Only Lstat finds a link itself. Its status must not replace that of the target, which is recorded under the same path.
	isLink := p.mode()&fs.ModeSymlink != 0
	targetRecorded := e.whole || e.mode.IsDir()
	if !isLink || !targetRecorded {
		e.status, _ = p.stat() // if that fails, so does the read
	}
	e.exists = true
	if !isLink {
		e.missing = false
		if !p.mode().IsDir() && !p.mode().IsRegular() {
			e.unreadable = Gap(wrongTypeError(name, p.mode()).Message)
		}
	}
	return placeWithOpener{p, func() (file, error) {
		f, err := r.openAndRecord(name, p)
		e.whole = err == nil
		if err != nil {
			e.content, e.unreadable = nil, Gap(readError(name, err).Message)
		}
		return f, err
	}}, nil
}

// openAndRecord reads the whole file or directory p, which was found at name, and records it. It returns an open copy
// in memory, so that the Reader gets exactly what was recorded.
func (r *Recording) openAndRecord(name string, p place) (file, error) {
	f, err := p.open()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	e := r.entryFor(name)
	e.status, err = f.stat()
	if err != nil {
		return nil, err
	}
	held := &archiveEntry{kind: e.mode, written: e.written.UnixNano(), public: e.public}
	switch {
	case e.mode.IsRegular():
		e.content, err = io.ReadAll(io.LimitReader(f, r.limit+1))
		if int64(len(e.content)) > r.limit {
			err = Gap(tooLargeMessage(r.limit))
		}
		held.Bytes, held.size = e.content, int64(len(e.content))
	case e.mode.IsDir():
		held.files, err = r.recordListing(name, f)
	}
	if err != nil {
		return nil, err
	}
	return held.open()
}

// recordListing records the entries of the open directory f, whose path is dir. It returns them by name as in-memory
// entries, from which the caller builds a copy of the directory.
func (r *Recording) recordListing(dir string, f file) (map[string]*archiveEntry, error) {
	entries, err := listAll(dir, f, maxEntries)
	files := map[string]*archiveEntry{}
	for _, listed := range entries {
		kind := fs.ModeSymlink // makes the Reader look up the entry's real type
		if listed.Special {
			kind = fs.ModeIrregular
		} else {
			e := r.entryFor(path.Join(dir, listed.Name))
			e.exists = true
			if listed.Dir {
				e.mode, kind = fs.ModeDir, fs.ModeDir
			}
		}
		files[listed.Name] = &archiveEntry{kind: kind}
	}
	return files, err
}

// Rewrite replaces the recorded content of each file that is not empty by the result of change, which gets the file's
// clean, absolute path.
func (r *Recording) Rewrite(change func(name string, content []byte) []byte) {
	for name, e := range r.entries {
		if len(e.content) > 0 {
			e.content = change("/"+name, e.content)
		}
	}
}

// Index returns what the files written by WriteTree cannot show: which paths were missing or unreadable, which
// directories were listed, and which files are really empty.
func (r *Recording) Index() Index {
	x := Index{Unreadable: map[string]Gap{}}
	for _, name := range sorted.Keys(r.entries) {
		switch e := r.entries[name]; {
		case e.missing:
			x.Missing = append(x.Missing, name)
		case e.whole && len(e.content) == 0:
			x.Whole = append(x.Whole, name)
		case !e.whole && e.unreadable != "":
			x.Unreadable[name] = e.unreadable
		}
	}
	return x
}

// WriteTree writes the recorded files to w, below the directory top. A symbolic link that was not followed, or leads
// nowhere, is written with a dummy target.
func (r *Recording) WriteTree(w *tar.Writer, top string) error {
	// With a slash appended, a directory sorts directly before its content: a, a/b, and not a, a.txt, a/b.
	names := slices.SortedFunc(maps.Keys(r.entries), func(a, b string) int { return strings.Compare(a+"/", b+"/") })
	for _, name := range names {
		e := r.entries[name]
		// Only PAX keeps fractions of a second, which decide what was written first.
		h := &tar.Header{Name: path.Join(top, name), Mode: 0o600, ModTime: e.written, Format: tar.FormatPAX}
		switch {
		case !e.exists || name == "":
			continue
		case e.mode.IsDir():
			h.Typeflag, h.Mode, h.Name = tar.TypeDir, 0o700, h.Name+"/"
		case e.missing || e.mode&fs.ModeSymlink != 0:
			h.Typeflag, h.Linkname = tar.TypeSymlink, "not-collected"
		default:
			h.Typeflag, h.Size = tar.TypeReg, int64(len(e.content))
			if e.public {
				h.Mode = 0o644
			}
		}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		if _, err := w.Write(e.content[:h.Size]); err != nil {
			return err
		}
	}
	return nil
}
