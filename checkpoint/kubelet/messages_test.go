package kubelet

import (
	"slices"
	"testing"
)

// Findings about inconsistent content show their sums, and describe groups and owners in words.
func TestMessagesAboutContent(t *testing.T) {
	const gib = 1 << 30
	memory := func(table MemoryTable, assignments int, cells ...int) *MemoryState {
		node := &NUMANode{NumberOfAssignments: assignments, Cells: cells, MemoryMap: map[ResourceName]*MemoryTable{"memory": &table}}
		return &MemoryState{PolicyName: "Static", MachineState: NUMANodes{0: node}}
	}
	idle := MemoryTable{TotalMemSize: 8 * gib, SystemReserved: gib, Allocatable: 7 * gib, Free: 7 * gib}
	tooSmall, inUse := idle, idle
	tooSmall.TotalMemSize = 6 * gib
	inUse.Reserved, inUse.Free = 2*gib, 5*gib
	lacksOneByte, almostNoneFree := idle, idle
	lacksOneByte.Free--
	almostNoneFree.Free = 1
	cpus := &CPUState{PolicyName: "static", DefaultCPUSet: "0-1", Entries: map[string]map[string]string{
		"a": {"app": "2"},
		"b": {"db": "1-2"},
	}}

	for _, c := range []struct {
		content any
		want    string
	}{
		{memory(tooSmall, 0, 0), "memory on NUMA node 0: allocatable 7 GiB + systemReserved 1 GiB + huge pages 0 B = 8 GiB, " +
			"which is 2 GiB more than the total of 6 GiB"},
		{memory(lacksOneByte, 0, 0), "memory on NUMA node 0: free 7516192767 B + reserved 0 B = 7516192767 B, " +
			"which is 1 B less than the allocatable 7516192768 B"},
		{memory(almostNoneFree, 0, 0), "memory on NUMA node 0: free 1 B + reserved 0 B = 1 B, " +
			"which is 7516192767 B less than the allocatable 7516192768 B"},
		{memory(idle, 0), "the file lists NUMA node 0 in no group, but the pods' entries put it in a group of its own"},
		{memory(idle, 0, 0, 1), "the file lists NUMA node 0 in the group of NUMA nodes 0 and 1, " +
			"but the pods' entries put it in a group of its own"},
		{memory(inUse, 0, 0), "the file counts 2 GiB of memory as assigned on NUMA node 0, " +
			"but the pods' entries add up to 0 B (2 GiB less)"},
		{memory(inUse, 1, 0), "the totals of NUMA node 0 do not match the pods' entries, " +
			"possibly because the kubelet was killed between two writes of this file"},
		{cpus, "CPU 2 is assigned to both container app of pod a and container db of pod b"},
		{cpus, "CPU 1 is assigned exclusively, but also in the default cpuset"},
	} {
		blob, err := Encode(c.content, "1.35", nil)
		if err != nil {
			t.Fatal(err)
		}
		findings := Judge(blob, Options{}).Findings
		if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Message == c.want }) {
			t.Errorf("got %v, want %q", findings, c.want)
		}
	}
}
