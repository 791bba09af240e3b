package startup

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// plenty is more bytes of memory than any configuration reserves.
const plenty = 1 << 50

// assumedMachine invents a machine that has all the CPUs and memory that the state files and the configuration name. It
// replaces an unknown machine: whatever a kubelet refuses on this machine, it refuses on any. Each CPU is a separate
// core of the first NUMA node.
func (in *Input) assumedMachine() machine.Machine {
	settings := in.Settings()
	nodes := in.recordedNodes()
	addReservedNodes(nodes, settings.ReservedMemory)
	if len(nodes) == 0 {
		nodes[0] = &machine.Node{Memory: plenty}
	}
	cpus, _ := cpulist.Parse(settings.ReservedSystemCPUs, machine.MaxCPUs)
	if st := in.CPUState(); st != nil {
		cpus = cpulist.New(slices.Concat(cpus, knownCPUs(st)))
	}
	if len(cpus) == 0 {
		cpus = cpulist.List{0}
	}
	m := machine.Machine{Sockets: 1, CPUs: len(cpus)}
	for _, n := range sorted.All(nodes) {
		m.Nodes = append(m.Nodes, *n)
		m.MemoryCapacity += n.Memory
	}
	for _, cpu := range cpus {
		m.Nodes[0].Cores = append(m.Nodes[0].Cores, machine.Core{ID: cpu, Threads: []int{cpu}})
	}
	return m
}

// recordedNodes returns the NUMA nodes in memory_manager_state by ID, with their memory and hugepages but no cores.
func (in *Input) recordedNodes() map[int]*machine.Node {
	nodes := map[int]*machine.Node{}
	st := in.MemoryState()
	if st == nil {
		return nodes
	}
	for id, recorded := range st.MachineState {
		node := &machine.Node{ID: id}
		nodes[id] = node
		if recorded == nil {
			continue
		}
		for name, table := range recorded.MemoryMap {
			if table == nil {
				continue
			}
			if name == resourceMemory {
				node.Memory = min(table.TotalMemSize, plenty) // capped, so that a sum over the nodes cannot overflow
			} else if kib := pageKiB(string(name)); kib > 0 {
				node.Hugepages = append(node.Hugepages, machine.Hugepages{PageSizeKiB: kib, NumPages: table.TotalMemSize / 1024 / kib})
			}
		}
	}
	return nodes
}

// addReservedNodes adds each NUMA node that only reservedMemory names to nodes, with plenty of memory. If nodes was
// empty, no state file shows which hugepage sizes exist, so the new nodes also get plenty of each reserved size.
func addReservedNodes(nodes map[int]*machine.Node, reservations []MemoryReservation) {
	sizesKnown := len(nodes) > 0
	for _, reservation := range reservations {
		id := int(reservation.NUMANode)
		if nodes[id] == nil {
			nodes[id] = &machine.Node{ID: id, Memory: plenty}
		}
		node := nodes[id]
		for _, name := range sorted.Keys(reservation.Limits) {
			if kib := pageKiB(name); kib > 0 && !sizesKnown {
				node.Hugepages = append(node.Hugepages, machine.Hugepages{PageSizeKiB: kib, NumPages: plenty / 1024 / kib})
				node.Memory += plenty // a node's memory includes its hugepages
			}
		}
	}
}

// withAssumedMemory returns a copy of the machine for the case that its CPUs are known but its memory is not. Each NUMA
// node gets the memory and hugepages that the state files and the configuration imply. Nodes that only they name are added.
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
	const smallest, largest = 4, 16 << 20 // 4 KiB and 16 GiB
	for kib := uint64(smallest); kib <= largest; kib *= 2 {
		if name == pageName(kib) {
			return kib
		}
	}
	return 0
}
