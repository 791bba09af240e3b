package running_test

import (
	"maps"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// In a pod, cgroup v1 lists only the pod's own processes.
func TestOtherPIDNamespace(t *testing.T) {
	for _, l := range []layout{{v1: true}, {v1: true, systemd: true, beside: "/"}} {
		n := newNode(l)
		want, counts := n.observe(), map[string]string{}
		for file, procs := range n.files {
			if path.Base(file) != "cgroup.procs" {
				continue
			}
			for dir := path.Dir(file); dir != n.top(); dir = path.Dir(dir) {
				count := strings.Replace(dir, "cpuset", "pids", 1) + "/pids.current"
				counts[count] = max(counts[count], strconv.Itoa(min(len(procs), 1)))
			}
			if !strings.Contains(file, id(web, "app")) {
				n.files[file] = ""
			}
		}
		if o := n.observe(); !o.Busy || !strings.Contains(o.Incomplete, "hostPID") {
			t.Errorf("%+v without the pids controller: got %+v, want it Busy and Incomplete with hostPID", l, o)
		}
		// Without the root's list, nothing shows whether the other lists are complete.
		delete(n.files, n.top()+"/cgroup.procs")
		if o := n.observe(); !strings.Contains(o.Incomplete, n.top()+"/cgroup.procs") {
			t.Errorf("%+v without the root's cgroup.procs: got Incomplete %q, want it to name that file", l, o.Incomplete)
		}
		n.files[n.top()+"/cgroup.procs"] = ""
		maps.Copy(n.files, counts)
		if diff := cmp.Diff(want, n.observe(), sets); diff != "" {
			t.Errorf("%+v (-on the node +in a pod):\n%s", l, diff)
		}
	}
}

// A node is idle only with proof.
func TestIdle(t *testing.T) {
	const (
		v2   = "cgroup.procs=2 cgroup.controllers= system.slice/cgroup.events=populated_1 system.slice/containerd.service/cgroup.procs=7 "
		v1   = "cpuset/cgroup.procs=2 cpuset/release_agent= systemd/cgroup.procs=2 "
		none = "kubepods.slice/cgroup.events=populated_0 "
	)
	for _, tt := range []struct {
		name, files string // PATH=CONTENT, relative to /sys/fs/cgroup
		busy        bool
		incomplete  string
	}{
		{"after a boot", v2, false, ""},
		{"after a boot, version 1", v1, false, ""},
		{"the pods are gone", v2 + none, false, ""},
		{"a pod without a process", v2 + none + "kubepods.slice/kubepods-podX.slice/cgroup.events=populated_0", true, ""},
		{"a pod, version 1", v1 + "cpuset/kubepods/cgroup.procs= cpuset/kubepods/podX/cgroup.procs= cpuset/kubepods/podX/Y/cgroup.procs=9", true, ""},
		{"a copy without the pods", v2 + "kubepods.slice/cgroup.events=populated_1", true, "not in any pod's cgroup"},
		{"no cgroups for pods", v2 + "k8s.io/cgroup.events=populated_1", true, "not in any pod's cgroup"},
		{"no cgroups for pods, containerd and systemd", v2 + "system.slice/cri-containerd-Y.scope/cgroup.events=populated_1", true, "not in any pod's cgroup"},
		{"no cgroups for pods, CRI-O", v2 + "system.slice/crio-wipe.service/cgroup.events=populated_1 system.slice/crio-Y.scope/cgroup.events=populated_1", true, "not in any pod's cgroup"},
		{"a task in an unknown cgroup", v2 + none + tasks + "Y/init.pid=9", false, "the runtime has container Y"},
		{"a container of podman", v2 + "/run" + overlay + "Y/userdata/config.json={}", false, ""},
		{"files emptied by tar", v2 + "kubepods.slice/cgroup.events= kubepods.slice/cgroup.procs=", false, "cannot determine"},
		{"files emptied by tar, version 1", "cpuset/cgroup.procs= cpuset/release_agent= cpuset/kubepods/cgroup.procs=", false, "no process at all"},
		{"in a container", v2 + "cgroup.type=domain", false, "cgroups of one container"},
		{"in a container, version 1", "cpuset/cgroup.procs=1", false, "cgroups of one container"},
		{"in a container that is a node", v2 + "cgroup.type=domain init.scope/cgroup.events=populated_1", false, ""},
		{"in a container that is a node, version 1", "cpuset/cgroup.procs=1 systemd/init.scope/cgroup.procs=1", false, ""},
		{"a copy", "", false, "no cgroups"},
	} {
		n := &node{files: map[string]string{}}
		for f := range strings.FieldsSeq(tt.files) {
			name, content, _ := strings.Cut(f, "=")
			if name[0] != '/' {
				name = "/sys/fs/cgroup/" + name
			}
			n.files[name] = strings.ReplaceAll(content, "_", " ")
		}
		if o := n.observe(); o.Busy != tt.busy || (o.Incomplete == "") != (tt.incomplete == "") || !strings.Contains(o.Incomplete, tt.incomplete) {
			t.Errorf("%s: got %+v, want Busy %v and Incomplete with %q", tt.name, o, tt.busy, tt.incomplete)
		}
	}
}
