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
	// Missing lists the paths that did not exist. Both Missing and Whole must be sorted.
	Missing []string
	// Whole lists the directories that were listed, and the files that really are empty. Any other empty file is a placeholder for a
	// file that was seen but not read.
	Whole []string
	// Unreadable has the reason for each path that could not be read.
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
	whyNotCollected, wasUnreadable := x.Unreadable[key]
	if !wasUnreadable {
		whyNotCollected = errNotRecorded
	}
	if err != nil {
		_, missingOnNode := slices.BinarySearch(x.Missing, key)
		if IsAbsent(err) && !missingOnNode {
			return nil, systemError(name, whyNotCollected)
		}
		return p, err
	}
	if x.wasCollected(key, p) {
		return p, nil
	}
	refuseToOpen := func() (file, error) { return nil, whyNotCollected }
	return placeWithOpener{place: p, opener: refuseToOpen}, nil
}

// wasCollected reports whether p, found at the relative path key in the output of ckpt collect, has the content that it had
// on the node. A file with content always has. An empty file or a directory may be only a placeholder, so it must be listed
// in x.Whole.
func (x *Index) wasCollected(key string, p place) bool {
	if _, listed := slices.BinarySearch(x.Whole, key); listed {
		return true
	}
	stat, err := p.stat()
	return err == nil && stat.mode.IsRegular() && stat.size > 0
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
	limit   int64                // a file of more bytes counts as unreadable
	entries map[string]*recorded // by clean path, relative to the root
}

// recorded is what a Recording knows of one path.
type recorded struct {
	status
	content    []byte
	exists     bool // a lookup or a listing has found the path
	missing    bool // a lookup has found nothing; a dangling link both exists and is missing
	wasRead    bool // the file was read, or the directory was listed
	unreadable Gap  // why the path could not be looked up or read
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
// After a success it returns p wrapped so that opening it records its content too.
func (r *Recording) lookedUp(name string, p place, err error) (place, error) {
	record := r.entryFor(name)
	if err != nil {
		record.missing = IsAbsent(err)
		if !record.missing {
			record.unreadable = Gap(err.(*Error).Message)
		}
		return nil, err
	}
	r.recordParents(name)
	record.setFound(name, p)
	recordingOpen := func() (file, error) {
		f, err := r.openAndRecord(name, p)
		record.wasRead = err == nil
		if err != nil {
			record.content, record.unreadable = nil, Gap(readError(name, err).Message)
		}
		return f, err
	}
	return placeWithOpener{place: p, opener: recordingOpen}, nil
}

// recordParents records that each directory on the path name exists.
func (r *Recording) recordParents(name string) {
	for i, c := range name {
		if c == '/' {
			dir := r.entryFor(name[:i])
			dir.exists, dir.mode = true, fs.ModeDir
		}
	}
}

// setFound records that looking up the path name has found p, and stores the metadata of p. A special file, such as a socket,
// is marked as unreadable. An error in getting the metadata is ignored here, because reading the file fails in the same way.
func (e *recorded) setFound(name string, p place) {
	e.exists = true
	if p.mode()&fs.ModeSymlink != 0 {
		// A path has one record, for either the link or its target. An earlier lookup may have followed the link. If the target
		// was read or is a directory, the archive must store it under this path, so its metadata is kept.
		// e.missing is left alone, because it says whether the target is missing.
		mustKeepTarget := e.wasRead || e.mode.IsDir()
		if !mustKeepTarget {
			e.status, _ = p.stat()
		}
		return
	}
	e.status, _ = p.stat()
	e.missing = false
	if !p.mode().IsDir() && !p.mode().IsRegular() {
		e.unreadable = Gap(wrongTypeError(name, p.mode()).Message)
	}
}

// openAndRecord reads the whole file or directory p, which was found at name, and records it. It returns an open copy
// in memory, so that the Reader gets exactly what was recorded.
func (r *Recording) openAndRecord(name string, p place) (file, error) {
	f, err := p.open()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	record := r.entryFor(name)
	record.status, err = f.stat()
	if err != nil {
		return nil, err
	}
	inMemory := &archiveEntry{kind: record.mode, written: record.written.UnixNano(), public: record.public}
	switch {
	case record.mode.IsRegular():
		record.content, err = io.ReadAll(io.LimitReader(f, r.limit+1))
		if int64(len(record.content)) > r.limit {
			return nil, Gap(tooLargeMessage(r.limit))
		}
		if err != nil {
			return nil, err
		}
		inMemory.Bytes, inMemory.size = record.content, int64(len(record.content))
	case record.mode.IsDir():
		inMemory.files, err = r.recordListing(name, f)
		if err != nil {
			return nil, err
		}
	}
	return inMemory.open()
}

// recordListing records the entries of the open directory f, whose path is dir. It returns them by name as in-memory
// entries, from which the caller builds a copy of the directory.
func (r *Recording) recordListing(dir string, f file) (map[string]*archiveEntry, error) {
	entries, err := listAll(dir, f, maxEntries)
	if err != nil {
		return nil, err
	}
	files := map[string]*archiveEntry{}
	for _, listed := range entries {
		if listed.Special { // pipes, sockets and devices appear in the copy, but are not recorded
			files[listed.Name] = &archiveEntry{kind: fs.ModeIrregular}
			continue
		}
		record := r.entryFor(path.Join(dir, listed.Name))
		record.exists = true
		if listed.Dir {
			record.mode = fs.ModeDir
			files[listed.Name] = &archiveEntry{kind: fs.ModeDir}
			continue
		}
		// The copy shows all remaining entries as links. That makes the Reader look each one up, which records its real type.
		files[listed.Name] = &archiveEntry{kind: fs.ModeSymlink}
	}
	return files, nil
}

// Rewrite replaces the recorded content of each file that is not empty by the result of change, which gets the file's
// clean, absolute path.
func (r *Recording) Rewrite(change func(name string, content []byte) []byte) {
	for name, e := range sorted.All(r.entries) {
		if len(e.content) > 0 {
			e.content = change("/"+name, e.content)
		}
	}
}

// Rename replaces each recorded path by the result of change, which must treat each element of a path for itself.
func (r *Recording) Rename(change func(name string) string) {
	renamed := make(map[string]*recorded, len(r.entries))
	for name, e := range sorted.All(r.entries) {
		renamed[change(name)] = e
	}
	r.entries = renamed
}

// Index returns the facts about the recorded paths that a tar archive of them cannot express. ckpt collect stores it next to
// the files, so that a reader can tell a file that was missing, unreadable or empty on the node from one that was not collected.
func (r *Recording) Index() Index {
	index := Index{Unreadable: map[string]Gap{}}
	for _, name := range sorted.Keys(r.entries) {
		record := r.entries[name]
		// In the archive, an empty file or a listed directory looks the same as a placeholder for something that was not read.
		// index.Whole names these paths, to tell the reader that they are real.
		looksLikePlaceholder := record.wasRead && len(record.content) == 0
		failedToRead := !record.wasRead && record.unreadable != ""
		switch {
		case record.missing:
			index.Missing = append(index.Missing, name)
		case looksLikePlaceholder:
			index.Whole = append(index.Whole, name)
		case failedToRead:
			index.Unreadable[name] = record.unreadable
		}
	}
	return index
}

// WriteTree writes the recorded files, directories and links to w, below the directory top.
func (r *Recording) WriteTree(w *tar.Writer, top string) error {
	// With a slash appended, a directory sorts directly before its content: a, a/b, and not a, a.txt, a/b.
	inTreeOrder := func(a, b string) int { return strings.Compare(a+"/", b+"/") }
	for _, name := range slices.SortedFunc(maps.Keys(r.entries), inTreeOrder) {
		record := r.entries[name]
		isRoot := name == ""
		if !record.exists || isRoot {
			continue
		}
		header := record.tarHeader(path.Join(top, name))
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		// The size is zero for a directory or a link, so only a regular file gets content.
		if _, err := w.Write(record.content[:header.Size]); err != nil {
			return err
		}
	}
	return nil
}

// tarHeader returns the header with which the recorded path is stored under name in a tar archive. A symbolic link that
// was not followed, or leads nowhere, gets a dummy target.
func (e *recorded) tarHeader(name string) *tar.Header {
	// Only the PAX format keeps fractions of a second, which are needed to tell which file was written first.
	header := &tar.Header{Name: name, Mode: 0o600, ModTime: e.written, Format: tar.FormatPAX}
	// A dangling link has both flags set: a listing or Lstat has found the link, but a lookup that followed it has found nothing.
	isDanglingLink := e.exists && e.missing
	switch {
	case e.mode.IsDir():
		header.Typeflag, header.Mode, header.Name = tar.TypeDir, 0o700, name+"/"
	case isDanglingLink || e.mode&fs.ModeSymlink != 0:
		header.Typeflag, header.Linkname = tar.TypeSymlink, "not-collected"
	default:
		header.Typeflag, header.Size = tar.TypeReg, int64(len(e.content))
		if e.public {
			header.Mode = 0o644
		}
	}
	return header
}
