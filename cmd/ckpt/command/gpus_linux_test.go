package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const gpuResource = "example.com/gpu"

// gpuNode writes a node with four GPUs on each of its two NUMA nodes with CPUs, and 32 more NUMA
// nodes without. prod/dpdk-7x has gpu-0, which is on NUMA node 2 as well, and prod/cache-0 has gpu-4 and gpu-5.
func gpuNode(t *testing.T) (dir string) {
	n := newFakeNode(t)
	n.StartContainers()
	for range 32 {
		n.CPUs, n.MemoryKiB = append(n.CPUs, nil), append(n.MemoryKiB, 1<<20)
	}
	n.Hugepages = []int{0, 0}
	n.Config["memoryManagerPolicy"], n.Config["topologyManagerPolicy"] = "None", "best-effort"
	n.Config["topologyManagerPolicyOptions"] = map[string]string{"max-allowable-numa-nodes": "34"}
	delete(n.Config, "reservedMemory")
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
	var ids []string
	for i := range 8 {
		ids = append(ids, fmt.Sprint("gpu-", i))
	}
	response := protoField(1, slices.Concat(protoField(1, []byte("GPUS")), protoField(2, []byte("some"))))
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{gpuResource: ids}, PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: fakenode.DPDKPod, ContainerName: "worker", ResourceName: gpuResource, DeviceIDs: kubelet.DevicesPerNUMA{0: ids[:1], 2: ids[:1]}, AllocResp: response},
		{PodUID: fakenode.CachePod, ContainerName: "app", ResourceName: gpuResource, DeviceIDs: kubelet.DevicesPerNUMA{1: ids[4:6]}, AllocResp: response},
	}})
	dir = socketDir(t)
	n.Write(dir)
	return dir
}

// serveGPUs stands for a kubelet that lists the first of gpuNode's GPUs as healthy.
func serveGPUs(t *testing.T, dir string, healthy int) {
	var response []byte
	for i := range healthy {
		topology := protoField(1, []byte{8, byte(i / 4)})
		response = append(response, protoField(1, slices.Concat(
			protoField(1, []byte(gpuResource)), protoField(2, fmt.Append(nil, "gpu-", i)), protoField(3, topology)))...)
	}
	serveGRPC(t, dir+"/var/lib/kubelet/pod-resources/kubelet.sock", response)
}

func TestGPUMachine(t *testing.T) {
	const fits, single = "explain --fits cpu=1,memory=1Gi," + gpuResource, " --set topologyManagerPolicy=single-numa-node"
	var got strings.Builder
	for _, c := range []struct {
		title    string
		healthy  int // -1: no kubelet runs
		commands []string
	}{
		{"A running kubelet", 8, []string{"explain", "explain --numa 1", fits + "=3", fits + "=4" + single, fits + "=5" + single, fits + "=6",
			fits + "=1 --kubelet 1.35", "explain --fits cpu=9,memory=1Gi" + single,
			"explain --fits cpu=8,memory=1Gi --set cpuManagerPolicy=none", "explain --fits cpu=1,memory=1Gi --set reservedSystemCPUs=0-1,9",
			"explain --set cpuManagerPolicy=none"}},
		{"The plugin has stopped", 0, []string{fits + "=1", fits + "=1" + single}},
		{"No kubelet runs", -1, []string{"explain", fits + "=1"}},
	} {
		dir := gpuNode(t)
		if c.healthy >= 0 {
			serveGPUs(t, dir, c.healthy)
		}
		archive := collected(t, dir)
		for i, command := range c.commands {
			code, out, errs := runCkpt(append(strings.Fields(command), "--root", dir)...)
			fmt.Fprintf(&got, "# %s: exit code %d\n$ ckpt %s\n%s\n", c.title, code, command, out+errs)
			if i > 0 {
				continue
			}
			if _, packed, _ := runCkpt(append(strings.Fields(command), archive)...); packed != out {
				t.Errorf("%s: %s says of the archive:\n%s\nwant as of the node:\n%s", c.title, command, packed, out)
			}
		}
	}
	golden(t, "testdata/gpus.txt", got.String())
}

// The kubelet takes the GPUs of both pods to be free, so the replacement of one pod can get the GPU of the other.
func TestRecreatingPodsWithLostDevicesWarnsOfReplacements(t *testing.T) {
	dir := gpuNode(t)
	file := dir + "/var/lib/kubelet/" + fakenode.DeviceFile
	intact := contentOf(t, file)
	setContent(t, file, intact[:len(intact)/2])
	wantVerify(t, dir, exitBad, "fix    kubectl cordon node-07")
}
