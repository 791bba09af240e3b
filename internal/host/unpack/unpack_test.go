package unpack

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// The archives in testdata were made of these members by GNU tar, Info-ZIP and the
// compressors' own programs.
const members = "5 d ;0 d/file content;2 d/link file;"

func samples(t testing.TB, pattern string) map[string][]byte {
	names, err := filepath.Glob("testdata/" + pattern)
	if len(names) == 0 {
		t.Fatal("no samples", err)
	}
	all := map[string][]byte{}
	for _, name := range names {
		if all[name], err = os.ReadFile(name); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func list(src io.Reader) (string, error) {
	var out strings.Builder
	r, err := NewReader(src)
	for err == nil {
		var h *tar.Header
		if h, err = r.Next(); err == io.EOF {
			if err = r.NextArchive(); err == io.EOF {
				return out.String(), nil
			}
		} else if err == nil {
			content := []byte(h.Linkname)
			if h.Typeflag == tar.TypeReg {
				content = make([]byte, min(h.Size, 100))
				_, err = io.ReadFull(r, content)
			}
			fmt.Fprintf(&out, "%c %s %s;", h.Typeflag, path.Clean(h.Name), content)
		}
	}
	return out.String(), err
}

func section(blob []byte) io.Reader {
	return io.NewSectionReader(bytes.NewReader(blob), 0, int64(len(blob)))
}

func TestFormats(t *testing.T) {
	for name, blob := range samples(t, "*.*") {
		for _, src := range []io.Reader{bytes.NewReader(blob), section(blob)} {
			if got, err := list(src); got != members || err != nil || !Recognize(blob) {
				t.Errorf("%s: %q, %v; recognized: %t", name, got, err, Recognize(blob))
			}
		}
		for size := 16; size < len(blob); size += 13 {
			if _, err := list(section(blob[:size])); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("%s, cut at %d: %v", name, size, err)
			}
		}
	}
}

func TestJoined(t *testing.T) {
	for name, blob := range samples(t, "*.tar.*") {
		if got, err := list(section(slices.Concat(blob, blob))); got != members+members || err != nil {
			t.Errorf("%s: got %q, %v; want its members twice", name, got, err)
		}
		if got, err := list(section(append(blob, "and something else"...))); got != members || err == nil {
			t.Errorf("%s with trailing text: %q, %v", name, got, err)
		}
	}
}

func TestWindowLimit(t *testing.T) {
	for name, blob := range samples(t, "window/*") {
		if _, err := list(section(blob)); err != errWindow {
			t.Errorf("%s: got %v, want %v", name, err, errWindow)
		}
	}
}

func TestZip(t *testing.T) {
	for _, c := range effort.Few(3, []struct {
		header zip.FileHeader
		count  int
		want   string
	}{
		{zip.FileHeader{Name: `a\b`}, 1, "0 a/b ;<nil>"},
		{zip.FileHeader{Name: "a", CRC32: 1, CompressedSize64: 1, UncompressedSize64: 1}, 1, "invalid checksum"},
		{zip.FileHeader{Name: "a", Method: 99, UncompressedSize64: 1}, 1, "unsupported"},
		{zip.FileHeader{Name: "a", Flags: flagEncrypted}, 1, "encrypted"},
		{zip.FileHeader{Name: "a", CompressedSize64: 200}, 10, "overlap"},
		{zip.FileHeader{Name: "a"}, MaxZipIndex / indexCost, "its index needs more"},
	}) {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for range c.count {
			if _, err := w.CreateRaw(new(c.header)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(list(section(b.Bytes()))); !strings.Contains(got, c.want) {
			t.Errorf("got %.100s, want %s", got, c.want)
		}
	}
}

// A file and a pipe give the same members.
func FuzzReader(f *testing.F) {
	for _, blob := range samples(f, "*.*") {
		f.Add(blob)
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		file, fileErr := list(section(blob))
		pipe, pipeErr := list(bytes.NewReader(blob))
		if file != pipe || (fileErr == nil) != (pipeErr == nil) {
			t.Errorf("file: %q, %v; pipe: %q, %v", file, fileErr, pipe, pipeErr)
		}
	})
}
