package running

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Where cgroups are mounted, and the version 1 hierarchy that has cpusets.
const (
	cgroupMount = "/sys/fs/cgroup"
	cpusetV1    = cgroupMount + "/cpuset"
)

// Names of cgroups.
var (
	podCgroup       = regexp.MustCompile(`^(?:.+-)?pod([0-9A-Za-z_-]+?)(?:\.slice)?$`)
	containerCgroup = regexp.MustCompile(`^(?:(?:cri-containerd|crio|docker)-)?([0-9a-f]{64})(?:\.scope)?$`)
	// podlessCgroup matches containers where the kubelet is configured to make no cgroups for pods.
	podlessCgroup = regexp.MustCompile(`^(k8s\.io|(cri-containerd|crio)-.*\.scope)$`)
	// runtimeService matches the units below which a runtime may put containers.
	runtimeService = regexp.MustCompile(`(containerd|k3s|rke2|k0s).*\.service$`)
)

// podUID returns the pod UID in a cgroup's name, or "" if it is not a pod's. The systemd driver writes dashes as
// underscores.
func podUID(name string) string {
	if m := podCgroup.FindStringSubmatch(name); m != nil {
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

// isControlFile reports whether an entry of a cgroup's directory is a control file rather than a child cgroup, judging
// by its name. Control files have a dot, as in cpu.max, except for three of version 1. Children with a dot are
// systemd's units, k8s.io, and cgroups named SLICE:PREFIX:ID.
func isControlFile(name string) bool {
	switch path.Ext(name) {
	case "":
		return name == "tasks" || name == "notify_on_release" || name == "release_agent"
	case ".slice", ".scope", ".service":
		return false
	}
	return name != "k8s.io" && !strings.Contains(name, ":")
}

// maxKubepodsDepth is how many levels are searched for kubepods, which --cgroup-root puts deeper.
const maxKubepodsDepth = 4

// readCgroups finds the cgroup hierarchy that has cpusets, and records all pods in it with their running containers.
// What it cannot read makes the observation incomplete.
func (r *reader) readCgroups() {
	hierarchies, err := r.listDir(cgroupMount)
	r.markIncomplete(err)
	r.hierarchy = cgroupMount
	if slices.Contains(hierarchies, "cpuset") {
		r.hierarchy = cpusetV1
	}
	// The search records the pods, and returns the cgroups of containers outside any pod. Those matter only if it finds no pod.
	for _, dir := range r.searchForPods(r.hierarchy, maxKubepodsDepth) {
		if len(r.pods) == 0 {
			r.expectEmpty(dir)
		}
	}
	r.Busy = r.Busy || len(r.pods) > 0
	if r.hierarchy == cpusetV1 {
		r.markIncomplete(r.checkProcessesVisible())
	}
}

// checkProcessesVisible returns an error if the process lists of cgroup v1 cannot be trusted, so that a cgroup may only seem
// empty. The lists omit the processes of other PID namespaces, and tar stores them as empty files. In both cases the list of the
// root cgroup is empty, so a process in that list proves that all is well.
//
// Without one, the lists are still accepted if a live pod was found and no cgroup was judged empty by its list alone.
func (r *reader) checkProcessesVisible() error {
	procs, err := r.readText(r.hierarchy + "/cgroup.procs")
	if procs != "" {
		return nil
	}
	for _, p := range r.pods {
		if p.Stopped {
			continue
		}
		// The pids controller has shown this pod's processes, so only cgroups that it does not count are in doubt.
		if err == nil && r.emptyByListAlone {
			return errors.New("cgroup v1 hides the processes of other PID namespaces, and the pids controller does not count them; run ckpt with hostPID")
		}
		return nil
	}
	if !r.Busy && errors.Is(err, ErrMissing) { // checkAllVisible reports that
		return nil
	}
	return errors.New("the cgroups list no process at all")
}

// searchForPods looks for kubepods cgroups up to depth levels below dir, and records their pods. If a kubepods cgroup has live
// pods, it also records that cgroup's CPU request, memory limit and memory use in r.Room. It returns the cgroups that it finds for
// containers that belong to no pod's cgroup.
func (r *reader) searchForPods(dir string, depth int) (outside []string) {
	names, err := r.childCgroups(dir)
	r.markIncomplete(err)
	for _, name := range names {
		at := path.Join(dir, name)
		parts := strings.Split(name, ":")
		mayHoldPods := path.Ext(name) == "" || path.Ext(name) == ".slice" || runtimeService.MatchString(name)
		switch {
		case name == "kubepods", name == "kubepods.slice", strings.HasSuffix(name, "-kubepods.slice"):
			const guaranteed = true // the pods directly in kubepods are the Guaranteed ones
			if hasLivePod := r.readQoSClass(at, guaranteed); hasLivePod {
				r.Room.MilliCPU, _ = r.readCPURequest(at)
				r.Room.Memory = r.readMemoryLimit(at)
				r.Room.UsedMemory = r.readWorkingSet(at)
			}
		case len(parts) == 3 && podUID(parts[0]) != "":
			// A runtime with the cgroupfs driver uses systemd's SLICE:PREFIX:ID as the name of a directory.
			slice, id := parts[0], parts[2]
			r.readContainer(r.getOrAddPod(podUID(slice), isGuaranteed(slice)), at, id)
		case podlessCgroup.MatchString(name):
			outside = append(outside, at)
		case depth > 1 && mayHoldPods:
			outside = append(outside, r.searchForPods(at, depth-1)...)
		}
	}
	return outside
}

// readQoSClass records the pods in the cgroup of a QoS class, and reports whether any of them has processes. guaranteed
// is true for kubepods itself, which has the Guaranteed pods and the cgroups of the other two classes; those are read
// too. Processes that belong to no pod make the observation incomplete.
func (r *reader) readQoSClass(dir string, guaranteed bool) (hasLivePod bool) {
	wasPopulated, err := r.isPopulated(dir)
	names, listErr := r.childCgroups(dir)
	r.markIncomplete(listErr)
	for _, name := range names {
		if uid := podUID(name); uid != "" {
			p := r.getOrAddPod(uid, guaranteed)
			r.readPod(p, path.Join(dir, name))
			hasLivePod = hasLivePod || !p.Stopped
		} else if guaranteed && !isGuaranteed(name) {
			classHasLivePod := r.readQoSClass(path.Join(dir, name), false)
			hasLivePod = hasLivePod || classHasLivePod
		}
	}
	// The cgroup is checked both before and after its pods are read, so that a pod that starts or ends meanwhile does
	// not count as a gap.
	if !hasLivePod && (wasPopulated || err != nil) {
		r.expectEmpty(dir)
	}
	return hasLivePod
}

// expectEmpty makes the observation incomplete if a cgroup has processes, or may have. Call it for a cgroup in which no
// live pod was found.
func (r *reader) expectEmpty(dir string) {
	populated, err := r.isPopulated(dir)
	if populated {
		r.Busy = true
		err = fmt.Errorf("%s has processes that are not in any pod's cgroup", dir)
	}
	r.markIncomplete(err)
}

// readPod fills in p from its cgroup: running containers, CPU request and, if it is Guaranteed, memory and
// hugepage limits. Unreadable containers mark it unknown.
func (r *reader) readPod(p *pod, dir string) {
	p.hasCgroup = true
	names, err := r.childCgroups(dir)
	for _, name := range names {
		if m := containerCgroup.FindStringSubmatch(name); m != nil {
			r.readContainer(p, path.Join(dir, name), m[1])
		}
	}
	if err == nil && p.Stopped {
		var populated bool
		populated, err = r.isPopulated(dir)
		if populated {
			err = errors.New("the pod has processes that are not in any container's cgroup")
		}
	}
	if err != nil {
		p.Stopped = false
		p.markUnknown("%v", err)
	}
	p.MinMilliCPU, p.MaxMilliCPU = r.readCPURequest(dir)
	if p.guaranteed {
		p.Memory = r.readMemoryLimit(dir)
		p.HugePages = r.readHugePageLimits(dir)
	}
}

// readContainer adds the container with this ID and cgroup directory to the pod, if it has processes. It skips the
// sandbox, and containers that CRI-O created but never started. If the container cannot be read, it marks the pod as
// unknown.
func (r *reader) readContainer(p *pod, dir, id string) {
	r.inCgroup[id] = true
	populated, err := r.isPopulated(dir)
	if !populated && err == nil {
		return
	}
	p.Stopped = false
	var rec record
	if err == nil {
		rec, err = r.findRecord(id)
		if rec.sandbox || r.isAbandoned(id, rec) {
			return
		}
	}
	if err == nil {
		err = r.readCpuset(&rec.Container, dir, p.guaranteed)
	}
	if err == nil {
		if p.guaranteed {
			rec.dropSharedCPUs()
		}
		rec.Runs = true
		p.Containers = append(p.Containers, rec.Container)
	} else if !r.isRemoved(dir) {
		p.markUnknown("container %.12s: %v", id, err)
	}
}

// isRemoved reports whether a cgroup's directory does not exist, as when its container ended while it was being
// read.
func (r *reader) isRemoved(dir string) bool {
	_, err := r.Files.Names(dir)
	return errors.Is(err, ErrMissing)
}

// maxVisits bounds the search for a process in version 1, since links in a copy can form loops.
const maxVisits = 4096

// isPopulated reports whether a process lives in a cgroup or below it. It asks cgroup.events in version 2, then the
// pids controller, and last the process lists. An error means that the cgroup may have processes although none was
// found. If only empty lists say that it has none, it notes that for checkProcessesVisible.
func (r *reader) isPopulated(dir string) (bool, error) {
	if r.hierarchy != cpusetV1 {
		switch events, _ := r.readText(dir + "/cgroup.events"); {
		case strings.Contains(events, "populated 1"):
			return true, nil
		case strings.Contains(events, "populated 0"):
			return false, nil
		case r.isRemoved(dir):
			return false, nil
		}
	}
	// Unlike cgroup.procs, the pids controller includes the processes of other PID namespaces.
	tasks, counted := r.readNumber(controllerDir("pids", dir) + "/pids.current")
	if tasks > 0 {
		return true, nil
	}
	var unknown error
	queue := []string{dir}
	for i := 0; i < len(queue); i++ {
		if i == maxVisits {
			return false, fmt.Errorf("%s has more than %d cgroups", dir, maxVisits)
		}
		procs, err := r.readText(queue[i] + "/cgroup.procs")
		if procs != "" {
			return true, nil
		}
		names, unlisted := r.childCgroups(queue[i])
		// In version 2, an empty list proves nothing once cgroup.events has failed to answer.
		inconclusive := err != nil || unlisted != nil || r.hierarchy != cpusetV1
		if inconclusive && unknown == nil && !r.isRemoved(queue[i]) {
			unknown = fmt.Errorf("cannot determine whether %s has processes", queue[i])
		}
		room := maxVisits + 1 - len(queue) // one more than is visited, so that the excess is noticed
		for _, name := range names[:min(len(names), room)] {
			queue = append(queue, path.Join(queue[i], name))
		}
	}
	if !counted && !r.isRemoved(dir) {
		r.emptyByListAlone = true
	}
	return false, unknown
}

// checkAllVisible returns an error if only a part of the node's cgroups is visible, as from inside a pod. It accepts
// the root cgroup of a machine, and that of a container with its own systemd, which is a node itself.
func (r *reader) checkAllVisible() error {
	here, err := r.listDir(r.hierarchy)
	has := func(name string) bool { return slices.Contains(here, name) }
	switch {
	case err != nil:
		return err
	case !has("cgroup.procs"):
		return errors.New("no cgroups were found")
	case has("release_agent"), has("cgroup.controllers") && !has("cgroup.type"): // the root cgroup of version 1, or of version 2
		return nil
	}
	if units, _ := r.listDir(cgroupMount + "/systemd"); has("init.scope") || slices.Contains(units, "init.scope") {
		return nil
	}
	return errors.New("only the cgroups of one container are visible")
}
