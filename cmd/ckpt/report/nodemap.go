package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// The map fits 80 columns: a NUMA node with few cores shows the number of each CPU, and a
// larger one that of every eighth.
const (
	fewCores = 16
	barWidth = 16
	letters  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

// These marks are for resources that do not belong to one pod with a letter.
var (
	markFree       = page.Faint.Say(".")
	markReserved   = page.Plain.Say("#")
	markUnassigned = page.Caution.Say("?")
	markConflict   = page.Bad.Say("!")
	markMorePods   = page.Plain.Say("*")
	markHeld       = page.Plain.Say("=")
)

// nodeMap draws the NUMA nodes of a machine with their cores, threads and memory.
type nodeMap struct {
	Holdings
	marks map[string]page.Span // by pod UID
	used  map[page.Span]bool   // for the legend
}

// newNodeMap returns a map of h in which each pod with exclusive CPUs, memory or devices has a coloured letter, or "*" once
// the letters run out.
func newNodeMap(h Holdings) *nodeMap {
	m := &nodeMap{Holdings: h, marks: map[string]page.Span{}, used: map[page.Span]bool{}}
	pinned := slices.DeleteFunc(slices.Clone(h.Holders), func(c *Holder) bool { return c.CPUs == "" })
	for _, c := range slices.Concat(pinned, h.Holders) { // pods with CPUs get letters first
		notOnMap := c.CPUs == "" && c.Memory == nil && !slices.ContainsFunc(c.Devices, func(d Devices) bool { return d.NUMA != nil })
		if _, done := m.marks[c.UID]; done || notOnMap {
			continue
		}
		mark := markMorePods
		if i := len(m.marks); i < len(letters) {
			mark = page.Series(i).Say(letters[i : i+1])
		}
		m.marks[c.UID] = mark
	}
	return m
}

// draw draws the map, with its legend above it.
func (m *nodeMap) draw(p *page.Page) {
	// The legend lists only the marks that appear, so a first drawing, which is thrown away, finds them.
	m.drawNodes(page.New(0, false))
	p.Line()
	p.Line(page.Faint.Say("Each column is a core. After a CPU's number, a mark shows who uses the CPU:"))
	p.Line(m.legend()...)
	m.drawNodes(p)
	if m.hasUnplacedFreeDevices() {
		p.Line()
		p.Line(page.Faint.Say("Free devices are not drawn: only a running kubelet knows their NUMA nodes."))
	}
}

// drawNodes draws the cores, memory and devices of each NUMA node.
func (m *nodeMap) drawNodes(p *page.Page) {
	var withoutCPUs []int
	for _, n := range m.NUMA {
		if n.CPUs == "" && !n.hasHeldMemory() {
			withoutCPUs = append(withoutCPUs, n.ID)
			continue
		}
		var cores []machine.Core
		if i := slices.IndexFunc(m.machine.Nodes, func(at machine.Node) bool { return at.ID == n.ID }); i >= 0 {
			for _, core := range m.machine.Nodes[i].Cores {
				core.Threads = slices.Sorted(slices.Values(core.Threads)) // /sys lists cpu18 before cpu2
				cores = append(cores, core)
			}
			slices.SortFunc(cores, func(a, b machine.Core) int { return slices.Compare(a.Threads, b.Threads) })
		}
		p.Heading(fmt.Sprintf("NUMA node %d: %s", n.ID, words.Count(len(cores), "core", "cores")))
		m.drawCores(p, cores)
		m.drawMemory(p, n)
		m.drawDevices(p, n.Devices)
	}
	m.drawNodesWithoutCPUs(p, withoutCPUs)
}

// legend explains the marks that have been drawn.
func (m *nodeMap) legend() (legend []page.Span) {
	if len(m.marks) > 0 {
		legend = append(legend, page.Plain.Say("A-Z"), page.Faint.Say(" a pod in the table  "))
	}
	for _, key := range []struct {
		mark  page.Span
		means string
	}{
		{markReserved, "reserved"}, {markFree, "shared or free"}, {markHeld, "assigned"},
		{markUnassigned, "unknown"}, {markConflict, "two pods"}, {markMorePods, "more pods"},
	} {
		if m.used[key.mark] {
			legend = append(legend, key.mark, page.Faint.Say(" "+key.means), page.Span{Text: "  "})
		}
	}
	return legend
}

// hasHeldMemory reports whether pods have memory or hugepages on the node. The memory manager calls that "reserved".
func (n NUMANode) hasHeldMemory() bool {
	for _, t := range n.Memory {
		if t != nil && t.Reserved > 0 {
			return true
		}
	}
	return false
}

// drawNodesWithoutCPUs draws NUMA nodes that have no CPUs together under one heading, since some GPU machines have
// dozens of them. Below it are the devices that belong only to these nodes.
func (m *nodeMap) drawNodesWithoutCPUs(p *page.Page, ids []int) {
	if len(ids) == 0 {
		return
	}
	var memory uint64
	for _, n := range m.machine.Nodes {
		if slices.Contains(ids, n.ID) {
			memory += n.Memory
		}
	}
	heading := "NUMA " + words.Plural(len(ids), "node ", "nodes ") + cpuList(ids) + ": no CPUs"
	if memory > 0 {
		heading += ", " + words.Size(memory) + " of memory"
	}
	p.Heading(heading)
	onlyOnTheseNodes := func(on []int) bool { return cpuset.New(on...).IsSubsetOf(cpuset.New(ids...)) }
	m.drawDevices(p, m.devicesWhere(onlyOnTheseNodes))
}

// drawCores draws a column for each core, and a line for each of its threads.
func (m *nodeMap) drawCores(p *page.Page, cores []machine.Core) {
	// With few cores, each has its CPU number in front. With many, only every eighth has.
	coresPerNumber, coresPerLine := 1, 8
	if len(cores) > fewCores {
		coresPerNumber, coresPerLine = 8, 32
	}
	for some := range slices.Chunk(cores, coresPerLine) {
		threads := len(slices.MaxFunc(some, func(a, b machine.Core) int { return cmp.Compare(len(a.Threads), len(b.Threads)) }).Threads)
		for thread := range threads {
			label := "CPUs"
			if thread > 0 {
				label = " siblings"
			}
			line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-11s", label))}
			for i, core := range some {
				number, mark := "", page.Span{Text: " "}
				if thread < len(core.Threads) {
					number, mark = fmt.Sprint(core.Threads[thread]), m.cpuMark(core.Threads[thread])
				}
				if i%coresPerNumber == 0 {
					line = append(line, page.Faint.Say(fmt.Sprintf("%5s ", number)))
				}
				line = append(line, mark)
				m.used[mark] = true
			}
			p.Line(line...)
		}
	}
}

// cpuMark returns a CPU's mark on the map: its pod's letter, or the sign for two pods, reserved, shared or
// unassigned.
func (m *nodeMap) cpuMark(cpu int) page.Span {
	var holder *Holder
	for _, c := range m.Holders {
		if c.CPUs != "" && cpulist.Contains(c.CPUs, cpu) {
			if holder != nil && holder.UID != c.UID {
				return markConflict
			}
			holder = c
		}
	}
	switch {
	case holder != nil:
		return m.marks[holder.UID]
	case cpulist.Contains(m.Reserved, cpu):
		return markReserved
	case cpulist.Contains(m.Shared, cpu), m.cpusKnown && m.Shared == "": // policy none lists no CPUs
		return markFree
	}
	return markUnassigned
}

// drawMemory draws a bar for the memory of NUMA node n, and one for each size of hugepages. From left to right, a bar
// shows what the system reserves, what each pod has on n alone, other assigned memory, and what is free.
func (m *nodeMap) drawMemory(p *page.Page, n NUMANode) {
	for name, t := range n.memoryTables {
		line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-13s  [", name))}
		total := float64(t.SystemReserved) + float64(t.Reserved) + float64(t.Free)
		bytesSoFar, cellsDrawn := 0.0, 0
		// draw extends the bar by bytes. It rounds the running total, so that rounding errors do not add up.
		draw := func(mark page.Span, bytes uint64) {
			bytesSoFar += float64(bytes)
			if to := int(math.Ceil(min(bytesSoFar/max(total, 1), 1) * barWidth)); to > cellsDrawn {
				line = append(line, mark.Style.Say(strings.Repeat(mark.Text, to-cellsDrawn)))
				cellsDrawn = to
				m.used[mark] = true
			}
		}
		draw(markReserved, t.SystemReserved)
		assignedLeft := t.Reserved // the memory manager's word for what is assigned to pods
		for _, c := range m.Holders {
			for _, b := range c.Memory {
				// The file does not say how a block on several NUMA nodes is split.
				onlyHere := slices.Equal(b.NUMAAffinity, []int{n.ID})
				if b.Type == name && onlyHere && !m.memoryIsPodLevel(c) {
					size := min(b.Size, assignedLeft)
					draw(m.marks[c.UID], size)
					assignedLeft -= size
				}
			}
		}
		draw(markHeld, assignedLeft)
		draw(markFree, t.Free)
		p.Line(append(line, page.Faint.Say("]"), page.Span{Text: fmt.Sprintf("  %s free of %s allocatable", words.Size(t.Free), words.Size(t.Allocatable))})...)
	}
}

// memoryIsPodLevel reports whether c is a container whose memory is part of its pod's pod-level assignment, and so
// must not be counted again.
func (h Holdings) memoryIsPodLevel(c *Holder) bool {
	return c.Container != "" && len(h.memoryState.PodEntries[c.UID].MemoryBlocks) > 0
}

// writeMemoryPools says which NUMA nodes the memory manager has joined into groups, and the most memory that one
// container can still get. With an onlyNode other than -1, it only describes the group of that NUMA node.
func (h Holdings) writeMemoryPools(p *page.Page, onlyNode int) {
	if h.memoryState == nil || len(h.memoryState.MachineState) < 2 {
		return
	}
	pools := holdings.MemoryPools(h.memoryState)
	if onlyNode < 0 && slices.ContainsFunc(pools, func(pool holdings.MemoryPool) bool { return pool.InUse }) {
		p.Line()
	}
	if onlyNode < 0 && len(pools) > 1 {
		largest := slices.MaxFunc(pools, func(a, b holdings.MemoryPool) int { return cmp.Compare(a.Free, b.Free) })
		where := words.Plural(len(largest.Nodes), "NUMA node ", "NUMA nodes ") + joinNumbers(largest.Nodes)
		p.Prose(fmt.Sprintf("The largest new container can have %s (%s).", words.Size(largest.Free), where))
	}
	for _, pool := range pools {
		if pool.InUse && len(pool.Nodes) > 1 && (onlyNode < 0 || slices.Contains(pool.Nodes, onlyNode)) {
			p.Prose(fmt.Sprintf("NUMA nodes %s are a memory group with %s free.", joinNumbers(pool.Nodes), words.Size(pool.Free)))
			p.Prose("Until the group's pods have ended, no container can use just one of these nodes.")
		}
	}
}

// joinNumbers joins numbers as a sentence does: "0, 1 and 3".
func joinNumbers(ids []int) string { return words.And(collections.MapSlice(ids, strconv.Itoa)...) }

// memoryTables yields the node's tables that have any memory, sorted by name, with ordinary memory before hugepages.
func (n NUMANode) memoryTables(yield func(kubelet.ResourceName, *kubelet.MemoryTable) bool) {
	names := sorted.Keys(n.Memory)
	if i := slices.Index(names, "memory"); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, "memory")
	}
	for _, name := range names {
		if t := n.Memory[name]; t != nil && t.TotalMemSize > 0 && !yield(name, t) {
			return
		}
	}
}
