package remedy

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// adaptToNode proposes a step that adapts an intact cpu_manager_state or memory_manager_state to the current machine
// and reservation. Both the file and the configuration must have the static policy. In any other case it returns nil.
func (p *planner) adaptToNode(file string) *Step {
	verdict := p.verdictOf(file, p.input.Files[file])
	// A node's files are always planned for exactly one release, so the verdict should have the answer of just that kubelet.
	if verdict.State != kubelet.StateOK || len(verdict.Kubelets) != 1 {
		return nil
	}
	settings := p.input.Config.In(p.input.Releases[0])
	switch loaded := verdict.Kubelets[0].State().(type) { // what this kubelet reads of the file
	case *kubelet.CPUState:
		if loaded != nil && loaded.PolicyName == config.CPUPolicyStatic && settings.StaticCPU() {
			strictReservation := !settings.SharesReserved()
			return p.adaptCPUs(verdict.Content.(*kubelet.CPUState), loaded, strictReservation)
		}
	case *kubelet.MemoryState:
		if loaded != nil && loaded.PolicyName == config.MemoryPolicyStatic && settings.StaticMemory() {
			return p.adaptMemory(loaded)
		}
	}
	return nil
}

// adaptCPUs proposes a CPU state that fits the machine: pods keep their exclusive CPUs where they can, and all other
// online CPUs are shared. With strictReservation, the reserved CPUs are not shared. It returns nil if the reserved CPUs
// are not known, or the result cannot be encoded.
//
// full is the whole content of the file, and loaded is the part of it that this kubelet reads.
func (p *planner) adaptCPUs(full, loaded *kubelet.CPUState, strictReservation bool) *Step {
	in := p.input
	in.Only = kubelet.CPU
	start, err := simulateStart(in)
	if err != nil || start.ReservedCPUs == "" {
		return nil
	}
	reserved := cpulist.Set(start.ReservedCPUs)
	online := cpuset.New(in.Machine.Online()...)
	keptCPUs, lostCPUs, losers := p.splitAssignedCPUs(full, loaded, online.Difference(reserved))
	shared := online.Difference(keptCPUs)
	if strictReservation {
		shared = shared.Difference(reserved)
	}
	loserUIDs := collections.MapSlice(losers, func(h startup.Holder) string { return h.Pod })
	adapted := *loaded
	adapted.Entries = without(loaded.Entries, loserUIDs)
	adapted.PodEntries = without(loaded.PodEntries, loserUIDs)
	adapted.Baselines = without(loaded.Baselines, loserUIDs)
	adapted.DefaultCPUSet = shared.String()

	oldShared := cpulist.Set(loaded.DefaultCPUSet)
	listed := oldShared.Union(keptCPUs, lostCPUs) // all CPUs that the file names
	unlisted := shared.Difference(listed)
	step := &Step{Does: Adapt}
	switch {
	case losers != nil:
		step.Basis, step.losers = p.explainLostCPUs(losers), losers
	case unlisted.IsEmpty():
		step.Basis = "the CPUs that change are not assigned to any pod"
	default: // the shared pool gains CPUs that the file does not name
		// With strict reservation, the file does not mention the reserved CPUs. If the CPUs that are reserved now were
		// shared before, the unlisted CPUs may simply be the ones that used to be reserved.
		reservationMoved := strictReservation && reserved.IsSubsetOf(oldShared) && unlisted.Size() <= reserved.Size()
		risk := p.assessUnlistedCPUs(loaded, unlisted, listed, reservationMoved)
		step.Basis, step.losers, step.lossUnknown = risk.basis, risk.losers, risk.lossUnknown
	}
	return p.propose(step, &adapted)
}

// splitAssignedCPUs divides the exclusive CPUs of pods into those that their pods keep and those that they lose, and
// returns the pods that lose theirs. A pod keeps either all its CPUs or none. To keep them, this kubelet must read all
// of them from the file, they must be in the set assignable, and no earlier pod may have kept any of them.
//
// full is the whole content of cpu_manager_state, and loaded is the part of it that this kubelet reads.
func (p *planner) splitAssignedCPUs(full, loaded *kubelet.CPUState, assignable cpuset.CPUSet) (
	kept, lost cpuset.CPUSet, losers []startup.Holder,
) {
	var keptIDs, lostIDs []int
	isKept := func(cpu int) bool { return slices.Contains(keptIDs, cpu) }
	holders, _ := p.input.Holders(startup.CPUManagerState)
	for _, holder := range holders {
		cpus := holdings.PodCPUs(full, holder.Pod)
		kubeletReadsAll := cpus.Equals(holdings.PodCPUs(loaded, holder.Pod))
		if kubeletReadsAll && cpus.IsSubsetOf(assignable) && !slices.ContainsFunc(cpus.UnsortedList(), isKept) {
			keptIDs = append(keptIDs, cpus.UnsortedList()...)
		} else {
			lostIDs = append(lostIDs, cpus.UnsortedList()...)
			losers = append(losers, holder)
		}
	}
	return cpuset.New(keptIDs...), cpuset.New(lostIDs...), losers
}

// explainLostCPUs returns the reasoning that a plan prints when these pods lose their CPUs. If any of those CPUs is
// offline, it points out that the loss can be avoided.
func (p *planner) explainLostCPUs(losers []startup.Holder) string {
	offline := cpuset.New(p.input.Machine.Offline...)
	for _, loser := range losers {
		if !cpulist.Set(loser.CPUs).Intersection(offline).IsEmpty() {
			return "the file must not list offline CPUs; bringing them back online would affect no pod"
		}
	}
	return "the file cannot be repaired without a loss"
}

// A cpuRisk says who may lose CPUs that a step adds to the shared pool.
type cpuRisk struct {
	basis       string           // the reasoning that the plan prints
	losers      []startup.Holder // the pods that may have the CPUs
	lossUnknown bool             // pods that cannot be named may have them
}

// assessUnlistedCPUs judges whether it is safe to add the CPUs in unlisted to the shared pool. The CPU state st does
// not mention them, so they may be new, or belong to a pod whose entry is missing. listed are the CPUs that st does
// mention. reservationMoved says that the unlisted CPUs may be an earlier strict reservation.
//
// The node's other state files are asked first, and then the backups. If nothing else explains the CPUs, their numbers
// decide: CPUs that are added to a machine normally have higher numbers than all the old ones.
func (p *planner) assessUnlistedCPUs(st *kubelet.CPUState, unlisted, listed cpuset.CPUSet, reservationMoved bool) cpuRisk {
	// The best evidence is whether the node's other files name pods that st lacks.
	missingPods := p.evidence().UnlistedPods(st)
	switch {
	case missingPods.Unread:
		return cpuRisk{basis: "other files of the node cannot be read, so a pod may have these CPUs", lossUnknown: true}
	// The file lacks just one pod, and the number of CPUs fits one of its containers. A kubelet that is killed between two
	// writes leaves such a file. During a salvage, that pod's entry may have been in the unreadable part instead.
	case missingPods.IsHalfWritten(unlisted.Size()) && !p.salvaging:
		return cpuRisk{basis: "the kubelet was probably releasing these CPUs, so the change only completes its work"}
	case len(missingPods.Pods) > 0:
		const basis = "the file has no owner for some CPUs, and pods that are missing from the file may be using those CPUs"
		return cpuRisk{basis: basis, losers: asHolders(missingPods)}
	case missingPods.All: // the other files name every pod, and none is missing
		return cpuRisk{basis: "every pod on the node is accounted for, and no pod has these CPUs"}
	case p.salvaging: // the unreadable part of the file may have assigned them
		return cpuRisk{lossUnknown: true} // salvage supplies the basis
	}
	if holders := p.holdersInBackups(unlisted); holders != nil {
		return cpuRisk{basis: "a backup shows that pods had these CPUs", losers: holders}
	}
	if reservationMoved {
		return cpuRisk{basis: "these CPUs were probably reserved before"}
	}
	someHaveLowerIDs := listed.IsEmpty() || slices.Min(unlisted.List()) < slices.Max(listed.List())
	if someHaveLowerIDs {
		return cpuRisk{basis: "the CPUs are not new, and a pod may have them", lossUnknown: true}
	}
	return cpuRisk{basis: "the CPUs are probably new, since their numbers are higher than any in the file"}
}

// holdersInBackups returns the pods that have any of the CPUs in a backup of cpu_manager_state.
func (p *planner) holdersInBackups(cpus cpuset.CPUSet) (holders []startup.Holder) {
	for _, blob := range sorted.All(p.input.Backups) {
		// Read the backup as if it were the CPU file of a node. A backup of another file assigns no CPUs.
		backup := startup.Input{Files: startup.Files{startup.CPUManagerState: blob}}
		held, _ := backup.Holders(startup.CPUManagerState)
		for _, h := range held {
			if !cpulist.Set(h.CPUs).Intersection(cpus).IsEmpty() {
				holders = append(holders, h)
			}
		}
	}
	return holders
}

// asHolders converts the pods that cpu_manager_state fails to list to the form in which a plan names losers. Each has
// only its UID, and they are sorted by it.
func asHolders(unlisted startup.UnlistedPods) (pods []startup.Holder) {
	for _, uid := range sorted.Keys(unlisted.Pods) {
		pods = append(pods, startup.Holder{Pod: uid})
	}
	return pods
}
