package running

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Where cgroups are mounted, and the version 1 hierarchy that has cpusets.
const (
	cgroupMount = "/sys/fs/cgroup"
	cpusetV1    = cgroupMount + "/cpuset"
)

// Names of cgroups.
var (
	podCgroup       = lazyregexp.New(`^(?:.+-)?pod([0-9A-Za-z_-]+?)(?:\.slice)?$`)
	containerCgroup = lazyregexp.New(`^(?:(?:cri-containerd|crio|docker)-)?([0-9a-f]{64})(?:\.scope)?$`)
	// podlessCgroup matches the cgroups in which a runtime puts containers if the kubelet creates no cgroups for pods.
	podlessCgroup = lazyregexp.New(`^(k8s\.io|(cri-containerd|crio)-.*\.scope)$`)
	// runtimeService matches the units below which a runtime may put containers.
	runtimeService = lazyregexp.New(`(containerd|k3s|rke2|k0s).*\.service$`)
)

// podUID returns the pod UID in a cgroup's name, or "" if it is not a pod's. The systemd driver writes dashes as
// underscores.
func podUID(name string) string {
	if m := podCgroup().FindStringSubmatch(name); m != nil {
		return strings.ReplaceAll(m[1], "_", "-")
	}
	return ""
}

// isGuaranteed reports whether a cgroup's name or path mentions neither the Burstable nor the BestEffort QoS
// class.
func isGuaranteed(cgroup string) bool {
	return !strings.Contains(cgroup, "burstable") && !strings.Contains(cgroup, "besteffort")
}

// childCgroups lists the cgroups in a cgroup, without its control files.
func (r *reader) childCgroups(dir string) ([]string, error) {
	names, err := r.listDir(dir)
	return slices.DeleteFunc(names, isControlFile), err
}

// isControlFile reports whether an entry of a cgroup's directory is a control file rather than a child cgroup, judging by its
// name. As a rule, the name of a control file has a dot, as in cpu.max, and that of a cgroup has none.
func isControlFile(name string) bool {
	extension := path.Ext(name)
	if extension == "" {
		return name == "tasks" || name == "notify_on_release" || name == "release_agent" // the exceptions in cgroup v1
	}
	isSystemdUnit := extension == ".slice" || extension == ".scope" || extension == ".service"
	isRuntimeCgroup := name == "k8s.io" || strings.Contains(name, ":") // the latter is SLICE:PREFIX:ID
	return !isSystemdUnit && !isRuntimeCgroup
}

// maxKubepodsDepth is how many levels are searched for kubepods, which --cgroup-root puts deeper.
const maxKubepodsDepth = 4

// readCgroups finds the cgroup hierarchy that has cpusets, and records all pods in it with their running containers. If
// something cannot be read, it sets r.Incomplete, because pods may then be missing from the result.
func (r *reader) readCgroups() {
	hierarchies, err := r.listDir(cgroupMount)
	r.markIncomplete(err)
	r.hierarchy = cgroupMount
	if slices.Contains(hierarchies, "cpuset") { // only cgroup v1 has a directory for each controller
		r.hierarchy = cpusetV1
	}
	podlessCgroups := r.searchForPods(r.hierarchy, maxKubepodsDepth)
	if len(r.foundByUID) > 0 {
		r.Busy = true
	} else {
		// A kubelet can be configured to create no cgroups for pods. The node is not idle if containers run elsewhere.
		for _, dir := range podlessCgroups {
			r.expectEmpty(dir)
		}
	}
	if r.hierarchy == cpusetV1 {
		r.markIncomplete(r.checkProcessesVisible())
	}
}

// checkProcessesVisible returns an error if the cgroups that seemed empty may really have processes. It is for cgroup v1, where
// the file cgroup.procs can be misleading in two situations. If ckpt runs in a pod without hostPID, the file omits the processes
// outside that pod. And in a copy made with tar, the file is always empty.
func (r *reader) checkProcessesVisible() error {
	rootProcs, err := r.readText(r.hierarchy + "/cgroup.procs")
	if rootProcs != "" { // in both situations the root cgroup would seem empty too, so the files can be trusted
		return nil
	}
	if !r.hasLivePod() {
		noCgroupsAtAll := !r.Busy && errors.Is(err, ErrMissing)
		if noCgroupsAtAll {
			return nil // checkAllVisible reports that
		}
		return errors.New("the cgroups list no process at all")
	}
	// A live pod can be found all the same, since the pids controller counts the processes of all namespaces. The result is in
	// doubt only if some cgroup had no such count, and was taken for empty because of its cgroup.procs alone.
	if !r.reliedOnEmptyProcs {
		return nil
	}
	if err != nil {
		return fmt.Errorf("some cgroups list no process, and ckpt needs %s/cgroup.procs to confirm that: %w", r.hierarchy, err)
	}
	return errors.New("cgroup v1 hides the processes of other PID namespaces, and the pids controller does not count them; " +
		"run ckpt with hostPID")
}

// hasLivePod reports whether any of the pods found so far has, or may have, a process.
func (r *reader) hasLivePod() bool {
	for _, p := range r.foundByUID {
		if !p.Stopped {
			return true
		}
	}
	return false
}

// searchForPods looks for the cgroups of pods up to depth levels below dir, and records those pods in r.foundByUID.
//
// A kubelet can be configured to create no cgroups for pods, and the runtime then puts containers in other cgroups, such as
// k8s.io. searchForPods returns the paths of those cgroups, so that the caller can check whether anything runs in them.
func (r *reader) searchForPods(dir string, depth int) (podless []string) {
	names, err := r.childCgroups(dir)
	r.markIncomplete(err)
	for _, name := range names {
		child := path.Join(dir, name)
		podSlice, containerID, isFlatContainer := parseFlatContainerCgroup(name)
		mayHoldPods := path.Ext(name) == "" || path.Ext(name) == ".slice" || runtimeService().MatchString(name)
		switch {
		case isKubepods(name):
			r.readKubepods(child)
		case isFlatContainer: // a container whose cgroup is outside that of its pod, and has the pod's slice in its name
			p := r.getOrAddPod(podUID(podSlice), isGuaranteed(podSlice))
			r.readContainer(p, child, containerID)
		case podlessCgroup().MatchString(name):
			podless = append(podless, child)
		case depth > 1 && mayHoldPods:
			podless = append(podless, r.searchForPods(child, depth-1)...)
		}
	}
	return podless
}

// isKubepods reports whether name is that of the parent cgroup of all pods, under either cgroup driver. With --cgroup-root, the
// systemd driver puts the name of that root in front.
func isKubepods(name string) bool {
	return name == "kubepods" || name == "kubepods.slice" || strings.HasSuffix(name, "-kubepods.slice")
}

// parseFlatContainerCgroup splits a cgroup name of the form SLICE:PREFIX:ID, where SLICE is the slice of a pod. ok is false for
// any other name. A runtime with the cgroupfs driver creates such a directory if the kubelet uses the systemd driver.
func parseFlatContainerCgroup(name string) (podSlice, containerID string, ok bool) {
	parts := strings.Split(name, ":")
	if len(parts) != 3 || podUID(parts[0]) == "" {
		return "", "", false
	}
	return parts[0], parts[2], true
}

// readKubepods records the pods below dir, the parent cgroup of all pods. If any of them has processes, it also records that
// cgroup's CPU request, memory limit and memory use in r.Room.
func (r *reader) readKubepods(dir string) {
	const guaranteed = true // the pods directly in kubepods are the Guaranteed ones
	if hasLivePod := r.readQoSClass(dir, guaranteed); hasLivePod {
		r.Room.MilliCPU, _ = r.readCPURequest(dir)
		r.Room.Memory = r.readMemoryLimit(dir)
		r.Room.UsedMemory = r.readWorkingSet(dir)
	}
}

// readQoSClass records the pods in the cgroup of a QoS class, and reports whether any of them has processes. guaranteed
// is true for kubepods itself, which has the Guaranteed pods and the cgroups of the other two classes; those are read
// too. Processes that belong to no pod make the observation incomplete.
func (r *reader) readQoSClass(dir string, guaranteed bool) (hasLivePod bool) {
	populated, err := r.isPopulated(dir)
	mayHaveHadProcesses := populated || err != nil
	names, err := r.childCgroups(dir)
	r.markIncomplete(err)
	for _, name := range names {
		child := path.Join(dir, name)
		if uid := podUID(name); uid != "" {
			p := r.getOrAddPod(uid, guaranteed)
			r.readPod(p, child)
			hasLivePod = hasLivePod || !p.Stopped
		} else if guaranteed && !isGuaranteed(name) { // the cgroup of the Burstable or the BestEffort class
			const childIsGuaranteed = false
			classHasLivePod := r.readQoSClass(child, childIsGuaranteed)
			hasLivePod = hasLivePod || classHasLivePod
		}
	}
	// Processes count as stray only if they are there both before and after the pods are read. Otherwise a pod may just have
	// started or ended in between.
	if !hasLivePod && mayHaveHadProcesses {
		r.expectEmpty(dir)
	}
	return hasLivePod
}

// expectEmpty checks a cgroup in which no live pod was found. If the cgroup has processes all the same, or may have, some pod may
// have been missed, so it sets r.Incomplete. If it surely has processes, it also sets r.Busy.
func (r *reader) expectEmpty(dir string) {
	populated, err := r.isPopulated(dir)
	if populated {
		r.Busy = true
		r.markIncomplete(fmt.Errorf("%s has processes that are not in any pod's cgroup", dir))
	} else {
		r.markIncomplete(err)
	}
}

// readPod fills in p from its cgroup in dir: the running containers, the CPU request and, if the pod is Guaranteed, its memory
// and hugepage limits. If the pod may have processes that cannot be attributed to a container, it is marked as unknown.
func (r *reader) readPod(p *pod, dir string) {
	p.hasCgroup = true
	// After an error the pod may have processes, so it no longer counts as stopped.
	if err := r.readContainers(p, dir); err != nil {
		p.Stopped = false
		p.markUnknown("%v", err)
	}
	p.MinMilliCPU, p.MaxMilliCPU = r.readCPURequest(dir)
	if p.guaranteed {
		p.Memory = r.readMemoryLimit(dir)
		p.HugePages = r.readHugePageLimits(dir)
	}
}

// readContainers adds the running containers below the pod's cgroup in dir to p. It returns an error if that cgroup cannot be
// listed, or if the pod may have processes although none of its containers has any.
func (r *reader) readContainers(p *pod, dir string) error {
	names, err := r.childCgroups(dir)
	for _, name := range names {
		if match := containerCgroup().FindStringSubmatch(name); match != nil {
			containerID := match[1]
			r.readContainer(p, path.Join(dir, name), containerID)
		}
	}
	// readContainer clears p.Stopped if a container has, or may have, processes. Only a pod without such a container is
	// checked for other processes.
	if err != nil || !p.Stopped {
		return err
	}
	populated, err := r.isPopulated(dir)
	if populated {
		return errors.New("the pod has processes that are not in any container's cgroup")
	}
	return err
}

// readContainer adds the container with this ID and cgroup directory to the pod, if it has processes. If the container
// cannot be read, it marks the pod as unknown. In both cases the pod no longer counts as stopped.
//
// The ID is always noted in r.inCgroup, so that Read does not take the container for a task without a cgroup.
func (r *reader) readContainer(p *pod, dir, id string) {
	r.inCgroup[id] = true
	populated, err := r.isPopulated(dir)
	if !populated && err == nil {
		r.inEmptyCgroup[id] = p
		return
	}
	p.Stopped = false
	if err == nil {
		err = r.addRunningContainer(p, dir, id)
	}
	if err != nil && !r.isRemoved(dir) { // a container that has ended while it was read does not matter
		p.markUnknown("container %.12s cannot be inspected (%v)", id, err)
	}
}

// addRunningContainer adds a container that has processes to the pod, with the facts from the runtime's record and from its
// cgroup in dir. It skips the sandbox, and containers that CRI-O created but never started.
func (r *reader) addRunningContainer(p *pod, dir, id string) error {
	rec, err := r.findRecord(id)
	if rec.sandbox {
		p.sandboxCgroup = dir
	}
	// rec may be partly filled in despite an error. If that part shows that the container is to be skipped, the error is ignored.
	if rec.sandbox || r.isAbandoned(id, rec) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := r.readCpuset(&rec.Container, dir, p.guaranteed); err != nil {
		return err
	}
	if p.guaranteed {
		rec.dropSharedCPUs()
	}
	rec.Runs = true
	p.Containers = append(p.Containers, rec.Container)
	return nil
}

// isRemoved reports whether a cgroup's directory does not exist, as when its container ended while it was being
// read.
func (r *reader) isRemoved(dir string) bool {
	_, err := r.Files.Names(dir)
	return errors.Is(err, ErrMissing)
}

// maxVisits is the most cgroups that searchProcessLists visits, since links in a copy of a node can form loops.
const maxVisits = 4096

// isPopulated reports whether a process lives in a cgroup or below it. An error means that the cgroup may have processes although
// none was found. It uses the most reliable source that answers: cgroup.events, then the pids controller, then cgroup.procs.
func (r *reader) isPopulated(dir string) (bool, error) {
	if r.hierarchy != cpusetV1 { // only version 2 has cgroup.events
		events, _ := r.readText(dir + "/cgroup.events")
		if strings.Contains(events, "populated 1") {
			return true, nil
		}
		if strings.Contains(events, "populated 0") || r.isRemoved(dir) {
			return false, nil
		}
	}
	// Unlike cgroup.procs, the pids controller includes the processes of other PID namespaces.
	tasks, hasTaskCount := r.readNumber(controllerDir("pids", dir) + "/pids.current")
	if tasks > 0 {
		return true, nil
	}
	found, err := r.searchProcessLists(dir)
	searchGaveUp := errors.Is(err, errTooManyCgroups)
	if found || searchGaveUp {
		return found, err
	}
	if !hasTaskCount && !r.isRemoved(dir) {
		r.reliedOnEmptyProcs = true // checkProcessesVisible later decides whether the empty lists can be trusted
	}
	return false, err
}

var errTooManyCgroups = fmt.Errorf("more than %d cgroups", maxVisits)

// searchProcessLists reports whether the file cgroup.procs lists a process, in the cgroup dir or in any below it. If it finds no
// process, doubt is the reason why there may be one all the same, such as a file that could not be read, or nil if there is none.
// In cgroup v2, the search can find processes, but an existing cgroup that seems empty always leaves a doubt.
func (r *reader) searchProcessLists(dir string) (found bool, doubt error) {
	queue := []string{dir}
	for i := 0; i < len(queue); i++ { // the queue grows during the loop
		if i == maxVisits {
			return false, fmt.Errorf("%s has %w", dir, errTooManyCgroups)
		}
		cgroup := queue[i]
		procs, readErr := r.readText(cgroup + "/cgroup.procs")
		if procs != "" {
			return true, nil
		}
		children, listErr := r.childCgroups(cgroup)
		// In cgroup v2, this search runs only if cgroup.events has given no answer, as in a copy whose files are all empty.
		// An empty cgroup.procs then proves nothing either.
		isV2 := r.hierarchy != cpusetV1
		inconclusive := readErr != nil || listErr != nil || isV2
		if inconclusive && doubt == nil && !r.isRemoved(cgroup) {
			doubt = fmt.Errorf("cannot determine whether %s has processes", cgroup)
		}
		for _, child := range children {
			if len(queue) > maxVisits { // one more than the limit is enough to notice the excess
				break
			}
			queue = append(queue, path.Join(cgroup, child))
		}
	}
	return false, doubt
}

// checkAllVisible returns an error if only a part of the node's cgroups is visible, as from inside a pod. It accepts
// the root cgroup of a machine, and that of a container with its own systemd, which is a node itself.
func (r *reader) checkAllVisible() error {
	names, err := r.listDir(r.hierarchy)
	if err != nil {
		return err
	}
	has := func(name string) bool { return slices.Contains(names, name) }
	if !has("cgroup.procs") {
		return errors.New("no cgroups were found")
	}
	isRootOfV1 := has("release_agent")                             // only the root has this file
	isRootOfV2 := has("cgroup.controllers") && !has("cgroup.type") // only the root lacks cgroup.type
	if isRootOfV1 || isRootOfV2 {
		return nil
	}
	v1Units, _ := r.listDir(cgroupMount + "/systemd")
	hasOwnSystemd := has("init.scope") || slices.Contains(v1Units, "init.scope")
	if hasOwnSystemd {
		return nil
	}
	return errors.New("only the cgroups of one container are visible")
}
