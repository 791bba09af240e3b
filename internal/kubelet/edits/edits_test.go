package edits

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestChange(t *testing.T) {
	for _, test := range []struct {
		kind       kubelet.Kind
		path, want string
	}{
		{kubelet.CPU, `data.entries["u"]["app"]`, "the CPUs of container app in pod u changed from 1 to 2"},
		{kubelet.CPU, `podEntries["u"].cpuSet`, "the CPUs of pod u changed from 1 to 2"},
		{kubelet.Memory, `entries["u"]["app"][0].numaAffinity[0]`, "the NUMA affinity of container app in pod u changed from 1 to 2"},
		{kubelet.Memory, `machineState["1"].memoryMap["memory"].free`, "the free memory of NUMA node 1 changed from 1 B to 2 B"},
		{kubelet.Allocated, `entries["u"].ContainerResources["app"].limits["cpu"]`, "the cpu limit of container app in pod u changed from 1 to 2"},
		{kubelet.Allocated, `entries["u"].PodLevelResources`, "the resources of pod u changed from 1 to 2"},
	} {
		got := File{Kind: test.kind}.Change(kubelet.Change{Path: test.path, Old: "1", New: "2"})
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.path, got, test.want)
		}
	}
}

func FuzzSubject(f *testing.F) {
	f.Add(`entries["u"].ContainerResources["app"].limits["cpu"]`)
	f.Fuzz(func(t *testing.T, path string) {
		subject := File{}.subject(path)
		if subject == "" || !strings.Contains(subject, PodOf(path)) {
			t.Errorf("the subject of %q is %q", path, subject)
		}
	})
}
