package running

import (
	"errors"
	"math"
	"path"
	"slices"
	"strings"
)

// podLogsDir has a directory NAMESPACE_NAME_UID for each pod, with one for each container.
const podLogsDir = "/var/log/pods"

// addEnded adds the containers of Guaranteed pods that have ended. The kubelet keeps
// their assignments.
func (r *reader) addEnded() {
	if len(r.Pods) == 0 {
		return
	}
	logDirs := map[string]string{}
	names, _ := r.listDir(podLogsDir) // only a second source, and may be configured to be elsewhere
	for _, name := range names {
		logDirs[name[strings.LastIndexByte(name, '_')+1:]] = path.Join(podLogsDir, name)
	}
	started := make([]int, len(r.Pods)) // containers beyond these are known only by their logs
	for i := range r.Pods {
		r.listEnded(&r.Pods[i])
		started[i] = len(r.Pods[i].Containers)
		r.listLogged(&r.Pods[i], logDirs[r.Pods[i].UID])
	}
	if len(r.podsLackingRecords()) > 0 {
		r.applyRecords(r.crioRecords())
	}
	onlyCRIO := slices.Equal(r.stores, []store{crioStore})
	if pods := r.podsLackingRecords(); len(pods) > 0 && !onlyCRIO {
		records, err := r.QueryRuntime(pods)
		r.markNoRecords(err)
		r.applyRecords(records)
	}
	for i := range r.Pods {
		p := &r.Pods[i]
		if r.NoRecords == "" {
			confirmed := slices.DeleteFunc(p.Containers[started[i]:], func(c Container) bool { return c.Memory == nil })
			p.Containers = p.Containers[:started[i]+len(confirmed)]
		}
		markLastAsCrashed(p.Containers)
	}
}

// listEnded adds the names of a pod's ended containers. The kubelet makes a directory for each
// container, and in it a file for each start.
func (r *reader) listEnded(p *Pod) {
	dir := path.Join(r.StateDir, "pods", p.UID, "containers")
	names, err := r.listDir(dir)
	if err != nil || (len(names) == 0 && len(p.Containers) > 0) {
		p.markUnknown("its ended containers are unknown: %s is missing or unreadable", dir)
	}
	starts := func(name string) int {
		files, err := r.listDir(path.Join(dir, name))
		if err != nil {
			p.markUnknown("%v", err)
		}
		return max(len(files), 1)
	}
	running := p.Containers
	for _, name := range names {
		if slices.ContainsFunc(p.Containers, func(c Container) bool { return c.Name == name }) {
			continue
		}
		// A new sandbox, as after a reboot, starts init containers again along with all others.
		sandboxes := 1
		if len(running) > 0 {
			sandboxes = math.MaxInt
		}
		for _, c := range running {
			sandboxes = min(sandboxes, starts(c.Name))
		}
		p.Containers = append(p.Containers, Container{Name: name, Crashes: starts(name) > sandboxes})
	}
}

// listLogged adds containers that have logs, in case a copy lacks their directory.
func (r *reader) listLogged(p *Pod, dir string) {
	if dir == "" {
		return
	}
	names, _ := r.listDir(dir)
	for _, name := range names {
		if !strings.Contains(name, ".") && !slices.ContainsFunc(p.Containers, func(c Container) bool { return c.Name == name }) {
			p.Containers = append(p.Containers, Container{Name: name})
		}
	}
}

// markLastAsCrashed marks the newest container of a pod in which none runs as due to run again:
// the kubelet releases an init container's memory only when the next container starts.
func markLastAsCrashed(containers []Container) {
	var last *Container
	for i, c := range containers {
		if c.Runs {
			return
		}
		if last == nil || c.Created.After(last.Created) {
			last = &containers[i]
		}
	}
	if last != nil {
		last.Crashes = true
	}
}

// podsLackingRecords returns the pods with a container of which only the name is known.
func (r *reader) podsLackingRecords() (uids []string) {
	for _, p := range r.Pods {
		if slices.ContainsFunc(p.Containers, func(c Container) bool { return c.Memory == nil }) {
			uids = append(uids, p.UID)
		}
	}
	return uids
}

// applyRecords fills in each ended container from its newest record.
func (r *reader) applyRecords(records []Record) {
	newest := map[[2]string]Container{}
	for _, raw := range records {
		rec, err := parseRecord(raw.Spec)
		rec.Created = raw.Created
		if key := [2]string{raw.Pod, rec.Name}; err == nil && !rec.sandbox && !rec.Created.Before(newest[key].Created) {
			newest[key] = rec.Container
		}
	}
	for _, p := range r.Pods {
		for i, c := range p.Containers {
			if found, ok := newest[[2]string{p.UID, c.Name}]; ok && !c.Runs {
				found.Crashes = c.Crashes
				p.Containers[i] = found
			}
		}
	}
}

// crioRecords reads the records that CRI-O keeps on disk.
func (r *reader) crioRecords() (all []Record) {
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
