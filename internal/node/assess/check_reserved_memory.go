package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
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
	got, want := formatAmount(total), formatAmount(required)
	if got == want { // they differ by less than a byte, so only the exact amounts show the difference
		got, want = p.Was, p.Is
	}
	return Problem{headline: fmt.Sprintf("reservedMemory is %s in total, but must be %s", got, want),
		cause: "the total must equal kubeReserved + systemReserved + evictionHard", causeIsGeneral: true}
}

// candidates returns edits that make the total of reservedMemory (p.Was) equal what kubeReserved, systemReserved and
// evictionHard require (p.Is). Restoring the reservedMemory that memory_manager_state records is preferred, and then
// restoring the default eviction threshold. The other edits adjust one side of the equation, and the side that has changed
// since that file was written is tried first.
//
// If a reservation has the suffix m where Mi was meant, correcting that is the only candidate.
func (ch reservedMemorySumCheck) candidates(p problem.Problem) []candidate {
	if correction := ch.correctMilliSuffix(p.Resource); correction != nil {
		return correction
	}
	total, _ := bytesOf(p.Was)
	required, _ := bytesOf(p.Is)
	recorded := recordedReservations(ch.Node)
	recordedTotal := recorded.total(p.Resource)
	var restore []candidate
	// The recorded value is worth restoring if it has the required total. A larger value is restored too if
	// reservedMemory is now empty, which suggests that it was removed together with other reservations. A later step of
	// the search then raises those reservations to match it.
	allWereLost := total == 0 && recordedTotal > required
	if recordedTotal == required || allWereLost {
		restore = ch.edit.reservedMemoryEdits(recorded)
	}
	if p.Resource == "memory" {
		restore = append(restore, ch.restoreDefaultThreshold(total, required)...)
	}
	adjusted := ch.edit.usableReservations().withTotal(p.Resource, required, firstNUMANode(ch.Node))
	adjustReservedMemory := ch.edit.reservedMemoryEdits(adjusted)
	adjustOthers := ch.adjustOtherReservation(p.Resource, total, required)
	if isReservedMemoryUnchanged := recordedTotal == total; isReservedMemoryUnchanged {
		return slices.Concat(restore, adjustOthers, adjustReservedMemory)
	}
	return slices.Concat(restore, adjustReservedMemory, adjustOthers)
}

// restoreDefaultThreshold returns a candidate that sets a missing memory.available to its default, if that makes the total fit.
// A node loses this default when any other key of evictionHard is set. The other corrections would leave memory eviction off.
func (ch reservedMemorySumCheck) restoreDefaultThreshold(total, required uint64) []candidate {
	const signal, field = "memory.available", "evictionHard.memory.available"
	threshold := config.DefaultThreshold(signal)
	bytes, _ := bytesOf(threshold)
	_, isSet := ch.settings().EvictionHard[signal]
	// The advice must not undo a --set that removes the threshold, or that lowers a reservation by the same amount.
	undoesChange := ch.asksAbout(field) || (ch.asksAbout("kubeReserved", "systemReserved") && !ch.asksAbout("evictionHard"))
	if isSet || total != required+bytes || undoesChange {
		return nil
	}
	return []candidate{changing(ch.edit.setText(field, threshold))}
}

// correctMilliSuffix returns a candidate that changes a reservation such as 500m, which is half a byte, to 500Mi. It
// returns nil if no reservation of the resource has that mistake.
func (ch reservedMemorySumCheck) correctMilliSuffix(resource string) []candidate {
	const leastPlausibleBytes = 1024
	for field, amount := range sorted.All(ch.edit.reservationsOf(resource)) {
		bytes, _ := bytesOf(amount)
		if number, isMilli := strings.CutSuffix(amount, "m"); isMilli && bytes < leastPlausibleBytes {
			correction := ch.edit.setText(field, number+"Mi")
			return []candidate{changing(correction).noting(amount + " means thousandths of a byte, not megabytes")}
		}
	}
	return nil
}

// adjustOtherReservation returns a candidate that changes kubeReserved or systemReserved to match reservedMemory. total
// is how many bytes of the resource reservedMemory has. required is what kubeReserved, systemReserved and evictionHard
// add up to now. The kubelet needs the two to be equal, so if total is 1Gi more than required, the field is raised by
// 1Gi.
//
// The field is kubeReserved if that has the resource, and otherwise systemReserved. The result is nil if total is 0, if
// --set removes the resource from kubeReserved, or if the field is invalid or would have to become negative.
func (ch reservedMemorySumCheck) adjustOtherReservation(resource string, total, required uint64) []candidate {
	field, amount := "kubeReserved."+resource, ch.settings().KubeReserved[resource]
	if userRemovesField := amount == "" && ch.asksAbout(field); userRemovesField {
		return nil // adjusting the field would bring it back
	}
	if amount == "" {
		field, amount = "systemReserved."+resource, cmp.Or(ch.settings().SystemReserved[resource], "0")
	}
	current, isValid := bytesOf(amount)
	wouldBeNegative := current+total < required
	if !isValid || total == 0 || wouldBeNegative {
		return nil
	}
	adjust := changing(ch.edit.setText(field, formatAmount(current+total-required)))
	// The edit has a drawback if it protects the system less, or if it cancels the effect of a --set change.
	lowersReservation := required > total
	adjust.concedes = lowersReservation || ch.asksAbout("kubeReserved", "systemReserved", "evictionHard")
	return []candidate{adjust}
}
