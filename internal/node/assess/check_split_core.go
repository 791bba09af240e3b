package assess

import (
	"slices"
	"strconv"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// splitCoreCheck is for reserved CPUs that the kubelet itself has given to a pod. A split core is a core that is only partly
// reserved, and that the kubelet mistakes for a free one.
type splitCoreCheck struct{ baseCheck }

var cpuReservationFields = []string{"reservedSystemCPUs", "kubeReserved.cpu", "systemReserved.cpu"}

// splitCores returns all CPUs of the split cores that lie within the given CPUs.
func (ch checker) splitCores(within cpulist.List) cpulist.List {
	reserved := ch.reservedCPUs()
	if len(reserved.Intersect(within)) == 0 { // this saves building the topology for nearly every pod
		return nil
	}
	acrossCores, _ := strconv.ParseBool(ch.settings().CPUManagerPolicyOptions[cpualloc.OptionAcrossCores])
	selector := cpualloc.NewTopology(&ch.Node.Machine).Selector(ch.Start.Release, map[string]bool{cpualloc.OptionAcrossCores: acrossCores})
	return selector.CoresMistakenForFree(reserved, within)
}

func (ch checker) reservedCPUs() cpulist.List {
	if ch.Start.ReservedCPUs == "" && ch.settings().StaticCPU() { // the start has failed before the CPU manager
		reserved, _ := cpulist.Parse(ch.settings().ReservedSystemCPUs, machine.MaxCPUs)
		return reserved
	}
	return cpulist.Of(ch.Start.ReservedCPUs)
}

func isAboutReservedCPUs(p problem.Problem) bool {
	return isOneOf(p, finding.ReservedCPUs) || p.Cause == problem.CPUsReserved
}

// podsOnSplitCores returns the pods that have all threads of a split core. It returns nil unless those cores include every CPU of p.
func (ch checker) podsOnSplitCores(p problem.Problem) (pods []startup.Holder) {
	if !isAboutReservedCPUs(p) || len(p.CPUs) == 0 || ch.asksAbout(cpuReservationFields...) {
		return nil
	}
	// If CPUs are offline or gone, the cores may have been alike when the kubelet wrote the file.
	if st := ch.Node.CPUState(); st == nil || len(cpulist.Of(st.DefaultCPUSet).Minus(ch.Node.Machine.Online())) > 0 {
		return nil
	}
	unexplained := cpulist.New(p.CPUs)
	holders, _ := ch.Node.Holders(startup.CPUManagerState)
	for _, h := range holders {
		if taken := ch.splitCores(cpulist.Of(h.CPUs)); len(taken) > 0 {
			pods, unexplained = append(pods, h), unexplained.Minus(taken)
		}
	}
	if len(unexplained) > 0 {
		return nil
	}
	return pods
}

func (ch splitCoreCheck) describe(p problem.Problem) Problem {
	return Problem{
		headline: podsHave(ch.Node, ch.podsOnSplitCores(p), "the reserved "+cpusPhrase(p.CPUs)),
		cause: "the kubelet likely assigned a partly reserved core, " +
			"as releases before 1.38 do if some cores have fewer threads than others",
		machineIsUnchanged: true,
	}
}

// candidates prefers a reservation of whole cores. After ckpt fix alone, the kubelet would assign the same CPUs again.
func (ch splitCoreCheck) candidates(p problem.Problem) (all []candidate) {
	p.Pods = ch.podsOnSplitCores(p)
	if ch.hasReservedCgroup() { // reservedSystemCPUs is not allowed
		return ch.standardCandidates(p, ch.edit.smallerReservations(len(p.CPUs))...)
	}
	choices := ch.coresToReserve()
	for _, cores := range choices {
		c := changing(ch.edit.set("reservedSystemCPUs", strconv.Quote(cores.String())))
		c.actions[0].Text = "reserve whole cores: " + c.actions[0].Text
		if ch.fixesWithoutLoss(p) { // ckpt fix refuses a repair that is not advised, and the kubelet would stay down
			c.actions = append(c.actions, asAlternatives(ch.fixAction(p))...)
		}
		all = append(all, c)
	}
	isOffered := func(c candidate) bool { return slices.ContainsFunc(choices, cpulist.Set(c.actions[0].Value).Equals) }
	others := slices.DeleteFunc(ch.edit.reservedCPUEdits(cpuset.New(), len(ch.reservedCPUs())), isOffered)
	for i := range others {
		others[i].note.text = "the fault can return unless you reserve whole cores, so do that once enough cores are free"
	}
	return append(all, ch.standardCandidates(p, others...)...)
}

// coresToReserve returns the reservations of whole cores that can replace the present one, the preferred one first.
//
// A large core normally comes first. Reserving one small core can leave an odd number of small cores, and the kubelet may then give
// the same CPU to two pods. But a large core takes one more CPU, so the small core comes first on a full node.
func (ch checker) coresToReserve() []cpuset.CPUSet {
	count, free := len(ch.reservedCPUs()), unassignedCPUs(ch.Node)
	choices := []cpuset.CPUSet{wholeCores(ch.Node, free, count), wholeCoresOfSize(ch.Node, free, count)}
	choices = slices.DeleteFunc(slices.CompactFunc(choices, cpuset.CPUSet.Equals), cpuset.CPUSet.IsEmpty)
	if len(choices) == 2 && ch.mayOverfill(choices[0]) && !ch.mayOverfill(choices[1]) {
		slices.Reverse(choices)
	}
	return choices
}

// mayOverfill reports whether the pods may not fit once these CPUs are reserved. That includes an unknown outcome, as after a
// boot, which the search would accept.
func (ch checker) mayOverfill(reserved cpuset.CPUSet) bool {
	after := afterActions(ch.Scenario, []Action{ch.edit.setText("reservedSystemCPUs", reserved.String())})
	if after == nil {
		return false
	}
	outcome := after.simulateAdmission()
	isAboutRequests := func(doubt admission.UnknownOutcome) bool { return doubt.OfRequests }
	return slices.Contains(outcome.Withheld, "cpu") || slices.ContainsFunc(outcome.Unknown, isAboutRequests)
}
