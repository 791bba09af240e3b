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
	cgroups  = "/sys/fs/cgroup"
	cpusetV1 = cgroups + "/cpuset"
)

// Names of cgroups.
var (
	ofPod       = regexp.MustCompile(`^(?:.+-)?pod([0-9A-Za-z_-]+?)(?:\.slice)?$`)
	ofContainer = regexp.MustCompile(`^(?:(?:cri-containerd|crio|docker)-)?([0-9a-f]{64})(?:\.scope)?$`)
	// ofRuntime matches containers where the kubelet is told to make no cgroups for pods.
	ofRuntime = regexp.MustCompile(`^(k8s\.io|(cri-containerd|crio)-.*\.scope)$`)
	// ofService matches the units below which a runtime may put containers.
	ofService = regexp.MustCompile(`(containerd|k3s|rke2|k0s).*\.service$`)
)

// podUID is "" for a cgroup that is not a pod's. The systemd driver writes dashes as underscores.
func podUID(name string) string {
	if m := ofPod.FindStringSubmatch(name); m != nil {
		return strings.ReplaceAll(m[1], "_", "-")
	}
	return ""
}

func isGuaranteed(cgroup string) bool {
	return !strings.Contains(cgroup, "burstable") && !strings.Contains(cgroup, "besteffort")
}

// children lists a cgroup without its control files.
func (r *reader) children(dir string) ([]string, error) {
	names, err := r.names(dir)
	return slices.DeleteFunc(names, func(name string) bool {
		switch path.Ext(name) {
		case "":
			return name == "tasks" || name == "notify_on_release" || name == "release_agent"
		case ".slice", ".scope", ".service":
			return false
		}
		return name != "k8s.io" && !strings.Contains(name, ":")
	}), err
}

// readCgroups finds all pods, and their running containers.
func (r *reader) readCgroups() {
	hierarchies, err := r.names(cgroups)
	r.incomplete(err)
	if r.top = cgroups; slices.Contains(hierarchies, "cpuset") {
		r.top = cpusetV1
	}
	for _, dir := range r.search(r.top, 4) { // --cgroup-root puts pods deeper
		if len(r.pods) == 0 {
			r.expectEmpty(dir)
		}
	}
	r.Busy = r.Busy || len(r.pods) > 0
	for _, p := range r.pods {
		if !p.Stopped {
			return
		}
	}
	// tar stores the files of a cgroup as empty, which in version 1 looks like no process.
	if r.top == cpusetV1 {
		if procs, err := r.text(r.top + "/cgroup.procs"); procs == "" && (r.Busy || !errors.Is(err, ErrMissing)) {
			r.incomplete(errors.New("the cgroups list no process at all"))
		}
	}
}

// search reads the pods below dir, and returns the cgroups of containers outside any pod.
func (r *reader) search(dir string, depth int) (outside []string) {
	names, err := r.children(dir)
	r.incomplete(err)
	for _, name := range names {
		at, parts := path.Join(dir, name), strings.Split(name, ":")
		switch {
		case name == "kubepods", name == "kubepods.slice", strings.HasSuffix(name, "-kubepods.slice"):
			r.readClass(at, true)
		case len(parts) == 3 && podUID(parts[0]) != "":
			// A runtime with the cgroupfs driver takes systemd's SLICE:PREFIX:ID for a directory.
			r.readContainer(r.pod(podUID(parts[0]), isGuaranteed(parts[0])), at, parts[2])
		case ofRuntime.MatchString(name):
			outside = append(outside, at)
		case depth > 1 && (path.Ext(name) == "" || path.Ext(name) == ".slice" || ofService.MatchString(name)):
			outside = append(outside, r.search(at, depth-1)...)
		}
	}
	return outside
}

// readClass reads the pods of a QoS class, and reports whether they explain that it has
// processes. The other classes are inside the cgroup of the Guaranteed one.
func (r *reader) readClass(dir string, guaranteed bool) (explained bool) {
	before, err := r.populated(dir)
	names, unlisted := r.children(dir)
	r.incomplete(unlisted)
	for _, name := range names {
		if uid := podUID(name); uid != "" {
			p := r.pod(uid, guaranteed)
			r.readPod(p, path.Join(dir, name))
			explained = explained || !p.Stopped
		} else if guaranteed && !isGuaranteed(name) {
			explained = r.readClass(path.Join(dir, name), false) || explained
		}
	}
	// Looking before and after keeps a pod that starts or ends meanwhile from counting as a gap.
	if !explained && (before || err != nil) {
		r.expectEmpty(dir)
	}
	return explained
}

// expectEmpty checks a cgroup in which no pod was found.
func (r *reader) expectEmpty(dir string) {
	populated, err := r.populated(dir)
	if populated {
		r.Busy, err = true, fmt.Errorf("the processes in %s are in no cgroup of a pod", dir)
	}
	r.incomplete(err)
}

func (r *reader) readPod(p *pod, dir string) {
	p.hasCgroup = true
	names, err := r.children(dir)
	for _, name := range names {
		if m := ofContainer.FindStringSubmatch(name); m != nil {
			r.readContainer(p, path.Join(dir, name), m[1])
		}
	}
	if err == nil && p.Stopped {
		var populated bool
		if populated, err = r.populated(dir); populated {
			err = errors.New("its processes are in no cgroup of a container")
		}
	}
	if err != nil {
		p.Stopped = false
		p.doubt("%v", err)
	}
	if p.guaranteed {
		p.HugePages = r.hugePages(dir)
	}
}

// readContainer adds a container to its pod, if it runs.
func (r *reader) readContainer(p *pod, dir, id string) {
	r.inCgroup[id] = true
	populated, err := r.populated(dir)
	if !populated && err == nil {
		return
	}
	p.Stopped = false
	var rec record
	if err == nil {
		if rec, err = r.findRecord(id); rec.sandbox {
			return
		}
	}
	if err == nil {
		err = r.readCpuset(&rec.Container, dir, p.guaranteed)
	}
	if err == nil {
		rec.Runs = true
		p.Containers = append(p.Containers, rec.Container)
	} else if !r.removed(dir) {
		p.doubt("container %.12s: %v", id, err)
	}
}

// removed tells a cgroup that ended while it was read from one that lacks files.
func (r *reader) removed(dir string) bool {
	_, err := r.Files.Names(dir)
	return errors.Is(err, ErrMissing)
}

// maxVisits bounds the search for a process in version 1, since links in a copy can form loops.
const maxVisits = 4096

// populated reports whether a process lives in a cgroup or below it.
func (r *reader) populated(dir string) (bool, error) {
	if r.top != cpusetV1 {
		switch events, _ := r.text(dir + "/cgroup.events"); {
		case strings.Contains(events, "populated 1"):
			return true, nil
		case strings.Contains(events, "populated 0"):
			return false, nil
		case r.removed(dir):
			return false, nil
		}
	}
	var unknown error
	for i, queue := 0, []string{dir}; i < len(queue); i++ {
		if i == maxVisits {
			return false, fmt.Errorf("%s has more than %d cgroups", dir, maxVisits)
		}
		procs, err := r.text(queue[i] + "/cgroup.procs")
		if procs != "" {
			return true, nil
		}
		names, unlisted := r.children(queue[i])
		if (err != nil || unlisted != nil || r.top != cpusetV1) && unknown == nil && !r.removed(queue[i]) {
			unknown = fmt.Errorf("cannot tell whether %s has processes", queue[i])
		}
		for _, name := range names[:min(len(names), maxVisits+1-len(queue))] {
			queue = append(queue, path.Join(queue[i], name))
		}
	}
	return false, unknown
}

// allVisible returns an error unless the cgroups are those of the machine, or of a container
// that is a node itself, with its own systemd.
func (r *reader) allVisible() error {
	here, err := r.names(r.top)
	has := func(name string) bool { return slices.Contains(here, name) }
	switch {
	case err != nil:
		return err
	case !has("cgroup.procs"):
		return errors.New("no cgroups are found")
	case has("release_agent"), has("cgroup.controllers") && !has("cgroup.type"): // only at the top, of version 1 and 2
		return nil
	}
	if units, _ := r.names(cgroups + "/systemd"); has("init.scope") || slices.Contains(units, "init.scope") {
		return nil
	}
	return errors.New("a container sees only its own cgroups")
}
