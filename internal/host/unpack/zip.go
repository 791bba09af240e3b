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
	indexCost   = 240 // of a member, beside its bytes in the index
	maxPipedZip = 16 << 20
	maxLink     = 4096

	flagEncrypted = 1
	creatorUnix   = 3
)

var errZipIndex = fmt.Errorf("its index needs more memory than the limit of %d MiB; unpack the archive first, or use tar", MaxZipIndex>>20)

// zipReader is the Reader of a zip archive. It presents the members as those of a tar archive, sorted by name.
type zipReader struct {
	left    []*zip.File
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
	z.left = slices.DeleteFunc(z.left, func(f *zip.File) bool {
		return !f.Mode().IsRegular() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(z.left) != 1 {
		return nil, fmt.Errorf("it is a zip archive with %d files; unpack it, and pass one of the files", len(z.left))
	}
	_, err = z.Next()
	return z, err
}

// newZipReader reads the index of a zip archive, and sorts its members by name. It refuses encryption, overlapping
// members and a huge index.
func newZipReader(src io.ReaderAt, size int64) (Reader, error) {
	index := &indexReader{ReaderAt: src}
	z, err := zip.NewReader(index, size)
	if errors.Is(err, zip.ErrFormat) {
		err = io.ErrUnexpectedEOF // it starts like a zip archive, but has no index
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, err
	}
	index.done = true
	unclaimed := uint64(size) // the bytes of the archive that no member has accounted for yet
	for _, f := range z.File {
		if f.Flags&flagEncrypted != 0 {
			return nil, errors.New("it is encrypted; unpack it first")
		}
		if f.CompressedSize64 > unclaimed { // overlapping members could multiply the work without limit
			return nil, errors.New("its members overlap")
		}
		unclaimed -= f.CompressedSize64
		if f.CreatorVersion>>8 != creatorUnix {
			f.Name = strings.ReplaceAll(f.Name, `\`, "/") // as Windows PowerShell writes them
		}
	}
	// This keeps the members of a directory together.
	slices.SortStableFunc(z.File, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })
	return &zipReader{left: z.File}, nil
}

// indexReader stops package zip, which has no limit of its own, from loading a huge index.
type indexReader struct {
	io.ReaderAt
	cost int
	done bool
}

// ReadAt reads from the zip archive. While package zip is reading the archive's index (until r.done is set), ReadAt also
// estimates how much memory that index will take, and fails if the estimate exceeds MaxZipIndex.
func (r *indexReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, offset)
	if !r.done {
		// Each member's entry in the index starts with this signature.
		r.cost += n + indexCost*bytes.Count(p[:n], []byte("PK\x01\x02"))
		if r.cost > MaxZipIndex {
			return 0, errZipIndex
		}
	}
	return n, err
}

// Next closes the current member, and returns the next one as a tar header; io.EOF after the last. A member that was
// read to its end has its checksum verified.
func (z *zipReader) Next() (*tar.Header, error) {
	if z.content != nil {
		// The checksum is verified by the read that meets the end.
		_, err := z.Read(make([]byte, 1))
		z.content.Close()
		z.content = nil
		if err != nil && err != io.EOF {
			return nil, err
		}
	}
	if len(z.left) == 0 {
		return nil, io.EOF
	}
	f := z.left[0]
	z.current = f
	z.left[0] = nil // frees its part of the index
	z.left = z.left[1:]
	h := &tar.Header{Name: f.Name, Mode: int64(f.Mode().Perm()), ModTime: f.Modified}
	switch mode := f.Mode(); {
	case mode.IsDir():
		h.Typeflag = tar.TypeDir
	case mode.IsRegular():
		h.Typeflag, h.Size = tar.TypeReg, int64(min(f.UncompressedSize64, 1<<62))
	case mode&fs.ModeSymlink != 0:
		target, err := io.ReadAll(io.LimitReader(z, maxLink))
		h.Typeflag, h.Linkname = tar.TypeSymlink, string(target)
		return h, err
	default:
		h.Typeflag = tar.TypeFifo
	}
	return h, nil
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
