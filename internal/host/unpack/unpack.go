// Package unpack reads the members of tar and zip archives, one after the other. Tar
// archives may be compressed with gzip, xz, zstd or bzip2, and joined with cat.
//
// # Guarantees
//
//   - Nothing is written, and the format is recognised by content.
//   - Memory is bounded whatever the headers ask for: see MaxWindow and MaxZipIndex.
//   - An archive that ends early, even between two members, gives io.ErrUnexpectedEOF.
//
// Names are passed on as they are, and may contain "..". A checksum is verified only after
// the data that it covers has been handed out.
package unpack

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/kubeckpt/ckpt/internal/host/sniff"
)

var (
	// ErrTrailing is returned for unreadable data after the end of an archive.
	ErrTrailing = errors.New("the archive is followed by other data; concatenate only archives that are compressed the same way")
	// ErrChecksum means that members which were already read may be wrong.
	ErrChecksum = errors.New("invalid checksum")
)

// Reader reads archives. Read returns the content of the current member.
type Reader interface {
	io.Reader
	// Next advances to the next member. It returns io.EOF at the end of an archive.
	Next() (*tar.Header, error)
	// NextArchive advances to the archive that follows. It returns io.EOF if none does.
	NextArchive() error
}

// HeadSize is how many bytes Recognize needs.
const HeadSize = 4096

// Recognize reports whether head, the first HeadSize bytes of a file, looks like an archive, compressed or not, so that
// the file should go to NewReader.
func Recognize(head []byte) bool {
	if kind := sniff.Guess(head); kind != sniff.Gzip {
		// Only gzip can be decompressed from so few bytes, so any other compressed file might be an archive. Unsupported
		// formats count too, so that NewReader can name them in its error.
		return kind.IsPacked()
	}
	const maxDecompressed = 1 << 20
	decompressed := newGzipReader(bufio.NewReader(bytes.NewReader(head)))
	start, _ := io.ReadAll(io.LimitReader(decompressed, maxDecompressed)) // an error is expected, because head is cut off
	return sniff.Guess(start).IsPacked()
}

// NewReader returns a Reader of the tar or zip archive in src, which may be compressed. A zip archive has its index at
// the end, so it is read into memory unless src is an *io.SectionReader.
func NewReader(src io.Reader) (Reader, error) {
	const bufferSize = 64 << 10
	in := bufio.NewReaderSize(src, bufferSize)
	head, _ := in.Peek(HeadSize)
	kind := sniff.Guess(head)
	if kind == sniff.Zip {
		if file, ok := src.(*io.SectionReader); ok {
			return newZipReader(file, file.Size())
		}
		return bufferZip(in)
	}
	plain, err := decompress(in, kind)
	if err != nil {
		return nil, err
	}
	return newTarReader(bufio.NewReaderSize(plain, bufferSize))
}

// newTarReader returns a Reader of the uncompressed tar archive in in. If in has other content, the error is a notTarError
// that says what kind of content it is.
func newTarReader(in *bufio.Reader) (Reader, error) {
	head, err := in.Peek(HeadSize)
	kind := sniff.Guess(head)
	if kind == sniff.Tar {
		t := &tarReader{in: in}
		return t, t.NextArchive()
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return nil, notTarError(kind)
}

// tarReader is the Reader of one tar archive, or of several that were joined with cat.
type tarReader struct {
	*tar.Reader
	in *bufio.Reader
}

// These are the type flags of two members that GNU tar writes: a directory of an incremental archive (-g), and a volume label (-V).
const typeDumpDir, typeVolume = 'D', 'V'

// Next advances to the next member, skipping volume labels and global headers. It accepts names that are absolute or contain
// "..", because nothing is written to disk. It reports the directories of an incremental GNU archive as ordinary directories.
func (t *tarReader) Next() (*tar.Header, error) {
	for {
		h, err := t.Reader.Next()
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) {
			return nil, err
		}
		switch h.Typeflag {
		case typeVolume, tar.TypeXGlobalHeader:
			continue
		case typeDumpDir:
			h.Typeflag = tar.TypeDir
		}
		return h, nil
	}
}

// NextArchive skips zero padding and starts the next tar archive. It returns io.EOF at the end of the input, and
// ErrTrailing for other data.
func (t *tarReader) NextArchive() error {
	const tarBlockSize = 512
	for {
		block, err := t.in.Peek(tarBlockSize)
		onlyZeros := len(bytes.Trim(block, "\x00")) == 0
		switch {
		case sniff.Guess(block) == sniff.Tar:
			t.Reader = tar.NewReader(noEOFReader{t.in})
			return nil
		case !onlyZeros:
			return ErrTrailing
		case err != nil:
			return err
		}
		t.in.Discard(len(block)) // padding
	}
}

// noEOFReader turns the end of the input into an error. Package tar accepts an archive without its end marker, but that marker is
// the only way to notice an archive that was truncated between two files.
type noEOFReader struct{ io.Reader }

// Read reads from the wrapped reader, but turns io.EOF into io.ErrUnexpectedEOF.
func (u noEOFReader) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
