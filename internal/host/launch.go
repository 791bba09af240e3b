package host

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// ReadLayout reads only how a node launches its kubelet, without the runtime's paths.
func ReadLayout(opts Options) node.Layout {
	r := &reader{opts: opts, files: &input.Reader{Root: opts.Root, Archive: opts.Archive}}
	r.readLaunch()
	return r.Layout
}

// readLaunch finds the kubelet that would start next, and returns its command line.
func (r *reader) readLaunch() config.Line {
	found := recordOrReplay(r, &r.facts.Launch, r.findLaunch)
	r.Layout = found.Layout
	for _, g := range found.Gaps {
		configGiven := r.opts.Config != "" || r.opts.NoConfig
		onlyLacksUnit := r.Origin == node.Presumed && g.Path == ""
		replaced := r.opts.Flags != nil || (configGiven && onlyLacksUnit)
		if g.Part != gap.Config || !replaced {
			r.Gaps = append(r.Gaps, g)
		}
	}
	if found.Guessed && r.Gaps.Has(gap.Config) {
		r.Gaps.Add(gap.Release, found.Binary, errors.New("nothing shows that the node runs "+found.Binary))
		found.Binary, found.Version = "", ""
	}
	line := config.NewLine(r.Args.Strings())
	if r.opts.Flags != nil {
		line, r.Omitted = *r.opts.Flags, nil
		if r.Origin == node.FromProcess {
			r.Origin = node.Presumed
		}
	}
	r.Dir = node.StateDir
	if line.RootDir != "" && !r.opts.Bare {
		r.Dir, r.RootDir = line.RootDir, line.RootDir
	}
	r.Name = strings.ToLower(cmp.Or(strings.TrimSpace(line.Hostname), found.Hostname))
	r.Kubelet = node.Kubelet{Version: found.Version, Binary: found.Binary}
	r.Kubelet.Running = recordOrReplay(r, &r.facts.Listening, func() bool { return r.kubeletListens(r.Dir) })
	if release, ok := kubelet.ParseRelease(found.Version); ok && slices.Contains(startup.Releases(), release.Name) {
		r.Kubelet.Release = release.Name
	}
	return line
}

func (r *reader) findLaunch() launch.Result {
	found := launch.Find(launchHost{r})
	if r.opts.Root == "" && r.opts.Archive == nil {
		found.Hostname, _ = os.Hostname()
	}
	return found
}

func (r *reader) kubeletListens(dir string) bool {
	return !r.opts.Bare && r.opts.Archive == nil && rewrite.Listens(r.opts.Root, dir)
}

// findRuntime takes the runtime's paths from the kubelet's configuration. containerd has its
// socket in its state directory, or beside it with the same name.
func (r *reader) findRuntime() {
	endpoint := r.Source.RuntimeEndpoint()
	if strings.HasPrefix(endpoint, "npipe:") {
		r.Gaps.Add(gap.Model, "", errWindows)
	}
	socket := strings.TrimPrefix(endpoint, "unix://")
	if !path.IsAbs(socket) {
		return
	}
	r.RuntimeSocket = path.Clean(socket)
	if strings.HasPrefix(r.RuntimeSocket, "/var/run/") { // a copy may lack that link
		r.RuntimeSocket = strings.TrimPrefix(r.RuntimeSocket, "/var")
	}
	for _, dir := range []string{path.Dir(r.RuntimeSocket), strings.TrimSuffix(r.RuntimeSocket, ".sock")} {
		if isDir(r.files, r.pathInRoot(dir+"/io.containerd.runtime.v2.task")) {
			r.RuntimeDir = dir
		}
	}
}

// launchHost is a node as package launch reads it.
type launchHost struct{ r *reader }

func (h launchHost) Read(path string) ([]byte, error) {
	files := *h.r.files
	files.Limit, files.IsMidUpdate = config.MaxSize, nil
	c, err := files.ReadFile(h.r.pathInRoot(path), nil)
	if err != nil {
		return nil, withoutPath(err)
	}
	return c.Bytes, nil
}

func (h launchHost) Names(dir string) ([]string, error) {
	names, err := h.r.files.Names(h.r.pathInRoot(dir))
	return names, withoutPath(err)
}

func (h launchHost) Link(path string) string {
	target, _ := h.r.files.Readlink(h.r.pathInRoot(path))
	return target
}

// Exists takes a file behind a directory that may not be searched for absent. Read tells them apart.
func (h launchHost) Exists(path string) bool {
	_, err := h.r.files.Lstat(h.r.pathInRoot(path))
	return err == nil
}

func (h launchHost) LocalPath(path string) string {
	resolved, _ := h.r.files.Resolve(h.r.pathInRoot(path))
	return resolved
}

func (h launchHost) Script(file string) string {
	if !path.IsAbs(file) {
		return ""
	}
	f, err := h.r.files.Open(h.r.pathInRoot(file))
	if err != nil {
		return ""
	}
	defer f.Close()
	var head [2]byte
	if _, err := io.ReadFull(f, head[:]); err != nil || string(head[:]) != "#!" {
		return ""
	}
	text, _ := h.Read(file)
	if slices.Contains(text, 0) { // it carries a binary
		return ""
	}
	return string(text)
}

func (h launchHost) Version(file string) (string, error) {
	if !path.IsAbs(file) {
		return "", systemd.ErrMissing
	}
	f, err := h.r.files.Open(h.r.pathInRoot(file))
	if err != nil {
		return "", withoutPath(err)
	}
	defer f.Close()
	return launch.ScanVersion(f), nil
}

func (h launchHost) Listening(dir string) time.Time {
	// This socket comes after the CPU and memory managers have started, and ignores --root-dir.
	info, err := h.r.files.Stat(node.StateDir + "/device-plugins/kubelet.sock")
	if err != nil || !h.r.kubeletListens(dir) {
		return time.Time{}
	}
	return info.ModTime()
}

// withoutPath turns an error of package input into one of systemd.Files.
func withoutPath(err error) error {
	e, ok := errors.AsType[*input.Error](err)
	switch {
	case !ok:
		return err
	case IsMissing(err) || e.Reason == input.DanglingLink:
		return systemd.ErrMissing
	}
	return pathlessError{e}
}

// pathlessError is an error of package input whose text does not name the file.
type pathlessError struct{ err *input.Error }

func (p pathlessError) Error() string { return "it " + p.err.Message }
func (p pathlessError) Unwrap() error { return p.err }
