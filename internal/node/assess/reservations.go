package assess

import (
	"fmt"
	"slices"
	"strconv"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// hasReservedCgroup reports whether kubeReservedCgroup or systemReservedCgroup is set. With either, the kubelet refuses
// reservedSystemCPUs.
func (s *Scenario) hasReservedCgroup() bool {
	c := s.settings()
	return c.KubeReservedCgroup != "" || c.SystemReservedCgroup != ""
}

// reservedCPUsWithCgroup returns the wording and corrections for reservedSystemCPUs together with a reserved cgroup,
// which the kubelet refuses. The corrections remove reservedSystemCPUs, and preferably reserve as many CPUs with
// kubeReserved. The cgroup stays, as other fields may need it.
func (s *Scenario) reservedCPUsWithCgroup(p problem.Problem) configFault {
	cgroup := "kubeReservedCgroup"
	if s.settings().KubeReservedCgroup == "" {
		cgroup = "systemReservedCgroup"
	}
	f := fault("reservedSystemCPUs cannot be combined with "+cgroup, "")
	remove := s.removeAction(p.Field)
	if listed, _ := cpulist.Parse(p.Was, machine.MaxCPUs); len(listed) > 0 {
		f.corrections = append(f.corrections, changing(remove, s.setTextAction("kubeReserved.cpu", strconv.Itoa(len(listed)))))
	}
	f.corrections = append(f.corrections, changing(remove))
	return f
}

// absentReservedCPUs returns the wording and corrections for a reservedSystemCPUs with CPUs that are offline, or that
// the machine lacks.
func (s *Scenario) absentReservedCPUs(p problem.Problem) configFault {
	includes := fmt.Sprintf("%s %s includes %s, which %s", p.Field, p.Was, cpusPhrase(p.CPUs), words.Plural(len(p.CPUs), "is", "are"))
	present := cpulist.Set(p.Better)
	others := s.reservedCPUEdits(present, present.Size())
	if p.Cause == problem.CPUsOffline {
		return fault(includes+" offline", "", append([]candidate{changing(s.onlineAction(p.CPUs))}, others...)...)
	}
	return fault(includes+" not there", "", others...)
}

// overcommitment returns the wording and corrections for a configuration that reserves more of a resource than the
// machine has. reserved and capacity are those two amounts, as they are printed.
func (s *Scenario) overcommitment(resource, reserved, capacity string) configFault {
	what := resource + " is"
	if resource == "cpu" {
		what = "CPUs are"
	}
	field, amount := s.largestReservation(resource)
	f := fault(fmt.Sprintf("more %s reserved (%s) than the machine has (%s)", what, reserved, capacity), field+" is "+amount)
	if modest := map[string]string{"cpu": "1", "memory": "1Gi"}[resource]; modest != "" {
		f.corrections = []candidate{changing(s.setTextAction(field, modest)).noting("or any other amount that leaves room for the pods")}
	}
	f.corrections = append(f.corrections, givingUp(s.removeAction(field)))
	return f
}

// largestReservation returns the field that reserves most of a resource, and its value.
func (s *Scenario) largestReservation(resource string) (field, amount string) {
	c := s.settings()
	amounts := map[string]string{
		"kubeReserved." + resource:                c.KubeReserved[resource],
		"systemReserved." + resource:              c.SystemReserved[resource],
		"evictionHard." + resource + ".available": c.EvictionHard[resource+".available"],
	}
	field = "kubeReserved." + resource
	var largest quantity.Quantity
	for _, name := range sortedKeys(amounts) {
		if q, err := quantity.Parse(amounts[name]); err == nil && q.Cmp(largest) > 0 {
			field, largest = name, q
		}
	}
	return field, amounts[field]
}

// initialCPUReservations returns the ways to reserve CPUs for a static policy that has none.
func (s *Scenario) initialCPUReservations() []candidate {
	if s.hasReservedCgroup() {
		return []candidate{changing(s.setTextAction("kubeReserved.cpu", "1"))}
	}
	return s.reservedCPUEdits(cpuset.New(), 1)
}

// reservedCPUEdits returns candidates that set reservedSystemCPUs to CPUs that no pod holds, and leave some to share.
// wanted are the CPUs to stay close to, and may be empty; count is how many to reserve otherwise.
//
// In order, it tries the state file's strictly reserved CPUs, wanted itself, the free whole cores in wanted, any whole
// cores with count CPUs, the free part of wanted, one core, and one CPU. Whole cores are preferred because a split core
// is useless to pods that need full ones.
func (s *Scenario) reservedCPUEdits(wanted cpuset.CPUSet, count int) (all []candidate) {
	free := s.unassignedCPUs()
	kept := wanted.Intersection(free)
	choices := []cpuset.CPUSet{s.strictlyReservedCPUs()}
	if !wanted.IsEmpty() && wanted.IsSubsetOf(free) {
		choices = append(choices, wanted)
	}
	choices = append(choices, s.wholeCores(kept, kept.Size()), s.wholeCores(free, count), kept, s.wholeCores(free, 1))
	choices = append(choices, cpuset.New(free.List()[:min(1, free.Size())]...))
	for i, choice := range choices {
		starvesSharedPods := free.IsSubsetOf(choice) && free.Size() > 1
		if !choice.IsEmpty() && !starvesSharedPods && !slices.ContainsFunc(choices[:i], choice.Equals) {
			all = append(all, changing(s.setAction("reservedSystemCPUs", strconv.Quote(choice.String()))))
		}
	}
	return all
}

// wholeCores returns the machine's first cores that lie entirely in within, as many as it takes to reach count CPUs;
// fewer if there are not enough.
func (s *Scenario) wholeCores(within cpuset.CPUSet, count int) cpuset.CPUSet {
	var cpus []int
	for _, n := range s.Node.Machine.Nodes {
		for _, core := range n.Cores {
			if len(cpus) < count && cpuset.New(core.Threads...).IsSubsetOf(within) {
				cpus = append(cpus, core.Threads...)
			}
		}
	}
	return cpuset.New(cpus...)
}

// unassignedCPUs returns the online CPUs that no pod holds. If the machine is unknown, it returns the shared pool of
// cpu_manager_state.
func (s *Scenario) unassignedCPUs() cpuset.CPUSet {
	free := cpuset.New(s.Node.Machine.Online()...)
	if st, _ := s.Node.Content(startup.CPUManagerState).(*kubelet.CPUState); st != nil && free.IsEmpty() {
		return cpulist.Set(st.DefaultCPUSet)
	}
	held, _ := s.Node.Holders(startup.CPUManagerState)
	var assigned []int
	for _, h := range held {
		assigned = append(assigned, cpulist.Of(h.CPUs)...)
	}
	return free.Difference(cpuset.New(assigned...))
}

// strictlyReservedCPUs returns the CPUs that cpu_manager_state lists neither as shared nor as assigned, which with
// strict-cpu-reservation are the reserved ones. Without that option or an intact file, the set is empty.
func (s *Scenario) strictlyReservedCPUs() cpuset.CPUSet {
	st, _ := s.Node.IntactContent(startup.CPUManagerState).(*kubelet.CPUState)
	if st == nil || st.PolicyName != config.CPUPolicyStatic || s.settings().SharesReserved() {
		return cpuset.New()
	}
	return s.unassignedCPUs().Difference(cpulist.Set(st.DefaultCPUSet))
}

// smallerReservations returns candidates that lower the largest CPU reservation, for a kubelet that picks the reserved
// CPUs itself. The first lowers it by excessCPUs. The next halves that result, in whole CPUs, and the last reserves at
// most one CPU.
func (s *Scenario) smallerReservations(excessCPUs int) (all []candidate) {
	field, amount := s.largestReservation("cpu")
	q, _ := quantity.Parse(amount) // zero if it is not set
	milli, _ := q.Scaled(-3)
	const oneCPU = 1000
	lower := milli - int64(excessCPUs)*oneCPU
	halved := lower / (2 * oneCPU) * oneCPU
	for _, m := range slices.Compact([]int64{lower, halved, min(lower, oneCPU)}) {
		if m > 0 {
			all = append(all, changing(s.setTextAction(field, quantity.New(m, true, quantity.DecimalSI).String())))
		}
	}
	return all
}
