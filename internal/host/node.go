package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Options says where a node is, and which parts of it the caller overrides. The zero value
// is this machine.
type Options struct {
	// Root is the directory that contains the node's files. If it is empty, the node is this machine.
	Root string
	// Archive is the archive that contains Root, or nil if Root is in the file system.
	Archive *input.Archive
	// Bare is set if Root is a copy of the kubelet's directory alone.
	Bare bool
	// Pipes are the pipes that Config, Machine, Containers and Pods may name.
	Pipes input.Pipes
	// Cache is shared by options that differ only in their node. It may be nil.
	Cache *Cache
	// AskService returns the status of a systemd unit of the node at root, or nil if the status is unknown. The field
	// may be nil.
	AskService func(ctx context.Context, root, unit string) *ServiceStatus

	// Flags are the kubelet's command line. If Flags is nil, the command line of the kubelet's unit is used.
	Flags *config.Line
	// Gates override the feature gates in the kubelet's configuration.
	Gates map[string]bool
	// Config and ConfigDir name the configuration and the directory of drop-in files. If they are empty, the
	// kubelet's flags decide. NoConfig says that there is no configuration file.
	Config, ConfigDir string
	NoConfig          bool
	// Settings, FIELD=VALUE each, change the configuration for the simulation only.
	Settings []string

	// Machine is the file with a description of the machine. Sysfs and Procfs are read
	// as its /sys and /proc.
	Machine, Sysfs, Procfs string
	// Containers and Pods are files with the output of "crictl ps -a -o json" and
	// "kubectl get pods -o json".
	Containers, Pods string

	// Releases are the releases to answer for, and may include Current and Next. The default is the node's release,
	// or all known releases if the node's release is not found.
	Releases []string
	// Versions are Releases as the user wrote them, with their patch numbers.
	Versions []string
	// ShowSecrets leaves the node's flags and configuration as they are. Otherwise they are masked as they are read.
	ShowSecrets bool
	// Only restricts the simulation to the manager of one kind of state file. Only that file is then read, unless
	// Whole is set.
	Only  kubelet.Kind
	Whole bool

	// beforeStop is the node as it was read before the caller stopped its kubelet, or nil. See [AfterStop].
	beforeStop *node.Snapshot
}

// Read returns the snapshot of the node at opts. A part of the node that cannot be read is not an error. It is recorded as
// missing evidence in Snapshot.Gaps. Read fails only if a root, file, setting or release that opts names cannot be used.
func Read(ctx context.Context, opts Options) (*node.Snapshot, error) {
	r, err := newReader(opts)
	if err != nil {
		return nil, err
	}
	return r.readAll(ctx)
}

// ErrNoKubelet is the error of [ReadKubelet] for a machine that is not a Kubernetes node.
var ErrNoKubelet = errors.New("there is no kubelet")

// ReadKubelet returns the snapshot of the node at opts, like [Read]. But if the machine has no kubelet, it fails with
// ErrNoKubelet. A caller that asks for particular releases gets the snapshot even then.
func ReadKubelet(ctx context.Context, opts Options) (*node.Snapshot, error) {
	snap, err := Read(ctx, opts)
	if err != nil || !snap.NoKubelet() || opts.Releases != nil {
		return snap, err
	}
	err = fmt.Errorf("%w: %s does not exist", ErrNoKubelet, snap.HostDir)
	if rootMayBeWrong := opts.Root != "" && opts.Archive == nil; rootMayBeWrong {
		return nil, fmt.Errorf("%w; check that %s is the root directory of a node", err, opts.Root)
	}
	return nil, err
}

// IsCopy reports whether snap, which was read with opts, describes a copy of a node, which ckpt cannot repair. Archives and
// the output of ckpt collect are always copies.
//
// ownRoot is the directory that the user has given with --root, or "". The node at that root is not a copy, and neither is a
// running system. Any other directory, such as one that a search has found, is a copy.
func (opts Options) IsCopy(snap *node.Snapshot, ownRoot string) bool {
	foreignTree := opts.Root != ownRoot && !snap.Live
	return opts.Archive != nil || snap.Collected || foreignTree
}

// StatePath returns the path at which this process finds the state file f of snap. If opts.Archive is set, the path is
// inside that archive. In a copy of only the kubelet's directory (opts.Bare), a file that belongs in a subdirectory may
// also lie directly at the top.
func (opts Options) StatePath(snap *node.Snapshot, f kubelet.File) string {
	if opts.Bare {
		flat := path.Base(f.Name)
		files := opts.plainFiles()
		if !exists(files, "/"+f.Name) && exists(files, "/"+flat) {
			return filepath.Join(opts.Root, flat)
		}
		return filepath.Join(snap.HostDir, f.Name)
	}
	// snap.HostDir is where this process reaches the kubelet's directory, snap.Dir. With a custom --root-dir, the device manager's
	// file is outside that directory, because it always stays below /var/lib/kubelet.
	onNode := f.Path(snap.RootDir)
	if isInKubeletDir := onNode == path.Join(snap.Dir, f.Name); isInKubeletDir {
		return filepath.Join(snap.HostDir, f.Name)
	}
	return filepath.Join(opts.Root, onNode)
}

// newReader returns a reader of the node at opts, with its manifest loaded if it was collected. It fails if the root
// cannot be read.
func newReader(opts Options) (*reader, error) {
	r := readerThrough(NewFileReader(opts.Root, nil /* pipes */), opts)
	if opts.Archive != nil {
		r.files.root.Archive = opts.Archive
		r.files.root.Limit = maxState // no larger file of an archive is kept in memory, whether it is a state file or not
	}
	// Reading a directory always fails, but the reason shows whether the root itself is usable.
	if _, err := r.files.root.ReadFile("/", nil); input.ReasonOf(err) == input.BadRoot {
		return nil, fmt.Errorf("the root %q cannot be read: %w", opts.Root, errors.Unwrap(err))
	}
	// The ._NAME files that macOS has added to a copy are not on the node, so listings leave them out.
	r.files.root.SkipCompanions = copiedOnMac(r.files.root)
	return r, r.readManifest()
}

// readerThrough returns a reader of the node at opts, with an empty snapshot. All files are read through root.
func readerThrough(root *input.Reader, opts Options) *reader {
	return &reader{snap: new(node.Snapshot), opts: opts, files: nodeFiles{root: root, bare: opts.Bare}}
}

// readAll reads all parts of the node, and returns its snapshot. A part that cannot be read is recorded as missing evidence in
// Snapshot.Gaps. readAll fails only if a file, setting or release that the options name cannot be used.
//
// The order matters, because most steps use what earlier ones have stored in r.snap. ckpt collect packs the result of each step
// that is wrapped in recordOrReplay. When its archive is read later, that result is used, and the step does not run.
func (r *reader) readAll(ctx context.Context) (*node.Snapshot, error) {
	r.readSlowInput()
	addLimitGap := r.watchLimits()
	r.snap.Input.Gates = r.opts.Gates
	r.snap.Input.Only = r.opts.Only
	// A simulation of the whole kubelet only warns about unknown configuration fields, as a real kubelet does.
	r.snap.Input.Lenient = r.opts.Only == ""
	r.opts.beforeStop, _ = ctx.Value(beforeStopKey{}).(*node.Snapshot)
	line := r.readLaunch()
	r.snap.Input.Previous = r.snap.Kubelet.Minor()
	r.snap.Root, r.snap.HostDir = r.opts.Root, r.hostPath(r.snap.Dir)
	r.recallKubelet()
	// Live and SOS are independent: an sos report that includes /proc/self gets both, although it is a copy. Code that must
	// rule out such a report has to test SOS too.
	r.snap.Live = exists(r.files.root, "/proc/self")
	r.snap.SOS = isDir(r.files.root, "/sos_commands")
	r.snap.BrokenLink = recordOrReplay(r, &r.facts.BrokenLink, r.findBrokenLink)
	if err := r.chooseReleases(); err != nil {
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
	if err := r.readPodsAndContainers(); err != nil {
		return nil, err
	}
	r.snap.Booted = recordOrReplay(r, &r.facts.Booted, func() time.Time { return bootTime(r.files) })
	r.readDrivers(ctx)
	r.readRunning(ctx)
	if r.opts.Only == "" || r.opts.Whole {
		r.snap.DeviceNodes = recordOrReplay(r, &r.facts.DeviceNodes, func() holdings.DeviceNodes { return r.askForDeviceNodes(ctx) })
	}
	r.snap.ReservedCgroups = recordOrReplay(r, &r.facts.Cgroups, cgroupReader{r.snap, r.files, r.opts}.readReservedCgroups)
	r.snap.UserNamespaces = recordOrReplay(r, &r.facts.UserNamespaces, r.readUserNamespaces)
	r.findLinkedPaths()
	r.readPrerequisites()
	r.readAcceptedLosses()
	r.readResealed()
	r.snap.PluginSockets = recordOrReplay(r, &r.facts.PluginSockets, func() (found startup.PluginSockets) {
		if before := r.opts.beforeStop; before != nil {
			r.snap.PluginSocket, r.snap.SilentSockets = before.PluginSocket, before.SilentSockets
			return before.PluginSockets
		}
		found, r.snap.PluginSocket, r.snap.SilentSockets = pluginFinder{r.snap, r.files}.findSockets(ctx)
		return found
	})
	r.snap.Since = recordOrReplay(r, &r.facts.Since, r.changesSinceStart)
	r.snap.AwaitsTalos = recordOrReplay(r, &r.facts.AwaitsTalos, r.findAwaitedChecks)
	// That the kubelet has started with the node's own configuration says nothing about a configuration that the caller gives.
	if !r.opts.isConfigOverridden() {
		r.snap.Kubelet.StartedAsConfigured = recordOrReplay(r, &r.facts.StartedAsConfigured, r.startedAsConfigured)
	}
	r.readAllocatedPodNames()
	if err := r.readSpecs(); err != nil {
		return nil, err
	}
	r.dropInvalidPodNames()
	r.readStoppedDevicePods(ctx)
	r.readDeviceFileAge()
	r.readOutage(ctx)
	addLimitGap()
	crossChecker{r.snap, r.files, r.opts}.crossCheck(ctx)
	return r.snap, nil
}

// AwaitInput reads the pipes and the list of pods that opts name, and keeps them for [Read]. It is for a caller that
// reads files of the node before it calls Read. opts must have a Cache.
func AwaitInput(opts Options) { readerThrough(opts.plainFiles(), opts).readSlowInput() }

// readSlowInput reads the list of pods, and all pipes that the options name. A node changes while ckpt waits for a command
// such as kubectl. If some of the node were read before that wait, ckpt would compare old state files with new pods.
//
// An error is reported by the step that uses the input, so that it does not hide a wrong setting.
func (r *reader) readSlowInput() {
	for _, path := range []string{r.opts.Config, r.opts.Machine, r.opts.Containers} {
		if r.opts.Pipes[path] != nil {
			_, _ = r.opts.readOutsideRoot(path) // the pipe keeps the result
		}
	}
	if r.opts.Pods != "" {
		r.podList, r.podListErr = r.readPodList()
	}
}

// chooseReleases sets Snapshot.Input.Releases to the releases that the caller has asked to simulate. It fails if it cannot tell
// which release "current" or "next" stands for.
//
// There is one exception: the caller has used only those keywords, and the node's kubelet is too old or too new for ckpt.
// The list then stays empty, and checkRelease later reports the unsupported kubelet as a gap in the snapshot.
func (r *reader) chooseReleases() (err error) {
	r.snap.Input.Releases, r.snap.SkippedRelease, err = resolveReleases(r.opts.Releases, r.snap.Kubelet.Minor())
	isUnsupported := r.snap.Kubelet.Version != "" && r.snap.Kubelet.Release == "" // only a supported version has a Release
	if isUnsupported && !r.opts.isReleaseNamed() {
		return nil
	}
	return err
}

// Current and Next stand for releases that depend on the node: the installed release, and the release after it.
const Current, Next = "current", "next"

// ParseRelease returns the release of a version, such as 1.36 for v1.36.2, and whether it can be simulated. A version
// that is one of keywords, such as Next, is returned as it is and counts as known.
func ParseRelease(version string, keywords ...string) (release string, known bool) {
	if slices.Contains(keywords, version) {
		return version, true
	}
	r, _ := kubelet.ParseRelease(strings.TrimSpace(version))
	return r.Name, slices.Contains(startup.Releases(), r.Name)
}

// resolveReleases returns releases without duplicates. It replaces the keyword Current by the installed release, and Next
// by the release after that. It fails if a keyword stands for a release that ckpt does not know or cannot determine.
//
// The exception is Next on a node with the newest release that ckpt knows: its release is then returned as skipped. That is an
// error only if no other release remains.
func resolveReleases(releases []string, installed string) (resolved []string, skipped string, err error) {
	known := startup.Releases()
	for _, name := range releases {
		if name != Current && name != Next {
			resolved = collections.AppendUnique(resolved, name)
			continue
		}
		wanted, _ := release.Parse(installed) // a minor number, such as 36 for 1.36
		if name == Next {
			wanted++
		}
		switch {
		case slices.Contains(known, wanted.String()): // the next release may be known although the installed one is too old
			resolved = collections.AppendUnique(resolved, wanted.String())
		case slices.Contains(known, installed): // the keyword is Next, and the installed release is the newest known one
			skipped = wanted.String()
		default:
			return nil, "", fmt.Errorf("ckpt cannot determine the %s release, because the release of this node's kubelet is not known", name)
		}
	}
	if skipped != "" && resolved == nil {
		return nil, "", fmt.Errorf("ckpt does not know any kubelet release after %s", installed)
	}
	return resolved, skipped, nil
}

// reader reads the parts of one node in order, and stores them in a snapshot. What it cannot read becomes a gap there: a
// record of missing evidence and its reason.
type reader struct {
	snap  *node.Snapshot
	opts  Options
	files nodeFiles
	facts manifest.Facts
	// unmaskedLaunch has the paths that masking removes from the kubelet's flags. It is empty for a collected node.
	unmaskedLaunch launch.Result
	// loggedPods are the pods in /var/log/pods, by UID. podList is the content of the file Options.Pods, or nil.
	loggedPods map[string]node.Pod
	podList    *podList
	podListErr error
	// pageSizesUnsure is set if the machine may have more sizes of hugepages than it shows.
	pageSizesUnsure bool
}

// addNote adds a remark for the user to the snapshot.
func (r *reader) addNote(format string, args ...any) {
	r.snap.Notes = append(r.snap.Notes, fmt.Sprintf(format, args...))
}

// readUserFile reads a file or pipe that the user has named in an option. It looks inside the node's
// root first; if the file is not there, it reads it from this machine and adds a note.
func (r *reader) readUserFile(path string) ([]byte, error) {
	if r.opts.Pipes[path] != nil {
		return r.opts.readOutsideRoot(path)
	}
	c, err := r.files.root.ReadFile(path, nil)
	notCollected := r.snap.Collected && input.IsGap(err) // ckpt collect has not packed the file
	mayBeOutsideRoot := r.opts.Root != "" && (IsMissing(err) || notCollected)
	if !mayBeOutsideRoot {
		return c.Bytes, err
	}
	blob, outsideErr := r.opts.readOutsideRoot(path)
	if outsideErr != nil && notCollected { // outsideErr is not wrapped, because the file may well exist on the node
		return nil, fmt.Errorf("on this machine, %v; the node's archive does not have the file either", outsideErr)
	}
	if outsideErr != nil {
		return nil, err // this machine was only a fallback, so report why the file could not be read inside the root
	}
	r.addNote("%s is not inside %s, so it was read from this machine", path, r.opts.Root)
	return blob, nil
}

// isReleaseNamed reports whether the caller has asked for a release by its number, and not only as "current" or "next".
func (opts Options) isReleaseNamed() bool {
	return slices.ContainsFunc(opts.Releases, func(name string) bool { return name != Current && name != Next })
}

// isConfigOverridden reports whether the caller has replaced a part of the node's configuration.
func (opts Options) isConfigOverridden() bool {
	return opts.Flags != nil || opts.Config != "" || opts.NoConfig || opts.ConfigDir != "" || len(opts.Gates) > 0
}

// isMachineOverridden reports whether the caller gives a machine, a /sys or a /proc in place of the node's.
func (opts Options) isMachineOverridden() bool {
	return opts.Machine != "" || opts.Sysfs != "" || opts.Procfs != ""
}
