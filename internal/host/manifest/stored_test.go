package manifest

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// format1File has every field of format 1. The code of 5ea0ab1 wrote it; never write it again.
const format1File = "testdata/format-1.json"

// format1Content is what format1File means.
func format1Content() Manifest {
	at := func(minute int) time.Time { return time.Date(2026, 3, 4, 5, minute, 6, 789, time.UTC) }
	layout := node.Layout{
		Distribution:  "k3s",
		Dir:           "/data/kubelet",
		Service:       "k3s-agent.service",
		Mask:          "/etc/systemd/system/k3s-agent.service",
		ManualStop:    "stop the agent",
		Args:          node.Args{{Text: "--root-dir=/data/kubelet", File: "/etc/default/kubelet"}, {Text: "--v=2"}},
		Origin:        node.FromService,
		FlagList:      "kubelet-arg",
		Omitted:       []string{"/etc/sysconfig/kubelet"},
		Vendor:        config.Vendor{Flags: []string{"vendor-flag"}, Gates: []string{"VendorGate"}, AnyGate: true, Reserved: config.ReservedExcluded},
		Process:       &node.Process{Started: at(1), Ready: at(2), Current: true},
		RuntimeSocket: "/run/k3s/containerd/containerd.sock",
		RuntimeDir:    "/run/k3s/containerd",
		Deleted: []node.Deletion{
			{Name: "cpu_manager_state", By: "ExecStartPre", File: "/etc/systemd/system/kubelet.service", When: node.Always},
			{Name: "memory_manager_state", When: node.OnPolicyChange},
			{Name: "dra_manager_state", When: node.Maybe},
		},
		Copied:        map[string]string{"/data/kubelet.conf.d/10-cli.conf": "/etc/kubelet.yaml"},
		GatedDropIns:  &node.GatedDropIns{Dir: "/data/kubelet.conf.d", From: "1.32"},
		Generated:     []string{"/data/kubelet.conf.d/00-*"},
		GeneratedFrom: "the machine configuration",
	}
	gaps := gap.List{
		{Part: gap.Config, Path: "/etc/kubelet.yaml", Err: errors.New("it is too large"), Next: "name it with --config"},
		{Part: gap.Release, Err: errors.New("no kubelet was found")},
	}
	worker := running.Container{
		Name:          "worker",
		Created:       at(3),
		Runs:          true,
		Crashes:       true,
		CPUs:          cpuset.New(2, 3, 4, 8),
		Asked:         4,
		InitialCPUs:   cpuset.New(2, 3),
		EffectiveCPUs: cpuset.New(2, 4),
		EffectiveMems: cpuset.New(1),
		NoQuota:       true,
		NUMANodes:     []int{0, 1},
		Memory:        map[string]uint64{"memory": 1<<63 + 1},
	}
	pods := running.Observation{
		Pods: []running.Pod{{
			UID:        "guaranteed",
			Containers: []running.Container{worker, {Name: "unknown"}, {Name: "empty", NUMANodes: []int{}, Memory: map[string]uint64{}}},
			Stopped:    true,
			HugePages:  map[string]uint64{"hugepages-2Mi": 4 << 20},
			Unknown:    "its cgroup cannot be read",
		}},
		Shared:         []running.Pod{{UID: "burstable"}},
		NoCgroup:       []string{"finished"},
		Busy:           true,
		Incomplete:     "no cgroups are visible",
		NoTrace:        true,
		NoRecords:      "containerd does not answer",
		At:             at(5),
		Changed:        at(4),
		MissingDevices: []string{"/dev/vfio/7"},
	}
	driver := dradriver.Checkpoint{
		Driver:  "gpu.example.com",
		Version: "v2",
		Corrupt: true,
		Claims:  []dradriver.Claim{{UID: "claim", Name: "prod/gpu", State: "PrepareCompleted", Devices: []string{"pool/gpu-0"}}},
	}
	holder := startup.Holder{
		Pod:       "holder",
		CPUs:      "6-7",
		Memory:    map[string]uint64{"memory": 1 << 30},
		Devices:   map[string]int{"example.com/nic": 2},
		Allocated: map[string]string{"cpu": "2"},
		Why:       "its CPUs are reserved",
	}
	return Manifest{
		Masked: []string{"/etc/default/kubelet"},
		Facts: Facts{
			Launch:    launch.Result{Layout: layout, Binary: "/usr/bin/k3s", Version: "v1.37.2+k3s1", Guessed: true, Hostname: "node-07", Gaps: gaps},
			Listening: true,
			KernelSys: true,
			Booted:    at(0),
			Pods:      pods,
			Drivers:   map[string]dradriver.Checkpoint{"plugins/gpu.example.com/checkpoint.json": driver},
			Accepted:  map[string][]startup.Holder{"cpu_manager_state": {holder, {Pod: "other"}}, "memory_manager_state": {}},
		},
		Index: input.Index{
			Missing:    []string{"etc/kubernetes"},
			Whole:      []string{"data/kubelet"},
			Unreadable: map[string]input.Gap{"data/kubelet/pods": "is a socket"},
		},
	}
}

// format2File was written by the code of b589b89c; never write it again.
const format2File = "testdata/format-2.json"

// format2Content is what format2File means.
func format2Content() Manifest {
	m := format1Content()
	pod := &m.Facts.Pods.Pods[0]
	pod.EndedListed, pod.MinMilliCPU, pod.MaxMilliCPU, pod.Memory = true, 976, 1000, 1<<30
	pod.Containers[0].Starts = 3
	m.Facts.PluginSockets = startup.SocketsFound
	return m
}

// format3File was written by the code of 250bc055; never write it again.
const format3File = "testdata/format-3.json"

// format3Content is what format3File means.
func format3Content() Manifest {
	m := format2Content()
	m.Facts.Pods.HasToken = map[string]bool{"finished": false}
	m.Facts.Pods.NoNetwork = true
	m.Facts.Pods.Room = running.Room{MilliCPU: 7000, Memory: 1 << 34}
	m.Facts.Since = startup.Changes{Config: []string{"/etc/kubelet.yaml"}, Binary: true}
	containers := func(policy inventory.ResizePolicy) []inventory.ContainerSpec {
		return []inventory.ContainerSpec{{Name: "main", Role: inventory.App, ResizePolicy: policy}}
	}
	m.Facts.StaticPods = inventory.StaticPods{Dir: inventory.DirRead, Specs: []inventory.Spec{
		{Name: "new", Static: true, Containers: containers(inventory.ResizeInPlace)},
		{UID: "a", Manifest: inventory.Unedited, Containers: containers(inventory.ResizeRestarts)},
		{UID: "b", Manifest: inventory.Edited},
		{UID: "c", Manifest: inventory.Rewritten},
	}}
	return m
}

// format4File has the fields that format 4 adds. Once that is released, never write it again.
const format4File = "testdata/format-4.json"

// format4Content is what format4File means.
func format4Content() Manifest {
	m := format3Content()
	m.Facts.StartedAsConfigured = true
	m.Facts.Pods.Room.UsedMemory = 1 << 33
	m.Facts.Pods.Pods[0].Containers[0].OOMScoreAdj = running.ProtectedOOMScoreAdj
	m.Facts.Cgroups = node.ReservedCgroups{Driver: node.Systemd, Faults: map[string]node.CgroupFault{
		"/kube":       {Missing: true},
		"/kube.slice": {Controllers: []string{"cpuset"}},
	}}
	return m
}

func TestFormatsOpenWhole(t *testing.T) {
	for file, want := range map[string]Manifest{
		format1File: format1Content(), format2File: format2Content(), format3File: format3Content(), format4File: format4Content(),
	} {
		frozen, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		m, err := Decode(frozen)
		if err != nil {
			t.Fatalf("%s %v, want it to open", file, err)
		}
		if diff := cmp.Diff(want, m, byMeaning); diff != "" {
			t.Errorf("%s is read differently (-want +got):\n%s", file, diff)
		}
	}
}

func TestEncodeWritesFormat4(t *testing.T) {
	frozen, err := os.ReadFile(format4File)
	if err != nil {
		t.Fatal(err)
	}
	written, err := Encode(format4Content())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(frozen), string(written)); diff != "" {
		t.Errorf("%s is written differently (-want +got):\n%s", format4File, diff)
	}
}

// The values of these constants are stored as they are. format1File has room for only one of each type.
func TestFormat1Constants(t *testing.T) {
	for _, constant := range []struct{ got, want string }{
		{string(node.Presumed), ""},
		{string(node.FromProcess), "process"},
		{string(config.ReservedShared), ""},
		{string(config.ReservedUnchecked), "unchecked"},
	} {
		if constant.got != constant.want {
			t.Errorf("a constant is %q, want %q as in existing archives", constant.got, constant.want)
		}
	}
}
