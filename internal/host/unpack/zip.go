package unpack

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
)

const (
	// MaxZipIndex bounds the memory for the index of a zip archive: some 130,000 members.
	MaxZipIndex = 48 << 20
	indexCost   = 240      // the bytes of memory that a member takes, in addition to its bytes in the index
	maxPipedZip = 16 << 20 // the most bytes of a zip archive that bufferZip reads into memory
	maxLink     = 4096     // the most bytes that are read of the target of a symbolic link

	flagEncrypted = 1 // a bit in zip.FileHeader.Flags
	creatorUnix   = 3 // the upper byte of zip.FileHeader.CreatorVersion for a member that was packed on Unix
)

var errZipIndex = fmt.Errorf("its index needs more memory than the limit of %d MiB; unpack the archive first, or use tar", MaxZipIndex>>20)

// zipReader is the Reader of a zip archive. It presents the members as those of a tar archive, sorted by name.
type zipReader struct {
	unread  []*zip.File
	current *zip.File
	content io.ReadCloser // of current; opened by the first Read
}

// bufferZip reads a zip archive of up to maxPipedZip bytes into memory, because a stream cannot seek to the index.
func bufferZip(src io.Reader) (Reader, error) {
	blob, err := io.ReadAll(io.LimitReader(src, maxPipedZip+1))
	if err != nil {
		return nil, err
	}
	if len(blob) > maxPipedZip {
		return nil, fmt.Errorf("the limit for a zip archive in a pipe is %d MiB; pass the path of the file instead", maxPipedZip>>20)
	}
	return newZipReader(bytes.NewReader(blob), int64(len(blob)))
}

// onlyFileInZip returns the content of the one file in a zip archive. Directories and the metadata that macOS adds do
// not count.
func onlyFileInZip(src io.Reader) (io.Reader, error) {
	members, err := bufferZip(src)
	if err != nil {
		return nil, err
	}
	z := members.(*zipReader)
	z.unread = slices.DeleteFunc(z.unread, func(f *zip.File) bool {
		return !f.Mode().IsRegular() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(z.unread) != 1 {
		return nil, fmt.Errorf("it is a zip archive with %d files; unpack it, and pass one of the files", len(z.unread))
	}
	_, err = z.Next() // from now on, z reads that file
	return z, err
}

// newZipReader reads the index of a zip archive, and sorts its members by name. It refuses encryption, overlapping
// members and a huge index.
func newZipReader(src io.ReaderAt, size int64) (Reader, error) {
	index := &indexReader{ReaderAt: src}
	z, err := zip.NewReader(index, size)
	if errors.Is(err, zip.ErrFormat) {
		return nil, io.ErrUnexpectedEOF // it starts like a zip archive, but has no index
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // any name is safe, because nothing is written to disk
		return nil, err
	}
	index.done = true         // from now on, reads are for content and do not count towards the limit
	unclaimed := uint64(size) // the bytes of the archive that no member has accounted for yet
	for _, f := range z.File {
		if f.Flags&flagEncrypted != 0 {
			return nil, errors.New("it is encrypted; unpack it first")
		}
		if f.CompressedSize64 > unclaimed { // overlapping members could multiply the work without limit
			return nil, errors.New("its members overlap")
		}
		unclaimed -= f.CompressedSize64
		creatorSystem := f.CreatorVersion >> 8 // the upper byte
		if creatorSystem != creatorUnix {
			f.Name = strings.ReplaceAll(f.Name, `\`, "/") // as Windows PowerShell writes them
		}
	}
	// This keeps the members of a directory together.
	slices.SortStableFunc(z.File, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })
	return &zipReader{unread: z.File}, nil
}

// indexReader stops package zip, which has no limit of its own, from loading a huge index.
type indexReader struct {
	io.ReaderAt
	cost int  // the estimated bytes of memory for the part of the index that has been read
	done bool // the whole index has been read, so further reads are not counted
}

// ReadAt reads from the zip archive. While package zip is reading the archive's index (until r.done is set), ReadAt also
// estimates how much memory that index will take, and fails if the estimate exceeds MaxZipIndex.
func (r *indexReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, offset)
	if !r.done {
		// Each member's entry in the index starts with this signature.
		members := bytes.Count(p[:n], []byte("PK\x01\x02"))
		r.cost += n + members*indexCost
		if r.cost > MaxZipIndex {
			return 0, errZipIndex
		}
	}
	return n, err
}

// Next closes the current member, and returns the next one as a tar header. It returns io.EOF after the last member.
func (z *zipReader) Next() (*tar.Header, error) {
	if err := z.closeCurrent(); err != nil {
		return nil, err
	}
	if len(z.unread) == 0 {
		return nil, io.EOF
	}
	z.current = z.unread[0]
	z.unread[0] = nil // lets the garbage collector free the member's part of the index
	z.unread = z.unread[1:]
	return z.currentHeader()
}

// closeCurrent closes the current member if it is open. If all of its content has been read, closeCurrent also verifies its
// checksum.
func (z *zipReader) closeCurrent() error {
	if z.content == nil {
		return nil
	}
	// Package zip verifies the checksum only when a read goes past the end.
	_, err := z.Read(make([]byte, 1))
	z.content.Close()
	z.content = nil
	if err == io.EOF {
		return nil
	}
	return err
}

// currentHeader describes the current zip member as a tar header. For a symbolic link it reads the member's content, which
// is the link's target.
func (z *zipReader) currentHeader() (*tar.Header, error) {
	const maxSize = 1 << 62 // keeps a forged size from overflowing an int64
	member := z.current
	mode := member.Mode()
	header := &tar.Header{Name: member.Name, Mode: int64(mode.Perm()), ModTime: member.Modified}
	switch {
	case mode.IsDir():
		header.Typeflag = tar.TypeDir
	case mode.IsRegular():
		header.Typeflag, header.Size = tar.TypeReg, int64(min(member.UncompressedSize64, maxSize))
	case mode&fs.ModeSymlink != 0:
		target, err := io.ReadAll(io.LimitReader(z, maxLink))
		header.Typeflag, header.Linkname = tar.TypeSymlink, string(target)
		return header, err
	default:
		header.Typeflag = tar.TypeFifo // stands for any special file
	}
	return header, nil
}

// Read reads the content of the current member, which the first call opens.
func (z *zipReader) Read(p []byte) (n int, err error) {
	if z.content == nil {
		z.content, err = z.current.Open()
		if err != nil {
			return 0, fmt.Errorf("%q: %w", z.current.Name, err)
		}
	}
	n, err = z.content.Read(p)
	return n, commonError(err)
}

// NextArchive always returns io.EOF: nothing follows a zip archive.
func (z *zipReader) NextArchive() error { return io.EOF }
