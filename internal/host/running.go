package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/containerd"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// runningFiles gives package running access to a node's files.
type runningFiles struct {
	files   nodeFiles
	limited *input.Reader // like files.root, but reads at most maxRecords bytes in all
}

// maxRecords is the most bytes that are read from the files of cgroups and of the runtime together. That is enough for some
// 6,000 containers.
const maxRecords = 128 << 20

// Names returns the names in a directory of the node. If the directory does not exist, the error is running.ErrMissing.
func (n runningFiles) Names(dir string) ([]string, error) {
	names, err := n.files.names(dir)
	if IsMissing(err) {
		err = running.ErrMissing
	}
	return names, err
}

// Read returns the content and modification time of a file of the node. If the file does not exist, the error wraps
// running.ErrMissing.
func (n runningFiles) Read(file string) ([]byte, time.Time, error) {
	c, err := n.limited.ReadFile(n.files.pathInRoot(file), nil)
	if IsMissing(err) {
		err = fmt.Errorf("%s %w", path.Base(file), running.ErrMissing)
	}
	return c.Bytes, c.Written, err
}

// readRunning finds out which pods are running, and stores that in Snapshot.Running. For the output of ckpt collect, it
// uses what was observed at that time. It adds gaps for what stays unknown, and leaves Snapshot.Running nil if not all pods
// could be found.
func (r *reader) readRunning(ctx context.Context) {
	pods := runningReader{r.snap, r.files, r.opts}
	r.useObservation(recordOrReplay(r, &r.facts.Pods, func() running.Observation { return pods.observeSettledPods(ctx) }))
}

// useObservation sets Snapshot.Running and the gaps about running pods. It replaces those of an earlier observation.
func (r *reader) useObservation(observed running.Observation) {
	r.snap.Gaps = slices.DeleteFunc(r.snap.Gaps, func(g gap.Gap) bool { return g.Part == gap.Pods || g.Part == gap.Runtime })
	r.snap.Gaps = append(r.snap.Gaps, runningReader{r.snap, r.files, r.opts}.gapsOf(observed)...)
	r.snap.Running, r.snap.FormerCPUs, r.snap.PodsInFlux = nil, nil, observed.Transient
	if foundAllPods := observed.Incomplete == ""; foundAllPods {
		r.snap.Running = &startup.Running{
			Alive:          observed.Busy,
			Pods:           observed.Pods,
			Shared:         observed.Shared,
			KubeletRuns:    r.snap.Kubelet.Running,
			Room:           observed.Room,
			MissingDevices: observed.MissingDevices,
			NoNetwork:      observed.NoNetwork,
			At:             observed.At,
			Changed:        observed.Changed,
		}
		r.snap.Running.Finished, r.snap.Running.Waiting = observed.FinishedAndWaiting()
		if len(r.snap.Running.Waiting) > 0 {
			r.snap.FormerCPUs = r.snap.FindFormerCPUs()
		}
		// An empty or invalid period gives zero, which stands for the kubelet's default.
		r.snap.Running.ReconcilePeriod, _ = time.ParseDuration(r.snap.InstalledSettings().CPUManagerReconcilePeriod)
	}
}

// runningReader observes the running pods through their cgroups and the container runtime. It does not change the
// snapshot.
type runningReader struct {
	snap  *node.Snapshot
	files nodeFiles
	opts  Options
}

// observeSettledPods returns the running pods. While containers seem to be starting or ending, it waits a little and looks
// again, up to three times.
func (r runningReader) observeSettledPods(ctx context.Context) running.Observation {
	const maxRetries, firstWait = 3, 100 * time.Millisecond
	observed := r.observePods(ctx)
	wait := firstWait
	for range maxRetries {
		if !r.isWorthRepeating(observed) || ctx.Err() != nil {
			break
		}
		time.Sleep(wait)
		wait *= 2
		observed = r.observePods(ctx)
	}
	return observed
}

// isWorthRepeating reports whether observing the pods again may give a better answer. For a moment, a container that starts or
// ends is known to the runtime but has no cgroup. Waiting for that to pass is worthwhile only if the kubelet runs and a static
// CPU or memory policy may be in use.
func (r runningReader) isWorthRepeating(observed running.Observation) bool {
	if !r.snap.Kubelet.Running || !mayUseStaticPolicy(r.snap) {
		return false
	}
	if observed.Transient {
		return true
	}
	// If everything could be read and a pod is still not understood, that pod is probably changing.
	allRead := observed.Incomplete == "" && observed.NoRecords == ""
	return allRead && r.gapsOf(observed).Has(gap.Pods)
}

// mayUseStaticPolicy reports whether a static CPU or memory policy may matter for this node. That is so if the simulated
// configuration has such a policy, if the node has used one so far, or if the configuration is not known.
func mayUseStaticPolicy(snap *node.Snapshot) bool {
	simulated, own := snap.Settings(), snap.InstalledSettings() // with and without --set
	willBeStatic := simulated.StaticCPU() || simulated.StaticMemory()
	configIsUnknown := simulated.Unreadable || snap.Gaps.Has(gap.Config)
	if willBeStatic || configIsUnknown {
		return true
	}
	// Either source alone can miss the policy that the node has used. A state file may be lost or empty, and the
	// configuration may have been edited since the pods started.
	isConfigured := own.StaticCPU() || own.StaticMemory()
	isRecorded := staticCPUState(snap) != nil || recordedMemoryPolicy(snap) == config.MemoryPolicyStatic
	return isConfigured || isRecorded
}

// containerdDirs returns the state directory of the containerd that the kubelet uses. If that is unknown, it returns
// all the usual directories.
func (r runningReader) containerdDirs() []string {
	if r.snap.RuntimeDir != "" {
		return []string{r.snap.RuntimeDir}
	}
	return []string{"/run/containerd", "/run/k3s/containerd", "/run/k0s/containerd", "/var/snap/microk8s/common/run/containerd"}
}

// observePods reads the running pods from their cgroups and from the records of the container runtime. If any pod runs, it
// adds three facts: when the state files of the CPU and memory managers were last written, which assigned devices are
// missing, and whether the runtime lacks a network.
func (r runningReader) observePods(ctx context.Context) running.Observation {
	startedAt := time.Now()
	files := runningFiles{r.files, r.files.root.WithQuota(maxRecords, "records of containers")}
	source := running.Source{Files: files, StateDir: r.snap.Dir, Containerd: r.containerdDirs(), CRIOStorage: crioStorageDirs(r.files),
		QueryRuntime: func(pods []string) ([]running.Record, error) { return r.askContainerd(ctx, pods) }}
	if r.snap.Live && !r.snap.SOS {
		source.LiveAt = startedAt
	}
	observed := running.Read(source)
	observed.At = startedAt
	if !observed.Busy { // no pod was seen
		return observed
	}
	// The kubelet may have rewritten a state file since ckpt read it, so that the content no longer fits these pods. The times
	// are read after the pods, so that such a write can be noticed.
	for _, name := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		if written := r.files.modTime(path.Join(r.snap.Dir, name)); written.After(observed.Changed) {
			observed.Changed = written
		}
	}
	observed.MissingDevices = r.missingDevices()
	observed.NoNetwork = lacksNetwork(r.files)
	return observed
}

// missingDevices returns the device files that are assigned to containers, but that the node certainly lacks. A file counts
// as missing only if ckpt can see the node's /dev. In a copy of a node, the file's directory must also contain other files,
// since the copy may have left the directory out.
func (r runningReader) missingDevices() (missing []string) {
	state := r.snap.DeviceState()
	if state == nil {
		return nil
	}
	_, err := r.files.stat("/dev/null") // every real /dev has this file
	devVisible := err == nil
	for _, entry := range state.PodDeviceEntries {
		for _, file := range holdings.DeviceFiles(entry.AllocResp) {
			_, err := r.files.root.Lstat(r.files.pathInRoot(file))
			if !IsMissing(err) || !devVisible {
				continue
			}
			seesDirectory := r.snap.Live || len(r.files.listDir(path.Dir(file))) > 0
			if seesDirectory {
				missing = append(missing, file)
			}
		}
	}
	return sorted.Unique(missing)
}

// gapsOf returns a gap, which is a record of missing evidence and its reason, for each thing that an observation leaves unknown
// about the running pods. The observation's fields Incomplete, NoRecords and Unknown hold those reasons, or are empty.
func (r runningReader) gapsOf(observed running.Observation) (gaps gap.List) {
	// The gap is of the kind Cgroups if nothing shows whether pods run at all, and otherwise of the kind Pods.
	switch {
	case observed.Incomplete == "": // all pods were found
	case observed.NoTrace || r.opts.Bare: // the node's files do not show whether any pod runs
		gaps.Add(gap.Cgroups, "", errors.New(observed.Incomplete))
	case observed.Busy: // at least one pod was seen
		gaps.Add(gap.Pods, "", errors.New("pods are running, but "+observed.Incomplete))
	default:
		gaps.Add(gap.Pods, "", errors.New(observed.Incomplete))
	}
	if observed.NoRecords != "" {
		gaps.Add(gap.Runtime, "", errors.New(observed.NoRecords))
	}
	recordedAssignments := sync.OnceValue(r.snap.RecordedAssignments)
	for _, pod := range observed.Pods {
		if pod.Unknown == "" {
			continue
		}
		// Normally the pod's CPUs and memory are now unknown. But a running kubelet keeps its state files up to date. If they list
		// the pod, its assignments are known from there, and the gap is of the less serious kind.
		part := gap.Pods
		if r.snap.Kubelet.Running && recordedAssignments().Covers(pod.UID) {
			part = gap.Runtime
		}
		if !gaps.Has(part) { // one example of each kind is enough
			gaps.Add(part, "", fmt.Errorf("pod %s: %s", cmp.Or(r.snap.PodName(pod.UID), pod.UID), pod.Unknown))
		}
	}
	return gaps
}

// runtimeTimeout is how long ckpt waits for an answer from containerd, or from the kubelet's pod resources socket.
const runtimeTimeout = 5 * time.Second

// askContainerd asks containerd for its records of the pods with these UIDs. It uses the configured socket, or else the
// first of the usual sockets that exists. The records matter only for a static CPU or memory policy, so it returns nil
// without asking if no such policy may be in use.
func (r runningReader) askContainerd(ctx context.Context, pods []string) ([]running.Record, error) {
	if !mayUseStaticPolicy(r.snap) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	socket, found := r.findContainerdSocket()
	if !found {
		return nil, errors.New("ckpt could not query containerd, because its socket was not found")
	}
	var records []running.Record
	resolved, err := r.files.resolve(socket)
	if err == nil {
		records, err = containerd.List(ctx, resolved, pods)
	}
	if err != nil {
		return nil, fmt.Errorf("ckpt could not query containerd at %s: %w", socket, err)
	}
	return records, nil
}

// findContainerdSocket returns the first of containerd's possible sockets that is not known to be missing. It finds none in an
// archive, because nothing listens there.
func (r runningReader) findContainerdSocket() (socket string, found bool) {
	for _, candidate := range r.containerdSockets() {
		if _, err := r.files.stat(candidate); !IsMissing(err) && r.opts.Archive == nil {
			return candidate, true
		}
	}
	return "", false
}

// containerdSockets returns the paths at which containerd may listen. If the kubelet's runtime socket is evidently containerd's,
// that is the only one. Otherwise no socket is configured, or it belongs to a proxy, and the result has the usual paths.
func (r runningReader) containerdSockets() (sockets []string) {
	hasContainerdDir := r.snap.RuntimeDir != "" // set only if containerd's state directory was found at the configured socket
	isContainerd := hasContainerdDir || strings.Contains(r.snap.RuntimeSocket, "containerd")
	if r.snap.RuntimeSocket != "" && isContainerd {
		return []string{r.snap.RuntimeSocket}
	}
	for _, dir := range r.containerdDirs() {
		// The socket is in the state directory, or beside it as in /run/k0s/containerd.sock.
		sockets = append(sockets, dir+"/containerd.sock", dir+".sock")
	}
	return sockets
}
