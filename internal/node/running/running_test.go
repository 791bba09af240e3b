package running_test

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// node is the files of a node, by path.
type node map[string]string

func (n node) Read(path string) ([]byte, error) {
	text, ok := n[path]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (n node) Names(dir string) (names []string) {
	for file := range n {
		if rest, ok := strings.CutPrefix(file, dir+"/"); ok {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const (
	uid    = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	static = "5d5f3b3cf6b8e0b1a7a3c0a3ed1e2b11" // a pod from a file has a hash for a UID
)

var pause, app, helper = id("a"), id("b"), id("c")

func id(digit string) string { return strings.Repeat(digit, 64) }

// containerd and crio are records of a container that asked for two CPUs, or of a
// sandbox if name is empty.
func containerd(name string) string {
	if name == "" {
		return `{"annotations":{"io.kubernetes.cri.container-type":"sandbox"}}`
	}
	return fmt.Sprintf(`{"annotations":{"io.kubernetes.cri.container-type":"container","io.kubernetes.cri.container-name":%q},%s}`, name, resources)
}

func crio(name string) string {
	return fmt.Sprintf(`{"annotations":{"io.kubernetes.cri-o.ContainerType":"container","io.kubernetes.cri-o.Labels":%q},%s}`,
		fmt.Sprintf(`{"io.kubernetes.container.name":%q,"io.kubernetes.pod.uid":%q}`, name, uid), resources)
}

func nothing() []running.Record { return nil }

const resources = `"linux":{"resources":{"cpu":{"shares":2048,"quota":0,"cpus":"2-3","mems":"0"},"memory":{"limit":1073741824},
	"hugepageLimits":[{"pageSize":"2MB","limit":4194304},{"pageSize":"1GB","limit":0}]}}`

func TestPods(t *testing.T) {
	want := running.Pod{UID: uid, Containers: []running.Container{
		{Name: "app", Runs: true, CPUs: cpuset.New(4, 5), Asked: 2, NUMANodes: []int{0}, Memory: map[string]uint64{"memory": 1 << 30, "hugepages-2Mi": 4 << 20}},
		{Name: "init"},
	}, HugePages: map[string]uint64{"hugepages-2Mi": 4 << 20}}
	const ended = "/var/lib/kubelet/pods/" + uid + "/containers/init/0a1b2c3d"
	for name, files := range map[string]node{
		"cgroup v1, containerd": {
			ended: "",
			"/sys/fs/cgroup/cpuset/kubepods/cgroup.procs":                                         "",
			"/sys/fs/cgroup/cpuset/kubepods/pod" + uid + "/" + pause + "/cgroup.procs":            "11\n",
			"/sys/fs/cgroup/cpuset/kubepods/pod" + uid + "/" + app + "/cgroup.procs":              "12\n",
			"/sys/fs/cgroup/cpuset/kubepods/pod" + uid + "/" + app + "/cpuset.cpus":               "4-5\n",
			"/sys/fs/cgroup/cpuset/kubepods/pod" + uid + "/cgroup.procs":                          "",
			"/sys/fs/cgroup/hugetlb/kubepods/pod" + uid + "/hugetlb.2MB.limit_in_bytes":           "4194304\n",
			"/sys/fs/cgroup/cpuset/kubepods/pod" + static + "/cgroup.procs":                       "", // has ended
			"/sys/fs/cgroup/cpuset/kubepods/burstable/pod" + static + "/" + app + "/cgroup.procs": "13",
			"/run/containerd/io.containerd.runtime.v2.task/k8s.io/" + pause + "/config.json":      containerd(""),
			"/run/containerd/io.containerd.runtime.v2.task/k8s.io/" + app + "/config.json":        containerd("app"),
		},
		"cgroup v2, systemd, CRI-O and crun": {
			ended:                                                                            "",
			"/sys/fs/cgroup/cgroup.controllers":                                              "cpuset cpu",
			path.Dir(systemd) + "/cgroup.events":                                             "populated 1\n",
			systemd + "/cgroup.events":                                                       "populated 1\nfrozen 0\n",
			systemd + "/hugetlb.2MB.max":                                                     "4194304\n",
			systemd + "/crio-" + app + ".scope/cgroup.events":                                "populated 1\n",
			systemd + "/crio-" + app + ".scope/cpuset.cpus":                                  "\n",
			systemd + "/crio-" + app + ".scope/container/cpuset.cpus":                        "4-5\n",
			systemd + "/crio-" + helper + ".scope/cgroup.events":                             "populated 0\n",
			systemd + "/crio-conmon-" + app + ".scope/cgroup.events":                         "populated 1\n",
			"/run/containers/storage/overlay-containers/" + app + "/userdata/config.json":    crio("app"),
			"/run/containers/storage/overlay-containers/" + helper + "/userdata/config.json": crio("helper"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff([]running.Pod{want}, running.Pods(files, "/var/lib/kubelet", nothing), cmp.Comparer(cpuset.CPUSet.Equals)); diff != "" {
				t.Error(diff)
			}
			if alive, err := running.Alive(files); !alive || err != nil {
				t.Error("nothing is alive", err)
			}
			for file := range files {
				if base := path.Base(file); base == "cgroup.procs" || base == "cgroup.events" {
					files[file] = ""
				}
			}
			if alive, _ := running.Alive(files); alive || running.Pods(files, "/var/lib/kubelet", nothing) != nil {
				t.Error("alive without a process")
			}
		})
	}
}

var systemd = "/sys/fs/cgroup/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"

// A container about which something is not known makes its pod unknown.
func TestUnknown(t *testing.T) {
	const at = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"
	for record, want := range map[string]string{
		"":                "no record",
		"{":               "cannot be read",
		`{}`:              "no name",
		containerd("app"): "no set of CPUs",
	} {
		files := node{systemd + "/cgroup.events": "populated 1", systemd + "/cri-containerd-" + app + ".scope/cgroup.events": "populated 1",
			systemd + "/cri-containerd-" + app + ".scope/cpuset.cpus": "", systemd + "/cri-containerd-" + app + ".scope/container/cpuset.cpus": "0-999999"}
		if record != "" {
			files[at+app+"/config.json"] = record
		}
		pods := running.Pods(files, "/var/lib/kubelet", nothing)
		if len(pods) != 1 || !strings.Contains(pods[0].Unknown, want) {
			t.Errorf("%s: %+v, want %q", record, pods, want)
		}
	}
}

// Of containers that have ended, their runtime keeps the last record.
func TestEnded(t *testing.T) {
	record := func(cpus string, minute int) running.Record {
		return running.Record{Labels: map[string]string{"io.kubernetes.pod.uid": uid}, Created: time.Date(2026, 12, 1, 8, minute, 0, 0, time.UTC),
			Spec: []byte(strings.Replace(containerd("init"), "2-3", cpus, 1))}
	}
	const userdata = "/var/lib/containers/storage/overlay-containers/"
	files := node{
		systemd + "/cgroup.events":                                   "populated 1",
		"/var/lib/kubelet/pods/" + uid + "/containers/init/0a1b2c3d": "",
		"/var/lib/kubelet/pods/" + uid + "/containers/log/0a1b2c3d":  "",
		userdata + app + "/userdata/config.json":                     crio("log"),
	}
	pods := running.Pods(files, "/var/lib/kubelet", func() []running.Record { return []running.Record{record("6-7", 2), record("4-5", 1)} })
	if len(pods) != 1 || len(pods[0].Containers) != 2 {
		t.Fatalf("%+v", pods)
	}
	for i, want := range []string{"6-7", "2-3"} {
		if c := pods[0].Containers[i]; c.Runs || c.CPUs.String() != want || c.Asked != 2 {
			t.Errorf("%+v, want CPUs %s", c, want)
		}
	}
}
