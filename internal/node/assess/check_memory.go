package assess

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// memoryCheck is about memory that differs between memory_manager_state and the node.
func memoryCheck() check {
	return check{
		findings:   []finding.Row{finding.MemoryChanged, finding.ReservedMemory, finding.SumsDiffer},
		describe:   (*Scenario).describeMemory,
		candidates: (*Scenario).memoryCandidates,
	}
}

// describeMemory words NUMA nodes whose memory or reservation differs from the file.
func (s *Scenario) describeMemory(p problem.Problem) Problem {
	if len(p.Memory) == 0 {
		if p.Code == finding.MemoryChanged.Code {
			return Problem{headline: "the machine has other NUMA nodes or hugepages than before"}
		}
		return Problem{headline: p.File + " contradicts itself"}
	}
	if p.Code == finding.ReservedMemory.Code {
		m := p.Memory[0]
		return Problem{headline: fmt.Sprintf("reservedMemory of NUMA node %d changed from %s to %s", m.Node, formatAmount(m.Was), formatAmount(m.Is))}
	}
	return describeMemoryTotals(p)
}

// slightChange is more than a NUMA node's memory varies between boots.
const slightChange = 256 << 20

// describeMemoryTotals words NUMA nodes whose memory or hugepages have changed.
func describeMemoryTotals(p problem.Problem) Problem {
	var phrases []string
	nodes := map[string][]string{} // by phrase
	slight, fewerHugepages := true, false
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
		slight = slight && difference < slightChange && m.Type == "memory"
		phrases = addOnce(phrases, phrase)
		nodes[phrase] = append(nodes[phrase], strconv.Itoa(m.Node))
	}
	for i, phrase := range phrases {
		ids := nodes[phrase]
		phrases[i] = words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + words.And(ids...) + words.Plural(len(ids), " has ", " have ") + phrase
	}
	d := Problem{headline: words.And(phrases...)}
	switch {
	case len(phrases) > 2:
		d.headline = "NUMA nodes have other memory than before"
	case slight:
		d.cause, d.general = "a reboot can change memory slightly; the kubelet accepts no difference", true
	case fewerHugepages && len(p.Pods) > 0:
		d.note = "if the node gets these hugepages back, no pod loses anything"
	}
	return d
}

// memoryCandidates are the usual ones, and taking back a change of reservedMemory.
func (s *Scenario) memoryCandidates(p problem.Problem) []candidate {
	before := s.recordedReservations()
	if p.Code != finding.ReservedMemory.Code || len(before) == 0 {
		return s.usualCandidates(p)
	}
	return s.usualCandidates(p, changing(s.setAction("reservedMemory", before.yaml())).noting("to change reservedMemory, drain the node first"))
}
