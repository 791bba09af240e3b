package running

import (
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// runtimeID matches the ID of a container or a sandbox.
var runtimeID = lazyregexp.New(`^[0-9a-f]{64}$`)

// maxCreationTime is how long containerd may list a new task before runc has created its cgroup.
const maxCreationTime = 10 * time.Second

// endsWithItsCgroup reports whether the task t of containerd has ended if its cgroup has no process. That is normally so with the
// shim for runc. But that shim can also start a runtime that keeps its processes elsewhere, so a live first process overrules it.
func (r *reader) endsWithItsCgroup(t task) bool {
	return strings.HasPrefix(path.Base(r.readShim(t)), "containerd-shim-runc-") && !r.mayHaveFirstProcess(t)
}

// readShim returns the path of the shim that runs the task t, or "" if that is unknown. In containerd 2, a container can join the
// shim of its sandbox. Its directory then names only that sandbox.
func (r *reader) readShim(t task) string {
	owner := t.id
	if sandbox, _ := r.readText(path.Join(t.store.dir, t.id, "sandbox")); runtimeID().MatchString(sandbox) {
		owner = sandbox
	}
	shim, _ := r.readText(path.Join(t.store.dir, owner, "shim-binary-path"))
	return shim
}

// mayHaveFirstProcess reports whether /proc may have the process with which the task t was started.
func (r *reader) mayHaveFirstProcess(t task) bool {
	pid, ok := r.readNumber(path.Join(t.store.dir, t.id, "init.pid"))
	return ok && !r.isRemoved("/proc/"+strconv.FormatUint(pid, 10))
}

// isRemovedScope reports whether the task t has no cgroup because it has ended, and systemd has removed its empty scope. The task
// then stays for as long as containerd is down. rec is the task's record, and p its pod.
//
// The scope must belong beside that of the pod's running sandbox, where ckpt would see it.
func (r *reader) isRemovedScope(t task, rec record, p *pod) bool {
	isLive := !r.LiveAt.IsZero() // a copy may just lack the scope
	if !isLive || r.LiveAt.Sub(rec.Created) < maxCreationTime || p.sandboxCgroup == "" {
		return false
	}
	podDir := path.Dir(p.sandboxCgroup)
	if rec.cgroupsPath != path.Base(podDir)+":cri-containerd:"+t.id {
		return false
	}
	// Look again, because the container may have started since the cgroups were read.
	populated, err := r.isPopulated(path.Join(podDir, "cri-containerd-"+t.id+".scope"))
	return !populated && err == nil && r.endsWithItsCgroup(t)
}
