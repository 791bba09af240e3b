package cpualloc

import (
	"cmp"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Topology is the machine as the CPU manager sees it
// (pkg/kubelet/cm/cpumanager/topology). A core's id is its lowest CPU.
type Topology struct {
	places []cpuPlace // ascending by CPU
	CPUs   cpulist.List
	Err    string // the kubelet's error if it refuses the machine

	// The kubelet computes averages from these counts. CPUs and sockets are the totals that the machine reports, and
	// the others are counted from its lists.
	numCPUs, NumSockets, numCores, NumNodes, numUncores int
	// members returns the CPUs of each group of a level. It is computed on demand, because most starts select no CPUs.
	members [levels]func() map[int][]int
}

// The levels at which CPUs are grouped.
const (
	byNode = iota
	bySocket
	byUncore
	byCore
	levels // the number of levels
)

// cpuPlace is a CPU with the IDs of its NUMA node, socket, uncore cache and core.
type cpuPlace struct {
	cpu   int
	group [levels]int
}

// NewTopology groups a machine's CPUs by NUMA node, socket, uncore cache and core. If a kubelet would refuse the
// machine, Err of the result says why.
func NewTopology(m *machine.Machine) *Topology {
	t := &Topology{numCPUs: m.CPUs, NumSockets: m.Sockets}
	if m.CPUs == 0 {
		t.Err = "could not detect number of cpus"
	}
	places := make(map[int]cpuPlace, m.CPUs)
	for _, n := range m.Nodes {
		t.numCores += len(n.Cores)
		for _, c := range n.Cores {
			if len(c.Threads) == 0 {
				t.Err = cmp.Or(t.Err, "no cpus provided")
				continue
			}
			if distinct := cpulist.New(c.Threads); len(distinct) != len(c.Threads) {
				t.Err = cmp.Or(t.Err, "cpus provided are not unique")
			}
			coreID := slices.Min(c.Threads) // the kubelet identifies a core by its lowest CPU
			group := [levels]int{byNode: n.ID, bySocket: c.Socket, byUncore: c.Uncore, byCore: coreID}
			for _, cpu := range c.Threads {
				places[cpu] = cpuPlace{cpu: cpu, group: group}
			}
		}
	}
	t.CPUs = cpulist.List(sorted.Keys(places))
	t.places = make([]cpuPlace, len(t.CPUs))
	for i, cpu := range t.CPUs {
		t.places[i] = places[cpu]
	}
	// Sockets and cores are grouped only on demand, because most starts of a kubelet select no CPUs. NUMA nodes and uncore
	// caches are grouped right away, in order to count them.
	for level := range t.members {
		t.members[level] = sync.OnceValue(func() map[int][]int { return groupCPUs(t.places, level) })
	}
	t.NumNodes, t.numUncores = len(t.members[byNode]()), len(t.members[byUncore]())
	return t
}

// groupCPUs returns the CPUs in places by the ID of their NUMA node, socket, uncore cache or core. level says which of
// these, such as byCore.
func groupCPUs(places []cpuPlace, level int) map[int][]int {
	groups := map[int][]int{}
	for _, p := range places {
		groups[p.group[level]] = append(groups[p.group[level]], p.cpu)
	}
	return groups
}

// cpusPerCore returns the average number of CPUs in a core, by which a kubelet recognises a whole core. It rounds down:
// with one thread offline, 15 CPUs on 8 cores give 1.
func (t *Topology) cpusPerCore() int { return average(t.numCPUs, t.numCores) }

// cpusPerSocket returns the average number of CPUs in a socket, rounded down.
func (t *Topology) cpusPerSocket() int { return average(t.numCPUs, t.NumSockets) }

// cpusPerUncore returns the average number of CPUs that share an uncore (last-level) cache, rounded down.
func (t *Topology) cpusPerUncore() int { return average(t.numCPUs, t.numUncores) }

// average returns n/groups rounded down, or 0 if there are no groups.
func average(n, groups int) int {
	if groups == 0 {
		return 0
	}
	return n / groups
}
