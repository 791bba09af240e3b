package host

import (
	"cmp"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// nodeFiles reads the files of one node by their paths on that node.
type nodeFiles struct {
	// root reads by paths inside the node's root; see pathInRoot.
	root *input.Reader
	// bare is set if the root is a copy of the kubelet's directory alone.
	bare bool
}

// pathInRoot converts a path on the node to a path inside the root. The two differ only in a bare copy, whose root is
// the kubelet's directory. A path outside that directory is then converted to a path that does not exist.
func (f nodeFiles) pathInRoot(path string) string {
	if !f.bare {
		return path
	}
	if isWithin(path, node.StateDir) {
		return cmp.Or(strings.TrimPrefix(path, node.StateDir), "/")
	}
	return "/nowhere" + path
}

// readFile returns the bytes of a file of the node.
func (f nodeFiles) readFile(path string) ([]byte, error) {
	c, err := f.root.ReadFile(f.pathInRoot(path), nil)
	return c.Bytes, err
}

// stat describes the file at a path of the node, following links.
func (f nodeFiles) stat(path string) (fs.FileInfo, error) { return f.root.Stat(f.pathInRoot(path)) }

// names returns the sorted names in a directory of the node, without hidden names, pipes, sockets and devices.
func (f nodeFiles) names(dir string) ([]string, error) { return f.root.Names(f.pathInRoot(dir)) }

// resolve returns the absolute, link-free path at which this process reaches a path of the node.
func (f nodeFiles) resolve(path string) (string, error) { return f.root.Resolve(f.pathInRoot(path)) }

// isDir reports whether a path of the node leads to a directory.
func (f nodeFiles) isDir(path string) bool { return isDir(f.root, f.pathInRoot(path)) }

// listDir returns the names in a directory of the node, and ignores errors.
func (f nodeFiles) listDir(dir string) []string {
	all, _ := f.names(dir)
	return all
}

// modTime returns when a file of the node was modified, or the zero time if that is unknown.
func (f nodeFiles) modTime(path string) time.Time {
	info, err := f.stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// changedAfter reports whether file was modified after t, or cannot be examined.
func (f nodeFiles) changedAfter(file string, t time.Time) bool {
	info, err := f.root.Stat(file)
	return err != nil || info.ModTime().After(t)
}

// socketsIn returns the paths of the sockets in a directory of the node.
func (f nodeFiles) socketsIn(dir string) (sockets []string, err error) {
	files, err := f.root.FS(f.pathInRoot(dir))
	if err != nil {
		return nil, err
	}
	entries, err := fs.ReadDir(files, ".")
	for _, entry := range entries {
		if entry.Type()&fs.ModeSocket != 0 {
			sockets = append(sockets, path.Join(dir, entry.Name()))
		}
	}
	return sockets, err
}

// withSubdirs returns a directory of the node and all visible directories below it. It follows no links.
func (f nodeFiles) withSubdirs(dir string) []string {
	dirs := []string{dir}
	entries, _ := f.root.Entries(f.pathInRoot(dir)) // a caller that lists dir gets the same error
	for _, e := range entries {
		if e.Dir && !isHidden(e.Name) {
			dirs = append(dirs, f.withSubdirs(path.Join(dir, e.Name))...)
		}
	}
	return dirs
}

// socketsInRegistry returns the paths of the sockets in a registry of plugins. The kubelet watches its subdirectories too.
func (f nodeFiles) socketsInRegistry(registry string) (all []string, err error) {
	for _, dir := range f.withSubdirs(registry) {
		sockets, err := f.socketsIn(dir)
		if err != nil {
			return nil, err
		}
		all = append(all, sockets...)
	}
	return all, nil
}

// probe connects to a socket of the node, and hangs up. It returns nil if something listens there.
func (f nodeFiles) probe(socket string) error {
	resolved, err := f.resolve(socket)
	if err != nil {
		return err
	}
	return rewrite.Probe(resolved)
}

// plainFiles returns a reader of the node's files. Unlike the result of [NewFileReader], this reader does not know the names
// of the state files, and never reads a file again because the kubelet is in the middle of updating it.
func (opts Options) plainFiles() *input.Reader {
	return &input.Reader{Root: opts.Root, Archive: opts.Archive}
}

// NewFileReader returns a reader of the files inside root that knows the names of state files and their backups. It
// reads a state file again if it catches the kubelet between two writes.
func NewFileReader(root string, pipes input.Pipes) *input.Reader {
	r := &input.Reader{Root: root, Pipes: pipes, BackupMark: rewrite.BackupMark, BackupLog: rewrite.Log}
	for _, f := range kubelet.Files() {
		r.Known = append(r.Known, f.Name)
		if flat := path.Base(f.Name); flat != f.Name { // people often copy all state files into one directory
			r.Known = append(r.Known, flat)
		}
	}
	readOnlineCPUs := func() string {
		c, _ := r.ReadFile("/sys/devices/system/cpu/online", nil)
		return strings.TrimSpace(string(c.Bytes))
	}
	r.IsMidUpdate = func(path string, content []byte) bool { return startup.IsMidUpdate(path, content, readOnlineCPUs) }
	return r
}

// IsMissing reports whether err, an error of package input, says that there is no such file. Unlike [input.IsAbsent], it is
// false for a symbolic link whose target does not exist.
func IsMissing(err error) bool {
	reason := input.ReasonOf(err)
	return reason == input.Missing || reason == input.NotDirectory
}

func isDir(files *input.Reader, name string) bool {
	info, err := files.Stat(name)
	return err == nil && info.IsDir()
}

// exists reports whether there is anything at name, even a dangling link.
func exists(files *input.Reader, name string) bool {
	_, err := files.Lstat(name)
	return err == nil
}
