package command

import (
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestChangedNUMANodesAndPageSizesAreNamed(t *testing.T) {
	const nodeDir = "sys/devices/system/node/"
	addNode := func(n *fakenode.Node) { n.CPUs, n.MemoryKiB = append(n.CPUs, nil), append(n.MemoryKiB, 64<<20) }
	addPageSize := func(n *fakenode.Node) {
		n.Others = map[string]string{
			nodeDir + "node0/hugepages/hugepages-32768kB/nr_hugepages": "0",
			nodeDir + "node1/hugepages/hugepages-32768kB/nr_hugepages": "0",
		}
	}
	for name, tt := range map[string]struct {
		change  func(*fakenode.Node)
		removed []string
		want    []string
	}{
		"new node":      {change: addNode, want: []string{"will not start: NUMA node 2 is new."}},
		"new page size": {change: addPageSize, want: []string{"the hugepage size 32Mi is new on NUMA nodes 0-1"}},
		"other page size": {change: addPageSize, removed: []string{nodeDir + "node0/hugepages/hugepages-1048576kB", nodeDir + "node1/hugepages/hugepages-1048576kB"},
			want: []string{"1Gi is gone on NUMA nodes 0-1", "32Mi is new on NUMA nodes 0-1"}},
		"lost node": {change: func(n *fakenode.Node) {
			n.CPUs, n.MemoryKiB = [][]int{fakenode.CPURange(0, 16)}, []int{128 << 20}
			n.Config["reservedMemory"] = []any{fakenode.ReservedMemory(0, "2Gi")}
		}, want: []string{"NUMA node 1 is gone"}},
	} {
		root := fakenode.Situation{Make: tt.change}.Tree(t, runCkpt)
		for _, dir := range tt.removed {
			if err := os.RemoveAll(root + "/" + dir); err != nil {
				t.Fatal(err)
			}
		}
		code, out, errs := runCkpt("verify", "--root", root)
		for _, want := range tt.want {
			if code != exitBad || !strings.Contains(out, want) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", name, code, exitBad, want, out, errs)
			}
		}
	}
}

func TestDiffOfMemoryThatRoundsAlike(t *testing.T) {
	fileWith := func(total uint64) string {
		n, root := newFakeNode(t), t.TempDir()
		tables := map[kubelet.ResourceName]*kubelet.MemoryTable{"memory": {TotalMemSize: total, Allocatable: total, Free: total}}
		n.Encode(fakenode.MemoryFile, &kubelet.MemoryState{PolicyName: "Static", MachineState: kubelet.NUMANodes{0: {MemoryMap: tables, Cells: []int{0}}}})
		n.Write(root)
		return root + "/var/lib/kubelet/" + fakenode.MemoryFile
	}
	before := fileWith(2 << 30)
	for total, want := range map[uint64]string{2<<30 - 4096: "memory 2 GiB, 4 KiB less than before\n", 3 << 30: "memory 2 GiB → 3 GiB, 1 GiB more\n"} {
		if _, out, errs := runCkpt("diff", before, fileWith(total)); !strings.Contains(out, want) {
			t.Errorf("want %q:\n%s%s", want, out, errs)
		}
	}
}
