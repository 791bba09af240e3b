package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// reservedMemorySumCheck is for reservedMemory that does not add up to what is reserved.
type reservedMemorySumCheck struct{ baseCheck }

// describe says that the total of reservedMemory (p.Was) is not what the other reservations add up to
// (p.Is), for memory or for a size of hugepages.
func (ch reservedMemorySumCheck) describe(p problem.Problem) Problem {
	if p.Resource != "memory" {
		return Problem{headline: fmt.Sprintf("reservedMemory has %s of %s in total, but must have %s", p.Was, p.Resource, p.Is),
			cause: "the total must equal kubeReserved + systemReserved, which accept hugepages since kubelet 1.38"}
	}
	total, _ := bytesOf(p.Was)
	required, _ := bytesOf(p.Is)
	is, want := formatAmount(total), formatAmount(required)
	if is == want { // they differ by less than a byte
		is, want = p.Was, p.Is
	}
	return Problem{headline: fmt.Sprintf("reservedMemory is %s in total, but must be %s", is, want),
		cause: "the total must equal kubeReserved + systemReserved + evictionHard", general: true}
}

// candidates returns edits that make the total of reservedMemory (p.Was) equal what kubeReserved, systemReserved and
// evictionHard require (p.Is). If one of those has a tiny amount such as 500m, the only edit is to make that 500Mi.
//
// Otherwise, first comes the reservedMemory that memory_manager_state records, if it has the right total, or if it has
// a larger one and the configuration has none. Then come an adjusted reservedMemory, and an adjusted kubeReserved or
// systemReserved; the side that has changed since the file was written is tried first.
func (ch reservedMemorySumCheck) candidates(p problem.Problem) (all []candidate) {
	for field, amount := range sorted.All(ch.edit.reservationsOf(p.Resource)) {
		bytes, _ := bytesOf(amount)
		if number, isMilli := strings.CutSuffix(amount, "m"); isMilli && bytes < 1<<10 { // nobody means to reserve so little
			return []candidate{changing(ch.edit.setText(field, number+"Mi")).noting(amount + " means thousandths of a byte, not megabytes")}
		}
	}
	total, _ := bytesOf(p.Was)
	required, _ := bytesOf(p.Is)
	recorded := recordedReservations(ch.Node)
	recordedTotal := recorded.total(p.Resource)
	// If the reservations were lost together, a later step makes the others add up to the recorded value again.
	wereLost := total == 0 && recordedTotal > required
	if recordedTotal == required || wereLost {
		all = ch.edit.reservedMemoryEdits(recorded)
	}
	adjusted := ch.edit.usableReservations().withTotal(p.Resource, required, firstNUMANode(ch.Node))
	adjustReservedMemory := ch.edit.reservedMemoryEdits(adjusted)
	var adjustOthers []candidate
	field, amount := "kubeReserved."+p.Resource, ch.settings().KubeReserved[p.Resource]
	if amount == "" && !ch.asksAbout(field) {
		field, amount = "systemReserved."+p.Resource, cmp.Or(ch.settings().SystemReserved[p.Resource], "0")
	}
	// This one field can make up for the whole difference, provided that it does not fall below zero.
	if part, valid := bytesOf(amount); valid && total > 0 && part+total >= required {
		adjust := changing(ch.edit.setText(field, formatAmount(part+total-required)))
		// This edit is a concession if it lowers a reservation, which then protects the system less. It is also one if
		// the user changes a reservation with --set, because it would cancel the effect of that change.
		adjust.concedes = required > total || ch.asksAbout("kubeReserved", "systemReserved", "evictionHard")
		adjustOthers = append(adjustOthers, adjust)
	}
	if recordedTotal == total {
		return slices.Concat(all, adjustOthers, adjustReservedMemory)
	}
	return slices.Concat(all, adjustReservedMemory, adjustOthers)
}
