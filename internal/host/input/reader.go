package input

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"syscall"
	"time"
)

// MaxSize is the default for Reader.Limit. The largest known checkpoint files, for 5,000 pods, have a few MiB. Checking a file needs
// at most about 16 times its size in memory.
const MaxSize = 32 << 20

// HeadSize is how many bytes of an oversized file are still returned, so that the caller can say what kind of file it is. A
// kubelet's directory can contain archives of many gigabytes.
const HeadSize = 64 << 10

// Reader reads files from the file system, from inside a root directory, or from an archive. The zero value reads the
// paths of this process, up to MaxSize bytes each, and may be used by several goroutines.
type Reader struct {
	Root string // paths are looked up inside this directory; "" leaves them as they are
	// Archive is read in the place of the file system; Root is a directory in it.
	Archive *Archive
	Known   []string // files looked for first in a directory, relative and with slashes
	Pipes   Pipes    // ReadFile and Expand read these in the place of files, whatever Root is
	Limit   int64    // bytes a file may have; 0 is MaxSize

	// BackupMark is a part of the name of every backup. Expand returns the backups in a directory only if it contains nothing else.
	// If BackupMark is empty, no file counts as a backup.
	BackupMark string
	// BackupLog is the name of the file that lists the backups, and is treated as one of them.
	BackupLog string

	// IsMidUpdate reports whether content may have been read between two writes that belong together. If so, ReadFile reads the file
	// again. It stops doing that once the content is half a second old. IsMidUpdate may be nil.
	IsMidUpdate func(path string, content []byte) bool

	// Tap records what is read, or replays such a recording; nil: neither.
	Tap Tap

	// OnLimit is called with each error of a file or a listing for which [IsPastLimit] is true. It may be nil.
	OnLimit func(error)

	// SkipCompanions leaves the companion files of macOS out of all listings; see IsCompanion.
	SkipCompanions bool

	quota *quota           // see WithQuota
	now   func() time.Time // for tests; nil: time.Now
}

// These control how ReadFile reads a file again that it has caught between two writes; see Reader.IsMidUpdate. A kubelet
// normally needs a millisecond between those writes.
const (
	rereadDelay  = 50 * time.Millisecond  // the wait before each further read
	maxUpdateAge = 500 * time.Millisecond // an older file is not read again
	maxReads     = 10                     // limits the reads of a file that is rewritten continuously
)

// Contents are the bytes of a file that was read, with its metadata.
type Contents struct {
	Bytes []byte
	// Written is the modification time.
	Written time.Time
	Public  bool // every user may read it
}

// ReadFile reads the regular file at path into buf, and grows buf if necessary. If the file seems to be in the middle of an
// update (see Reader.IsMidUpdate), ReadFile waits briefly and reads it again. The error is an *Error.
//
// The caller can pass Contents.Bytes in again as the buf for the next file. After an error Contents.Bytes is empty, except
// that a file that is too large yields its first HeadSize bytes.
//
// If path is one of r.Pipes, the first call waits for the end of that pipe, and later calls give the same result.
func (r *Reader) ReadFile(path string, buf []byte) (Contents, error) {
	if pipe := r.Pipes[path]; pipe != nil {
		pipe.readOnce.Do(func() { pipe.content, pipe.err = r.readPipe(path, nil) })
		return Contents{Bytes: append(buf[:0], pipe.content...)}, pipe.err
	}
	for reads := 1; ; reads++ {
		contents, err := r.readFile(path, buf)
		r.ReportLimit(err)
		if err != nil || reads == maxReads || !r.isMidUpdate(path, contents) {
			return contents, err
		}
		time.Sleep(rereadDelay)
		buf = contents.Bytes
	}
}

// isMidUpdate reports whether the content c of a file may have been read between two writes, so that it should be read
// again. That is so if the file was written a moment ago, and the callback r.IsMidUpdate finds the content half updated. A
// file in an archive cannot change, and is never read again.
func (r *Reader) isMidUpdate(path string, c Contents) bool {
	if r.IsMidUpdate == nil || r.Archive != nil {
		return false
	}
	return r.isRecentlyWritten(c) && r.IsMidUpdate(path, c.Bytes)
}

// isRecentlyWritten reports whether a file was written so recently that its writer may not be done.
func (r *Reader) isRecentlyWritten(c Contents) bool {
	now := time.Now
	if r.now != nil {
		now = r.now
	}
	age := now().Sub(c.Written)
	return age >= 0 && age < maxUpdateAge
}

// readFile opens and reads the file once, without the retries of ReadFile.
func (r *Reader) readFile(path string, buf []byte) (Contents, error) {
	if err := r.quota.check(path); err != nil {
		return Contents{Bytes: buf[:0]}, err
	}
	f, err := r.open(path, requireRegular)
	if err != nil {
		return Contents{Bytes: buf[:0]}, err
	}
	defer f.Close()
	return r.readOpen(path, f, buf)
}

// readOpen reads the open file f into buf, and counts its size against r's quota; path is for error messages. If buf is nil
// and f is a member of an archive, the result may share its bytes with the archive, and the caller must not change them.
func (r *Reader) readOpen(path string, f file, buf []byte) (Contents, error) {
	contents := Contents{Bytes: buf[:0]}
	stat, err := statRegular(path, f)
	if err != nil {
		return contents, err
	}
	contents.Written, contents.Public = stat.written, stat.public
	archived, inArchive := f.(*archivedFile)
	if inArchive && archived.member.Gap != "" { // the archive has not kept the whole content
		return contents, systemError(path, archived.member.Gap)
	}
	canShareBytes := inArchive && buf == nil && stat.size > 0 && stat.size <= r.sizeLimit()
	if canShareBytes {
		contents.Bytes = slices.Clip(archived.member.Bytes)
	} else {
		contents.Bytes, err = r.readLimited(path, contents.Bytes, f, stat.size)
	}
	r.quota.charge(len(contents.Bytes))
	return contents, err
}

// readListed reads the file name through its open directory dir, which saves looking up its full path; path is for error
// messages. If ok is false, this shortcut was not possible, and the caller has to use ReadFile.
func (r *Reader) readListed(dir *sharedDir, name, path string, buf []byte) (c Contents, ok bool, err error) {
	if !dir.tryAcquire() {
		return c, false, nil
	}
	defer dir.releaseRef()
	f, err := dir.openChild(name)
	if err != nil { // ReadFile tries again by the full path, and reports the error if that fails too
		return c, false, nil
	}
	defer f.Close()
	c, err = r.readOpen(path, f, buf)
	return c, true, err
}

// File is an open regular file.
type File interface {
	io.ReadCloser
	io.ReaderAt
}

// Open opens the regular file at path, whatever its size. Reading it never waits for
// data.
func (r *Reader) Open(path string) (File, error) {
	f, err := r.open(path, requireRegular)
	if err != nil {
		return nil, err
	}
	if _, err := statRegular(path, f); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// open looks path up, and opens it if checkType accepts its file type. Another process may replace the file with a symbolic
// link after the lookup. In that case open starts again, so that the new link is also resolved within r.Root. It gives up
// after maxLinks retries, so that a process that keeps replacing the file cannot make it loop forever.
func (r *Reader) open(path string, checkType func(path string, mode fs.FileMode) error) (file, error) {
	for retries := 0; ; retries++ {
		found, err := r.findPlace(path)
		if err != nil {
			return nil, err
		}
		if err := checkType(path, found.mode()); err != nil {
			found.close()
			return nil, err
		}
		f, err := found.open()
		found.close()
		if errors.Is(err, errSwapped) && retries < maxLinks {
			continue
		}
		if err != nil {
			return nil, systemError(path, err)
		}
		return f, nil
	}
}

// statRegular returns the metadata of the open file f, and fails unless f is a regular file. The type was already checked
// before f was opened, but another process may have replaced the file in between.
func statRegular(path string, f file) (status, error) {
	st, err := f.stat()
	if err != nil {
		return st, systemError(path, err)
	}
	return st, requireRegular(path, st.mode)
}

// findPlace looks path up without opening it. If r has a Tap, which records or replays lookups for ckpt collect, the Tap
// sees the result and may change it. The caller closes the result.
func (r *Reader) findPlace(path string) (place, error) {
	p, err := r.lookUp(path)
	if err == nil && r.SkipCompanions {
		p = withoutCompanions(p)
	}
	if r.Tap != nil {
		return r.Tap.lookedUp(path, p, err)
	}
	return p, err
}

// lookUp finds path, following links. It looks in r.Archive or below r.Root if r has one, and otherwise in the ordinary
// file system. Unlike findPlace, it does not show the lookup to r.Tap.
func (r *Reader) lookUp(path string) (place, error) {
	if r.Archive == nil && r.Root == "" {
		p, err := findUnrooted(path)
		if err != nil {
			return nil, systemError(path, err)
		}
		return p, nil
	}
	w, err := r.walkInRoot(path)
	if err != nil {
		return nil, inRootError(path, err)
	}
	return w, nil
}

// walkInRoot looks path up within a root or an archive.
func (r *Reader) walkInRoot(path string) (*walk, error) {
	if r.Archive != nil {
		return r.Archive.walkTo(r.Root, path)
	}
	return findInRoot(r.Root, path)
}

// readLimited reads all of src into the empty buf, and returns the filled buffer. size is the size that stat has reported,
// or 0 if it is unknown. If src is larger than r's size limit, readLimited returns at most its first HeadSize bytes with a
// TooLarge error.
func (r *Reader) readLimited(path string, buf []byte, src io.Reader, size int64) ([]byte, error) {
	limit := r.sizeLimit()
	maxBytes := limit + 1 // one more byte shows that the file is too large
	if size > limit {
		maxBytes = min(HeadSize, limit) // it is known to be too large, so only its head is needed
	}
	buf, err := readAtMost(buf, src, maxBytes, size)
	if err != nil {
		return buf[:0], readError(path, err)
	}
	if size > limit || int64(len(buf)) > limit {
		head := buf[:min(len(buf), HeadSize)]
		return head, &Error{Path: path, Reason: TooLarge, Message: tooLargeMessage(limit), Err: syscall.EFBIG}
	}
	return buf, nil
}

// readAtMost reads src into the empty buf until src ends or maxBytes have been read, and returns the filled buffer.
// expectedSize is a hint, and may be wrong. If it is right, a single read is normally enough.
func readAtMost(buf []byte, src io.Reader, maxBytes, expectedSize int64) ([]byte, error) {
	const minBuffer, maxEmptyReads = 512, 100
	// With one spare byte, the read that returns the whole file also shows that nothing follows.
	initialSize := max(expectedSize+1, minBuffer)
	buf = slices.Grow(buf, int(min(initialSize, maxBytes)))
	emptyReads := 0
	for int64(len(buf)) < maxBytes {
		stillAllowed := int(maxBytes) - len(buf)
		if len(buf) == cap(buf) {
			buf = slices.Grow(buf, min(len(buf), stillAllowed)) // double the buffer
		}
		free := buf[len(buf):cap(buf)]
		free = free[:min(len(free), stillAllowed)]
		n, err := src.Read(free)
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			break
		}
		if err != nil {
			return buf, err
		}
		if n == 0 {
			emptyReads++
			if emptyReads == maxEmptyReads {
				return buf, io.ErrNoProgress
			}
			continue
		}
		emptyReads = 0
		endedAtExpectedSize := n < len(free) && int64(len(buf)) == expectedSize
		if endedAtExpectedSize {
			break
		}
	}
	return buf, nil
}

// tooLargeMessage returns the message for a file of more than limit bytes.
func tooLargeMessage(limit int64) string {
	const mebibyte = 1 << 20
	if limit%mebibyte == 0 {
		return fmt.Sprintf("is too large: the limit is %d MiB", limit/mebibyte)
	}
	return fmt.Sprintf("is too large: the limit is %d bytes", limit)
}

// sizeLimit returns r.Limit, or MaxSize if that is not set.
func (r *Reader) sizeLimit() int64 {
	if r.Limit > 0 {
		return min(r.Limit, math.MaxInt-1) // readLimited reads one byte more, which must still fit into an int
	}
	return MaxSize
}
