package input

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
)

// archive makes a tar archive of files, and of links, which begin with "-> ".
func archive(t testing.TB, files ...[2]string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		h := &tar.Header{Name: f[0], Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(f[1]))}
		if to, ok := strings.CutPrefix(f[1], "-> "); ok {
			h.Typeflag, h.Linkname, h.Size = tar.TypeSymlink, to, 0
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if h.Size > 0 {
			if _, err := io.WriteString(w, f[1]); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// read holds all of a tar archive.
func read(blob []byte) (*Archive, error) {
	a := NewArchive()
	for t := tar.NewReader(bytes.NewReader(blob)); ; {
		h, err := t.Next()
		if err == io.EOF {
			return a, nil
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) {
			return nil, err
		}
		content, err := io.ReadAll(io.LimitReader(t, 1<<16))
		if err != nil {
			return nil, err
		}
		a.Add(h, Held{Bytes: content})
	}
}

// TestArchive: a path in an archive means what it would mean after chroot.
func TestArchive(t *testing.T) {
	a, err := read(archive(t, [2]string{"secret", "s"}, [2]string{".", "x"}, [2]string{"./node/etc/a", "none"}, [2]string{"./node/etc/a", "one"}, [2]string{"node/etc/link", "-> /etc/a"},
		[2]string{"node/out", "-> ../../secret"}, [2]string{"node/loop", "-> loop"}, [2]string{"../../node/up", "two"}, [2]string{"node/etc/a/b", "in the way"}, [2]string{"node/etc", "in the way"}))
	if err != nil {
		t.Fatal(err)
	}
	r := &Reader{Archive: a, Root: "/node"}
	for path, want := range map[string]string{"/etc/a": "one", "etc/link": "one", "/up": "two", "/out": "dangling-link", "/loop": "symlink-loop", "/secret": "missing", "/etc": "directory", "/etc/a/b": "not-directory"} {
		c, err := r.ReadFile(path, nil)
		var e *Error
		if got := string(c.Bytes); errors.As(err, &e) {
			if string(e.Reason) != want {
				t.Errorf("%s: %v, want %s", path, err, want)
			}
		} else if got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	if names, err := r.Names("/etc"); err != nil || strings.Join(names, " ") != "a link" {
		t.Errorf("got the names %q, %v; want a and link", names, err)
	}
	sys, err := r.FS("/etc")
	if err != nil {
		t.Fatal(err)
	}
	if blob, err := fs.ReadFile(sys, "link"); err != nil || string(blob) != "one" {
		t.Errorf("read %q, %v through the link; want one", blob, err)
	}
	if _, err := fs.Stat(sys, "none"); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

// TestTake: a directory that is taken out keeps its path, and nothing is added any more.
func TestTake(t *testing.T) {
	a, err := read(archive(t, [2]string{"all/one/a", strings.Repeat("x", 1000)}, [2]string{"all/two/a", "two"}))
	if err != nil {
		t.Fatal(err)
	}
	before := a.Held()
	one := a.Take("/all/one")
	if one.Held() < 1000 || a.Held() > before-1000 {
		t.Errorf("%d bytes of %d were taken, %d are left", one.Held(), before, a.Held())
	}
	for _, tt := range []struct {
		a    *Archive
		path string
		want bool
	}{{one, "/all/one/a", true}, {one, "/all/two/a", false}, {a, "/all/one/a", false}, {a, "/all/two/a", true}} {
		if _, err := (&Reader{Archive: tt.a}).ReadFile(tt.path, nil); err == nil != tt.want {
			t.Errorf("%s: got the error %v, want readable = %t", tt.path, err, tt.want)
		}
	}
	if err := a.Add(&tar.Header{Name: "all/one/b", Typeflag: tar.TypeReg}, Held{}); !errors.Is(err, ErrTaken) {
		t.Error(err)
	}
	if all := a.Take("/"); all.Held() == 0 || a.Held() != 0 {
		t.Errorf("%d bytes of all were taken, %d are left", all.Held(), a.Held())
	}
}

// TestHardLink: a second name for a file is the file, or else nothing that can be read.
func TestHardLink(t *testing.T) {
	a, err := read(archive(t, [2]string{"a", "one"}))
	if err != nil {
		t.Fatal(err)
	}
	for name, to := range map[string]string{"b": "a", "c": "elsewhere"} {
		if err := a.Add(&tar.Header{Name: name, Linkname: to, Typeflag: tar.TypeLink}, Held{}); err != nil {
			t.Fatal(err)
		}
	}
	r := &Reader{Archive: a}
	if c, err := r.ReadFile("/b", nil); string(c.Bytes) != "one" {
		t.Error(c, err)
	}
	if _, err := r.ReadFile("/c", nil); !IsGap(err) {
		t.Error(err)
	}
}

// FuzzArchive: what is no archive is refused, and whatever is in one can be looked up.
func FuzzArchive(f *testing.F) {
	f.Add(archive(f, [2]string{"a/b", "c"}, [2]string{"a/l", "-> ../a/b"}))
	f.Add([]byte{0x1f, 0x8b, 8, 0})
	f.Fuzz(func(t *testing.T, blob []byte) {
		a, err := read(blob)
		if err != nil {
			return
		}
		r := &Reader{Archive: a}
		names, _ := r.Names("/")
		for _, name := range names {
			if _, err := r.Lstat(name); err != nil {
				t.Errorf("listed, but %v", err)
			}
			_, _ = r.ReadFile(name, nil)
			_, _ = r.Names(name)
		}
	})
}
