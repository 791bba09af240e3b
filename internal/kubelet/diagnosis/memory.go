package diagnosis

import (
	"strconv"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// table has the nodes of machineState[numaNode].memoryMap[resource] in a memory manager's state.
type table struct {
	numaNode, resource                         string
	assignments                                *node // numberOfAssignments of the NUMA node
	total, system, allocatable, reserved, free *node // the amounts; system is systemReserved
}

// block is one block of memory that is assigned to a container or pod.
type block struct {
	size      *node
	resource  string
	numaNodes []*node
}

// memoryIn returns the memory tables and the assigned blocks in a memory manager's state. It recognises them by their
// members, so it works for every version. Those that lack a member are left out.
func memoryIn(doc *jsontree.Tree) (tables []table, blocks []block) {
	for _, n := range doc.Nodes {
		if t, ok := asTable(n); ok {
			tables = append(tables, t)
		}
		size, resource, affinity := n.Part("size"), n.Part("type"), n.Part("numaAffinity")
		isInListOfBlocks := n.Element && n.Up.Up != nil
		if isInListOfBlocks && size != nil && resource != nil && affinity != nil {
			blocks = append(blocks, block{size: size, resource: resource.Value, numaNodes: affinity.Parts})
		}
	}
	return tables, blocks
}

// asTable reads n as the value machineState[NUMA node].memoryMap[resource]. It returns false if n is something else,
// or lacks one of the numbers.
func asTable(n *node) (t table, ok bool) {
	if !n.Key || n.Up.Up == nil || n.Part("total") == nil {
		return t, false
	}
	numaNode := n.Up.Up
	t = table{
		numaNode: numaNode.Name, resource: n.Name, assignments: numaNode.Part("numberOfAssignments"),
		total: n.Part("total"), system: n.Part("systemReserved"), allocatable: n.Part("allocatable"),
		reserved: n.Part("reserved"), free: n.Part("free"),
	}
	return t, t.assignments != nil && t.system != nil && t.allocatable != nil && t.reserved != nil && t.free != nil
}

// numberIn returns the unsigned number that n contains, or 0 if the value is not a number.
func numberIn(n *node) uint64 {
	x, _ := strconv.ParseUint(n.Value, 10, 64)
	return x
}

// belongsTo reports whether all of the block's memory comes from t. A block on several NUMA nodes belongs to no table.
func (b *block) belongsTo(t *table) bool {
	return b.resource == t.resource && len(b.numaNodes) == 1 && b.numaNodes[0].Value == t.numaNode
}

// numberChange returns the suspected change that the number at n was originally old.
func numberChange(n *node, old uint64) change {
	return change{what: changedValue, at: n, old: strconv.FormatUint(old, 10)}
}

// tryMemoryBalance uses the sums that must hold within a memory table, and between a table and its blocks. For each
// number, it tries the value that the other numbers imply.
func (s *search) tryMemoryBalance() {
	tables, blocks := memoryIn(s.doc.Tree)
	for i := range tables {
		t := &tables[i]
		total, system, allocatable := numberIn(t.total), numberIn(t.system), numberIn(t.allocatable)
		reserved, free := numberIn(t.reserved), numberIn(t.free)
		hugePages := t.hugePagesWithin(tables)
		inBlocks, assignments := t.usageBy(blocks)
		// With a damaged number, a subtraction can wrap around. The result is just one more candidate to test against the checksum.
		candidates := []change{
			numberChange(t.total, allocatable+system+hugePages),
			numberChange(t.system, total-allocatable-hugePages),
			numberChange(t.allocatable, total-system-hugePages),
			numberChange(t.allocatable, free+reserved),
			numberChange(t.free, allocatable-reserved),
			numberChange(t.reserved, allocatable-free),
			numberChange(t.reserved, inBlocks),
			numberChange(t.assignments, assignments),
		}
		for _, b := range blocks {
			if b.belongsTo(t) {
				others := inBlocks - numberIn(b.size)
				candidates = append(candidates, numberChange(b.size, reserved-others), numberChange(b.size, allocatable-free-others))
			}
		}
		for _, c := range candidates {
			if c.old != c.at.Value {
				s.try(c)
			}
		}
		if inBlocks != reserved { // reserved and free may have been changed together
			s.try(numberChange(t.reserved, inBlocks), numberChange(t.free, allocatable-inBlocks))
		}
		if s.stopped() {
			return
		}
	}
}

// hugePagesWithin returns how many bytes of t's total are huge pages, which have their own tables. Only the total of
// regular memory includes them, so the result is 0 for other tables.
func (t *table) hugePagesWithin(tables []table) (bytes uint64) {
	if t.resource != "memory" {
		return 0
	}
	for _, other := range tables {
		if other.numaNode == t.numaNode && strings.HasPrefix(other.resource, "hugepages-") {
			bytes += numberIn(other.total)
		}
	}
	return bytes
}

// usageBy returns the bytes of the blocks that lie entirely in t, and the number of blocks of any resource that use t's
// NUMA node.
func (t *table) usageBy(blocks []block) (bytes, assignments uint64) {
	for _, b := range blocks {
		if b.belongsTo(t) {
			bytes += numberIn(b.size)
		}
		for _, numaNode := range b.numaNodes {
			if numaNode.Value == t.numaNode {
				assignments++
			}
		}
	}
	return bytes, assignments
}

// tryResizedBlocks tests whether the size of a block was changed together with the reserved and free memory of its NUMA
// node.
func (s *search) tryResizedBlocks() {
	tables, blocks := memoryIn(s.doc.Tree)
	for i := range tables {
		t := &tables[i]
		bySize := map[string][]*node{} // blocks by their size
		for _, b := range blocks {
			if b.belongsTo(t) {
				bySize[b.size.Value] = append(bySize[b.size.Value], b.size)
			}
		}
		for _, size := range sorted.Keys(bySize) {
			if s.stopped() {
				return
			}
			nearAmount(size, func(oldSize string) { s.tryOldBlockSize(t, bySize[size], oldSize) })
		}
	}
}

// tryOldBlockSize tests whether one block of the table t originally had oldSize bytes, with t's reserved and free memory
// to match. sizes are the size fields of the blocks to try, which all have the same value.
func (s *search) tryOldBlockSize(t *table, sizes []*node, oldSize string) {
	s.spend(1, workPerEdit)
	current, reserved, free := numberIn(sizes[0]), numberIn(t.reserved), numberIn(t.free)
	old, err := strconv.ParseUint(oldSize, 10, 64)
	if err != nil || old == current || s.stopped() {
		return
	}
	oldReserved, oldFree := reserved-current+old, free+current-old
	if allocatable := reserved + free; oldReserved > allocatable || oldFree > allocatable {
		return // one of the two would be negative, and has wrapped around
	}
	tryWithOldTable := s.tryWith(numberChange(t.reserved, oldReserved), numberChange(t.free, oldFree))
	for _, size := range sizes {
		tryWithOldTable(change{what: changedValue, at: size, old: oldSize})
	}
}

const (
	mib = 1 << 20
	gib = 1 << 30
)

// usualAmounts returns round amounts of memory, as people write them in a pod.
var usualAmounts = sync.OnceValue(func() (list []string) {
	seen := map[uint64]bool{}
	add := func(n uint64) {
		if !seen[n] {
			seen[n] = true
			list = append(list, strconv.FormatUint(n, 10))
		}
	}
	for n := range uint64(2049) {
		add(n * mib)
		add(n * 1e6)
	}
	for n := range uint64(257) {
		add(n * gib)
		add(n * 1e8)
		add(n * 1e9)
	}
	return list
})

// nearAmount yields likely originals of an amount: the value multiplied or divided by a common factor, the value
// plus or minus up to 64 bytes, pages, MiB or GiB, the value with two digits swapped, and all of usualAmounts.
func nearAmount(value string, yield func(string)) {
	const maxDigits = 20
	n, _ := strconv.ParseUint(value, 10, 64)
	for _, factor := range []uint64{2, 4, 8, 10, 1000, 1024, 1e6, mib} {
		yield(strconv.FormatUint(n*factor, 10))
		yield(strconv.FormatUint(n/factor, 10))
	}
	const maxSteps, kib = 64, 1 << 10
	for steps := uint64(1); steps <= maxSteps; steps++ {
		for _, unit := range []uint64{1, 4 * kib, 64 * kib, mib, 2 * mib, gib} {
			yield(strconv.FormatUint(n+steps*unit, 10))
			yield(strconv.FormatUint(n-min(n, steps*unit), 10))
		}
	}
	for i := range value {
		for j := i + 1; j < len(value) && len(value) <= maxDigits; j++ {
			swappedDigits := []byte(value)
			swappedDigits[i], swappedDigits[j] = value[j], value[i]
			yield(string(swappedDigits))
		}
	}
	for _, old := range usualAmounts() {
		yield(old)
	}
}

// multiples returns the multiples of 1 MiB and of 1 MB, up to about 64 GiB.
var multiples = sync.OnceValue(func() (list []string) {
	for i := range uint64(1 << 16) {
		list = append(list, strconv.FormatUint(i*mib, 10), strconv.FormatUint(i*1e6, 10))
	}
	return list
})

// tryMultiples tries all multiples as the original of each amount.
func (s *search) tryMultiples() {
	s.eachPlace(func(p *place) {
		s.tried += uint64(len(multiples()))
		s.spend(len(multiples()), workPerCandidate)
		for _, old := range multiples() {
			if s.text.FitsWith(p.contentFrom, p.contentTo, old) {
				s.recordOldValue(p, old)
			}
		}
	}, bytesKind)
}
