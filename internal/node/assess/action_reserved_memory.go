package assess

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// reservations is a value of reservedMemory: the bytes that are reserved of each resource on each NUMA node.
type reservations map[reservationKey]uint64

// reservationKey is a NUMA node and a resource on it, memory or a size of hugepages.
type reservationKey struct {
	node     int
	resource string
}

// recordedReservations returns reservedMemory as it was when memory_manager_state was written. It leaves out NUMA nodes
// that the machine no longer has.
func recordedReservations(snap *node.Snapshot) reservations {
	all := reservations{}
	st := snap.MemoryState()
	if st == nil {
		return all
	}
	for id, n := range st.MachineState {
		if n == nil {
			continue
		}
		for resource, table := range n.MemoryMap {
			if table != nil && table.SystemReserved > 0 && mayHaveNUMANode(snap, id) {
				all[reservationKey{id, string(resource)}] = table.SystemReserved
			}
		}
	}
	return all
}

// usableReservations returns the configured reservedMemory without its invalid entries: those with a bad amount,
// another resource than memory or hugepages, or a NUMA node that the machine lacks.
func (ed editor) usableReservations() reservations {
	all := reservations{}
	for _, r := range ed.settings().ReservedMemory {
		for resource, amount := range r.Limits {
			bytes, valid := bytesOf(amount)
			isMemory := resource == "memory" || inventory.IsHugePages(kubelet.ResourceName(resource))
			if valid && bytes > 0 && isMemory && mayHaveNUMANode(ed.Node, int(r.NUMANode)) {
				all[reservationKey{int(r.NUMANode), resource}] = bytes
			}
		}
	}
	return all
}

// reservedMemoryEdits returns one candidate for each of the given values, which sets reservedMemory to that value. It
// skips empty values.
func (ed editor) reservedMemoryEdits(values ...reservations) (all []candidate) {
	for _, r := range values {
		if len(r) > 0 {
			all = append(all, changing(ed.set("reservedMemory", r.yaml())))
		}
	}
	return all
}

// mayHaveNUMANode reports whether the machine may have the NUMA node with this ID. It is true for any ID if the
// machine's NUMA nodes are unknown.
func mayHaveNUMANode(snap *node.Snapshot, id int) bool {
	nodes := snap.Machine.Nodes
	return len(nodes) == 0 || slices.ContainsFunc(nodes, func(n machine.Node) bool { return n.ID == id })
}

// firstNUMANode returns the ID of the machine's first NUMA node, or 0 if its NUMA nodes are not known.
func firstNUMANode(n *node.Snapshot) int {
	if nodes := n.Machine.Nodes; len(nodes) > 0 {
		return nodes[0].ID
	}
	return 0
}

// total returns how many bytes of a resource are reserved on all NUMA nodes together.
func (r reservations) total(resource string) (sum uint64) {
	for key, bytes := range r {
		if key.resource == resource {
			sum += bytes
		}
	}
	return sum
}

// withTotal returns a copy of r in which the reservations of a resource add up to total. The given NUMA node gets
// whatever the other NUMA nodes leave of total. If those already exceed total, they lose their reservations of the
// resource, and the given node gets all of it.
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
	for id, amounts := range sorted.All(limits) {
		slices.Sort(amounts)
		nodes = append(nodes, fmt.Sprintf("{numaNode: %d, limits: {%s}}", id, strings.Join(amounts, ", ")))
	}
	return "[" + strings.Join(nodes, ", ") + "]"
}
