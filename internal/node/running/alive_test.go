package running_test

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

func TestAlive(t *testing.T) {
	const (
		v2 = "cgroup.procs=2 cgroup.controllers= system.slice/cgroup.events=populated_1 system.slice/containerd.service/cgroup.procs=7 "
		v1 = "cpuset/cgroup.procs=2 cpuset/release_agent= systemd/cgroup.procs=2 "
	)
	for _, tt := range []struct {
		name, files string // PATH=CONTENT below /sys/fs/cgroup
		alive       bool
		err         string
	}{
		{"after a boot", v2, false, ""},
		{"after a boot, version 1", v1, false, ""},
		{"the pods are gone", v2 + "kubepods.slice/cgroup.events=populated_0", false, ""},
		{"a pod", v2 + "kubepods.slice/cgroup.events=populated_1", true, ""},
		{"a pod, version 1", v1 + "cpuset/kubepods/cgroup.procs= cpuset/kubepods/podX/cgroup.procs= cpuset/kubepods/podX/Y/cgroup.procs=9", true, ""},
		{"no cgroups for pods", v2 + "k8s.io/cgroup.events=populated_1", true, ""},
		{"no cgroups for pods, containerd and systemd", v2 + "system.slice/cri-containerd-Y.scope/cgroup.events=populated_1", true, ""},
		{"no cgroups for pods, CRI-O", v2 + "system.slice/crio-wipe.service/cgroup.events=populated_1 system.slice/crio-Y.scope/cgroup.events=populated_1", true, ""},
		{"in a container", v2 + "cgroup.type=domain", false, "a container sees"},
		{"in a container, version 1", "cpuset/cgroup.procs=1", false, "a container sees"},
		{"in a container that is a node", v2 + "cgroup.type=domain init.scope/cgroup.events=populated_1", false, ""},
		{"in a container that is a node, version 1", "cpuset/cgroup.procs=1 systemd/init.scope/cgroup.procs=1", false, ""},
		{"a copy", "", false, "no cgroups"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files := node{}
			for _, f := range strings.Fields(tt.files) {
				name, content, _ := strings.Cut(f, "=")
				files["/sys/fs/cgroup/"+name] = strings.ReplaceAll(content, "_", " ")
			}
			if alive, err := running.Alive(files); alive != tt.alive || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%t, %v", alive, err)
			}
			if listed := running.Listed(files); listed != (tt.alive && !strings.HasPrefix(tt.name, "no cgroups for pods")) {
				t.Errorf("listed: %t", listed)
			}
		})
	}
}
