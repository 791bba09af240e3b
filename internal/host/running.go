package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/containerd"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// runningFiles gives package running access to a node's files.
type runningFiles struct {
	files   nodeFiles
	limited *input.Reader
}

// maxRecords bounds the files of cgroups and of the runtime together: some 6,000 containers.
const maxRecords = 128 << 20

// Names lists a directory of the node. A missing one gives running.ErrMissing.
func (n runningFiles) Names(dir string) ([]string, error) {
	names, err := n.files.names(dir)
	if IsMissing(err) {
		err = running.ErrMissing
	}
	return names, err
}

// Read returns the content and modification time of a file of the node. The error for a missing one wraps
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
	o := recordOrReplay(r, &r.facts.Pods, func() running.Observation { return pods.observeSettledPods(ctx) })
	r.snap.Gaps = append(r.snap.Gaps, pods.gapsOf(o)...)
	if o.Incomplete == "" {
		r.snap.Running = &startup.Running{Alive: o.Busy, Pods: o.Pods, Shared: o.Shared, KubeletRuns: r.snap.Kubelet.Running,
			Room: o.Room, MissingDevices: o.MissingDevices, NoNetwork: o.NoNetwork, At: o.At, Changed: o.Changed}
		r.snap.Running.Finished, r.snap.Running.Waiting = o.FinishedAndWaiting()
		r.snap.Running.ReconcilePeriod, _ = time.ParseDuration(r.snap.Configured.CPUManagerReconcilePeriod) // else the default
	}
}

// runningReader observes the running pods through their cgroups and the container runtime. It does not change the
// snapshot.
type runningReader struct {
	snap  *node.Snapshot
	files nodeFiles
	opts  Options
}

// observeSettledPods calls observePods, and again up to three times, after short waits, while containers seem to be
// starting or ending.
func (r runningReader) observeSettledPods(ctx context.Context) running.Observation {
	o := r.observePods(ctx)
	// A container that starts or ends has a record without a cgroup for a moment. Waiting for that to pass is worthwhile
	// only if the kubelet runs and a static policy may be in use.
	transient := func() bool {
		if !r.snap.Kubelet.Running || !mayUseStaticPolicy(r.snap) {
			return false
		}
		allRead := o.Incomplete == "" && o.NoRecords == ""
		return o.Transient || (allRead && r.gapsOf(o).Has(gap.Pods))
	}
	for retry := 0; retry < 3 && transient() && ctx.Err() == nil; retry++ {
		time.Sleep(100 * time.Millisecond << retry)
		o = r.observePods(ctx)
	}
	return o
}

// mayUseStaticPolicy reports whether a static CPU or memory policy may matter for this node. That is so if the
// configuration or the CPU manager's state file has such a policy, or if the configuration is not known.
func mayUseStaticPolicy(snap *node.Snapshot) bool {
	c := &snap.Input.Config
	return c.StaticCPU() || c.StaticMemory() || snap.Configured.StaticMemory() ||
		staticCPUState(snap) != nil || c.Unreadable || snap.Gaps.Has(gap.Config)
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
	at := time.Now()
	files := runningFiles{r.files, r.files.root.WithQuota(maxRecords, "records of containers")}
	o := running.Read(running.Source{Files: files, StateDir: r.snap.Dir, Containerd: r.containerdDirs(),
		QueryRuntime: func(pods []string) ([]running.Record, error) { return r.askContainerd(ctx, pods) }})
	o.At = at
	if !o.Busy {
		return o
	}
	// The times are read last, to notice a write that came after the state files were read.
	for _, name := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		if written := r.files.modTime(path.Join(r.snap.Dir, name)); written.After(o.Changed) {
			o.Changed = written
		}
	}
	o.MissingDevices = r.missingDevices()
	o.NoNetwork = lacksNetwork(r.files)
	return o
}

// missingDevices returns the device files that are assigned to containers, but that the node certainly lacks. A file counts
// as missing only if ckpt can see the node's /dev. In a copy of a node, the file's directory must also contain other files,
// since the copy may have left the directory out.
func (r runningReader) missingDevices() (missing []string) {
	st := r.snap.DeviceState()
	if st == nil {
		return nil
	}
	_, err := r.files.stat("/dev/null")
	devVisible := err == nil
	for _, e := range st.PodDeviceEntries {
		for _, file := range holdings.DeviceFiles(e.AllocResp) {
			_, err := r.files.root.Lstat(r.files.pathInRoot(file))
			if IsMissing(err) && devVisible && (r.snap.Live || len(r.files.listDir(path.Dir(file))) > 0) {
				missing = append(missing, file)
			}
		}
	}
	return sorted.Unique(missing)
}

// gapsOf returns what an observation leaves unknown about the running pods.
func (r runningReader) gapsOf(o running.Observation) (gaps gap.List) {
	switch {
	case o.Incomplete == "": // all pods were found
	case o.NoTrace || r.opts.Bare:
		gaps.Add(gap.Cgroups, "", errors.New(o.Incomplete))
	case o.Busy:
		gaps.Add(gap.Pods, "", errors.New("pods are running, but "+o.Incomplete))
	default:
		gaps.Add(gap.Pods, "", errors.New(o.Incomplete))
	}
	if o.NoRecords != "" {
		gaps.Add(gap.Runtime, "", errors.New(o.NoRecords))
	}
	recorded := sync.OnceValue(r.snap.RecordedAssignments)
	for _, pod := range o.Pods {
		if pod.Unknown == "" {
			continue
		}
		part := gap.Pods
		if r.snap.Kubelet.Running && recorded().Covers(pod.UID) { // a running kubelet keeps its entries up to date
			part = gap.Runtime
		}
		if !gaps.Has(part) {
			gaps.Add(part, "", fmt.Errorf("pod %s: %s", cmp.Or(r.snap.PodName(pod.UID), pod.UID), pod.Unknown))
		}
	}
	return gaps
}

// runtimeTimeout is how long containerd may take.
const runtimeTimeout = 5 * time.Second

// askContainerd asks containerd for its records of the pods with these UIDs. It uses the configured socket, or else the
// first of the usual sockets that exists. The records matter only for a static CPU or memory policy, so it returns nil
// without asking if no such policy may be in use.
func (r runningReader) askContainerd(ctx context.Context, pods []string) ([]running.Record, error) {
	if !mayUseStaticPolicy(r.snap) { // no answer depends on what ended containers had
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	var sockets []string
	isContainerd := strings.Contains(r.snap.RuntimeSocket, "containerd") || r.snap.RuntimeDir != ""
	if r.snap.RuntimeSocket != "" && isContainerd {
		sockets = []string{r.snap.RuntimeSocket}
	} else { // no socket is configured, or it belongs to a proxy
		for _, dir := range r.containerdDirs() {
			sockets = append(sockets, dir+"/containerd.sock", dir+".sock")
		}
	}
	for _, socket := range sockets {
		if _, err := r.files.stat(socket); IsMissing(err) || r.opts.Archive != nil {
			continue
		}
		var records []running.Record
		resolved, err := r.files.resolve(socket)
		if err == nil {
			records, err = containerd.List(ctx, resolved, pods)
		}
		if err != nil {
			err = fmt.Errorf("ckpt could not query containerd at %s: %w", socket, err)
		}
		return records, err
	}
	return nil, errors.New("ckpt could not query containerd, because its socket was not found")
}
