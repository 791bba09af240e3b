package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Options says where a node is, and what stands in for what it has. The zero Where
// is this machine.
type Options struct {
	// Root is the directory in which the node's files are; "": this machine.
	Root string
	// Archive is where Root is, if that is not in the file system.
	Archive *input.Archive
	// Bare: Root is a copy of the kubelet's directory alone.
	Bare bool
	// Stdin is what the file "-" reads.
	Stdin io.Reader

	// Flags are the kubelet's command line; nil: that of its unit.
	Flags *config.Line
	// Gates are feature gates over those that the kubelet is configured with.
	Gates map[string]bool
	// Config and ConfigDir name the configuration and the directory of drop-in files;
	// "": those of the flags. NoConfig: there is no configuration file.
	Config, ConfigDir string
	NoConfig          bool
	// Settings, FIELD=VALUE each, change the configuration in thought.
	Settings []string

	// Machine is the file with a description of the machine. Sysfs and Procfs are read
	// as its /sys and /proc.
	Machine, Sysfs, Procfs string
	// Containers and Pods are files with the output of "crictl ps -a -o json" and
	// "kubectl get pods -o json".
	Containers, Pods string
	PodCache         *PodCache // may be nil

	// Releases are those to answer for, Current and Next among them; none: that of the
	// node, or all known.
	Releases []string
	// Versions are Releases as the user wrote them, with their patch numbers.
	Versions []string
	// Only one manager is started, and its file alone is read, unless Whole is set.
	Only  kubelet.Kind
	Whole bool
}

// Read reads a node. Its error is about what w names.
func Read(ctx context.Context, w Options) (*node.Snapshot, error) {
	r, err := newReader(w)
	if err != nil {
		return nil, err
	}
	return r.readAll(ctx)
}

// ReadKubelet is Read, but fails for a node without a kubelet, unless w names a release.
func ReadKubelet(ctx context.Context, w Options) (*node.Snapshot, error) {
	snap, err := Read(ctx, w)
	if err == nil && snap.NoKubelet() && w.Releases == nil {
		return nil, fmt.Errorf("there is no kubelet: %s does not exist", snap.HostDir)
	}
	return snap, err
}

// IsCopy reports whether the node at w has to be repaired elsewhere. The caller's own root never is.
func (w Options) IsCopy(snap *node.Snapshot, ownRoot string) bool {
	return w.Archive != nil || snap.Collected || w.Root != ownRoot && !snap.Live
}

// StatePath returns where a state file of snap is, for this process or within w.Archive.
func (w Options) StatePath(snap *node.Snapshot, f kubelet.File) string {
	if flat := path.Base(f.Name); w.Bare {
		if files := (&input.Reader{Root: w.Root, Archive: w.Archive}); !exists(files, "/"+f.Name) && exists(files, "/"+flat) {
			return filepath.Join(w.Root, flat)
		}
	} else if at := f.Path(snap.RootDir); at != path.Join(snap.Dir, f.Name) { // it ignores --root-dir
		return filepath.Join(w.Root, at)
	}
	return filepath.Join(snap.HostDir, f.Name)
}

func newReader(w Options) (*reader, error) {
	r := &reader{Options: w, files: Reader(w.Root, w.Stdin)}
	if r.files.Archive = w.Archive; w.Archive != nil {
		r.files.Limit = maxState
	}
	var e *input.Error
	if _, err := r.files.ReadFile("/", nil); errors.As(err, &e) && e.Reason == input.BadRoot {
		return nil, fmt.Errorf("the root %q cannot be read: %w", w.Root, e.Err)
	}
	return r, r.readManifest()
}

func (r *reader) readAll(ctx context.Context) (*node.Snapshot, error) {
	w, n := r.Options, &r.Snapshot
	q := &n.Input
	q.Gates, q.Only, q.Lenient = w.Gates, w.Only, w.Only == ""
	line := r.readLaunch()
	n.HostDir = n.Dir
	if w.Root != "" {
		n.HostDir = filepath.Join(w.Root, r.place(n.Dir))
		// An absolute link on the way would lead this process out of the root.
		if dir, err := r.files.Resolve(r.place(n.Dir)); err == nil {
			root, _ := r.files.Resolve("/")
			n.HostDir = filepath.Join(w.Root, strings.TrimPrefix(dir, root))
		}
	}
	n.Live = exists(r.files, "/proc/self")
	n.SOS = isDir(r.files, "/sos_commands")
	var err error
	if q.Releases, err = relative(w.Releases, n.Kubelet.Minor()); err != nil && (n.Kubelet.Version == "" || n.Kubelet.Release != "" || r.releaseNamed()) {
		return nil, err
	}
	if err := r.readConfig(line); err != nil {
		return nil, err
	}
	if err := r.readMachine(); err != nil {
		return nil, err
	}
	r.readState()
	r.checkPageSizes()
	if err := r.readContainers(); err != nil {
		return nil, err
	}
	n.Booted = fact(r, &r.facts.Booted, r.bootTime)
	r.readRunning(ctx)
	if w.Whole {
		r.readDrivers()
	}
	n.Accepted = fact(r, &r.facts.Accepted, r.acceptedCosts)
	r.readPodNames()
	r.crossCheck()
	return n, nil
}

// Releases that depend on the node: its own, and the one after that.
const Current, Next = "current", "next"

// ParseRelease returns the release of a version, and whether it can be simulated. Words such as
// Next stand for themselves.
func ParseRelease(version string, words ...string) (release string, known bool) {
	if slices.Contains(words, version) {
		return version, true
	}
	r, _ := kubelet.ParseRelease(strings.TrimSpace(version))
	return r.Name, slices.Contains(startup.Releases(), r.Name)
}

// relative replaces Current and Next by those of a node with a kubelet of the release own. After
// the newest that is known comes none, which is an error only if nothing else is asked.
func relative(releases []string, own string) (found []string, err error) {
	all := startup.Releases()
	for _, name := range releases {
		if name == Current || name == Next {
			minor, _ := release.Parse(own)
			if name == Next {
				minor++
			}
			switch {
			case slices.Contains(all, minor.String()): // own need not be among them
				name = minor.String()
			case slices.Contains(all, own):
				err = fmt.Errorf("no kubelet after %s is known", own)
				continue
			default:
				return nil, fmt.Errorf("the release of this node's kubelet is not known, so neither is the %s one", name)
			}
		}
		if !slices.Contains(found, name) {
			found = append(found, name)
		}
	}
	if found != nil {
		err = nil
	}
	return found, err
}

// reader is a node while it is read.
type reader struct {
	Options
	node.Snapshot
	files *input.Reader
	facts manifest.Facts
	// pageSizesUnsure is set if the machine may have more sizes of hugepages than it shows.
	pageSizesUnsure bool
}

// Reader reads files inside root as they are read of a node: a state file that is
// between two writes is read again.
func Reader(root string, stdin io.Reader) *input.Reader {
	r := &input.Reader{Root: root, Stdin: stdin, BackupMark: rewrite.BackupMark, BackupLog: rewrite.Log}
	for _, f := range kubelet.Files() {
		r.Known = append(r.Known, f.Name)
	}
	r.Halfway = func(path string, content []byte) bool {
		return startup.IsMidUpdate(path, content, func() string {
			c, _ := r.ReadFile("/sys/devices/system/cpu/online", nil)
			return strings.TrimSpace(string(c.Bytes))
		})
	}
	return r
}

func (r *reader) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// place is where path, one on the node, is inside the root.
func (r *reader) place(path string) string {
	if !r.Bare {
		return path
	}
	if rest, ok := strings.CutPrefix(path, node.StateDir); ok {
		return cmp.Or(rest, "/")
	}
	return "/nowhere" + path
}

// read returns the bytes of a file of the node.
func (r *reader) read(path string) ([]byte, error) {
	c, err := r.files.ReadFile(r.place(path), nil)
	return c.Bytes, err
}

// readNamed reads a file that the caller names: inside the root or, if it is not
// there, outside.
func (r *reader) readNamed(path string) ([]byte, error) {
	if path == input.Stdin {
		return readOutside(path, r.Stdin)
	}
	c, err := r.files.ReadFile(path, nil)
	if r.Root == "" || !Missing(err) && !(r.Collected && input.IsGap(err)) {
		return c.Bytes, err
	}
	blob, err2 := readOutside(path, r.Stdin)
	if err2 != nil {
		return nil, err
	}
	r.note("%s is not inside %s: read outside of it", path, r.Root)
	return blob, nil
}

// readOutside reads a file of the caller, or standard input.
func readOutside(path string, stdin io.Reader) ([]byte, error) {
	files := &input.Reader{Stdin: stdin}
	if path != input.Stdin {
		c, err := files.ReadFile(path, nil)
		return c.Bytes, err
	}
	for item := range files.Expand([]string{path}) {
		c, err := item.Load(nil)
		return c.Bytes, err
	}
	return nil, nil
}

// Missing reports whether err says that there is no such file.
func Missing(err error) bool {
	var e *input.Error
	return errors.As(err, &e) && (e.Reason == input.Missing || e.Reason == input.NotDirectory)
}
