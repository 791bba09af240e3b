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

// addEnded adds each pod's ended containers to the observation, and records how often each container has started. For a
// Guaranteed pod, it also looks up the CPUs and memory of the ended containers. For other pods it adds only their names,
// because such pods have no exclusive CPUs or memory.
func (r *reader) addEnded() {
	logDirs := r.podLogDirs()
	for i := range r.Shared { // the pods that are not Guaranteed
		p := &r.Shared[i]
		r.addEndedToSharedPod(p, logDirs[p.UID])
	}
	r.addEndedWithRecords(logDirs) // the Guaranteed pods
}

// addEndedToSharedPod adds the names of the ended containers to a pod that is not Guaranteed. They come from the pod's
// directory. If that cannot be read, the logs in logDir are used too.
func (r *reader) addEndedToSharedPod(p *Pod, logDir string) {
	err := r.addEndedByName(p, logDir)
	p.EndedListed = err == nil
	if err != nil {
		for _, logged := range r.listLogged(p, logDir) {
			// Starts is 0 if the container's directory has no log file, so that nothing shows that it has ever run.
			if logged.Starts > 0 {
				p.Containers = append(p.Containers, logged)
			}
		}
	}
	markNewestAsCrashedIfNoneRuns(p.Containers)
}

// podLogDirs returns the path of each pod's log directory, by pod UID. It ignores errors, because the logs are only a second
// source, and may be configured to be elsewhere.
func (r *reader) podLogDirs() map[string]string {
	logDirs := map[string]string{}
	names, _ := r.listDir(podLogsDir)
	for _, name := range names { // NAMESPACE_NAME_UID
		uid := name[strings.LastIndexByte(name, '_')+1:]
		logDirs[uid] = path.Join(podLogsDir, name)
	}
	return logDirs
}

// addEndedWithRecords adds the ended containers of Guaranteed pods to the observation, because the kubelet keeps their
// assignments. Their names come from each pod's directory and from its logs; logDirs has each pod's log directory by UID. Their
// CPUs and memory come from the runtime's records.
//
// Logs can outlive a container. So a container that only the logs show is dropped again if the runtime has no record of it.
func (r *reader) addEndedWithRecords(logDirs map[string]string) {
	firstOnlyLogged := make([]int, len(r.Pods)) // for each pod, the index from which its containers are known only by their logs
	for i := range r.Pods {
		p := &r.Pods[i]
		err := r.addEndedByName(p, logDirs[p.UID])
		if err != nil {
			p.markUnknown("%v", err)
		}
		p.EndedListed = err == nil
		firstOnlyLogged[i] = len(p.Containers)
		p.Containers = append(p.Containers, r.listLogged(p, logDirs[p.UID])...)
	}
	r.fillInFromRuntime()
	recordsAvailable := r.NoRecords == ""
	for i := range r.Pods {
		p := &r.Pods[i]
		if recordsAvailable { // otherwise the lack of a record proves nothing
			confirmed, onlyLogged := p.Containers[:firstOnlyLogged[i]], p.Containers[firstOnlyLogged[i]:]
			p.Containers = append(confirmed, slices.DeleteFunc(onlyLogged, lacksRecord)...)
		}
		markNewestAsCrashedIfNoneRuns(p.Containers)
	}
}

// fillInFromRuntime adds the CPUs and memory to those containers of Guaranteed pods of which only the name is known. It reads the
// records that CRI-O keeps on disk, and asks containerd for the rest. If either fails, r.NoRecords says why.
func (r *reader) fillInFromRuntime() {
	if len(r.podsLackingRecords()) > 0 {
		r.applyRecords(r.crioRecords())
	}
	nodeHasOnlyCRIO := slices.Equal(r.stores, []store{crioRunStore})
	if pods := r.podsLackingRecords(); len(pods) > 0 && !nodeHasOnlyCRIO {
		records, err := r.QueryRuntime(pods)
		r.markNoRecords(err)
		r.applyRecords(newestRecords(records))
	}
}

// addEndedByName adds the names of a pod's ended containers to p, which so far has only its running ones. It also sets how often
// each container has started. It reads the pod's directory, where the kubelet leaves a file for each attempt to create a
// container, and the logs in logDir. It returns an error if the pod's directory is missing or cannot be read in full.
func (r *reader) addEndedByName(p *Pod, logDir string) error {
	running := p.Containers
	dir := path.Join(r.StateDir, "pods", p.UID, "containers")
	names, err := r.listDir(dir)
	isMissing := len(names) == 0 && len(running) > 0 // every running container has an entry there
	if err != nil || isMissing {
		return fmt.Errorf("its ended containers are unknown, because %s is missing or unreadable", dir)
	}
	var firstErr error
	attempts := map[string]int{}
	for _, name := range names {
		files, err := r.listDir(path.Join(dir, name))
		firstErr = cmp.Or(firstErr, err)
		attempts[name] = len(files)
	}
	// An init container that completes runs once for each sandbox. An ended container with more attempts is crashing.
	sandboxes := estimateSandboxes(running, attempts)
	for _, name := range names {
		if !hasContainer(running, name) {
			p.Containers = append(p.Containers, Container{Name: name, Crashes: attempts[name] > sandboxes})
		}
	}
	for i := range p.Containers {
		c := &p.Containers[i]
		c.Starts = r.countStarts(c.Name, attempts[c.Name], logDir)
	}
	return firstErr
}

// estimateSandboxes estimates how many sandboxes a pod has had, given its running containers and the number of attempts to create
// each. A new sandbox, as after a reboot, starts all containers again, so the estimate is the fewest attempts, and at least 1.
func estimateSandboxes(running []Container, attempts map[string]int) int {
	if len(running) == 0 {
		return 1
	}
	fewest := attempts[running[0].Name]
	for _, c := range running {
		fewest = min(fewest, attempts[c.Name])
	}
	return max(fewest, 1)
}

// countStarts returns how often a container was started. attempts is how often the kubelet has tried to create it, according to
// the pod's directory, and logDir is the pod's log directory.
//
// A single attempt is taken for a single start. For any other number, the logs are preferred if there are any: an attempt may
// have failed before the container started, and a copy of a node may lack the files of the attempts.
func (r *reader) countStarts(container string, attempts int, logDir string) int {
	if attempts == 1 {
		return 1
	}
	if logged := r.loggedStarts(logDir, container); logged > 0 {
		return logged
	}
	return attempts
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
	const maxBits = 30 // so that the result fits into an int on every platform
	files, _ := r.listDir(path.Join(logDir, container))
	for _, file := range files {
		number, _, _ := strings.Cut(file, ".log")
		if restarts, err := strconv.ParseUint(number, 10, maxBits); err == nil {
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
		isContainerName := !strings.Contains(name, ".") // Kubernetes allows no dot in one
		if isContainerName && !hasContainer(p.Containers, name) {
			logged = append(logged, Container{Name: name, Starts: r.loggedStarts(logDir, name)})
		}
	}
	return logged
}

// markNewestAsCrashedIfNoneRuns handles a pod in which no container runs, as when its init container keeps failing. It sets
// Crashes on the newest container, which marks it as due to run again.
//
// The newest container still has its CPUs and memory, even if it is an init container, because the kubelet releases them only
// when the next container starts.
func markNewestAsCrashedIfNoneRuns(containers []Container) {
	var newest *Container
	for i, c := range containers {
		if c.Runs {
			return
		}
		if newest == nil || isNewer(c, *newest) {
			newest = &containers[i]
		}
	}
	if newest != nil {
		newest.Crashes = true
	}
}

// isNewer reports whether container a was created after b. If the times are the same or both unknown, the container with more
// starts counts as the newer one.
func isNewer(a, b Container) bool {
	if a.Created.Equal(b.Created) {
		return a.Starts > b.Starts
	}
	return a.Created.After(b.Created)
}

// lacksRecord reports whether only the name of a container is known, because the runtime's record of it has not been found.
// Reading a record always sets Memory.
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
		if err != nil || rec.sandbox {
			continue
		}
		rec.Created = raw.Created
		key := containerKey{pod: raw.Pod, name: rec.Name}
		if isOlder := rec.Created.Before(newest[key].Created); !isOlder {
			newest[key] = rec.Container
		}
	}
	return newest
}

// applyRecords replaces each container that does not run with the runtime's newest record of it, if newest has one. The
// record adds the container's CPUs and memory.
func (r *reader) applyRecords(newest map[containerKey]Container) {
	for _, p := range r.Pods {
		for i, c := range p.Containers {
			if found, ok := newest[containerKey{p.UID, c.Name}]; ok && !c.Runs {
				found.Crashes, found.Starts = c.Crashes, c.Starts // a record has neither
				p.Containers[i] = found
			}
		}
	}
}

// readCRIORecords returns the records that CRI-O keeps on disk, reduced to the fields that ckpt reads. It skips those that are
// missing or do not parse. If one cannot be read, r.NoRecords says why.
func (r *reader) readCRIORecords() (all []Record) {
	ids, err := r.listDir(crioDiskStore.dir)
	r.markNoRecords(err)
	for _, id := range ids {
		blob, _, err := r.Files.Read(crioDiskStore.recordPath(id))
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
