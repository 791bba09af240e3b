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
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

const (
	// fewCores is the largest number of cores for which a NUMA node shows the number of each CPU. A larger node shows
	// that of every eighth, so that the map fits 80 columns.
	fewCores = 16
	// barWidth is the number of characters in a bar of memory.
	barWidth = 16
	// letters are the marks of pods, in the order in which they are given out.
	letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

// These marks are for resources that do not belong to one pod with a letter.
var (
	markFree     = page.Faint.Say(".")   // a shared CPU, or free memory or a free device
	markReserved = page.Plain.Say("#")   // reserved for the system
	markUnknown  = page.Caution.Say("?") // a CPU that no state file lists
	markConflict = page.Bad.Say("!")     // assigned to several pods at once
	markMorePods = page.Plain.Say("*")   // assigned to a pod for which no letter is left
	markHeld     = page.Plain.Say("=")   // assigned, but the map cannot show to which pod
)

// nodeMap draws the NUMA nodes of a machine with their cores, threads and memory.
type nodeMap struct {
	Holdings
	marks map[string]page.Span // the letter of each pod, by UID
	used  map[page.Span]bool   // the marks that have been drawn, which the legend lists
}

// newNodeMap returns a map of h. It gives a coloured letter to each pod that the map shows, which is one with exclusive
// CPUs, memory, or devices on a known NUMA node. Once the letters run out, further pods get "*".
func newNodeMap(h Holdings) *nodeMap {
	m := &nodeMap{Holdings: h, marks: map[string]page.Span{}, used: map[page.Span]bool{}}
	for _, c := range h.Holders { // pods with CPUs get their letters first
		if c.CPUs != "" {
			m.assignMark(c.UID)
		}
	}
	for _, c := range h.Holders {
		hasPlacedDevice := slices.ContainsFunc(c.Devices, func(d assignedDevices) bool { return d.NUMA != nil })
		if c.Memory != nil || hasPlacedDevice {
			m.assignMark(c.UID)
		}
	}
	return m
}

// assignMark gives the next free letter to the pod with this UID, unless the pod has a mark already.
func (m *nodeMap) assignMark(uid string) {
	if _, hasMark := m.marks[uid]; hasMark {
		return
	}
	mark := markMorePods
	if next := len(m.marks); next < len(letters) {
		mark = page.Series(next).Say(string(letters[next]))
	}
	m.marks[uid] = mark
}

// draw draws the map, with its legend above it.
func (m *nodeMap) draw(p *page.Page) {
	// The legend lists only the marks that appear, so a first drawing, which is thrown away, finds them.
	m.drawNodes(page.New(0 /* columns */, false /* color */))
	p.Line()
	p.Line(page.Faint.Say("Each column is a core. After a CPU's number, a mark shows who uses the CPU:"))
	p.Line(m.legend()...)
	m.drawNodes(p)
	if m.omitsFreeDevices() {
		p.Line()
		p.Line(page.Faint.Say("Free devices are not drawn: only a running kubelet knows their NUMA nodes."))
	}
}

// sortedCores returns copies of the cores of a NUMA node, with the cores and their threads ordered by CPU number. It
// returns nil for a node that only a state file has, and not the machine.
func (m *nodeMap) sortedCores(numaNode int) (cores []machine.Core) {
	i := slices.IndexFunc(m.machine.Nodes, func(n machine.Node) bool { return n.ID == numaNode })
	if i < 0 {
		return nil
	}
	for _, core := range m.machine.Nodes[i].Cores {
		core.Threads = slices.Sorted(slices.Values(core.Threads)) // /sys lists cpu18 before cpu2
		cores = append(cores, core)
	}
	slices.SortFunc(cores, func(a, b machine.Core) int { return slices.Compare(a.Threads, b.Threads) })
	return cores
}

// drawNodes draws the cores, memory and devices of each NUMA node. The nodes that have neither CPUs nor assigned memory
// are drawn together at the end.
func (m *nodeMap) drawNodes(p *page.Page) {
	var withoutCPUs []int
	for _, n := range m.NUMA {
		if n.CPUs == "" && !n.hasHeldMemory() {
			withoutCPUs = append(withoutCPUs, n.ID)
			continue
		}
		cores := m.sortedCores(n.ID)
		p.Heading(fmt.Sprintf("NUMA node %d: %s", n.ID, words.Count(len(cores), "core", "cores")))
		m.drawCores(p, cores)
		m.drawMemory(p, n)
		m.drawDevices(p, n.Devices)
	}
	m.drawNodesWithoutCPUs(p, withoutCPUs)
}

// legend returns the line that explains the marks on the map. It has one entry for the letters of all pods. Of the
// other marks, it lists only those in m.used, so the map must have been drawn before.
func (m *nodeMap) legend() (legend []page.Span) {
	if len(m.marks) > 0 {
		legend = append(legend, page.Plain.Say("A-Z"), page.Faint.Say(" a pod in the table  "))
	}
	for _, key := range []struct {
		mark  page.Span
		means string
	}{
		{markReserved, "reserved"}, {markFree, "shared or free"}, {markHeld, "assigned"},
		{markUnknown, "unknown"}, {markConflict, "two pods"}, {markMorePods, "more pods"},
	} {
		if m.used[key.mark] {
			legend = append(legend, key.mark, page.Faint.Say(" "+key.means), page.Span{Text: "  "})
		}
	}
	return legend
}

// hasHeldMemory reports whether pods have memory or hugepages on the node. The memory manager calls that "reserved".
func (n numaHoldings) hasHeldMemory() bool {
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

// drawCores draws the CPUs of a NUMA node. Each core is a column, and each of its hardware threads is in a line of its
// own. Many cores are spread over several blocks of such lines.
func (m *nodeMap) drawCores(p *page.Page, cores []machine.Core) {
	// With few cores, each has its CPU number in front. With many, only every eighth has.
	coresPerNumber, coresPerLine := 1, 8
	if len(cores) > fewCores {
		coresPerNumber, coresPerLine = 8, 32
	}
	for block := range slices.Chunk(cores, coresPerLine) {
		maxThreads := 0
		for _, core := range block {
			maxThreads = max(maxThreads, len(core.Threads))
		}
		for thread := range maxThreads {
			m.drawThread(p, block, thread, coresPerNumber)
		}
	}
}

// drawThread draws one line of the map, with a mark for one hardware thread of each core. thread counts from 0. The
// CPU's number is printed before the first mark, and then again after every coresPerNumber cores.
func (m *nodeMap) drawThread(p *page.Page, cores []machine.Core, thread, coresPerNumber int) {
	label := "CPUs"
	if thread > 0 {
		label = " siblings"
	}
	line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-11s", label))}
	for i, core := range cores {
		number, mark := "", page.Span{Text: " "} // a blank for a core with fewer threads
		if thread < len(core.Threads) {
			cpu := core.Threads[thread]
			number, mark = fmt.Sprint(cpu), m.cpuMark(cpu)
		}
		if i%coresPerNumber == 0 {
			line = append(line, page.Faint.Say(fmt.Sprintf("%5s ", number)))
		}
		line = append(line, mark)
		m.used[mark] = true // for the legend
	}
	p.Line(line...)
}

// cpuMark returns the character that stands for a CPU on the map. An exclusive CPU has the letter of its pod, or
// markConflict if the state file gives it to two pods. Any other CPU is marked as reserved, as shared, or as not listed
// in the state file.
func (m *nodeMap) cpuMark(cpu int) page.Span {
	var holder *assignee
	for _, c := range m.Holders {
		if c.CPUs != "" && cpulist.Contains(c.CPUs, cpu) {
			if holder != nil && holder.UID != c.UID {
				return markConflict
			}
			holder = c
		}
	}
	allCPUsAreShared := m.cpusKnown && m.Shared == "" // with the CPU manager policy none, the file lists no CPUs
	switch {
	case holder != nil:
		return m.marks[holder.UID]
	case cpulist.Contains(m.Reserved, cpu):
		return markReserved
	case cpulist.Contains(m.Shared, cpu), allCPUsAreShared:
		return markFree
	}
	return markUnknown
}

// drawMemory draws a bar for the memory of NUMA node n, and one for each size of hugepages. Each bar shows who uses that
// memory, and is followed by the free and the allocatable amount.
func (m *nodeMap) drawMemory(p *page.Page, n numaHoldings) {
	for name, t := range n.memoryTables {
		totalBytes := float64(t.SystemReserved) + float64(t.Reserved) + float64(t.Free)
		line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-13s  [", name))}
		line = append(line, m.memoryBar(m.memorySegments(n.ID, name, t), totalBytes)...)
		amounts := fmt.Sprintf("  %s free of %s allocatable", words.Size(t.Free), words.Size(t.Allocatable))
		p.Line(append(line, page.Faint.Say("]"), page.Span{Text: amounts})...)
	}
}

// memorySegment is a part of a memory bar, with the mark of whoever has that memory.
type memorySegment struct {
	mark  page.Span
	bytes uint64
}

// memorySegments divides one resource of a NUMA node, such as "memory" or "hugepages-1Gi", among its users. table has the
// node's amounts of that resource. The order is: what the system reserves, what each pod has on this node alone, other
// assigned memory, and what is free.
func (m *nodeMap) memorySegments(numaNode int, resource kubelet.ResourceName, table *kubelet.MemoryTable) []memorySegment {
	segments := []memorySegment{{markReserved, table.SystemReserved}}
	assignedLeft := table.Reserved // the memory manager's word for what is assigned to pods
	for _, c := range m.Holders {
		for _, block := range c.Memory {
			// The file does not say how a block on several NUMA nodes is split, so such a block gets no letter.
			isOnlyHere := slices.Equal(block.NUMAAffinity, []int{numaNode})
			if block.Type == resource && isOnlyHere && !m.memoryIsPodLevel(c) {
				size := min(block.Size, assignedLeft) // the blocks of a faulty file can add up to more
				segments = append(segments, memorySegment{m.marks[c.UID], size})
				assignedLeft -= size
			}
		}
	}
	return append(segments, memorySegment{markHeld, assignedLeft}, memorySegment{markFree, table.Free})
}

// memoryBar returns a bar of barWidth characters for totalBytes, in which each segment's mark is repeated in proportion
// to its size. The running total is rounded up, and not each segment, so that rounding errors do not add up. A small
// segment may therefore get no character. The marks that do appear are recorded in m.used.
func (m *nodeMap) memoryBar(segments []memorySegment, totalBytes float64) (bar []page.Span) {
	totalBytes = max(totalBytes, 1) // avoids a division by zero
	bytesSoFar, widthSoFar := 0.0, 0
	for _, segment := range segments {
		bytesSoFar += float64(segment.bytes)
		fraction := min(bytesSoFar/totalBytes, 1)
		width := int(math.Ceil(fraction*barWidth)) - widthSoFar
		if width > 0 {
			bar = append(bar, segment.mark.Style.Say(strings.Repeat(segment.mark.Text, width)))
			widthSoFar += width
			m.used[segment.mark] = true // for the legend
		}
	}
	return bar
}

// memoryIsPodLevel reports whether c is a container whose memory is part of its pod's pod-level assignment, and so
// must not be counted again.
func (h Holdings) memoryIsPodLevel(c *assignee) bool {
	return c.Container != "" && len(h.memoryState.PodEntries[c.UID].MemoryBlocks) > 0
}

// allNUMANodes is the value of onlyNode with which writeMemoryPools describes the whole machine.
const allNUMANodes = -1

// writeMemoryPools says which NUMA nodes the memory manager has joined into groups. The manager forms a group for a
// container whose memory does not fit on one node. If onlyNode is the ID of a NUMA node, only that node's group is
// described. If onlyNode is allNUMANodes, the text first says how much memory a new container can get, and then
// describes all groups.
func (h Holdings) writeMemoryPools(p *page.Page, onlyNode int) {
	if h.memoryState == nil || len(h.memoryState.MachineState) < 2 { // one NUMA node forms no group
		return
	}
	pools := holdings.MemoryPools(h.memoryState) // each is a group, or a single NUMA node
	wholeMachine := onlyNode == allNUMANodes
	if wholeMachine {
		writeLargestPool(p, pools)
	}
	for _, pool := range pools {
		isGroup := pool.InUse && len(pool.Nodes) > 1
		isWanted := wholeMachine || slices.Contains(pool.Nodes, onlyNode)
		if isGroup && isWanted {
			p.Prose(fmt.Sprintf("NUMA nodes %s are a memory group with %s free.", joinNumbers(pool.Nodes), words.Size(pool.Free)))
			p.Prose("Until the group's pods have ended, no container can use just one of these nodes.")
		}
	}
}

// writeLargestPool says how much memory one new container can get. A container takes its memory from one pool, which is
// a NUMA node or a group of them. The sentence is left out if there is only one pool. If any pool is in use, an empty
// line comes first, to separate the text from the tables above it.
func writeLargestPool(p *page.Page, pools []holdings.MemoryPool) {
	if slices.ContainsFunc(pools, func(pool holdings.MemoryPool) bool { return pool.InUse }) {
		p.Line()
	}
	if len(pools) < 2 {
		return
	}
	largest := slices.MaxFunc(pools, func(a, b holdings.MemoryPool) int { return cmp.Compare(a.Free, b.Free) })
	where := words.Plural(len(largest.Nodes), "NUMA node ", "NUMA nodes ") + joinNumbers(largest.Nodes)
	p.Prose(fmt.Sprintf("The largest new container can have about %s of memory (%s).", words.Size(largest.Free), where))
}

// joinNumbers joins numbers as a sentence does: "0, 1 and 3".
func joinNumbers(ids []int) string { return words.And(collections.MapSlice(ids, strconv.Itoa)...) }

// memoryTables yields the node's tables that have any memory, sorted by name, with ordinary memory before hugepages.
func (n numaHoldings) memoryTables(yield func(kubelet.ResourceName, *kubelet.MemoryTable) bool) {
	names := sorted.Keys(n.Memory)
	if i := slices.Index(names, "memory"); i > 0 {
		hugepages := slices.Delete(names, i, i+1)
		names = append([]kubelet.ResourceName{"memory"}, hugepages...)
	}
	for _, name := range names {
		table := n.Memory[name]
		if table == nil || table.TotalMemSize == 0 {
			continue
		}
		if !yield(name, table) {
			return
		}
	}
}
