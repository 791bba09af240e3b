package startup

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// assumedMachine returns a machine with everything that the state files and the configuration
// need. It stands in for an unknown machine: what a kubelet refuses there, it refuses everywhere.
func (in *Input) assumedMachine() machine.Machine {
	const plenty = 1 << 50
	nodes := map[int]*machine.Node{}
	if st, ok := in.Verdict(MemoryManagerState).Content.(*kubelet.MemoryState); ok {
		for id, node := range st.MachineState {
			n := &machine.Node{ID: id}
			if node == nil {
				node = new(kubelet.NUMANode)
			}
			for name, table := range node.MemoryMap {
				if name == resourceMemory && table != nil {
					n.Memory = min(table.TotalMemSize, plenty)
				} else if kib := pageKiB(string(name)); kib > 0 && table != nil {
					n.Hugepages = append(n.Hugepages, machine.Hugepages{PageSizeKiB: kib, NumPages: table.TotalMemSize / 1024 / kib})
				}
			}
			nodes[id] = n
		}
	}
	settings := in.Settings()
	fromState := len(nodes) > 0
	for _, r := range settings.ReservedMemory {
		if id := int(r.NUMANode); nodes[id] == nil {
			nodes[id] = &machine.Node{ID: id, Memory: plenty}
		}
		for _, name := range sortedKeys(r.Limits) {
			if n, kib := nodes[int(r.NUMANode)], pageKiB(name); kib > 0 && !fromState {
				n.Hugepages = append(n.Hugepages, machine.Hugepages{PageSizeKiB: kib, NumPages: plenty / 1024 / kib})
				n.Memory += plenty
			}
		}
	}
	if len(nodes) == 0 {
		nodes[0] = &machine.Node{Memory: plenty}
	}
	cpus, _ := cpulist.Parse(settings.ReservedSystemCPUs, machine.MaxCPUs)
	if st, ok := in.Verdict(CPUManagerState).Content.(*kubelet.CPUState); ok {
		cpus = cpulist.New(slices.Concat(cpus, knownCPUs(st)))
	}
	if len(cpus) == 0 {
		cpus = cpulist.List{0}
	}
	m := machine.Machine{Sockets: 1, CPUs: len(cpus)}
	for _, id := range sortedKeys(nodes) {
		m.Nodes = append(m.Nodes, *nodes[id])
		m.MemoryCapacity += nodes[id].Memory
	}
	for _, cpu := range cpus {
		m.Nodes[0].Cores = append(m.Nodes[0].Cores, machine.Core{ID: cpu, Threads: []int{cpu}})
	}
	return m
}

// withAssumedMemory returns the machine with its real CPUs and the memory of assumedMachine.
func (in *Input) withAssumedMemory() machine.Machine {
	m := in.Machine
	m.Nodes = slices.Clone(m.Nodes)
	for _, assumed := range in.assumedMachine().Nodes {
		i, found := slices.BinarySearchFunc(m.Nodes, assumed.ID, func(n machine.Node, id int) int { return cmp.Compare(n.ID, id) })
		if !found { // a NUMA node without CPUs
			m.Nodes = slices.Insert(m.Nodes, i, machine.Node{ID: assumed.ID})
		}
		m.Nodes[i].Memory, m.Nodes[i].Hugepages = assumed.Memory, assumed.Hugepages
	}
	return m
}

// pageKiB returns the page size in KiB for a resource name such as hugepages-2Mi, or 0 for any other name.
func pageKiB(name string) uint64 {
	for kib := uint64(4); kib <= 16<<20; kib *= 2 {
		if name == pageName(kib) {
			return kib
		}
	}
	return 0
}
