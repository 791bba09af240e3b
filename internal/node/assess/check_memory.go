package assess

import (
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// changedMemoryCheck is for memory that differs between memory_manager_state and the node.
type changedMemoryCheck struct{ baseCheck }

// describe words how memory_manager_state differs from the node: in reservedMemory, in the amounts of
// memory on NUMA nodes, or in which NUMA nodes and sizes of hugepages exist. It also words a file whose own sums are
// wrong.
func (ch changedMemoryCheck) describe(p problem.Problem) Problem {
	if p.Code == finding.MemoryChanged.Code {
		added, gone := ch.Node.ChangedMemoryParts()
		// Such a change comes first, because the amounts of memory change with it.
		switch clauses := append(memoryPartClauses(gone, "gone"), memoryPartClauses(added, "new")...); {
		case len(clauses) == 1:
			return Problem{headline: clauses[0]}
		case len(clauses) > 1, len(p.Memory) == 0:
			return Problem{headline: "the machine's NUMA nodes or hugepage sizes have changed", details: words.Few(clauses), sumsUpDetails: clauses != nil}
		}
	}
	if len(p.Memory) == 0 {
		return Problem{headline: p.File + " contradicts itself", cause: "the assignments in the file do not match its totals for the NUMA nodes"}
	}
	if p.Code == finding.ReservedMemory.Code {
		return describeChangedReservations(p.Memory)
	}
	return describeChangedMemoryTotals(p)
}

// memoryPartClauses returns clauses such as "NUMA node 1 is new" and "the hugepage size 1Gi is gone on NUMA nodes 0-1".
// adjective says what has happened to the parts. Sizes on the same NUMA nodes share a clause.
func memoryPartClauses(parts startup.MemoryParts, adjective string) (clauses []string) {
	nameNodes := func(ids []int) string {
		return words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + cpuset.New(ids...).String()
	}
	if n := len(parts.Nodes); n > 0 {
		clauses = append(clauses, nameNodes(parts.Nodes)+words.Plural(n, " is ", " are ")+adjective)
	}
	sizesByNodes := map[string][]string{}
	for resource, ids := range sorted.All(parts.PageSizes) {
		nodes := nameNodes(ids)
		sizesByNodes[nodes] = append(sizesByNodes[nodes], strings.TrimPrefix(resource, "hugepages-"))
	}
	for nodes, sizes := range sorted.All(sizesByNodes) {
		subject := words.Plural(len(sizes), "the hugepage size ", "the hugepage sizes ") + words.And(words.Few(sizes)...)
		clauses = append(clauses, subject+words.Plural(len(sizes), " is ", " are ")+adjective+" on "+nodes)
	}
	return clauses
}

// describeChangedReservations says how reservedMemory has changed. A single change is the headline. Several changes get
// a summary as the headline, and are listed below it if there are at most maxListedChanges.
func describeChangedReservations(changes []startup.MemoryChange) Problem {
	var clauses []string
	for _, change := range changes {
		before, now := formatAmount(change.Was), formatAmount(change.Is)
		clause := fmt.Sprintf("reservedMemory of NUMA node %d changed from %s to %s", change.Node, before, now)
		if change.Type != "memory" {
			clause += " of " + change.Type
		}
		clauses = append(clauses, clause)
	}
	if len(clauses) == 1 {
		return Problem{headline: clauses[0]}
	}
	d := Problem{headline: "reservedMemory has changed"}
	if len(clauses) <= maxListedChanges {
		d.details, d.sumsUpDetails = clauses, true
	}
	return d
}

// maxListedChanges is the largest number of changes to the memory of NUMA nodes that an answer lists one by one.
const maxListedChanges = 2

// slightChange is an upper bound for how much a NUMA node's memory varies between boots.
const slightChange = 256 << 20

// describeChangedMemoryTotals says by how much the memory or hugepages of NUMA nodes have changed. A single change is
// the headline. Several changes get a summary as the headline, and are listed below it if there are at most maxListedChanges.
// Only changes that are shown get an explanation: a cause if all are slight, or a note if pods are affected and hugepages have shrunk.
func describeChangedMemoryTotals(p problem.Problem) Problem {
	clauses := memoryChangeClauses(p.Memory)
	const summary = "the memory of the NUMA nodes has changed"
	if len(clauses) > maxListedChanges {
		return Problem{headline: summary}
	}
	var d Problem
	if len(clauses) > 1 {
		d = Problem{headline: summary, details: clauses, sumsUpDetails: true}
	} else {
		d = Problem{headline: words.And(clauses...)}
	}
	allSlight, fewerHugepages := true, false
	for _, change := range p.Memory {
		if change.Type != "memory" || sizeOfChange(change) >= slightChange {
			allSlight = false
		}
		if strings.HasPrefix(change.Type, "hugepages-") && change.Is < change.Was {
			fewerHugepages = true
		}
	}
	switch {
	case allSlight:
		d.cause = "a reboot can change the amount of memory slightly, and the kubelet accepts no difference"
		d.causeIsGeneral = true
	case fewerHugepages && len(p.Pods) > 0:
		d.note.text = "if the node gets these hugepages back, every pod keeps its memory"
	}
	return d
}

// memoryChangeClauses returns clauses such as "NUMA nodes 0 and 1 have 4 KiB less memory than before". NUMA nodes that
// changed in the same way share a clause.
func memoryChangeClauses(changes []startup.MemoryChange) (clauses []string) {
	var phrases []string // in the order of the changes
	nodesByPhrase := map[string][]string{}
	for _, change := range changes {
		phrase := memoryChangePhrase(change)
		phrases = addOnce(phrases, phrase)
		nodesByPhrase[phrase] = append(nodesByPhrase[phrase], strconv.Itoa(change.Node))
	}
	for _, phrase := range phrases {
		ids := nodesByPhrase[phrase]
		subject := words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + words.And(ids...)
		clauses = append(clauses, subject+words.Plural(len(ids), " has ", " have ")+phrase)
	}
	return clauses
}

// memoryChangePhrase says what a NUMA node has now compared with before, such as "4 KiB less memory than before" or
// "2 hugepages of 1Gi, not 4 as before".
func memoryChangePhrase(change startup.MemoryChange) string {
	if sizeName, isHugepages := strings.CutPrefix(change.Type, "hugepages-"); isHugepages {
		pageSize, _ := bytesOf(sizeName)
		pageSize = max(pageSize, 1) // an invalid size must not cause a division by zero
		return fmt.Sprintf("%d hugepages of %s, not %d as before", change.Is/pageSize, sizeName, change.Was/pageSize)
	}
	direction := "less"
	if change.Is > change.Was {
		direction = "more"
	}
	return fmt.Sprintf("%s %s memory than before", words.Size(sizeOfChange(change)), direction)
}

// sizeOfChange returns by how many bytes an amount of memory has grown or shrunk.
func sizeOfChange(change startup.MemoryChange) uint64 {
	return max(change.Was, change.Is) - min(change.Was, change.Is)
}

// candidates returns the standard candidates for a memory_manager_state that does not match the
// node. If reservedMemory has changed, restoring the value that the file records is among them.
func (ch changedMemoryCheck) candidates(p problem.Problem) []candidate {
	before := recordedReservations(ch.Node)
	if p.Code != finding.ReservedMemory.Code || len(before) == 0 {
		return ch.standardCandidates(p)
	}
	restore := ch.command.undoing("reservedMemory="+ch.edit.usableReservations().yaml(), ch.edit.set("reservedMemory", before.yaml()))
	return ch.standardCandidates(p, restore)
}
