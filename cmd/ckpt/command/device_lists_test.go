package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// gpuShares returns the IDs of a plugin that registers a device for each MiB of a GPU.
func gpuShares(count int) (ids []string) {
	for i := range count {
		ids = append(ids, fmt.Sprintf("mib-%04d", i))
	}
	return ids
}

// nodeWithShares writes a node on which one pod has devices on NUMA node 0. It returns the root and the device file.
func nodeWithShares(t *testing.T, pod string, assigned, registered []string) (root, file string) {
	const resource = "example.com/gpu-memory"
	n, root := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Others["sys/fs/cgroup/cgroup.procs"] = "1\n"
	entry := kubelet.DeviceEntry{PodUID: pod, ContainerName: "app", ResourceName: resource, DeviceIDs: kubelet.DevicesPerNUMA{0: assigned}}
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{entry},
		RegisteredDevices: map[string][]string{resource: registered}})
	n.Write(root)
	return root, root + "/var/lib/kubelet/" + fakenode.DeviceFile
}

func TestLongListsOfDevicesAreShortened(t *testing.T) {
	effort.Long(t)
	ids := gpuShares(2002)
	root, file := nodeWithShares(t, fakenode.CachePod, ids[:2000], ids[:2001])
	_, lastReplaced := nodeWithShares(t, fakenode.CachePod, slices.Concat(ids[:1999], ids[2000:2001]), ids[:2001])
	_, otherPod := nodeWithShares(t, fakenode.UPFPod, ids[:2000], ids[:2001])
	_, otherRegistered := nodeWithShares(t, fakenode.CachePod, ids[:2000], slices.Concat(ids[:2000], ids[2001:]))
	const shortened = "mib-0000, mib-0001, mib-0002 and 1,997 more"
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"explain", "--root", root}, shortened},
		{[]string{"explain", "--root", root, "--pod", "cache-0"}, shortened},
		{[]string{"explain", "--root", root, "--numa", "0"}, shortened},
		{[]string{"explain", file}, shortened},
		{[]string{"diff", file, otherPod}, shortened},
		{[]string{"diff", file, lastReplaced}, "mib-1999 on NUMA 0 → example.com/gpu-memory mib-2000 on NUMA 0"},
		{[]string{"diff", file, otherRegistered}, `RegisteredDevices["example.com/gpu-memory"] has changed`},
	} {
		if _, out, errs := runCkpt(c.args...); !strings.Contains(out, c.want) || strings.Contains(out, "mib-1000") {
			t.Errorf("%s: want %q, and not every device:\n%.3000s%s", c.args, c.want, out, errs)
		}
	}
	for _, args := range [][]string{{"explain", "--root", root}, {"explain", file}, {"diff", file, otherRegistered}} {
		if _, out, _ := runCkpt(append(args, "-o", "json")...); !strings.Contains(out, "mib-1000") {
			t.Errorf("%s: the JSON does not have every device", args)
		}
	}
}

func TestDevicesOfGonePodAreSaidToBeFreed(t *testing.T) {
	const gonePod = "0f0f0f0f-0f0f-4f0f-8f0f-0f0f0f0f0f0f"
	for pod, want := range map[string]bool{gonePod: true, fakenode.CachePod: false} {
		root, _ := nodeWithShares(t, pod, gpuShares(2), gpuShares(2))
		for _, question := range [][]string{nil, {"--pod", pod}, {"--numa", "0"}} {
			_, out, errs := runCkpt(append([]string{"explain", "--root", root}, question...)...)
			if strings.Contains(out, "The kubelet frees the devices") != want {
				t.Errorf("explain %s with devices of pod %s: want the note to be %t:\n%s%s", question, pod, want, out, errs)
			}
		}
	}
}

func TestRenamedDeviceWarnsOfARejection(t *testing.T) {
	root, _ := nodeWithShares(t, fakenode.CachePod, []string{"card0"}, gpuShares(2))
	says(t, "verify --root "+root, exitGood, "a new configuration of its plugin", "rejects the pod after a reboot")
}
