package running

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// podLogsDir has a directory NAMESPACE_NAME_UID for each pod, with one for each container.
const podLogsDir = "/var/log/pods"

// addEnded adds each pod's ended containers to the observation, and counts the starts of all containers. For the pods in r.Shared,
// which are not Guaranteed, it adds only the names of those containers. It takes them from the pod's directory, or else from its
// logs.
func (r *reader) addEnded() {
	logDirs := map[string]string{}
	names, _ := r.listDir(podLogsDir) // only a second source, and may be configured to be elsewhere
	for _, name := range names {
		uid := name[strings.LastIndexByte(name, '_')+1:]
		logDirs[uid] = path.Join(podLogsDir, name)
	}
	for i := range r.Shared {
		p := &r.Shared[i]
		p.EndedListed = r.addEndedByName(p, logDirs[p.UID]) == nil
		if !p.EndedListed {
			neverStarted := func(c Container) bool { return c.Starts == 0 }
			p.Containers = append(p.Containers, slices.DeleteFunc(r.listLogged(p, logDirs[p.UID]), neverStarted)...)
		}
		markLastAsCrashed(p.Containers)
	}
	r.addEndedWithRecords(logDirs)
}

// addEndedWithRecords adds the ended containers of Guaranteed pods to the observation, because the kubelet keeps their
// assignments. Their CPUs and memory come from the records of CRI-O or containerd. If those are available, a container
// that has logs but no record is dropped. logDirs has each pod's log directory by UID.
func (r *reader) addEndedWithRecords(logDirs map[string]string) {
	firstLogged := make([]int, len(r.Pods)) // from this index on, a pod's containers are known only by their logs
	for i := range r.Pods {
		p := &r.Pods[i]
		err := r.addEndedByName(p, logDirs[p.UID])
		if err != nil {
			p.markUnknown("%v", err)
		}
		p.EndedListed = err == nil
		firstLogged[i] = len(p.Containers)
		p.Containers = append(p.Containers, r.listLogged(p, logDirs[p.UID])...)
	}
	if len(r.podsLackingRecords()) > 0 {
		r.applyRecords(r.crioRecords())
	}
	// The remaining records can only come from containerd, so do not ask on a node that has only CRI-O.
	onlyCRIO := slices.Equal(r.stores, []store{crioStore})
	if pods := r.podsLackingRecords(); len(pods) > 0 && !onlyCRIO {
		records, err := r.QueryRuntime(pods)
		r.markNoRecords(err)
		r.applyRecords(newestRecords(records))
	}
	for i := range r.Pods {
		p := &r.Pods[i]
		if r.NoRecords == "" {
			confirmed := slices.DeleteFunc(p.Containers[firstLogged[i]:], lacksRecord)
			p.Containers = p.Containers[:firstLogged[i]+len(confirmed)]
		}
		markLastAsCrashed(p.Containers)
	}
}

// addEndedByName adds the names of a pod's ended containers to the pod, and sets how often each container has started.
// It reads the pod's directory, where the kubelet leaves a file for each attempt to create a container, and the logs in
// logDir. An ended container with more attempts than the pod has had sandboxes counts as crashing.
func (r *reader) addEndedByName(p *Pod, logDir string) error {
	dir := path.Join(r.StateDir, "pods", p.UID, "containers")
	names, err := r.listDir(dir)
	if err != nil || (len(names) == 0 && len(p.Containers) > 0) {
		return fmt.Errorf("its ended containers are unknown, because %s is missing or unreadable", dir)
	}
	var unreadable error
	attempts := map[string]int{}
	for _, name := range names {
		files, err := r.listDir(path.Join(dir, name))
		unreadable = cmp.Or(unreadable, err)
		attempts[name] = len(files)
	}
	// A new sandbox, as after a reboot, starts init containers again along with all others. So the
	// fewest attempts of a running container are an estimate of the number of sandboxes.
	sandboxes := 1
	for i, c := range p.Containers {
		if i == 0 || attempts[c.Name] < sandboxes {
			sandboxes = max(attempts[c.Name], 1)
		}
	}
	running := p.Containers
	for _, name := range names {
		if !hasContainer(running, name) {
			p.Containers = append(p.Containers, Container{Name: name, Crashes: attempts[name] > sandboxes})
		}
	}
	for i := range p.Containers {
		c := &p.Containers[i]
		c.Starts = attempts[c.Name]
		if c.Starts != 1 { // attempts may have failed, or a copy may lack them
			if logged := r.loggedStarts(logDir, c.Name); logged > 0 {
				c.Starts = logged
			}
		}
	}
	return unreadable
}

func hasContainer(containers []Container, name string) bool {
	return slices.ContainsFunc(containers, func(c Container) bool { return c.Name == name })
}

// loggedStarts returns how often a container was started according to its logs in logDir, the pod's log directory, or 0
// if it has none. Logs are named after the number of restarts: 2.log, or 2.log.TIME when rotated.
func (r *reader) loggedStarts(logDir, container string) (starts int) {
	if logDir == "" {
		return 0
	}
	files, _ := r.listDir(path.Join(logDir, container))
	for _, file := range files {
		number, _, _ := strings.Cut(file, ".log")
		if restarts, err := strconv.ParseUint(number, 10, 30); err == nil {
			starts = max(starts, int(restarts)+1)
		}
	}
	return starts
}

// listLogged returns the containers that have logs in logDir, the pod's log directory, but are not yet in p.Containers. That
// happens when the node's files were copied without the pod's directory in the kubelet's root.
func (r *reader) listLogged(p *Pod, logDir string) (logged []Container) {
	if logDir == "" {
		return nil
	}
	names, _ := r.listDir(logDir)
	for _, name := range names {
		if !strings.Contains(name, ".") && !hasContainer(p.Containers, name) {
			logged = append(logged, Container{Name: name, Starts: r.loggedStarts(logDir, name)})
		}
	}
	return logged
}

// markLastAsCrashed sets Crashes on the newest of a pod's containers if none of them is running. That container keeps
// its assignments even if it is an init container, because the kubelet releases them only when the next container
// starts.
func markLastAsCrashed(containers []Container) {
	var last *Container
	for i, c := range containers {
		if c.Runs {
			return
		}
		// Without creation times, the container with the most starts counts as the newest.
		if last == nil || cmp.Or(c.Created.Compare(last.Created), cmp.Compare(c.Starts, last.Starts)) > 0 {
			last = &containers[i]
		}
	}
	if last != nil {
		last.Crashes = true
	}
}

// lacksRecord reports whether only the name of a container is known. Every record sets Memory.
func lacksRecord(c Container) bool { return c.Memory == nil }

// podsLackingRecords returns the Guaranteed pods with a container of which only the name is known.
func (r *reader) podsLackingRecords() (uids []string) {
	for _, p := range r.Pods {
		if slices.ContainsFunc(p.Containers, lacksRecord) {
			uids = append(uids, p.UID)
		}
	}
	return uids
}

// containerKey identifies a container by pod UID and name, and so stays the same when the container is restarted.
type containerKey struct{ pod, name string }

// newestRecords returns each container as its newest record describes it. It skips sandboxes, and records
// that do not parse.
func newestRecords(records []Record) map[containerKey]Container {
	newest := map[containerKey]Container{}
	for _, raw := range records {
		rec, err := parseRecord(raw.Spec)
		rec.Created = raw.Created
		key := containerKey{raw.Pod, rec.Name}
		if err == nil && !rec.sandbox && !rec.Created.Before(newest[key].Created) {
			newest[key] = rec.Container
		}
	}
	return newest
}

// applyRecords fills in the CPUs and memory of the ended containers of Guaranteed pods, given the runtime's newest
// record of each container.
func (r *reader) applyRecords(newest map[containerKey]Container) {
	for _, p := range r.Pods {
		for i, c := range p.Containers {
			if found, ok := newest[containerKey{p.UID, c.Name}]; ok && !c.Runs {
				found.Crashes, found.Starts = c.Crashes, c.Starts
				p.Containers[i] = found
			}
		}
	}
}

// readCRIORecords reads the records that CRI-O keeps on disk.
func (r *reader) readCRIORecords() (all []Record) {
	ids, err := r.listDir(crioStorage.dir)
	r.markNoRecords(err)
	for _, id := range ids {
		blob, _, err := r.Files.Read(crioStorage.recordPath(id))
		if !errors.Is(err, ErrMissing) {
			r.markNoRecords(err)
		}
		blob = Redact(blob)
		if rec, err := parseRecord(blob); err == nil {
			all = append(all, Record{Pod: rec.pod, Spec: blob, Created: rec.Created})
		}
	}
	return all
}
