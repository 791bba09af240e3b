package command

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The rules are those of pkg/apis/core/validation in Kubernetes 1.37.
func TestFitsRefusesWhatAnAPIServerRefuses(t *testing.T) {
	const needsLimit, needsCPU = "needs a limit of the same amount", "hugepages need a request or a limit for cpu or memory"
	dir := runningNode(t, func(*fakenode.Node) {})
	for _, c := range []struct{ pod, container, refusal string }{
		{"", "requests: {a.io/gpu: 1}", needsLimit},
		{"", "requests: {a.io/gpu: 1}, limits: {a.io/gpu: 2}", needsLimit},
		{"", "requests: {cpu: 1, hugepages-2Mi: 2Mi}", needsLimit},
		{"", "requests: {cpu: 1, hugepages-2Mi: 2Mi}, limits: {hugepages-2Mi: 4Mi}", needsLimit},
		{"", "limits: {hugepages-2Mi: 2Mi}", needsCPU},
		{"", "limits: {requests.a.io/gpu: 1}", "unknown resource"},
		{"", "limits: {A_B/gpu: 1}", "unknown resource"},
		{"", "limits: {a.io/gpu/big: 1}", "unknown resource"},
		{"", "limits: {cpu: 1, pids: 200}", `a container cannot have a limit for "pids"`},
		{"", "limits: {cpu: 1, swap: 1Gi}", "needs Kubernetes 1.38"},
		{"limits: {cpu: 1, pids: 200}", "", "needs Kubernetes 1.38"},
		{"limits: {a.io/gpu: 1}", "", "cannot be a pod-level resource"},
		{"requests: {ephemeral-storage: 1Gi}", "", "cannot be a pod-level resource"},
		{"limits: {cpu: 1}", "requests: {cpu: 1}, limits: {cpu: 2}", "exceeds the pod-level limit"},
		{"requests: {cpu: 1, hugepages-2Mi: 2Mi}", "", needsLimit},
		{"limits: {hugepages-2Mi: 2Mi}", "", needsCPU},

		{"", "limits: {a.io/gpu: 1}", ""},
		{"", "requests: {a.io/gpu: 0.9999}, limits: {a.io/gpu: 1}", ""},
		{"", "requests: {kubernetes.io/batch-cpu: 500m}", ""},
		{"", "requests: {memory: 1Gi}, limits: {hugepages-2Mi: 2Mi}", ""},
		{"limits: {hugepages-2Mi: 2Mi}", "requests: {cpu: 1}", ""},
		{"requests: {cpu: 1}", "limits: {cpu: 1, hugepages-2Mi: 2Mi}", ""},
		{"limits: {cpu: 2}", "limits: {cpu: 2, a.io/gpu: 1}", ""},
	} {
		manifest := fmt.Sprintf("spec: {resources: {%s}, containers: [{name: c, resources: {%s}}]}", c.pod, c.container)
		code, out := runWithInput(manifest, "explain", dir, "--fits", "-")
		if (code == exitUsage) != (c.refusal != "") || !strings.Contains(out, c.refusal) {
			t.Errorf("%s: exit code %d, want the refusal %q:\n%s", manifest, code, c.refusal, out)
		}
	}
	if code, out, errs := runCkpt("explain", dir, "--fits", "cpu=1,memory=1Gi,kubernetes.io/batch-cpu=1"); code != exitUndecided {
		t.Errorf("a resource that the node may lack: exit code %d, want an unknown answer:\n%s", code, out+errs)
	}
}

func TestFitsWithTheLimitsOfKubernetes138(t *testing.T) {
	knowRelease138(t)
	dir := runningNode(t, func(*fakenode.Node) {})
	for pod, want := range map[string]int{
		"containers: [{name: c, resources: {limits: {swap: 1Gi}}}]":                            exitGood,
		"containers: [{name: c}], resources: {limits: {pids: 200}}":                            exitGood,
		"containers: [{name: c, resources: {limits: {pids: 200}}}]":                            exitUsage,
		"containers: [{name: c}], initContainers: [{name: i, resources: {limits: {pids: 1}}}]": exitUsage,
	} {
		if code, out := runWithInput("spec: {"+pod+"}", "explain", dir, "--kubelet", "1.38", "--fits", "-"); code != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", pod, code, want, out)
		}
	}
}

// The state files keep the entries of pods that have left, so only cgroups show that those pods are in a new pod's way.
func TestFitsWithoutTheCgroupsOfPods(t *testing.T) {
	const fitsEmptyNode, fitsNever, fitsNow = "cpu=12,memory=1Gi", "cpu=40,memory=1Gi", "cpu=1,memory=1Gi"
	remove := func(prefixes ...string) func(*fakenode.Node) {
		return func(n *fakenode.Node) {
			n.Others["sys/fs/cgroup/cgroup.procs"] = "1\n"
			for _, prefix := range prefixes {
				maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, prefix) })
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*fakenode.Node)
		want   int
	}{
		"the whole node":           {remove(), exitBad},
		"no kubepods":              {remove("sys/fs/cgroup/kubepods", "run"), exitUndecided},
		"no trace of pods":         {remove("sys/fs/cgroup/kubepods", "run", "var/lib"), exitUndecided},
		"no trace, and no cgroups": {remove("sys", "run", "var/lib"), exitUndecided},
	} {
		dir := runningNode(t, c.change)
		for pod, want := range map[string]int{fitsEmptyNode: c.want, fitsNever: exitBad, fitsNow: exitGood} {
			if code, out, errs := runCkpt("explain", dir, "--fits", pod); code != want {
				t.Errorf("%s, %s: exit code %d, want %d:\n%s", name, pod, code, want, out+errs)
			}
		}
	}
}

func TestFitsWithFreeDevicesOnUnknownNodes(t *testing.T) {
	const (
		recorded = "../../../testdata/trials/90-002-1/node.tar.gz" // one GPU is assigned, five are free, and the policy is restricted
		tooFew   = "the pod requests 6 of example.com/gpu, but the node has only 5 free"
		three    = "resources: {limits: {example.com/gpu: 3}}"
	)
	for _, c := range []struct {
		containers string
		code       int
		want       string
	}{
		{"{name: a, resources: {limits: {example.com/gpu: 6}}}", exitBad, tooFew},
		{"{name: a, " + three + "}, {name: b, " + three + "}", exitBad, tooFew},
		{"{name: a, resources: {limits: {example.com/gpu: 5}}}", exitUndecided, "ckpt lacks the NUMA nodes"},
	} {
		code, out := runWithInput("spec: {containers: ["+c.containers+"]}", "explain", recorded, "--fits", "-")
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.containers, code, c.code, c.want, out)
		}
	}
}

func TestFitsFindsFreeDevicesOnTheOnlyNUMANode(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.CPUs, n.MemoryKiB = [][]int{fakenode.CPURange(0, 16)}, []int{128 << 20}
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
	n.StartContainers()
	n.TurnOffMemoryManager()
	n.Config["topologyManagerPolicy"] = "single-numa-node"
	assigned := kubelet.DeviceEntry{PodUID: fakenode.CachePod, ContainerName: "app", ResourceName: gpuResource,
		DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}}, AllocResp: []byte{}}
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{gpuResource: {"a", "b"}},
		PodDeviceEntries: []kubelet.DeviceEntry{assigned}})
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		app := pods[fakenode.CachePod].ContainerResources["app"]
		app.Requests[gpuResource], _ = kubelet.ParseQuantity("1")
		app.Limits[gpuResource] = app.Requests[gpuResource]
	})
	n.Write(dir)
	for count, want := range map[string]int{"1": exitGood, "2": exitBad} {
		if code, out, errs := runCkpt("explain", dir, "--fits", "cpu=100m,memory=1Gi,"+gpuResource+"="+count); code != want {
			t.Errorf("%s GPUs: exit code %d, want %d:\n%s", count, code, want, out+errs)
		}
	}
}
