package compare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	kubeletsum "k8s.io/kubernetes/pkg/kubelet/checkpointmanager/checksum"
)

// nobody is the user of the managers if the test runs as root, whom no permission would stop.
const nobody = 65534

// A disk holds the directories of both managers. As root it is a small tmpfs, which can be filled.
type disk struct {
	root    string
	mounted bool
}

func newDisk(t *testing.T) *disk {
	root, err := os.MkdirTemp("", "compare") // the parent of t.TempDir is closed to nobody
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	must(t, os.Chmod(root, 0o777))
	err = syscall.Unshare(syscall.CLONE_NEWNS)
	if errors.Is(err, fs.ErrPermission) {
		return &disk{root: root}
	}
	must(t, err)
	must(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	must(t, syscall.Mount("tmpfs", root, "tmpfs", 0, "size=128k,nr_inodes=40,mode=777"))
	t.Cleanup(func() { syscall.Unmount(root, syscall.MNT_DETACH) })
	return &disk{root: root, mounted: true}
}

func (d *disk) asUser(do func() error) error {
	if os.Getuid() == 0 {
		if err := syscall.Setfsuid(nobody); err != nil {
			return err
		}
		defer syscall.Setfsuid(0)
	}
	return do()
}

// A fault lasts for one call.
type fault string

const (
	noFault       fault = ""
	dirReadOnly   fault = "directory without write permission"
	dirUnreadable fault = "directory without read permission"
	dirClosed     fault = "directory without any permission"
	noDescriptor  fault = "no file descriptor"
	noBlock       fault = "no free block"
	noInode       fault = "no free inode"
	oneInode      fault = "one free inode"
	diskReadOnly  fault = "read-only mount"
)

func (d *disk) faults() []fault {
	all := []fault{dirReadOnly, dirUnreadable, dirClosed, noDescriptor}
	if d.mounted {
		all = append(all, noBlock, noInode, oneInode, diskReadOnly)
	}
	return all
}

// inject starts a fault, and returns the function that ends it.
func (d *disk) inject(t *testing.T, f fault, dir string) (end func()) {
	switch f {
	case dirReadOnly:
		return restrict(t, dir, 0o500)
	case dirUnreadable:
		return restrict(t, dir, 0o300)
	case dirClosed:
		return restrict(t, dir, 0)
	case noDescriptor:
		return forbidDescriptors(t)
	case noBlock:
		return d.fill(t, make([]byte, 1<<20), 0)
	case noInode:
		return d.fill(t, nil, 0)
	case oneInode:
		return d.fill(t, nil, 1)
	case diskReadOnly:
		must(t, syscall.Mount("", d.root, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
		return func() { must(t, syscall.Mount("", d.root, "", syscall.MS_REMOUNT, "")) }
	}
	return func() {}
}

func restrict(t *testing.T, dir string, mode fs.FileMode) (end func()) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}
	}
	must(t, errors.Join(err, os.Chmod(dir, mode)))
	return func() { must(t, os.Chmod(dir, info.Mode())) }
}

func forbidDescriptors(t *testing.T) (end func()) {
	var old syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &old))
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 0, Max: old.Max}))
	return func() { must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &old)) }
}

// fill writes files until the disk is full, and removes a few of them again.
func (d *disk) fill(t *testing.T, content []byte, spare int) (end func()) {
	ballast := filepath.Join(d.root, "ballast")
	err := os.Mkdir(ballast, 0o700)
	for i := 0; err == nil; i++ {
		err = os.WriteFile(filepath.Join(ballast, fmt.Sprint(i)), content, 0o600)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk ended with %v, want ENOSPC", err)
	}
	for i := range spare {
		must(t, os.Remove(filepath.Join(ballast, fmt.Sprint(i))))
	}
	return func() { must(t, os.RemoveAll(ballast)) }
}

// A disturbance is what somebody else puts in the place of a checkpoint.
type disturbance struct {
	name   string
	asRoot bool
	put    func(path string) error
}

// intact has the checksum that the kubelet gives its value.
var intact = fmt.Sprintf(`{"Value":"outside","Sum":%d}`, kubeletsum.New("outside"))

var disturbances = []disturbance{
	{name: "nothing", put: func(string) error { return nil }},
	{name: "intact file", put: file(intact, 0o600)},
	{name: "corrupt file", put: file(`{"Value":"outside","Sum":1}`, 0o600)},
	{name: "empty file", put: file("", 0o600)},
	{name: "file that all may read", put: file(intact, 0o644)},
	{name: "unreadable file", put: file(intact, 0)},
	{name: "file of root", asRoot: true, put: file(intact, 0o600)},
	{name: "link to a file", put: linkToFile(0o600)},
	{name: "link to an unreadable file", put: linkToFile(0)},
	{name: "link to another key", put: link("b.json")},
	{name: "dangling link", put: link("missing")},
	{name: "link to itself", put: func(path string) error { return os.Symlink(filepath.Base(path), path) }},
	{name: "link to a directory", put: link("..")},
	{name: "directory", put: func(path string) error { return os.Mkdir(path, 0o755) }},
	{name: "socket", put: func(path string) error { return syscall.Mknod(path, syscall.S_IFSOCK|0o600, 0) }},
	{name: "no directory", put: func(path string) error { return os.RemoveAll(filepath.Dir(path)) }},
}

func file(content string, mode fs.FileMode) func(string) error {
	return func(path string) error {
		return errors.Join(os.WriteFile(path, []byte(content), 0o600), os.Chmod(path, mode))
	}
}

func link(to string) func(string) error {
	return func(path string) error { return os.Symlink(to, path) }
}

func linkToFile(mode fs.FileMode) func(string) error {
	return func(path string) error {
		target := filepath.Join(filepath.Dir(path), ".target")
		return errors.Join(os.RemoveAll(target), file(intact, mode)(target), os.Symlink(".target", path))
	}
}

func (d *disk) disturb(with disturbance, dir, key string) error {
	path := filepath.Join(dir, key)
	if err := d.asUser(func() error { return errors.Join(os.MkdirAll(dir, 0o755), os.RemoveAll(path)) }); err != nil {
		return err
	}
	if with.asRoot {
		return with.put(path)
	}
	return d.asUser(func() error { return with.put(path) })
}

// files are the entries of a directory, with itself as ".". They are empty if it is missing.
type files map[string]entry

type entry struct {
	mode    fs.FileMode
	target  fs.FileMode // the mode at the end of a link, or else the same
	owner   uint32
	content string
}

func snapshot(t *testing.T, dir string) files {
	all := files{}
	listed, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return all
	}
	must(t, err)
	all["."] = entryAt(t, dir)
	for _, e := range listed {
		all[e.Name()] = entryAt(t, filepath.Join(dir, e.Name()))
	}
	return all
}

func entryAt(t *testing.T, path string) entry {
	info, err := os.Lstat(path)
	must(t, err)
	e := entry{mode: info.Mode(), owner: info.Sys().(*syscall.Stat_t).Uid}
	if target, err := os.Stat(path); err == nil {
		e.target = target.Mode()
	}
	if e.mode.IsRegular() {
		content, err := os.ReadFile(path)
		if !errors.Is(err, fs.ErrPermission) {
			must(t, err)
		}
		e.content = string(content)
	}
	return e
}
