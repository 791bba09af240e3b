package diagnosis

import (
	"strconv"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// table is the memory of one type on one NUMA node.
type table struct {
	node, resource                             string
	assignments                                *node
	total, system, allocatable, reserved, free *node
}

// block is one block of memory that is assigned to a container or pod.
type block struct {
	size     *node
	resource string
	nodes    []*node
}

// memoryIn returns the memory tables and the assigned blocks in doc. It recognises them by their members, so it works
// for every version. Incomplete ones are left out.
func memoryIn(doc *jsontree.Tree) (tables []table, blocks []block) {
	for _, n := range doc.Nodes {
		if total := n.Part("total"); total != nil && n.Key && n.Up.Up != nil {
			// n is machineState[NUMA node].memoryMap[resource].
			t := table{
				node: n.Up.Up.Name, resource: n.Name, assignments: n.Up.Up.Part("numberOfAssignments"),
				total: total, system: n.Part("systemReserved"), allocatable: n.Part("allocatable"),
				reserved: n.Part("reserved"), free: n.Part("free"),
			}
			if t.assignments != nil && t.system != nil && t.allocatable != nil && t.reserved != nil && t.free != nil {
				tables = append(tables, t)
			}
		}
		size, of, nodes := n.Part("size"), n.Part("type"), n.Part("numaAffinity")
		if size != nil && of != nil && nodes != nil {
			blocks = append(blocks, block{size, of.Value, nodes.Parts})
		}
	}
	return tables, blocks
}

func number(n *node) uint64 {
	x, _ := strconv.ParseUint(n.Value, 10, 64)
	return x
}

func (b *block) belongsTo(t *table) bool {
	return b.resource == t.resource && len(b.nodes) == 1 && b.nodes[0].Value == t.node
}

func numberChange(n *node, old uint64) change {
	return change{what: value, at: n, old: strconv.FormatUint(old, 10)}
}

// memorySums uses the sums that must hold within a memory table, and between a table and its blocks. For each
// number, it tries the value that the other numbers imply.
func (s *search) memorySums() {
	tables, blocks := memoryIn(s.doc.Tree)
	for i := range tables {
		t := &tables[i]
		total, system, allocatable := number(t.total), number(t.system), number(t.allocatable)
		reserved, free := number(t.reserved), number(t.free)
		var hugePages, inBlocks, assignments uint64
		for _, o := range tables {
			if o.node == t.node && t.resource == "memory" && strings.HasPrefix(o.resource, "hugepages-") {
				hugePages += number(o.total)
			}
		}
		for _, b := range blocks {
			if b.belongsTo(t) {
				inBlocks += number(b.size)
			}
			for _, n := range b.nodes {
				if n.Value == t.node {
					assignments++
				}
			}
		}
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
				others := inBlocks - number(b.size)
				candidates = append(candidates, numberChange(b.size, reserved-others), numberChange(b.size, allocatable-free-others))
			}
		}
		for _, c := range candidates {
			if c.old != c.at.Value {
				s.try(c)
			}
		}
		if inBlocks != reserved {
			s.try(numberChange(t.reserved, inBlocks), numberChange(t.free, allocatable-inBlocks))
		}
		if s.stopped() {
			return
		}
	}
}

// memoryMoved tests whether the size of a block was changed together with the reserved and free memory of its NUMA
// node.
func (s *search) memoryMoved() {
	tables, blocks := memoryIn(s.doc.Tree)
	for i := range tables {
		t := &tables[i]
		bySize := map[string][]*node{} // blocks by their size
		for _, b := range blocks {
			// tryWith needs the block to come after the table in the text.
			if b.belongsTo(t) && b.size.From > t.free.To && b.size.From > t.reserved.To {
				bySize[b.size.Value] = append(bySize[b.size.Value], b.size)
			}
		}
		reserved, free := number(t.reserved), number(t.free)
		for _, now := range sorted.Keys(bySize) {
			list := bySize[now]
			size := number(list[0])
			nearAmount(now, func(text string) {
				old, err := strconv.ParseUint(text, 10, 64)
				oldReserved, oldFree := reserved-size+old, free+size-old
				if err != nil || old == size || oldReserved > reserved+free || oldFree > reserved+free || s.stopped() {
					return
				}
				try := s.tryWith(numberChange(t.reserved, oldReserved), numberChange(t.free, oldFree))
				for _, n := range list {
					try(change{what: value, at: n, old: text})
				}
			})
		}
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

// nearAmount yields likely originals of an amount: the value in another unit, a few pages more or less, with two
// digits swapped, and all of usualAmounts.
func nearAmount(value string, yield func(string)) {
	n, _ := strconv.ParseUint(value, 10, 64)
	for _, by := range []uint64{2, 4, 8, 10, 1000, 1024, 1e6, mib} {
		yield(strconv.FormatUint(n*by, 10))
		yield(strconv.FormatUint(n/by, 10))
	}
	for steps := uint64(1); steps <= 64; steps++ {
		for _, unit := range []uint64{1, 4096, 1 << 16, mib, 2 * mib, gib} {
			yield(strconv.FormatUint(n+steps*unit, 10))
			yield(strconv.FormatUint(n-min(n, steps*unit), 10))
		}
	}
	for i := range value {
		for j := i + 1; j < len(value); j++ {
			yield(value[:i] + value[j:j+1] + value[i+1:j] + value[i:i+1] + value[j+1:])
		}
	}
	for _, old := range usualAmounts() {
		yield(old)
	}
}

// tryMultiples tries multiples of 1 MiB and of 1 MB as the original of each amount.
func (s *search) tryMultiples() {
	const most = 1 << 16
	s.eachPlace(func(p *place) {
		for i := uint64(0); i < most && !s.stopped(); i++ {
			for _, unit := range [...]uint64{mib, 1e6} {
				var buf [20]byte
				s.tried++
				if text := strconv.AppendUint(buf[:0], i*unit, 10); s.text.ReplaceBytes(p.from, p.to, text) {
					s.recordOldValue(p, string(text))
				}
			}
		}
	}, amount)
}
