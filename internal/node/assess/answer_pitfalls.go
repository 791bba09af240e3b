package assess

import (
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A pitfall is a setting with which the kubelet starts, but can fail once it admits a new pod.

// Pitfalls returns a note on each pitfall that the fix lets take effect.
func (f *Fix) Pitfalls() (notes []string) {
	ch := f.Before.mainChecker()
	if f.Plan.Change(startup.CPUManagerState) != nil {
		notes = addOnce(notes, ch.splitCoreNote())
	}
	if f.Plan.Change(startup.MemoryManagerState) != nil {
		notes = addOnce(notes, ch.staticMemoryNote())
	}
	return notes
}

// pitfalls returns a note on each pitfall that remains after the actions of a.
func (an answerer) pitfalls(a *Answer) (notes []string) {
	if an.endsFix { // the plan has named them
		return nil
	}
	changesReservation := slices.ContainsFunc(a.Actions, func(do Action) bool {
		return do.isSimulated() && slices.Contains(cpuReservationFields, do.Field) && !an.asksAbout(do.Field)
	})
	if an.asksAboutFile(startup.CPUManagerState) && !changesReservation {
		notes = addOnce(notes, an.splitCoreNote())
	}
	if an.asksAboutFile(startup.MemoryManagerState) {
		notes = addOnce(notes, an.staticMemoryNote())
	}
	return notes
}

// splitCoreNote warns of a split core, if the question or a problem is about the reserved CPUs. Otherwise it returns "".
func (ch checker) splitCoreNote() string {
	if !ch.asksAbout(cpuReservationFields...) && !slices.ContainsFunc(ch.problems(), isAboutReservedCPUs) {
		return ""
	}
	split := ch.splitCores(ch.Node.Machine.Online())
	if len(split) == 0 {
		return ""
	}
	return "this kubelet may give the reserved " + cpusPhrase(split.Intersect(ch.reservedCPUs())) + " to a pod, and then fail at its next start. " +
		ch.adviceOnSplitCores()
}

func (s *Scenario) adviceOnSplitCores() string {
	advice := "To prevent that, reserve whole cores"
	if cores := wholeCoresOfSize(s.Node, unassignedCPUs(s.Node), len(s.reservedCPUs())); !cores.IsEmpty() && !s.hasReservedCgroup() {
		advice += ", as with reservedSystemCPUs " + strconv.Quote(cores.String())
	}
	return advice + ". Run ckpt verify after that edit, before you restart the kubelet"
}

// staticMemoryNote warns of a hang if the memory policy Static is being turned on with too many NUMA nodes. Otherwise it returns "".
func (ch checker) staticMemoryNote() string {
	count := len(ch.Node.Machine.Nodes)
	if count <= admission.MaxNUMANodes || !ch.settings().StaticMemory() || ch.Node.Only == kubelet.CPU {
		return ""
	}
	if wasOn := ch.beforeDeletion().Verdict(startup.MemoryManagerState).Policy == config.MemoryPolicyStatic; wasOn {
		return ""
	}
	return "with memoryManagerPolicy Static and " + strconv.Itoa(count) + " NUMA nodes, the kubelet may hang when it admits a Guaranteed pod, " +
		"because it tries every combination of NUMA nodes"
}
