package command

import (
	"fmt"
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
	n.TurnOffMemoryManager()
	n.Config["topologyManagerPolicy"] = "single-numa-node"
	assigned := kubelet.DeviceEntry{PodUID: fakenode.CachePod, ContainerName: "app", ResourceName: gpuResource,
		DeviceIDs: kubelet.DevicesPerNUMA{0: {"a"}}, AllocResp: []byte{}}
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{gpuResource: {"a", "b"}},
		PodDeviceEntries: []kubelet.DeviceEntry{assigned}})
	n.Write(dir)
	for count, want := range map[string]int{"1": exitGood, "2": exitBad} {
		if code, out, errs := runCkpt("explain", dir, "--fits", "cpu=100m,memory=1Gi,"+gpuResource+"="+count); code != want {
			t.Errorf("%s GPUs: exit code %d, want %d:\n%s", count, code, want, out+errs)
		}
	}
}
