package crashfs_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Two callers with the same seed make the same calls, one in a real directory and one in crashfs.
func TestRandomCallsGiveTheResultsOfARealDirectory(t *testing.T) {
	for seed := range uint64(effort.Times(30)) {
		onDisk := &caller{disk: afero.NewOsFs(), root: t.TempDir(), r: rand.New(rand.NewPCG(seed, 0))}
		inMemory := &caller{disk: crashfs.New(), r: rand.New(rand.NewPCG(seed, 0))}
		var calls []string
		for range 200 {
			want, got := onDisk.call(), inMemory.call()
			if got != want {
				t.Fatalf("seed %d, after these calls:\n%s\n got %s\nwant %s", seed, strings.Join(calls, "\n"), got, want)
			}
			calls = append(calls, want)
		}
		if want, got := onDisk.list(t, "/"), inMemory.list(t, "/"); got != want {
			t.Fatalf("seed %d, after these calls:\n%s\nthe disk has\n%s\nwant\n%s", seed, strings.Join(calls, "\n"), got, want)
		}
		for _, f := range onDisk.files {
			_ = f.Close() // some are closed already
		}
	}
}

// A caller makes random calls. Its modes always give the owner access, so that root and other users get the same results.
type caller struct {
	disk  afero.Fs
	root  string
	r     *rand.Rand
	files []afero.File
}

// call makes one call, and describes the call and its result.
func (c *caller) call() string {
	if len(c.files) > 0 && c.r.IntN(2) == 0 {
		i := len(c.files) - 1 - c.r.IntN(min(len(c.files), 3))
		return fmt.Sprintf("file %d: %s", i, c.callOnFile(c.files[i]))
	}
	name := c.randomName()
	path := c.root + name
	switch c.r.IntN(12) {
	case 0:
		return describe(c.disk.Mkdir(path, 0o700), "Mkdir %s", name)
	case 1:
		slash := ""
		// crashfs ignores a slash after the name of an existing file.
		if _, err := c.disk.Stat(path); err != nil && c.r.IntN(2) == 0 {
			slash = "/"
		}
		return describe(c.disk.MkdirAll(path+slash, 0o700), "MkdirAll %s%s", name, slash)
	case 2:
		return describe(c.disk.Remove(path), "Remove %s", name)
	case 3:
		return describe(c.disk.RemoveAll(path), "RemoveAll %s", name)
	case 4, 5:
		to := c.randomName()
		return describe(c.disk.Rename(path, c.root+to), "Rename %s %s", name, to)
	case 6:
		mode := 0o700 | fs.FileMode(c.r.IntN(0o100))
		return describe(c.disk.Chmod(path, mode), "Chmod %s %v", name, mode)
	case 7:
		info, err := c.disk.Stat(path)
		return describe(err, "Stat %s: %s", name, attributes(info))
	}
	flag := []int{os.O_RDONLY, os.O_WRONLY, os.O_RDWR}[c.r.IntN(3)]
	for _, extra := range []int{os.O_CREATE, os.O_CREATE, os.O_CREATE | os.O_EXCL, os.O_TRUNC, os.O_APPEND} {
		if c.r.IntN(4) == 0 {
			flag |= extra
		}
	}
	f, err := c.disk.OpenFile(path, flag, 0o600)
	if err == nil {
		c.files = append(c.files, f)
	}
	return describe(err, "OpenFile %s %#x as file %d", name, flag, len(c.files)-1)
}

// randomName chooses among few names, so that the calls often meet each other's files.
func (c *caller) randomName() string {
	name := ""
	for range []int{1, 1, 1, 2, 2, 3}[c.r.IntN(6)] {
		name += []string{"/a", "/b", "/c"}[c.r.IntN(3)]
	}
	return name
}

func (c *caller) callOnFile(f afero.File) string {
	data := []byte(fmt.Sprint(c.r.Uint64() >> c.r.IntN(64)))
	off := c.r.Int64N(30) - 3
	switch c.r.IntN(20) {
	case 0:
		return describe(f.Close(), "Close")
	case 1, 2, 3:
		n, err := f.Read(data)
		return describe(err, "Read %d: %q", len(data), data[:n])
	case 4, 5:
		n, err := f.ReadAt(data, off)
		return describe(err, "ReadAt %d at %d: %q", len(data), off, data[:n])
	case 6, 7:
		n, err := f.WriteAt(data, off)
		return describe(err, "WriteAt %s at %d: %d", data, off, n)
	case 8:
		return describe(f.Truncate(off), "Truncate %d", off)
	case 9:
		info, err := f.Stat()
		return describe(err, "Stat: %s", attributes(info))
	case 10, 11:
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return "no Seek, because each file system has its own offsets in a directory"
		}
		whence := c.r.IntN(3)
		at, err := f.Seek(off-10, whence)
		return describe(err, "Seek %d from %d: %d", off-10, whence, at)
	case 12, 13, 14:
		return listInBatches(f, c.r.IntN(4)-1)
	}
	n, err := f.Write(data)
	return describe(err, "Write %s: %d", data, n)
}

// listInBatches reads a directory until after its end, and rewinds it. It sorts the names, because a real disk has its own order.
func listInBatches(dir afero.File, count int) string {
	var text string
	var all []string
	for range 4 {
		names, err := dir.Readdirnames(count)
		text += describe(err, "Readdirnames %d: %d names", count, len(names)) + "; "
		all = append(all, names...)
	}
	slices.Sort(all)
	_, err := dir.Seek(0, io.SeekStart)
	return describe(err, "%s%q; Seek to the start", text, all)
}

// list describes all files below a directory.
func (c *caller) list(t *testing.T, dir string) string {
	infos, err := afero.ReadDir(c.disk, c.root+dir)
	must(t, err)
	var b strings.Builder
	for _, info := range infos {
		name := dir + info.Name()
		fmt.Fprintln(&b, name, attributes(info))
		if info.IsDir() {
			b.WriteString(c.list(t, name+"/"))
			continue
		}
		data, err := afero.ReadFile(c.disk, c.root+name)
		must(t, err)
		fmt.Fprintf(&b, "%q\n", data)
	}
	return b.String()
}

func attributes(info fs.FileInfo) string {
	switch {
	case info == nil:
		return "nothing"
	case info.IsDir():
		return fmt.Sprintf("directory %s, %v", info.Name(), info.Mode().Perm())
	}
	return fmt.Sprintf("file %s, %v, %d bytes", info.Name(), info.Mode(), info.Size())
}

// describe adds to a text what a program can learn from an error without reading its message.
func describe(err error, format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	var errno syscall.Errno
	switch {
	case err == nil:
		return text
	case err == io.EOF:
		return text + " (EOF)"
	case errors.As(err, &errno):
		return fmt.Sprintf("%s (%v)", text, errno)
	}
	return text + " (an error)"
}

// The random calls use only ordinary names.
func TestOddNamesGiveTheErrorsOfARealDirectory(t *testing.T) {
	root := t.TempDir()
	results := func(disk afero.Fs) []string {
		must(t, disk.MkdirAll(root+"/a", 0o700))
		_, statErr := disk.Stat("")
		return []string{
			describe(statErr, "Stat of no name"),
			describe(disk.MkdirAll("", 0o700), "MkdirAll of no name"),
			describe(disk.RemoveAll(""), "RemoveAll of no name"),
			describe(disk.RemoveAll(root+"/a/."), "RemoveAll of a dot"),
			describe(disk.Mkdir(root+"/a/"+strings.Repeat("x", 255), 0o700), "Mkdir of the longest name"),
			describe(disk.Mkdir(root+"/a/"+strings.Repeat("x", 256), 0o700), "Mkdir of a longer name"),
		}
	}
	if got, want := results(crashfs.New()), results(afero.NewOsFs()); !slices.Equal(got, want) {
		t.Errorf(" got %q\nwant %q", got, want)
	}
}
