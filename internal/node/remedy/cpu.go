package remedy

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// adaptToNode proposes a step that adapts an intact cpu_manager_state or memory_manager_state to the current machine
// and reservation. It returns nil if the file is not intact, or unless both the file and the configuration have the
// static policy.
func (p *planner) adaptToNode(file string) *Step {
	v := p.verdictOf(file, p.input.Files[file])
	if v.State != kubelet.StateOK || len(v.Kubelets) != 1 {
		return nil
	}
	c := p.input.Config.In(p.input.Releases[0])
	switch st := v.Kubelets[0].State().(type) {
	case *kubelet.CPUState:
		if st != nil && st.PolicyName == config.CPUPolicyStatic && c.StaticCPU() {
			return p.adaptCPUs(v.Content.(*kubelet.CPUState), st, !c.SharesReserved())
		}
	case *kubelet.MemoryState:
		if st != nil && st.PolicyName == config.MemoryPolicyStatic && c.StaticMemory() {
			return p.adaptMemory(st)
		}
	}
	return nil
}

// adaptCPUs proposes a CPU state in which pods keep their exclusive CPUs, and all other online CPUs are shared; with
// strictReservation, the reserved ones are not. A pod loses all its CPUs if any of them is gone, is now reserved, is
// kept by an earlier pod, or is ignored by this kubelet. full is the whole content of the file, and st is the part that
// this kubelet reads. It returns nil if the reserved CPUs are not known, or the result cannot be encoded.
func (p *planner) adaptCPUs(full, st *kubelet.CPUState, strictReservation bool) *Step {
	in := p.input
	in.Only = kubelet.CPU
	start, err := simulateStart(in)
	if err != nil || start.ReservedCPUs == "" {
		return nil
	}
	reserved := cpulist.Set(start.ReservedCPUs)
	online := cpuset.New(in.Machine.Online()...)
	shared := online
	if strictReservation {
		shared = online.Difference(reserved)
	}
	s := &Step{Does: Adapt}
	adapted := *st
	adapted.Entries = maps.Clone(st.Entries)
	adapted.PodEntries = maps.Clone(st.PodEntries)
	adapted.Baselines = maps.Clone(st.Baselines)
	var kept, lost []int // the CPUs of pods
	held, _ := p.input.Holders(startup.CPUManagerState)
	for _, h := range held {
		own := holdings.PodCPUs(full, h.Pod)
		partlyIgnored := !own.Equals(holdings.PodCPUs(st, h.Pod))
		isKept := func(cpu int) bool { return slices.Contains(kept, cpu) }
		assignable := own.IsSubsetOf(shared) && own.Intersection(reserved).IsEmpty() && !slices.ContainsFunc(own.UnsortedList(), isKept)
		if partlyIgnored || !assignable {
			delete(adapted.Entries, h.Pod)
			delete(adapted.PodEntries, h.Pod)
			delete(adapted.Baselines, h.Pod)
			s.loses = append(s.loses, h)
			lost = append(lost, own.UnsortedList()...)
			continue
		}
		kept = append(kept, own.UnsortedList()...)
	}
	shared = shared.Difference(cpuset.New(kept...))
	listed := cpuset.New(slices.Concat(cpulist.Of(st.DefaultCPUSet), kept, lost)...) // all CPUs that the file names
	adapted.DefaultCPUSet = shared.String()
	unlisted := shared.Difference(listed)
	s.Basis = "the CPUs that change are not assigned to any pod"
	switch {
	case s.loses != nil:
		s.Basis = "the file cannot be repaired without a loss"
		offline := cpuset.New(p.input.Machine.Offline...)
		hasOfflineCPUs := func(h startup.Holder) bool { return !cpulist.Set(h.CPUs).Intersection(offline).IsEmpty() }
		if slices.ContainsFunc(s.loses, hasOfflineCPUs) {
			s.Basis = "the file must not list offline CPUs; bringing them back online would affect no pod"
		}
	case !unlisted.IsEmpty():
		// A file does not list strictly reserved CPUs, so these may be the previous reservation.
		reservationMoved := strictReservation && reserved.IsSubsetOf(cpulist.Set(st.DefaultCPUSet)) && unlisted.Size() <= reserved.Size()
		s.Basis, s.loses, s.lossUnknown = p.assessUnlistedCPUs(st, unlisted, listed, reservationMoved)
	}
	return p.propose(s, &adapted)
}

// assessUnlistedCPUs judges whether it is safe to add the CPUs in unlisted to the shared pool. The CPU state st does
// not mention them, so they may be new, or belong to a pod whose entry is missing. listed are the CPUs that st does
// mention. reservationMoved says that the unlisted CPUs may be an earlier strict reservation.
//
// basis is the reasoning that the plan prints, loses are the pods that may lose the CPUs, and lossUnknown is set if
// pods that cannot be named may lose them. It asks the node's other files first, then backups, and last compares the
// IDs of the CPUs.
func (p *planner) assessUnlistedCPUs(st *kubelet.CPUState, unlisted, listed cpuset.CPUSet, reservationMoved bool) (
	basis string, loses []startup.Holder, lossUnknown bool,
) {
	absent := p.input.UnlistedPods(st)
	switch {
	case absent.Unread:
		return "other files of the node cannot be read, so a pod may have these CPUs", nil, true
	case absent.IsHalfWritten(unlisted.Size()) && !p.truncated:
		return "the kubelet was probably killed while it was releasing these CPUs", nil, false
	case len(absent.Pods) > 0:
		return "the node has traces of pods that may have these CPUs", asHolders(absent), false
	case absent.All:
		return "every pod on the node is accounted for, and no pod has these CPUs", nil, false
	case p.truncated:
		return "", nil, true // salvage supplies the basis
	}
	loses = p.holdersInBackups(unlisted)
	switch {
	case loses != nil:
		return "a backup shows that pods had these CPUs", loses, false
	case reservationMoved:
		return "these CPUs were probably reserved before", nil, false
	case listed.IsEmpty() || slices.Min(unlisted.List()) < slices.Max(listed.List()):
		return "the CPUs are not new, and a pod may have them", nil, true
	}
	return "the CPUs are probably new, since their numbers are higher than any in the file", nil, false
}

// holdersInBackups returns the pods that have any of the CPUs in a backup of cpu_manager_state.
func (p *planner) holdersInBackups(cpus cpuset.CPUSet) (holders []startup.Holder) {
	for name, blob := range sorted.All(p.input.Backups) {
		if !strings.HasPrefix(name, startup.CPUManagerState+".") {
			continue
		}
		old := startup.Input{Files: startup.Files{startup.CPUManagerState: blob}}
		held, _ := old.Holders(startup.CPUManagerState)
		for _, h := range held {
			if !cpulist.Set(h.CPUs).Intersection(cpus).IsEmpty() {
				holders = append(holders, h)
			}
		}
	}
	return holders
}

// asHolders returns a Holder with only the UID for each unlisted pod, sorted.
func asHolders(a startup.UnlistedPods) (pods []startup.Holder) {
	for _, pod := range sorted.Keys(a.Pods) {
		pods = append(pods, startup.Holder{Pod: pod})
	}
	return pods
}
