package unpack

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"

	"github.com/kubeckpt/ckpt/internal/host/sniff"
)

// MaxWindow bounds the history that a decompressor keeps. It is that of xz -9.
const MaxWindow = 64 << 20

var errWindow = fmt.Errorf("decompressing it needs more memory than the limit of %d MiB; "+
	"decompress it into a pipe, and use - as the file name", MaxWindow>>20)

// decompress returns a reader of the decompressed content of in, or in itself if kind is no compression format.
func decompress(in *bufio.Reader, kind sniff.Kind) (plain io.Reader, err error) {
	switch kind {
	case sniff.Gzip:
		plain = newGzipReader(in)
	case sniff.Bzip2:
		plain = bzip2.NewReader(in)
	case sniff.XZ:
		// This decoder reuses its dictionary, so many small blocks cannot multiply the limit.
		plain, err = xz.NewReader(in, MaxWindow)
	case sniff.Zstd:
		// Without concurrency it starts no goroutine, and need not be closed.
		plain, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(MaxWindow), zstd.WithDecoderMaxMemory(MaxWindow))
	default:
		return in, nil
	}
	return &decompressor{src: plain}, commonError(err)
}

// Decompress returns the content of src, which may be compressed, or be the only file in a zip archive.
func Decompress(src io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(src, HeadSize)
	head, err := in.Peek(HeadSize)
	if err != nil && err != io.EOF {
		return nil, err
	}
	kind := sniff.Guess(head)
	if kind == sniff.Zip {
		return onlyFileInZip(in)
	}
	return decompress(in, kind)
}

// decompressor reads decompressed data, and keeps returning its first error, which a Peek of bufio would otherwise
// swallow.
type decompressor struct {
	src io.Reader
	err error
}

// Read returns decompressed bytes. After the first error, it returns that error on every call, so that a caller who only
// peeks through a bufio.Reader cannot lose it.
func (d *decompressor) Read(p []byte) (int, error) {
	if d.err != nil {
		return 0, d.err
	}
	n, err := d.src.Read(p)
	d.err = commonError(err)
	return n, d.err
}

// commonError translates the errors of the decompressors into this package's, so that one cause has the same error in
// all formats.
func commonError(err error) error {
	switch err {
	case xz.ErrBuf:
		return io.ErrUnexpectedEOF
	case xz.ErrMemlimit, zstd.ErrWindowSizeExceeded, zstd.ErrDecoderSizeExceeded:
		return errWindow
	case gzip.ErrHeader, xz.ErrFormat, zstd.ErrMagicMismatch:
		// The format was recognised by the start of the input, so a bad header is taken to be data after the first stream.
		return ErrTrailing
	case gzip.ErrChecksum, zip.ErrChecksum, xz.ErrData, zstd.ErrCRCMismatch:
		return ErrChecksum
	}
	if _, damaged := errors.AsType[bzip2.StructuralError](err); damaged {
		return fmt.Errorf("%w (%w)", ErrChecksum, err)
	}
	return err
}

// gzipReader reads gzip files in a row. Unlike package gzip, it allows the zeros with which
// bsdtar pads what it writes to a pipe.
type gzipReader struct {
	in       *bufio.Reader
	stream   gzip.Reader
	inStream bool  // false before the first stream, and between two streams
	err      error // of a damaged stream; every later Read repeats it
}

func newGzipReader(in *bufio.Reader) *gzipReader { return &gzipReader{in: in} }

// skipZeros discards the zero bytes at the start of in. It returns io.EOF if nothing else follows them.
func skipZeros(in *bufio.Reader) error {
	for {
		next, err := in.Peek(1)
		if err != nil || next[0] != 0 {
			return err
		}
		in.Discard(1)
	}
}

// Read decompresses the current gzip stream. At its end it skips zero padding, and goes on with the next stream. It returns
// io.EOF only at the end of the whole input.
func (g *gzipReader) Read(p []byte) (int, error) {
	if !g.inStream {
		if err := skipZeros(g.in); err != nil {
			return 0, err
		}
		g.err = g.stream.Reset(g.in)
		g.stream.Multistream(false) // package gzip would report the padding as a bad header
		g.inStream = true
	}
	if g.err != nil {
		return 0, g.err
	}
	n, err := g.stream.Read(p)
	if err == io.EOF {
		g.inStream = false
		return n, nil
	}
	g.err = err
	return n, err
}
