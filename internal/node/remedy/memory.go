package remedy

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// adaptMemory proposes the memory state st with its NUMA tables recomputed for the machine as it is now. Pods keep
// their blocks, and it returns nil if those do not fit.
//
// Who may lose memory depends on whether the file's totals agree with its entries:
//   - Normally they agree. The file then lists all assignments, and no pod loses anything.
//   - If they look as if a kubelet was killed between two writes, pods that the file does not list may lose their memory.
//   - If they contradict the entries in another way, any pod may be missing from the file, so the loss is unknown.
func (p *planner) adaptMemory(st *kubelet.MemoryState) *Step {
	rebuilt, err := startup.RebuildMemoryState(p.input, st)
	if err != nil {
		return nil
	}
	findings := p.verdictOf(startup.MemoryManagerState, p.input.Files[startup.MemoryManagerState]).Findings
	isError := func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError }
	interruptedAt := slices.IndexFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.Interrupted.Code })
	step := &Step{Does: Adapt}
	switch {
	case interruptedAt >= 0:
		// An error that was found before the interrupted write still makes the loss unknown. Later findings do not count.
		step.lossUnknown = slices.ContainsFunc(findings[:interruptedAt], isError)
		step.losers = p.evidence().PodsUnlistedInMemory(st)
		if step.losers != nil {
			step.Basis = "the file has no owner for some used memory, and pods that are missing from the file may be using that memory"
		} else { // for example, the totals are off by exactly the request of one container
			step.Basis = "every pod that the file lists keeps its memory, and only the totals change"
		}
	case slices.ContainsFunc(findings, isError):
		step.Basis, step.lossUnknown = "the file contradicts itself, so a pod may be missing from it", true
	default:
		step.Basis = "every pod keeps its memory"
	}
	return p.propose(step, rebuilt)
}

// impliedTotals returns the file's NUMA nodes with the totals that follow from its entries. Unlike
// [startup.RebuildMemoryState], it needs no machine. It returns nil if the entries do not fit those nodes.
func impliedTotals(st *kubelet.MemoryState) map[int]*kubelet.NUMANode {
	nodes := map[int]*kubelet.NUMANode{}
	for id, node := range st.MachineState {
		if node == nil {
			return nil
		}
		nodes[id] = &kubelet.NUMANode{Cells: []int{id}, MemoryMap: collections.MapValues(node.MemoryMap, unusedTable)}
	}
	for pod, containers := range sorted.All(st.Entries) {
		blocks := slices.Clone(st.PodEntries[pod].MemoryBlocks) // if there are any, the containers' blocks are parts of them
		if len(blocks) == 0 {
			for _, own := range sorted.All(containers) {
				blocks = append(blocks, own...)
			}
		}
		for _, block := range blocks {
			if !reserve(nodes, block) {
				return nil
			}
		}
	}
	return nodes
}

func unusedTable(t *kubelet.MemoryTable) *kubelet.MemoryTable {
	if t == nil {
		return nil
	}
	unused := *t
	unused.Reserved, unused.Free = 0, t.Allocatable
	return &unused
}

// reserve counts a block on its NUMA nodes, filling one after the other. It reports whether the block fits.
func reserve(nodes map[int]*kubelet.NUMANode, block kubelet.Block) bool {
	for _, id := range block.NUMAAffinity {
		node := nodes[id]
		if node == nil || node.MemoryMap[block.Type] == nil {
			return false
		}
		node.NumberOfAssignments++
		node.Cells = block.NUMAAffinity
		table := node.MemoryMap[block.Type]
		taken := min(block.Size, table.Free)
		table.Reserved += taken
		table.Free -= taken
		block.Size -= taken
	}
	return block.Size == 0
}
