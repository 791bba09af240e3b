package host

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// withPod is a node on which pod p runs.
func withPod(more map[string]string) map[string]string {
	const pod = "sys/fs/cgroup/kubepods/podp/"
	files, id := maps.Clone(kubeadm), strings.Repeat("a", 64)
	files[pod+"cgroup.events"], files[pod+id+"/cgroup.events"], files[pod+id+"/cpuset.cpus"] = "populated 1\n", "populated 1\n", "2\n"
	files["run/containerd/io.containerd.runtime.v2.task/k8s.io/"+id+"/config.json"] = `{"annotations":{"io.kubernetes.cri.container-name":"app"}}`
	files["var/lib/kubelet/pods/p/containers/app/0"] = ""
	maps.Copy(files, more)
	return files
}

func snapshotAt(t *testing.T, root string) *node.Snapshot {
	t.Helper()
	n, err := Read(t.Context(), Options{Root: root})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestGapsOfPods(t *testing.T) {
	for without, want := range map[string]gap.Part{"": "", "sys": gap.Pods, "run": gap.Pods, "var/lib/kubelet/pods": gap.Pods,
		"sys run": gap.Pods, "sys run var/lib/kubelet/pods": gap.Cgroups} {
		files := withPod(nil)
		for dir := range strings.FieldsSeq(without) {
			maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasPrefix(name, dir) })
		}
		n := snapshotAt(t, plant(t, files))
		if g := n.Gaps.Find(gap.Pods, gap.Cgroups, gap.Runtime); n.Running.Idle() || (g == nil) != (want == "") || g != nil && g.Part != want {
			t.Errorf("without %q: gap %+v, running %+v", without, g, n.Running)
		}
	}
}

func TestRuntimeSocketStaysInRoot(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", outside)
	if err != nil {
		t.Fatal(err)
	}
	dialled := make(chan bool, 1)
	go func() {
		conn, err := l.Accept()
		if dialled <- err == nil; err == nil {
			conn.Close()
		}
	}()
	root := plant(t, withPod(map[string]string{"var/lib/kubelet/pods/p/containers/init/0": ""}))
	if err := os.Symlink(outside, filepath.Join(root, "run/containerd/containerd.sock")); err != nil {
		t.Fatal(err)
	}
	n := snapshotAt(t, root)
	if l.Close(); <-dialled || !n.Gaps.Has(gap.Runtime) {
		t.Errorf("a socket outside the root was used, or there is no gap: %v", n.Gaps)
	}
}

// The pods of a node were started under its earlier policy, even if the next start will have none.
func TestEarlierStaticPolicy(t *testing.T) {
	const cpuFile, memoryFile = "var/lib/kubelet/cpu_manager_state", "var/lib/kubelet/memory_manager_state"
	const noPolicy = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	const pinned = `{"annotations":{"io.kubernetes.cri.container-name":"app"},"linux":{"resources":{"cpu":{"shares":1024,"cpus":"2"}}}}`
	const staticCPU, staticMemory = `{"policyName":"static","checksum":1}`, `{"policyName":"Static","checksum":1}`
	record := "run/containerd/io.containerd.runtime.v2.task/k8s.io/" + strings.Repeat("a", 64) + "/config.json"
	for name, tc := range map[string]struct {
		files     map[string]string
		wasStatic bool
	}{
		"configured, with the file lost":  {nil, true},
		"configured, with the file empty": {map[string]string{cpuFile: ""}, true},
		"only in the CPU file":            {map[string]string{"etc/kubelet.yaml": noPolicy, cpuFile: staticCPU}, true},
		"only in the memory file":         {map[string]string{"etc/kubelet.yaml": noPolicy, memoryFile: staticMemory}, true},
		"nowhere":                         {map[string]string{"etc/kubelet.yaml": noPolicy}, false},
	} {
		t.Run(name, func(t *testing.T) {
			files := withPod(tc.files)
			files[record] = pinned
			readWithPolicyOff := func() *node.Snapshot {
				n, err := Read(t.Context(), Options{Root: plant(t, files), Settings: []string{"cpuManagerPolicy=none"}})
				if err != nil {
					t.Fatal(err)
				}
				return n
			}

			// Only containerd knows an ended container. This node has no socket, so asking leaves a gap.
			files["var/lib/kubelet/pods/p/containers/init/0"] = ""
			if asked := readWithPolicyOff().Gaps.Has(gap.Runtime); asked != tc.wasStatic {
				t.Errorf("containerd was asked: %v, want %v", asked, tc.wasStatic)
			}

			// In a copy without the pod's directory, only pinning that no policy explains suggests another --root-dir.
			maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasPrefix(name, "var/lib/kubelet/pods/") })
			files["var/lib/kubelet/pods/other/etc-hosts"] = ""
			if got, want := readWithPolicyOff().StrayPods, !tc.wasStatic; got != want {
				t.Errorf("StrayPods is %v, want %v", got, want)
			}
		})
	}
}

func TestReconcilePeriod(t *testing.T) {
	for file, text := range map[string]string{
		"etc/default/kubelet": "KUBELET_EXTRA_ARGS=--cpu-manager-reconcile-period=2m\n",
		"etc/kubelet.yaml":    kubeadm["etc/kubelet.yaml"] + "cpuManagerReconcilePeriod: 2m\n",
	} {
		if got := snapshotAt(t, plant(t, withPod(map[string]string{file: text}))).Running.ReconcilePeriod; got != 2*time.Minute {
			t.Errorf("%s: the reconcile period is %v, want 2m", file, got)
		}
	}
}

func TestMissingDeviceFile(t *testing.T) {
	response := []byte("\x1a\x0d\x12\x0b/dev/vfio/7") // devices: [{host_path: …}]
	state, err := kubelet.Encode(&kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: "p", ContainerName: "app", ResourceName: "a.b/vf", AllocResp: response},
		{PodUID: "deleted", ContainerName: "app", ResourceName: "a.b/vf", AllocResp: response}}}, "1.36", nil)
	if err != nil {
		t.Fatal(err)
	}
	for has, want := range map[string][]string{"": nil, "dev/null": nil, "dev/null dev/vfio/7": nil,
		"dev/null dev/vfio/8": {"p /dev/vfio/7"}, "dev/null proc/self/stat": {"p /dev/vfio/7"}} {
		files := withPod(map[string]string{"var/lib/kubelet/device-plugins/kubelet_internal_checkpoint": string(state)})
		for file := range strings.FieldsSeq(has) {
			files[file] = ""
		}
		var got []string
		n := snapshotAt(t, plant(t, files))
		for _, m := range holdings.Compare(n.RecordedAssignments(), n.Running, cpuset.New()) {
			got = append(got, m.Pod+" "+m.DeviceFile)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %q: %q, want %q", has, got, want)
		}
	}
}
