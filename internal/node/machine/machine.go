// Package machine describes the CPUs, memory and NUMA nodes that a kubelet finds when it starts,
// and reads such a description from JSON.
package machine

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// Machine is the hardware as a kubelet discovers it at its start. The kubelet does not notice later changes.
type Machine struct {
	// Nodes are the NUMA nodes, in ascending order of their ids.
	Nodes []Node `json:"numa"`
	// Sockets is the number of sockets in /proc/cpuinfo.
	Sockets int `json:"numSockets"`
	// CPUs is the number of online CPUs, or 0 if the topology could not be read.
	CPUs int `json:"numCores"`
	// MemoryCapacity is the machine's memory in bytes, MemTotal of
	// /proc/meminfo: somewhat less than its nodes have together.
	MemoryCapacity uint64 `json:"memoryCapacity"`
	// CgroupV1 is set if the system is known to use cgroup v1.
	CgroupV1 bool `json:"cgroupV1,omitempty"`
	// Offline are the CPUs that exist but are offline. A kubelet does not know of them.
	Offline []int `json:"offline,omitempty"`
	// NoSMT is set if the kernel keeps all but one thread of each core offline.
	NoSMT bool `json:"-"`
	// SystemZ is set for an IBM mainframe (s390x).
	SystemZ bool `json:"-"`
	// TopologyError says why the kubelet cannot discover this machine's topology. It is "" if the kubelet can.
	TopologyError string `json:"-"`
}

// Node is a NUMA node. It may lack CPUs, or memory.
type Node struct {
	ID        int         `json:"id"`
	Memory    uint64      `json:"memory"` // bytes
	Hugepages []Hugepages `json:"hugepages,omitempty"`
	Cores     []Core      `json:"cores,omitempty"`
	Distances []int       `json:"distances,omitempty"` // to each NUMA node; nil if unknown
}

// Hugepages are the pages of one size that a node has set aside.
type Hugepages struct {
	PageSizeKiB uint64 `json:"pageSizeKiB"`
	NumPages    uint64 `json:"numPages"`
}

// Core is a physical core with its online CPUs.
type Core struct {
	ID      int   `json:"id"`
	Socket  int   `json:"socket"`
	Threads []int `json:"threads"` // CPUs
	Uncore  int   `json:"uncore"`  // the ID of the uncore cache that the core shares with its neighbours
}

// Online returns the online CPUs, in ascending order.
func (m *Machine) Online() []int {
	var all []int
	for _, n := range m.Nodes {
		for _, c := range n.Cores {
			all = append(all, c.Threads...)
		}
	}
	return cpulist.New(all)
}

// AreAlike reports whether two machines have the same CPUs, memory and hugepages on each NUMA node.
func AreAlike(one, other Machine) bool {
	return slices.EqualFunc(one.Nodes, other.Nodes, func(a, b Node) bool {
		onlyA, onlyB := Machine{Nodes: []Node{a}}, Machine{Nodes: []Node{b}}
		sameCPUs := slices.Equal(onlyA.Online(), onlyB.Online())
		return a.ID == b.ID && sameCPUs && a.Memory == b.Memory && a.hugepagesKiB() == b.hugepagesKiB()
	})
}

func (n Node) hugepagesKiB() (total uint64) {
	for _, pages := range n.Hugepages {
		total += pages.PageSizeKiB * pages.NumPages
	}
	return total
}

// TurnOn returns the machine with these offline CPUs online. The kernel does not show their cores, so each becomes a
// separate core in the NUMA node that has the nearest CPU number. A machine without nodes gains no CPUs.
func (m Machine) TurnOn(cpus []int) Machine {
	m.Nodes = slices.Clone(m.Nodes)
	m.Offline = cpulist.List(m.Offline).Minus(cpus)
	if len(m.Nodes) == 0 {
		return m
	}
	for _, cpu := range cpus {
		nearest := &m.Nodes[0]
		for i, n := range m.Nodes {
			if n.distanceByNumber(cpu) < nearest.distanceByNumber(cpu) {
				nearest = &m.Nodes[i]
			}
		}
		core := nearest.newCore(cpu)
		nearest.Cores = append(slices.Clip(nearest.Cores), core) // Clip forces a copy, so the original machine is unchanged
		m.CPUs++
	}
	return m
}

// newCore returns a core that could be added to n, with cpu as its only thread. Its ID is above those of n's cores, and
// it shares the socket and uncore cache of n's last core. If n has no cores, all three are 0.
func (n Node) newCore(cpu int) Core {
	core := Core{Threads: []int{cpu}}
	if len(n.Cores) == 0 {
		return core
	}
	for _, c := range n.Cores {
		core.ID = max(core.ID, c.ID+1)
	}
	last := n.Cores[len(n.Cores)-1]
	core.Socket, core.Uncore = last.Socket, last.Uncore
	return core
}

// distanceByNumber returns the smallest difference between cpu and the number of a CPU in n; MaxCPUs if n has none.
func (n Node) distanceByNumber(cpu int) int {
	least := MaxCPUs
	for _, c := range n.Cores {
		for _, t := range c.Threads {
			least = min(least, max(t-cpu, cpu-t))
		}
	}
	return least
}
