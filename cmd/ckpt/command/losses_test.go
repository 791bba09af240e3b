package command

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// moveToCPUs moves all running containers to one cpuset.
func moveToCPUs(n *fakenode.Node, cpus string) {
	for name := range n.Others {
		if strings.HasSuffix(name, "/cpuset.cpus") {
			n.Others[name] = cpus + "\n"
		}
	}
}

// removeClaims removes the claims of some pods from allocated_pods_state.
func removeClaims(n *fakenode.Node, uids ...string) {
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		for _, uid := range uids {
			for name, resources := range pods[uid].ContainerResources {
				resources.Claims = nil
				pods[uid].ContainerResources[name] = resources
			}
		}
	})
}

// withPodLevel gives a running pod of kubelet 1.36 pod-level resources, and no pod a claim.
func withPodLevel(n *fakenode.Node) {
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.StartContainers()
	n.Files["dra_manager_state"] = n.Recorded("dra/1.31/created-at-start")
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		pod := pods[fakenode.DPDKPod]
		pod.PodLevelResources = new(pod.ContainerResources["worker"])
		pods[fakenode.DPDKPod] = pod
	})
}

// withUnrecordedPodLevel has a Guaranteed pod whose containers request nothing, as kubelet 1.34 records it.
func withUnrecordedPodLevel(n *fakenode.Node) {
	shares(n)
	n.Release, n.Files["dra_manager_state"] = "1.34", n.Recorded("dra/1.31/created-at-start")
	removeClaims(n, fakenode.DPDKPod, fakenode.UPFPod)
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		pods[fakenode.CachePod] = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": {}, "sidecar": {}}}
	})
}

var mems = regexp.MustCompile(`"mems":"[^"]*",`)

// resized has a container that asks for four CPUs and is assigned three, on a kubelet that records no requests.
func resized(topologyPolicy string) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.StartContainers()
		n.Release, n.Config["topologyManagerPolicy"], n.Config["memoryManagerPolicy"] = "1.31", topologyPolicy, "None"
		n.Files = map[string][]byte{fakenode.CPUFile: n.Files[fakenode.CPUFile], fakenode.MemoryFile: n.Recorded("memory/1.29/created-at-start-None")}
		for name, record := range n.Others {
			if strings.Contains(record, fakenode.DPDKPod) {
				n.Others[name] = strings.Replace(record, `"shares":3072`, `"shares":4096`, 1)
			}
			n.Others[name] = mems.ReplaceAllString(n.Others[name], "")
		}
	}
}

// The kubelet starts on all these nodes, or would after ckpt fix. Only the containers, or a file
// that it does not read, show that pods lose something.
func TestLossesThatNoFileShows(t *testing.T) {
	for _, test := range effort.Few(2, []struct {
		fakenode.Situation
		code int
		want string
	}{
		{fakenode.Situation{Title: "memory policy off, file deleted", Make: fakenode.WithoutPolicy(fakenode.MemoryFile, false)}, exitBad, "set memoryManagerPolicy: Static\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "memory policy off, file empty", Make: fakenode.WithoutPolicy(fakenode.MemoryFile, true)}, exitBad, "set memoryManagerPolicy: Static\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "turning the policy off, file deleted", Make: func(n *fakenode.Node) { n.StartContainers(); delete(n.Files, fakenode.CPUFile) }, Args: "--set cpuManagerPolicy=none"}, exitBad, "then   kubectl drain"},
		{fakenode.Situation{Title: "policy off, nothing pinned", Make: func(n *fakenode.Node) { fakenode.WithoutPolicy(fakenode.CPUFile, false)(n); moveToCPUs(n, "") }}, exitGood, "will start"},
		{fakenode.Situation{Title: "policy off, cpusets inherited", Make: func(n *fakenode.Node) { fakenode.WithoutPolicy(fakenode.CPUFile, false)(n); moveToCPUs(n, "0-15") }}, exitGood, "will start"},
		{fakenode.Situation{Title: "policy off, pinned by another program", Make: func(n *fakenode.Node) {
			fakenode.WithoutPolicy(fakenode.CPUFile, false)(n)
			n.Files[fakenode.CPUFile] = n.Recorded("cpu/1.37/created-at-start-none")
		}}, exitGood, "will start"},
		{fakenode.Situation{Title: "policy off, containers unknown", Make: func(n *fakenode.Node) {
			fakenode.WithoutPolicy(fakenode.CPUFile, false)(n)
			maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, "run/containers") })
		}}, exitUndecided, "it is unknown whether pods keep"},
		{fakenode.Situation{Title: "pod-level resources, back to 1.33", Make: withPodLevel, Args: "--kubelet 1.33"}, exitBad, "PodLevelResources in allocated_pods_state"},
		{fakenode.Situation{Title: "pod-level resources, back to 1.32", Make: withPodLevel, Args: "--kubelet 1.32"}, exitBad, "ignores the pod-level resources of prod/dpdk-7x"},
		{fakenode.Situation{Title: "pod-level resources, back to 1.31", Make: withPodLevel, Args: "--kubelet 1.31"}, exitBad, "ignores the pod-level resources of prod/dpdk-7x"},
		{fakenode.Situation{Title: "the same with the gate", Make: withPodLevel, Args: "--kubelet 1.32 --set featureGates.PodLevelResources=true"}, exitUndecided, "waiting for an in-place resize"},
		{fakenode.Situation{Title: "unrecorded pod-level resources", Make: withUnrecordedPodLevel}, exitGood, "will start"},
		{fakenode.Situation{Title: "the same, back to 1.33", Make: withUnrecordedPodLevel, Args: "--kubelet 1.33"}, exitBad, "ignores the pod-level resources of prod/cache-0"},
		{fakenode.Situation{Title: "the same with the gate and a static memory policy", Make: func(n *fakenode.Node) {
			withUnrecordedPodLevel(n)
			static := newFakeNode(n.T)
			static.Files[fakenode.MemoryFile], static.Pods, static.Release = nil, nil, "1.34"
			static.Fix("--allow-loss")
			n.Config, n.Files[fakenode.MemoryFile] = static.Config, static.Files[fakenode.MemoryFile]
		}, Args: "--kubelet 1.33 --set featureGates.PodLevelResources=true"}, exitBad, "the memory manager rejects"},
		{fakenode.Situation{Title: "resized, aligned", Make: resized("single-numa-node")}, exitBad, "prod/dpdk-7x will be rejected with TopologyAffinityError"},
		{fakenode.Situation{Title: "resized, best effort", Make: resized("best-effort")}, exitGood, "warning  container worker of prod/dpdk-7x"},
	}) {
		t.Run(test.Title, func(t *testing.T) {
			t.Parallel()
			code, out, errs := run(0, nil, test.CommandLine(test.Tree(t, runCkpt), "verify")...)
			if code != test.code || !strings.Contains(out, test.want) || strings.Contains(out, "\n  impact ") {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, test.code, test.want, out, errs)
			}
		})
	}
}

func TestLooseFileShowsDoubleAssignment(t *testing.T) {
	n := newFakeNode(t)
	fakenode.AssignCPUsTwice(n)
	file := filepath.Join(t.TempDir(), "state")
	if err := os.WriteFile(file, n.Files[fakenode.CPUFile], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, out, errs := run(0, nil, "verify", file); !strings.Contains(out, "\n  warning  CPUs 5-6 are assigned to both") {
		t.Error(out, errs)
	}
}

// k3s has the node run k3s of a release, with its settings in a drop-in or in kubelet-arg.
func k3s(release string, dropIn bool) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		const dir, head = "var/lib/rancher/k3s/agent/etc/kubelet.conf.d/", "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
		n.Files, n.Config = map[string][]byte{fakenode.CPUFile: n.Recorded("cpu/1.29/static-3pods")}, nil
		n.Others = map[string]string{"etc/systemd/system/k3s.service": "[Service]\nExecStart=/opt/k3s agent\n", "opt/k3s": "\x00v" + release + ".4+k3s1\x00",
			dir + "00-k3s-defaults.conf": head}
		if dropIn {
			n.Others[dir+"50.conf"] = head + "cpuManagerPolicy: static\nreservedSystemCPUs: 0-1\n"
		} else {
			n.Others["etc/rancher/k3s/config.yaml"] = "kubelet-arg: [cpu-manager-policy=static, reserved-cpus=0-1]\n"
		}
	}
}

func TestDropInsOfAnotherK3sRelease(t *testing.T) {
	for _, test := range effort.Few(1, []struct {
		own, asked string
		dropIn     bool
		want       int
	}{
		{"1.33", "1.32", true, exitGood}, {"1.33", "1.31", true, exitUndecided}, {"1.33", "1.31", false, exitGood},
		{"1.31", "1.30", true, exitBad}, {"1.31", "1.32", true, exitUndecided}, {"1.31", "1.32", false, exitGood},
	}) {
		dir, archive := fakenode.Situation{Make: k3s(test.own, test.dropIn)}.Tree(t, runCkpt), filepath.Join(t.TempDir(), "node.tar.gz")
		run(0, nil, "collect", "--root", dir, archive)
		for _, node := range []string{dir, archive} {
			if code, out, errs := run(0, nil, "verify", "--kubelet", test.asked, node); code != test.want {
				t.Errorf("%+v, %s: exit code %d: %s%s", test, node, code, out, errs)
			}
		}
	}
}
