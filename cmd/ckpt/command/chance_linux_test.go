package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeThatStartsByChance has one pod on NUMA node 0, and another on both nodes. The kubelet accepts the memory file only
// if it restores the second pod last.
func nodeThatStartsByChance(t *testing.T) *fakenode.Node {
	n := newFakeNode(t)
	n.Release, n.Hugepages, n.Files = "1.34", []int{0, 0}, map[string][]byte{}
	numaNode := func(assignments int, used uint64) *kubelet.NUMANode {
		table := &kubelet.MemoryTable{TotalMemSize: 64 << 30, SystemReserved: 1 << 30, Allocatable: 63 << 30, Reserved: used, Free: 63<<30 - used}
		return &kubelet.NUMANode{Cells: []int{0, 1}, NumberOfAssignments: assignments,
			MemoryMap: map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": table, "hugepages-2Mi": {}, "hugepages-1Gi": {}}}
	}
	n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-15"})
	n.Encode(fakenode.MemoryFile, &kubelet.MemoryState{PolicyName: "Static",
		MachineState: kubelet.NUMANodes{0: numaNode(2, 2<<30), 1: numaNode(1, 0)},
		Entries: map[string]map[string][]kubelet.Block{
			fakenode.CachePod: {"app": {{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 30}}},
			fakenode.DPDKPod:  {"app": {{NUMAAffinity: []int{0, 1}, Type: "memory", Size: 1 << 30}}}}})
	return n
}

func TestStartByChanceIsNotCalledCertain(t *testing.T) {
	dir := t.TempDir()
	nodeThatStartsByChance(t).Write(dir)
	for _, args := range [][]string{
		{"verify"}, {"verify", "-o", "npd"}, {"explain"}, {"explain", "--fits", "cpu=1,memory=1Gi"},
		{"verify", "/var/lib/kubelet/" + fakenode.MemoryFile}, {"verify", "/var/lib/kubelet/" + fakenode.CPUFile},
	} {
		_, out, errs := runCkpt(append(args, "--root", dir)...)
		if !strings.Contains(out, "may not start") || strings.Contains(out, "will not start") {
			t.Errorf("%s: want \"may not start\":\n%s", args, out+errs)
		}
	}
	if code, out, _ := runCkpt("verify", "--root", dir, "-o", "json"); code != exitBad || !strings.Contains(out, "start-by-chance") {
		t.Errorf("exit code %d, want 1 and the finding start-by-chance:\n%s", code, out)
	}
}

func TestStartByChanceBesideACertainFailure(t *testing.T) {
	byChance, damaged, masked := t.TempDir(), t.TempDir(), t.TempDir()
	n := nodeThatStartsByChance(t)
	n.Write(byChance)
	n.LaunchWithFlags("", "")
	n.Others["etc/systemd/system/"] = ""
	n.Write(masked)
	if err := os.Symlink("/dev/null", filepath.Join(masked, "etc/systemd/system/kubelet.service")); err != nil {
		t.Fatal(err)
	}
	n.Files[fakenode.CPUFile] = []byte("{")
	n.Write(damaged)
	for _, c := range []struct {
		nodes []string
		want  string
	}{
		{[]string{damaged}, "kubelet 1.34 will not start"},
		{[]string{masked}, "kubelet 1.34 will not start"},
		{[]string{byChance, damaged}, "1 of 2 kubelets will not start, and 1 more may not"},
	} {
		if code, out, errs := runCkpt(append([]string{"verify"}, c.nodes...)...); code != exitBad || !strings.Contains(out, c.want) {
			t.Errorf("exit code %d, want 1 and %q:\n%s", code, c.want, out+errs)
		}
	}
}
