package running

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Read returns the pods and containers of a node, from its cgroups and the runtime's records. It does not fail: the result says
// what could not be read. If any pod may have been missed, the result has Incomplete set and lists no pods at all.
func Read(src Source) Observation {
	r := &reader{Source: src, foundByUID: map[string]*pod{}, inCgroup: map[string]bool{}, inEmptyCgroup: map[string]*pod{},
		sets: map[string]cpuset.CPUSet{}}
	r.crioRecords = sync.OnceValue(func() map[containerKey]Container { return newestRecords(r.readCRIORecords()) })
	// List the runtime's containers (tasks) before reading the cgroups. Otherwise a container that starts in between would look
	// like a task without a cgroup.
	tasks := r.listTasks()
	r.readCgroups()
	podsWithDir, _ := r.listDir(path.Join(r.StateDir, "pods")) // addEnded reports the error where it matters
	if sawNoPod := !r.Busy; sawNoPod {
		// The node may be idle, or ckpt may be unable to see its pods, as from inside a container. So the empty list is trusted
		// only if the runtime's directories could be read, and all cgroups are visible.
		r.Incomplete = cmp.Or(r.Incomplete, r.NoRecords)
		if err := r.checkAllVisible(); err != nil && r.Incomplete == "" {
			hasTraceOfContainers := len(tasks) > 0 || slices.ContainsFunc(podsWithDir, r.hadContainers)
			return Observation{Incomplete: err.Error(), NoTrace: !hasTraceOfContainers}
		}
	}
	for _, t := range tasks {
		switch p := r.inEmptyCgroup[t.id]; {
		case !r.inCgroup[t.id]:
			r.checkTaskWithoutCgroup(t, podsWithDir)
		case p == nil || p.Stopped: // the task has processes in its cgroup, or its pod has none at all
		case t.store == crioRunStore:
			// The container has ended, unless CRI-O's status says otherwise, as it does with gVisor.
			if r.crioStatus(t.id) != "" {
				r.checkTaskWithoutCgroup(t, podsWithDir)
			}
		default:
			r.addIfSandboxed(p, t)
		}
	}
	if r.Incomplete != "" {
		return Observation{Busy: r.Busy, Incomplete: r.Incomplete, Transient: r.Transient}
	}
	r.listPods(podsWithDir)
	return r.Observation
}

// listPods puts each pod of r.foundByUID into r.Pods if it is Guaranteed, and otherwise into r.Shared. It adds their ended
// containers. podsWithDir are the UIDs in the kubelet's pods directory. For those without a cgroup, it fills in r.NoCgroup
// and r.HasToken.
func (r *reader) listPods(podsWithDir []string) {
	for _, p := range sorted.All(r.foundByUID) {
		if p.guaranteed {
			r.Pods = append(r.Pods, p.Pod)
		} else {
			r.Shared = append(r.Shared, p.Pod)
		}
	}
	r.addEnded()
	for _, p := range slices.Concat(r.Pods, r.Shared) {
		slices.SortStableFunc(p.Containers, func(a, b Container) int { return cmp.Compare(a.Name, b.Name) })
	}
	wasFound := func(uid string) bool { return r.foundByUID[uid] != nil }
	r.NoCgroup = slices.DeleteFunc(slices.Clone(podsWithDir), wasFound)
	r.HasToken = r.readTokenVolumes(r.NoCgroup)
}

// reader collects the Observation of a node from its Source, during one call of [Read].
type reader struct {
	Source
	Observation
	hierarchy  string                   // the cgroup hierarchy that has cpusets
	stores     []store                  // the runtimes' state directories that exist on this node
	sets       map[string]cpuset.CPUSet // the cache of readSet, by the text of the file
	foundByUID map[string]*pod          // the pods of all QoS classes that were found so far
	inCgroup   map[string]bool          // IDs of the containers whose cgroup was found
	// inEmptyCgroup has the pod of each container whose cgroup has no process, by the container's ID.
	inEmptyCgroup map[string]*pod
	// reliedOnEmptyProcs is set once a cgroup has been considered empty only because its cgroup.procs lists no process.
	reliedOnEmptyProcs bool
	// crioRecords returns the newest record that CRI-O has of each container.
	crioRecords func() map[containerKey]Container
}

// pod is a Pod while it is being read, with what is known of its QoS class and its cgroup.
type pod struct {
	Pod
	guaranteed, hasCgroup bool
	sandboxCgroup         string // the directory of its running sandbox's cgroup; "": none was found
}

// getOrAddPod returns the pod with this UID. A new one counts as stopped until a process of it is found.
func (r *reader) getOrAddPod(uid string, guaranteed bool) *pod {
	if r.foundByUID[uid] == nil {
		r.foundByUID[uid] = &pod{Pod: Pod{UID: uid, Stopped: true}, guaranteed: guaranteed}
	}
	return r.foundByUID[uid]
}

// markUnknown records why the pod's containers or their resources are unknown. Only the first reason is kept.
func (p *Pod) markUnknown(format string, args ...any) {
	p.Unknown = cmp.Or(p.Unknown, fmt.Sprintf(format, args...))
}

// markIncomplete records err as the reason why pods may be missing, unless it is nil or there already is one.
func (r *reader) markIncomplete(err error) { keepFirst(&r.Incomplete, err) }

// markNoRecords records err as the reason why the runtime's records are unavailable, unless it is nil or there
// already is one.
func (r *reader) markNoRecords(err error) { keepFirst(&r.NoRecords, err) }

// keepFirst stores err's text in reason, unless err is nil or reason is already set.
func keepFirst(reason *string, err error) {
	if *reason == "" && err != nil {
		*reason = err.Error()
	}
}

// listDir returns the names in a directory. One that does not exist is empty, not an error.
func (r *reader) listDir(dir string) ([]string, error) {
	names, err := r.Files.Names(dir)
	if errors.Is(err, ErrMissing) {
		return nil, nil
	}
	return names, err
}

// readText returns a file's content without surrounding white space.
func (r *reader) readText(file string) (string, error) {
	blob, _, err := r.Files.Read(file)
	return strings.TrimSpace(string(blob)), err
}

// addIfSandboxed adds a task of containerd whose own cgroup is empty to its live pod p, if the task runs in the pod's sandbox.
// gVisor creates such cgroups. With runc, an empty cgroup means that the container has ended.
func (r *reader) addIfSandboxed(p *pod, t task) {
	if r.endsWithItsCgroup(t) {
		return
	}
	rec, err := r.readRecord(t.store.recordPath(t.id))
	if err != nil || rec.sandbox || hasContainer(p.Containers, rec.Name) {
		return
	}
	rec.Runs, rec.Sandboxed, rec.InitialCPUs = true, true, rec.CPUs
	p.Containers = append(p.Containers, rec.Container)
}

// checkTaskWithoutCgroup handles a container that the runtime lists (a task), but whose cgroup was not found. Such a container
// may be running with CPUs that ckpt cannot see, so its pod is marked as unknown. podsWithDir are the UIDs in the kubelet's pods
// directory.
//
// A task is ignored if it has ended, is harmless, or belongs to a deleted pod. If the doubt cannot be confined to one pod, the
// whole observation is marked as incomplete.
func (r *reader) checkTaskWithoutCgroup(t task, podsWithDir []string) {
	byCRIO := t.store == crioRunStore
	var crioStatus string
	if byCRIO {
		crioStatus = r.crioStatus(t.id)
		if crioStatus == "stopped" { // CRI-O also lists ended containers
			return
		}
	}
	rec, err := r.readRecord(t.store.recordPath(t.id))
	if r.isHarmlessTask(t, rec, err) {
		return
	}
	sawNoPod := !r.Busy
	recordNamesNoPod := rec.pod == "" // for example, because it cannot be read
	if sawNoPod || recordNamesNoPod {
		r.markIncompleteForTask(t)
		return
	}
	if r.isDeletedPod(rec.pod, podsWithDir) { // the runtime has leaked the container
		return
	}
	foundPod := r.foundByUID[rec.pod]
	podHasCgroup := foundPod != nil && foundPod.hasCgroup
	if podHasCgroup && r.isRemovedScope(t, rec, foundPod) {
		return
	}
	lacksCRIOStatus := byCRIO && crioStatus == ""
	if lacksCRIOStatus && podHasCgroup && r.isReadable(crioDiskStore.recordPath(t.id)) {
		return // nothing says that the container runs, so addEnded can list it as ended, from CRI-O's record on disk
	}
	p := r.getOrAddPod(rec.pod, rec.guaranteed)
	p.Stopped = false
	if r.inCgroup[t.id] {
		p.markUnknown("the runtime has container %s, but its cgroup has no process", rec.Name)
	} else {
		p.markUnknown("the runtime has container %s, but its cgroup was not found", rec.Name)
	}
	r.Transient = true
}

// isHarmlessTask reports whether it does not matter that the cgroup of the task t was not found. rec and readErr are the result
// of reading the runtime's record of t.
func (r *reader) isHarmlessTask(t task, rec record, readErr error) bool {
	// Any task of containerd should have a cgroup, whereas CRI-O also lists containers that have ended. So if containerd has a
	// task and the cgroups show no pod at all, ckpt probably cannot see the cgroups.
	isContainerd := t.store != crioRunStore
	if sawNoPod := !r.Busy; sawNoPod && isContainerd {
		return false
	}
	// A sandbox, a container that no kubelet has created and a task without a record have no assignments.
	return rec.sandbox || errors.Is(readErr, errForeign) || errors.Is(readErr, ErrMissing)
}

// markIncompleteForTask records that pods may be missing, because the cgroup of the task t was not found. The runtime may just
// be creating that container, so the reason counts as transient. An earlier reason is kept, and decides whether to read again.
func (r *reader) markIncompleteForTask(t task) {
	if r.Incomplete == "" {
		r.Incomplete = fmt.Sprintf("the runtime has container %.12s, whose cgroup was not found", t.id)
		r.Transient = true
	}
}

// isDeletedPod reports whether the pod with this UID was not found, and has no directory either. podsWithDir are the UIDs in
// the kubelet's pods directory.
func (r *reader) isDeletedPod(uid string, podsWithDir []string) bool {
	podDirsKnown := len(podsWithDir) > 0 // the list is also empty if the pods directory is missing or unreadable
	return r.foundByUID[uid] == nil && podDirsKnown && !slices.Contains(podsWithDir, uid)
}

// hadContainers reports whether a pod's directory shows that the kubelet ever created a container for it.
func (r *reader) hadContainers(uid string) bool {
	names, _ := r.listDir(path.Join(r.StateDir, "pods", uid, "containers"))
	return len(names) > 0
}

func (r *reader) isReadable(file string) bool {
	_, _, err := r.Files.Read(file)
	return err == nil
}
