package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// reservedMemorySumCheck returns the check for reservedMemory that does not add up to what is reserved.
func reservedMemorySumCheck() check {
	return check{
		findings:   []finding.Row{finding.ReservedSum},
		describe:   (*Scenario).describeReservedMemorySum,
		candidates: (*Scenario).candidatesForReservedMemorySum,
	}
}

// describeReservedMemorySum says that the total of reservedMemory (p.Was) is not what the other reservations add up to
// (p.Is), for memory or for a size of hugepages.
func (s *Scenario) describeReservedMemorySum(p problem.Problem) Problem {
	if p.Resource != "memory" {
		return Problem{headline: fmt.Sprintf("reservedMemory has %s of %s in total, but must have %s", p.Was, p.Resource, p.Is),
			cause: "it must equal kubeReserved + systemReserved, which take hugepages from kubelet 1.38 on"}
	}
	total, _ := bytesOf(p.Was)
	required, _ := bytesOf(p.Is)
	is, want := formatAmount(total), formatAmount(required)
	if is == want { // they differ by less than a byte
		is, want = p.Was, p.Is
	}
	return Problem{headline: fmt.Sprintf("reservedMemory is %s in total, but must be %s", is, want),
		cause: "it must equal kubeReserved + systemReserved + evictionHard", general: true}
}

// candidatesForReservedMemorySum returns edits that make reservedMemory add up to what kubeReserved, systemReserved and
// evictionHard require. First comes the reservedMemory that memory_manager_state records, if it has the right total.
// Then come an adjusted reservedMemory, and an adjusted kubeReserved or systemReserved; the side that has changed since
// the file was written is tried first.
func (s *Scenario) candidatesForReservedMemorySum(p problem.Problem) (all []candidate) {
	total, _ := bytesOf(p.Was)
	required, _ := bytesOf(p.Is)
	recorded := s.recordedReservations()
	recordedTotal := recorded.total(p.Resource)
	if recordedTotal == required && len(recorded) > 0 {
		all = append(all, changing(s.setAction("reservedMemory", recorded.yaml())))
	}
	var adjustReservedMemory, adjustOthers []candidate
	if adjusted := s.usableReservations().withTotal(p.Resource, required, s.firstNUMANode()); len(adjusted) > 0 {
		adjustReservedMemory = append(adjustReservedMemory, changing(s.setAction("reservedMemory", adjusted.yaml())))
	}
	field, amount := "kubeReserved."+p.Resource, s.settings().KubeReserved[p.Resource]
	if amount == "" && !s.asksAbout(field) {
		field, amount = "systemReserved."+p.Resource, cmp.Or(s.settings().SystemReserved[p.Resource], "0")
	}
	if part, valid := bytesOf(amount); valid && total > 0 && part+total >= required {
		adjust := changing(s.setTextAction(field, formatAmount(part+total-required)))
		// Whoever asks for another sum does not want it made up for in another of its parts.
		adjust.concedes = s.asksAbout("kubeReserved", "systemReserved", "evictionHard")
		adjustOthers = append(adjustOthers, adjust)
	}
	if recordedTotal == total {
		return slices.Concat(all, adjustOthers, adjustReservedMemory)
	}
	return slices.Concat(all, adjustReservedMemory, adjustOthers)
}

// validMemoryReservations returns corrections for a reservedMemory that is empty or has an invalid entry. The first is
// the value that memory_manager_state records. The second keeps only the valid entries, and adds 1Gi if they reserve no
// memory. A total that is still wrong is corrected by a later step of the search.
func (s *Scenario) validMemoryReservations() (all []candidate) {
	usable := s.usableReservations()
	if usable.total("memory") == 0 {
		usable = usable.withTotal("memory", 1<<30, s.firstNUMANode())
	}
	for _, r := range []reservations{s.recordedReservations(), usable} {
		if len(r) > 0 {
			all = append(all, changing(s.setAction("reservedMemory", r.yaml())))
		}
	}
	return all
}

func (s *Scenario) firstNUMANode() int {
	if nodes := s.Node.Machine.Nodes; len(nodes) > 0 {
		return nodes[0].ID
	}
	return 0
}

// bytesOf reads an amount of memory, rounded up to whole bytes.
func bytesOf(amount string) (bytes uint64, valid bool) {
	q, err := quantity.Parse(amount)
	n, fits := q.Scaled(0)
	return uint64(max(n, 0)), err == nil && fits
}

// formatAmount writes bytes as a configuration does, such as "1Gi".
func formatAmount(bytes uint64) string {
	return quantity.New(int64(bytes), false, quantity.BinarySI).String()
}

// reservations is a value of reservedMemory: the bytes that are reserved of each resource on each NUMA node.
type reservations map[reservationKey]uint64

// reservationKey is a NUMA node and a resource on it, memory or a size of hugepages.
type reservationKey struct {
	node     int
	resource string
}

// recordedReservations returns reservedMemory as it was when memory_manager_state was written.
func (s *Scenario) recordedReservations() reservations {
	all := reservations{}
	st, _ := s.Node.Content(startup.MemoryManagerState).(*kubelet.MemoryState)
	if st == nil {
		return all
	}
	for id, n := range st.MachineState {
		if n == nil {
			continue
		}
		for resource, table := range n.MemoryMap {
			if table != nil && table.SystemReserved > 0 && s.mayHaveNUMANode(id) {
				all[reservationKey{id, string(resource)}] = table.SystemReserved
			}
		}
	}
	return all
}

// usableReservations returns the configured reservedMemory without its invalid entries: those with a bad amount,
// another resource than memory or hugepages, or a NUMA node that the machine lacks.
func (s *Scenario) usableReservations() reservations {
	all := reservations{}
	for _, r := range s.settings().ReservedMemory {
		for resource, amount := range r.Limits {
			bytes, valid := bytesOf(amount)
			isMemory := resource == "memory" || inventory.IsHugePages(kubelet.ResourceName(resource))
			if valid && bytes > 0 && isMemory && s.mayHaveNUMANode(int(r.NUMANode)) {
				all[reservationKey{int(r.NUMANode), resource}] = bytes
			}
		}
	}
	return all
}

// mayHaveNUMANode reports whether the machine has a NUMA node, or its nodes are unknown.
func (s *Scenario) mayHaveNUMANode(id int) bool {
	nodes := s.Node.Machine.Nodes
	return len(nodes) == 0 || slices.ContainsFunc(nodes, func(n machine.Node) bool { return n.ID == id })
}

func (r reservations) total(resource string) (sum uint64) {
	for key, bytes := range r {
		if key.resource == resource {
			sum += bytes
		}
	}
	return sum
}

// withTotal returns a copy of r in which a resource adds up to total, by changing its amount on one NUMA node. If the
// other nodes alone exceed total, their entries are dropped.
func (r reservations) withTotal(resource string, total uint64, node int) reservations {
	changed, key := maps.Clone(r), reservationKey{node, resource}
	delete(changed, key)
	if changed.total(resource) > total {
		maps.DeleteFunc(changed, func(other reservationKey, _ uint64) bool { return other.resource == resource })
	}
	if rest := total - changed.total(resource); rest > 0 {
		changed[key] = rest
	}
	return changed
}

// yaml returns the reservations as a value of reservedMemory.
func (r reservations) yaml() string {
	limits := map[int][]string{}
	for key, bytes := range r {
		limits[key.node] = append(limits[key.node], key.resource+": "+formatAmount(bytes))
	}
	var nodes []string
	for _, id := range slices.Sorted(maps.Keys(limits)) {
		slices.Sort(limits[id])
		nodes = append(nodes, fmt.Sprintf("{numaNode: %d, limits: {%s}}", id, strings.Join(limits[id], ", ")))
	}
	return "[" + strings.Join(nodes, ", ") + "]"
}
