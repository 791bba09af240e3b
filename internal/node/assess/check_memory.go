package assess

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// changedMemoryCheck is for memory that differs between memory_manager_state and the node.
type changedMemoryCheck struct{ baseCheck }

// describe words how memory_manager_state differs from the node: in reservedMemory, in the amounts of
// memory on NUMA nodes, or in which NUMA nodes and sizes of hugepages exist. It also words a file whose own sums are
// wrong.
func (ch changedMemoryCheck) describe(p problem.Problem) Problem {
	if len(p.Memory) == 0 {
		if p.Code == finding.MemoryChanged.Code {
			return Problem{headline: "the machine's NUMA nodes or hugepage sizes have changed"}
		}
		return Problem{headline: p.File + " contradicts itself"}
	}
	if p.Code == finding.ReservedMemory.Code {
		m := p.Memory[0]
		return Problem{headline: fmt.Sprintf("reservedMemory of NUMA node %d changed from %s to %s", m.Node, formatAmount(m.Was), formatAmount(m.Is))}
	}
	return describeChangedMemoryTotals(p)
}

// slightChange is an upper bound for how much a NUMA node's memory varies between boots.
const slightChange = 256 << 20

// describeChangedMemoryTotals says by how much the memory or hugepages of NUMA nodes have changed, with one phrase for
// all nodes that changed alike. With several phrases, the headline is a summary. Two phrases
// are then listed as details, and more than two are left out.
func describeChangedMemoryTotals(p problem.Problem) Problem {
	var phrases []string
	nodesByPhrase := map[string][]string{}
	allSlight, fewerHugepages := true, false
	for _, m := range p.Memory {
		difference := max(m.Was, m.Is) - min(m.Was, m.Is)
		direction := "less"
		if m.Is > m.Was {
			direction = "more"
		}
		phrase := fmt.Sprintf("%s %s memory than before", words.Size(difference), direction)
		if name, huge := strings.CutPrefix(m.Type, "hugepages-"); huge {
			size, _ := bytesOf(name)
			pageSize := max(size, 1)
			phrase = fmt.Sprintf("%d hugepages of %s, not %d as before", m.Is/pageSize, name, m.Was/pageSize)
			fewerHugepages = fewerHugepages || m.Is < m.Was
		}
		allSlight = allSlight && difference < slightChange && m.Type == "memory"
		phrases = addOnce(phrases, phrase)
		nodesByPhrase[phrase] = append(nodesByPhrase[phrase], strconv.Itoa(m.Node))
	}
	for i, phrase := range phrases {
		ids := nodesByPhrase[phrase]
		phrases[i] = words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + words.And(ids...) + words.Plural(len(ids), " has ", " have ") + phrase
	}
	d := Problem{headline: words.And(phrases...)}
	if len(phrases) > 1 {
		d.headline, d.details = "the memory of the NUMA nodes has changed", phrases
	}
	switch {
	case len(phrases) > 2:
		d.details = nil
	case allSlight:
		d.cause, d.general = "a reboot can change the amount of memory slightly, and the kubelet accepts no difference", true
	case fewerHugepages && len(p.Pods) > 0:
		d.note = "if the node gets these hugepages back, every pod keeps its memory"
	}
	d.sumsUpDetails = d.details != nil
	return d
}

// candidates returns the standard candidates for a memory_manager_state that does not match the
// node. If reservedMemory has changed, restoring the value that the file records is among them.
func (ch changedMemoryCheck) candidates(p problem.Problem) []candidate {
	before := recordedReservations(ch.Node)
	if p.Code != finding.ReservedMemory.Code || len(before) == 0 {
		return ch.standardCandidates(p)
	}
	return ch.standardCandidates(p, changing(ch.edit.set("reservedMemory", before.yaml())).noting("to change reservedMemory, drain the node first"))
}
