package assess

import (
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A pitfall is a setting with which the kubelet starts, but can fail once it admits a new pod.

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
func (an answerer) splitCoreNote() string {
	if !an.asksAbout(cpuReservationFields...) && !slices.ContainsFunc(an.problems(), isAboutReservedCPUs) {
		return ""
	}
	split := an.splitCores(an.Node.Machine.Online())
	if len(split) == 0 {
		return ""
	}
	return "this kubelet may give the reserved " + cpusPhrase(split.Intersect(an.reservedCPUs())) + " to a pod, and then fail at its next start. " +
		an.adviceOnSplitCores()
}

// reservedCPUWarning returns a warning if the containers of a new pod would get a split core, and otherwise "".
func (an answerer) reservedCPUWarning(containers []admission.Placement) string {
	var assigned []int
	for _, c := range containers {
		assigned = append(assigned, cpulist.Of(c.CPUs)...)
	}
	reserved := an.splitCores(cpulist.New(assigned)).Intersect(an.reservedCPUs())
	if len(reserved) == 0 {
		return ""
	}
	return "the pod would get the reserved " + cpusPhrase(reserved) + ", so the kubelet's next start would fail. " + an.adviceOnSplitCores()
}

func (an answerer) adviceOnSplitCores() string {
	advice := "To prevent that, reserve whole cores"
	if !an.hasReservedCgroup() {
		if choices := an.coresToReserve(); len(choices) > 0 {
			advice += ", for example with reservedSystemCPUs " + strconv.Quote(choices[0].String())
		}
	}
	return advice + ". Run ckpt verify after that edit, before you restart the kubelet"
}

// staticMemoryNote warns of a hang if the memory policy Static is being turned on with too many NUMA nodes. Otherwise it returns "".
func (an answerer) staticMemoryNote() string {
	count := len(an.Node.Machine.Nodes)
	if count <= admission.MaxNUMANodes || !an.settings().StaticMemory() || an.Node.Only == kubelet.CPU {
		return ""
	}
	if wasOn := an.beforeDeletion().Verdict(startup.MemoryManagerState).Policy == config.MemoryPolicyStatic; wasOn {
		return ""
	}
	return "with memoryManagerPolicy Static and " + strconv.Itoa(count) + " NUMA nodes, the kubelet may hang when it admits a Guaranteed pod, " +
		"because it tries every combination of NUMA nodes"
}
