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
	r := &reader{Source: src, pods: map[string]*pod{}, inCgroup: map[string]bool{}, sets: map[string]cpuset.CPUSet{}}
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
		if !r.inCgroup[t.id] {
			r.checkTaskWithoutCgroup(t, podsWithDir)
		}
	}
	if r.Incomplete != "" {
		return Observation{Busy: r.Busy, Incomplete: r.Incomplete, Transient: r.Transient}
	}
	r.listPods(podsWithDir)
	return r.Observation
}

// listPods fills in the observation's lists of pods from the pods that were found, and adds their ended containers.
// podsWithDir are the UIDs in the kubelet's pods directory. Those that were not found are listed in r.NoCgroup.
func (r *reader) listPods(podsWithDir []string) {
	for _, p := range sorted.All(r.pods) {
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
	wasFound := func(uid string) bool { return r.pods[uid] != nil }
	r.NoCgroup = slices.DeleteFunc(podsWithDir, wasFound)
	r.HasToken = r.readTokenVolumes(r.NoCgroup)
}

// reader collects the Observation of a node from its Source, during one call of [Read].
type reader struct {
	Source
	Observation
	hierarchy string                   // the cgroup hierarchy that has cpusets
	stores    []store                  // the runtimes' state directories that exist on this node
	sets      map[string]cpuset.CPUSet // the cache of readSet, by the text of the file
	pods      map[string]*pod          // the pods found so far, by UID
	inCgroup  map[string]bool          // IDs of the containers whose cgroup was found
	// reliedOnEmptyProcs is set once a cgroup has been considered empty only because its cgroup.procs lists no process.
	reliedOnEmptyProcs bool
	// crioRecords returns the newest record that CRI-O has of each container.
	crioRecords func() map[containerKey]Container
}

// pod is a Pod while it is being read, with what is known of its QoS class and its cgroup.
type pod struct {
	Pod
	guaranteed, hasCgroup bool
}

// getOrAddPod returns the pod with this UID. A new one counts as stopped until a process of it is found.
func (r *reader) getOrAddPod(uid string, guaranteed bool) *pod {
	if r.pods[uid] == nil {
		r.pods[uid] = &pod{Pod: Pod{UID: uid, Stopped: true}, guaranteed: guaranteed}
	}
	return r.pods[uid]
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

// checkTaskWithoutCgroup handles a container that the runtime lists (a task), but whose cgroup was not found. Such a container
// may be running with CPUs that ckpt cannot see, so its pod is marked as unknown. podsWithDir are the UIDs in the kubelet's pods
// directory.
//
// A task is normally ignored if it has ended, is a sandbox, or belongs to no existing pod. If its pod cannot be identified, or if
// the cgroups show no pod at all, the doubt cannot be confined to one pod. The whole observation is then marked as incomplete.
func (r *reader) checkTaskWithoutCgroup(t task, podsWithDir []string) {
	byCRIO, crioStatus := t.store == crioRunStore, ""
	if byCRIO {
		crioStatus = r.crioStatus(t.id)
		if crioStatus == "stopped" { // CRI-O also lists ended containers
			return
		}
	}
	rec, err := r.readRecord(t.store.recordPath(t.id))
	sawNoPod := !r.Busy
	// A sandbox, a container that no kubelet has created and a task without a record have no assignments.
	hasNoAssignments := rec.sandbox || errors.Is(err, errForeign) || errors.Is(err, ErrMissing)
	// But any task of containerd should have a cgroup. If the cgroups show no pod at all, ckpt probably cannot see them.
	suggestsHiddenCgroups := sawNoPod && !byCRIO
	if hasNoAssignments && !suggestsHiddenCgroups {
		return
	}
	if sawNoPod || rec.pod == "" {
		if isFirstDoubt := r.Incomplete == ""; isFirstDoubt {
			r.Transient = true // the runtime may be in the middle of writing the record
		}
		r.markIncomplete(fmt.Errorf("the runtime has container %.12s, whose cgroup was not found", t.id))
		return
	}
	p := r.pods[rec.pod]
	podDirsKnown := len(podsWithDir) > 0 // the list is also empty if the pods directory is missing or unreadable
	podDeleted := p == nil && podDirsKnown && !slices.Contains(podsWithDir, rec.pod)
	if podDeleted { // the runtime has leaked the container
		return
	}
	podHasCgroup := p != nil && p.hasCgroup
	lacksCRIOStatus := byCRIO && crioStatus == ""
	if lacksCRIOStatus && podHasCgroup && r.isReadable(crioDiskStore.recordPath(t.id)) {
		return // nothing says that the container runs, so addEnded can list it as ended, from CRI-O's record on disk
	}
	p = r.getOrAddPod(rec.pod, rec.guaranteed)
	p.Stopped = false
	p.markUnknown("the runtime has container %s, but its cgroup was not found", rec.Name)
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
