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
func ReadLayout(w Options) node.Layout {
	r := &reader{Options: w, files: &input.Reader{Root: w.Root, Archive: w.Archive}}
	r.readLaunch()
	return r.Layout
}

// readLaunch finds the kubelet that would start next, and returns its command line.
func (r *reader) readLaunch() config.Line {
	found := fact(r, &r.facts.Launch, r.findLaunch)
	r.Layout = found.Layout
	for _, g := range found.Gaps {
		replaced := r.Flags != nil || (r.Config != "" || r.NoConfig) && r.Origin == node.Presumed && g.Path == ""
		if g.Part != gap.Config || !replaced {
			r.Gaps = append(r.Gaps, g)
		}
	}
	if found.Guessed && r.Gaps.Has(gap.Config) {
		r.Gaps.Add(gap.Release, found.Binary, errors.New("nothing shows that the node runs "+found.Binary))
		found.Binary, found.Version = "", ""
	}
	line := config.NewLine(r.Args.Strings())
	if r.Flags != nil {
		line, r.Omitted = *r.Flags, nil
		if r.Origin == node.FromProcess {
			r.Origin = node.Presumed
		}
	}
	if r.Dir = node.StateDir; line.RootDir != "" && !r.Bare {
		r.Dir, r.RootDir = line.RootDir, line.RootDir
	}
	r.Snapshot.Name = strings.ToLower(cmp.Or(strings.TrimSpace(line.Hostname), found.Hostname))
	r.Kubelet = node.Kubelet{Version: found.Version, Binary: found.Binary}
	r.Kubelet.Running = fact(r, &r.facts.Listening, func() bool { return r.listens(r.Dir) })
	if release, ok := kubelet.ParseRelease(found.Version); ok && slices.Contains(startup.Releases(), release.Name) {
		r.Kubelet.Release = release.Name
	}
	return line
}

func (r *reader) findLaunch() launch.Result {
	found := launch.Find(launchHost{r})
	if r.Root == "" && r.Archive == nil {
		found.Hostname, _ = os.Hostname()
	}
	return found
}

func (r *reader) listens(dir string) bool {
	return !r.Bare && r.Archive == nil && rewrite.Listens(r.Root, dir)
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
	if r.RuntimeSocket = path.Clean(socket); strings.HasPrefix(r.RuntimeSocket, "/var/run/") { // a copy may lack that link
		r.RuntimeSocket = strings.TrimPrefix(r.RuntimeSocket, "/var")
	}
	for _, dir := range []string{path.Dir(r.RuntimeSocket), strings.TrimSuffix(r.RuntimeSocket, ".sock")} {
		if isDir(r.files, r.place(dir+"/io.containerd.runtime.v2.task")) {
			r.RuntimeDir = dir
		}
	}
}

// launchHost is a node as package launch reads it.
type launchHost struct{ r *reader }

func (h launchHost) Read(path string) ([]byte, error) {
	files := *h.r.files
	files.Limit, files.Halfway = config.MaxSize, nil
	c, err := files.ReadFile(h.r.place(path), nil)
	if err != nil {
		return nil, withoutPath(err)
	}
	return c.Bytes, nil
}

func (h launchHost) Names(dir string) ([]string, error) {
	names, err := h.r.files.Names(h.r.place(dir))
	return names, withoutPath(err)
}

func (h launchHost) Link(path string) string {
	target, _ := h.r.files.Readlink(h.r.place(path))
	return target
}

// Exists takes a file behind a directory that may not be searched for absent. Read tells them apart.
func (h launchHost) Exists(path string) bool {
	_, err := h.r.files.Lstat(h.r.place(path))
	return err == nil
}

func (h launchHost) Script(file string) string {
	if !path.IsAbs(file) {
		return ""
	}
	f, err := h.r.files.Open(h.r.place(file))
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
	f, err := h.r.files.Open(h.r.place(file))
	if err != nil {
		return "", withoutPath(err)
	}
	defer f.Close()
	return launch.ScanVersion(f), nil
}

func (h launchHost) Listening(dir string) time.Time {
	// This socket comes after the CPU and memory managers have started, and ignores --root-dir.
	info, err := h.r.files.Stat(node.StateDir + "/device-plugins/kubelet.sock")
	if err != nil || !h.r.listens(dir) {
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
	case Missing(err) || e.Reason == input.DanglingLink:
		return systemd.ErrMissing
	}
	return pathless{e}
}

type pathless struct{ err *input.Error }

func (p pathless) Error() string { return "it " + p.err.Message }
func (p pathless) Unwrap() error { return p.err }
