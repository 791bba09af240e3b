package assess

import (
	"slices"
	"strconv"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// reservationsOf returns the configured values of the three fields that reserve a resource, such as "memory", by the
// path of the field. A field that is not set has the value "".
func (ed editor) reservationsOf(resource string) map[string]string {
	c := ed.settings()
	return map[string]string{
		"kubeReserved." + resource:                c.KubeReserved[resource],
		"systemReserved." + resource:              c.SystemReserved[resource],
		"evictionHard." + resource + ".available": c.EvictionHard[resource+".available"],
	}
}

// largestReservation returns the field that reserves most of a resource, and its value. If no field reserves a positive
// amount, it returns the resource's field in kubeReserved, such as kubeReserved.cpu.
func (ed editor) largestReservation(resource string) (field, amount string) {
	amounts := ed.reservationsOf(resource)
	field = "kubeReserved." + resource
	var largest quantity.Quantity
	for _, name := range sorted.Keys(amounts) {
		if q, err := quantity.Parse(amounts[name]); err == nil && q.Cmp(largest) > 0 {
			field, largest = name, q
		}
	}
	return field, amounts[field]
}

// reservedCPUEdits returns candidates that set reservedSystemCPUs to CPUs that no pod has, the preferred one first.
// wanted are the CPUs that the operator would like to reserve, and may be empty. count is how many CPUs to aim for if
// those cannot be used; the last candidates may reserve fewer. Whole cores are preferred, because a split core is
// useless to pods that need full ones.
func (ed editor) reservedCPUEdits(wanted cpuset.CPUSet, count int) (all []candidate) {
	free := unassignedCPUs(ed.Node)
	wantedAndFree := wanted.Intersection(free)
	var allWanted, oneCPU cpuset.CPUSet // each stays empty if it is not free
	if wanted.IsSubsetOf(free) {
		allWanted = wanted
	}
	if !free.IsEmpty() {
		oneCPU = cpuset.New(free.List()[0])
	}
	choices := []cpuset.CPUSet{
		ed.strictlyReservedCPUs(), // those that were strictly reserved when cpu_manager_state was written
		allWanted,
		wholeCores(ed.Node, wantedAndFree, wantedAndFree.Size()),
		wholeCores(ed.Node, free, count),
		wholeCoresOfSize(ed.Node, free, count),
		wantedAndFree,
		wholeCores(ed.Node, free, 1),
		oneCPU,
	}
	for i, choice := range choices {
		// Pods without exclusive CPUs need a free CPU too, so all free CPUs are reserved only if there is just one.
		starvesSharedPods := free.IsSubsetOf(choice) && free.Size() > 1
		isRepeat := slices.ContainsFunc(choices[:i], choice.Equals)
		if !choice.IsEmpty() && !starvesSharedPods && !isRepeat {
			all = append(all, changing(ed.set("reservedSystemCPUs", strconv.Quote(choice.String()))))
		}
	}
	return all
}

// wholeCores picks whole cores from the CPUs in within, in the machine's order, until it has at least count CPUs. It
// returns their CPUs, which are fewer than count if there are not enough such cores.
func wholeCores(snap *node.Snapshot, within cpuset.CPUSet, count int) cpuset.CPUSet {
	var cpus []int
	for _, n := range snap.Machine.Nodes {
		for _, core := range n.Cores {
			if len(cpus) < count && cpuset.New(core.Threads...).IsSubsetOf(within) {
				cpus = append(cpus, core.Threads...)
			}
		}
	}
	return cpuset.New(cpus...)
}

// wholeCoresOfSize is like wholeCores, but returns exactly count CPUs or none. On a hybrid processor, it may pick smaller cores.
func wholeCoresOfSize(snap *node.Snapshot, within cpuset.CPUSet, count int) cpuset.CPUSet {
	var cpus []int
	for _, n := range snap.Machine.Nodes {
		for _, core := range n.Cores {
			if len(cpus)+len(core.Threads) <= count && cpuset.New(core.Threads...).IsSubsetOf(within) {
				cpus = append(cpus, core.Threads...)
			}
		}
	}
	if len(cpus) < count {
		return cpuset.New()
	}
	return cpuset.New(cpus...)
}

// unassignedCPUs returns the online CPUs that are assigned to no pod. If the machine is unknown, it returns the shared pool of
// cpu_manager_state.
func unassignedCPUs(n *node.Snapshot) cpuset.CPUSet {
	online := cpuset.New(n.Machine.Online()...)
	isMachineUnknown := online.IsEmpty()
	if st := n.CPUState(); st != nil && isMachineUnknown {
		return cpulist.Set(st.DefaultCPUSet)
	}
	held, _ := n.Holders(startup.CPUManagerState)
	var assigned []int
	for _, h := range held {
		assigned = append(assigned, cpulist.Of(h.CPUs)...)
	}
	return online.Difference(cpuset.New(assigned...))
}

// strictlyReservedCPUs returns the CPUs that cpu_manager_state lists neither as shared nor as assigned, which with
// strict-cpu-reservation are the reserved ones. Without that option or an intact file, the set is empty.
func (ed editor) strictlyReservedCPUs() cpuset.CPUSet {
	st := ed.Node.IntactCPUState()
	if st == nil || st.PolicyName != config.CPUPolicyStatic || ed.settings().SharesReserved() {
		return cpuset.New()
	}
	return unassignedCPUs(ed.Node).Difference(cpulist.Set(st.DefaultCPUSet))
}

// smallerReservations returns candidates that lower the largest CPU reservation. They are for a kubelet that picks the
// reserved CPUs itself. excessCPUs is how many of the picked CPUs are not in the shared pool.
//
// The first candidate lowers the reservation by that number. In case the kubelet still picks such CPUs, the second halves
// the lowered amount, and the third reserves at most one CPU. A candidate that would reserve nothing is left out.
func (ed editor) smallerReservations(excessCPUs int) (all []candidate) {
	const oneCPU = 1000 // all amounts are in thousandths of a CPU
	field, amount := ed.largestReservation("cpu")
	lowered := milliCPUsOf(amount) - int64(excessCPUs)*oneCPU
	halved := lowered / 2
	halved -= halved % oneCPU // round down to whole CPUs
	atMostOne := min(lowered, oneCPU)
	for _, milliCPUs := range slices.Compact([]int64{lowered, halved, atMostOne}) {
		if milliCPUs > 0 {
			all = append(all, changing(ed.setMilliCPUs(field, milliCPUs)))
		}
	}
	return all
}

// milliCPUsOf returns an amount such as "500m" in thousandths of a CPU. It returns 0 if the amount is empty or malformed.
func milliCPUsOf(amount string) int64 {
	parsed, _ := quantity.Parse(amount)
	milliCPUs, _ := parsed.MilliValue()
	return milliCPUs
}

// setMilliCPUs returns the action that sets a field such as kubeReserved.cpu to so many thousandths of a CPU.
func (ed editor) setMilliCPUs(field string, milliCPUs int64) Action {
	const inThousandths = true
	return ed.setText(field, quantity.New(milliCPUs, inThousandths, quantity.DecimalSI).String())
}
