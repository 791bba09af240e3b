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

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// ReadLayout reads only how a node launches its kubelet: the service, the arguments and the kubelet's directory. It leaves
// the paths of the container runtime empty, since they come from the configuration, which it does not read.
func ReadLayout(opts Options) node.Layout {
	r := readerThrough(opts.plainFiles(), opts)
	r.readLaunch()
	return r.snap.Layout
}

// readLaunch finds out how the node would start its kubelet next, and returns that command line. It also sets the
// snapshot's Layout, Dir, Name and Kubelet, and adds gaps for what stays unknown. If the caller has given flags in
// Options.Flags, they replace those of the node.
func (r *reader) readLaunch() config.Line {
	found := recordOrReplay(r, &r.facts.Launch, r.findLaunch)
	r.snap.Layout = found.Layout
	for _, g := range found.Gaps {
		if !r.opts.fillsLaunchGap(g, r.snap.Origin) {
			r.snap.Gaps = append(r.snap.Gaps, g)
		}
	}
	// A binary that was merely found at a usual path may be a leftover that the node no longer runs. If it is not even known
	// how the kubelet is started, the version of that binary is not trusted.
	if found.Guessed && r.snap.Gaps.Has(gap.Config) {
		r.snap.Gaps.Add(gap.Release, found.Binary, errors.New("nothing shows that the node runs "+found.Binary))
		found.Binary, found.Version = "", ""
	}
	line := r.chooseFlags()
	r.snap.Dir = node.StateDir
	if line.RootDir != "" && !r.opts.Bare { // a copy of only the kubelet's directory always appears at the default path
		// Snapshot.Dir is always the directory in use, whereas Snapshot.RootDir stays empty unless --root-dir is given.
		r.snap.Dir, r.snap.RootDir = line.RootDir, line.RootDir
	}
	name := cmp.Or(strings.TrimSpace(line.Hostname), found.Hostname)
	if secret.IsHostName(name) { // only a well-formed name is safe in the commands that ckpt prints
		r.snap.Name = strings.ToLower(name) // the kubelet also converts the name to lower case
	}
	r.snap.Kubelet = node.Kubelet{Version: found.Version, Binary: found.Binary}
	listens := recordOrReplay(r, &r.facts.Listening, func() bool { return r.opts.kubeletHasStarted(r.snap.Dir) })
	// In older archives, Listening is set for a kubelet that is still starting too. Its process then has only a start time.
	isStarting := found.Process != nil && !found.Process.Started.IsZero() && found.Process.Ready.IsZero()
	r.snap.Kubelet.Running = listens && !isStarting
	if release, known := ParseRelease(found.Version); known {
		r.snap.Kubelet.Release = release
	}
	return line
}

// chooseFlags returns the command line that the caller has given in Options.Flags, or else the node's own. The caller's
// flags make the node's own irrelevant, so in that case it also drops the snapshot's doubts about them.
func (r *reader) chooseFlags() config.Line {
	if r.opts.Flags == nil {
		return config.NewLine(r.snap.Args.Strings())
	}
	r.snap.Omitted = nil // the files with flags that a copy may lack
	if r.snap.Origin == node.FromProcess {
		// The answer must not say that it used the flags of the running kubelet. No service was found either, or Origin would
		// be FromService. That leaves Presumed, for which the answer names no source of the flags.
		r.snap.Origin = node.Presumed
	}
	if r.snap.IsTalos() && r.opts.Flags.Config == "" { // Talos always adds --config to extraArgs
		return r.opts.Flags.With("--config=" + r.ownConfigPath())
	}
	return *r.opts.Flags
}

// ownConfigPath returns the value of --config among the node's own flags.
func (r *reader) ownConfigPath() string { return config.NewLine(r.snap.Args.Strings()).Config }

// fillsLaunchGap reports whether the user's options make up for g, a piece of missing evidence about how the kubelet is started.
// origin says where the node's own flags were found.
//
// If the user has given the kubelet's flags, nothing about its configuration is missing any more. If the user has only said
// which configuration file to use, if any, that makes up for a systemd unit that was not found, but not for an unreadable file.
// MicroShift's file also makes up for a unit that is not understood, because no flag of its kubelet matters.
func (opts Options) fillsLaunchGap(g gap.Gap, origin node.Origin) bool {
	if g.Part != gap.Config {
		return false
	}
	if opts.Flags != nil {
		return true
	}
	configGiven := opts.Config != "" || opts.NoConfig
	onlyLacksService := origin == node.Presumed && g.Path == "" // no unit was found, and no particular file is to blame
	isNotUnderstood := g.Next != ""
	return (configGiven && onlyLacksService) || (isNotUnderstood && node.IsMicroShiftConfig(opts.Config))
}

// findLaunch finds out how the node launches its kubelet, and returns that with possible secrets masked. It adds the path
// of the kubeconfig file if that exists. If the node is this machine, it takes the host name from the kernel and not from
// /etc/hostname.
func (r *reader) findLaunch() launch.Result {
	host := newLaunchHost(r.files, r.opts)
	var hostname string
	if r.opts.Root == "" && r.opts.Archive == nil {
		hostname, _ = os.Hostname()
	}
	var stoppedService string
	if before := r.opts.beforeStop; before != nil {
		stoppedService = before.Service
	}
	found := launch.Find(host, hostname, stoppedService)
	if file := config.NewLine(found.Args.Strings()).Kubeconfig; path.IsAbs(file) && host.Exists(file) {
		found.Kubeconfig = file
	}
	r.unmaskedLaunch = found
	return r.maskLaunch(found)
}

// kubeletHasStarted reports whether a kubelet runs in dir, and has accepted its state files.
func (opts Options) kubeletHasStarted(dir string) bool {
	return opts.mayReachKubelet() && rewrite.HasStarted(opts.Root, dir)
}

// mayReachKubelet is false for an archive, and for a copy of only the kubelet's directory.
func (opts Options) mayReachKubelet() bool { return !opts.Bare && opts.Archive == nil }

// findRuntime sets Snapshot.RuntimeSocket to the socket of the container runtime that the kubelet is configured to use. If
// the endpoint is a Windows pipe, it adds a gap instead.
//
// It also sets Snapshot.RuntimeDir if it finds containerd's state directory. That is either the directory that contains the
// socket, or the socket's path without ".sock". If both have containerd's state, the second is used.
func (r *reader) findRuntime() {
	endpoint := r.snap.Source.RuntimeEndpoint()
	if strings.HasPrefix(endpoint, "npipe:") {
		r.snap.Gaps.Add(gap.Model, "", errWindows)
		return
	}
	socket := strings.TrimPrefix(endpoint, "unix://")
	if !path.IsAbs(socket) {
		return
	}
	r.snap.RuntimeSocket = path.Clean(socket)
	if strings.HasPrefix(r.snap.RuntimeSocket, "/var/run/") { // /var/run is a link to /run, and a copy of a node may lack it
		r.snap.RuntimeSocket = strings.TrimPrefix(r.snap.RuntimeSocket, "/var")
	}
	for _, dir := range []string{path.Dir(r.snap.RuntimeSocket), strings.TrimSuffix(r.snap.RuntimeSocket, ".sock")} {
		if r.files.isDir(dir + "/io.containerd.runtime.v2.task") {
			r.snap.RuntimeDir = dir
		}
	}
}

// launchHost gives package launch access to a node's files.
type launchHost struct {
	files   nodeFiles
	opts    Options
	limited *input.Reader // like files.root, but limits the size of each file and of all files together
}

// maxLaunchFiles bounds units, environment files and scripts together.
const maxLaunchFiles = 8 << 20

// newLaunchHost returns the view of the node's files through which package launch finds out how the kubelet is started.
// It limits the size of each file and of all files together, and does not retry the read of a recently written file.
func newLaunchHost(files nodeFiles, opts Options) launchHost {
	host := launchHost{files: files, opts: opts, limited: files.root.WithQuota(maxLaunchFiles, "files that start the kubelet")}
	host.limited.Limit = config.MaxSize
	host.limited.IsMidUpdate = nil
	host.limited.OnLimit = nil // package launch also reads the files of other services, and decides which limits matter
	return host
}

// Read returns the content of a file of the node, which may have up to config.MaxSize bytes. If the file does not exist, the
// error is systemd.ErrMissing.
func (h launchHost) Read(path string) ([]byte, error) {
	c, err := h.limited.ReadFile(h.files.pathInRoot(path), nil)
	if err != nil {
		return nil, withoutPath(err)
	}
	return c.Bytes, nil
}

// Names returns the sorted names in a directory of the node, without hidden names. If the directory does not exist, the error
// is systemd.ErrMissing.
func (h launchHost) Names(dir string) ([]string, error) {
	names, err := h.files.names(dir)
	return names, withoutPath(err)
}

// Link returns the target of a symbolic link on the node, or "" if path is not a link or cannot be read.
func (h launchHost) Link(path string) string {
	return h.files.root.Readlink(h.files.pathInRoot(path))
}

// Exists reports whether there is anything at path. It also returns false if a directory on the way may not be
// searched. The error of Read distinguishes the two cases.
func (h launchHost) Exists(path string) bool {
	return exists(h.files.root, h.files.pathInRoot(path))
}

// LocalPath returns the path at which this process reaches a path of the node, with links resolved. It returns "" if the path
// cannot be resolved.
func (h launchHost) LocalPath(path string) string {
	resolved, _ := h.files.resolve(path)
	return resolved
}

// Script returns the text of a script on the node: a text file that starts with "#!". It returns "" for any other file, for one
// that cannot be opened, and for a relative path. The error is that of reading a file which starts like a script.
func (h launchHost) Script(file string) (string, error) {
	if !path.IsAbs(file) {
		return "", nil
	}
	f, err := h.files.root.Open(h.files.pathInRoot(file))
	if err != nil {
		return "", nil
	}
	defer f.Close()
	var head [2]byte
	if _, err := io.ReadFull(f, head[:]); err != nil || string(head[:]) != "#!" { // do not read all of a large binary
		return "", nil
	}
	text, err := h.Read(file)
	if slices.Contains(text, 0) { // a NUL byte shows that the script has an embedded binary
		return "", nil
	}
	return string(text), err
}

// Version returns the Kubernetes version in a binary of the node, without running it, or "" if the binary has none. A relative
// path counts as missing.
func (h launchHost) Version(file string) (string, error) {
	if !path.IsAbs(file) {
		return "", systemd.ErrMissing
	}
	f, err := h.files.root.Open(h.files.pathInRoot(file))
	if err != nil {
		return "", withoutPath(err)
	}
	defer f.Close()
	return launch.ScanVersion(f), nil
}

// Listening returns since when a kubelet has been listening in its directory dir, or the zero time if none listens there. The
// time is that at which the kubelet created its socket for device plugins.
func (h launchHost) Listening(dir string) time.Time {
	if !h.opts.kubeletHasStarted(dir) {
		return time.Time{}
	}
	return lastStart(h.files)
}

// withoutPath converts an error of package input to the form that the interface systemd.Files promises. A path that leads
// to nothing gives systemd.ErrMissing. Any other such error loses its path, because the caller adds that itself.
func withoutPath(err error) error {
	e, ok := errors.AsType[*input.Error](err)
	switch {
	case !ok:
		return err
	case input.IsAbsent(err):
		return systemd.ErrMissing
	}
	return pathlessError{e}
}

// pathlessError is an error of package input whose text does not name the file.
type pathlessError struct{ err *input.Error }

func (p pathlessError) Error() string { return "it " + p.err.Message }
func (p pathlessError) Unwrap() error { return p.err }

// Is makes an error about one of ckpt's limits match launch.ErrPastLimit.
func (p pathlessError) Is(target error) bool {
	return target == launch.ErrPastLimit && input.IsPastLimit(p.err)
}
