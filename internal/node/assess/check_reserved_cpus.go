package assess

import (
	"fmt"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCPUConflictCheck is about reserved CPUs that conflict with cpu_manager_state.
func reservedCPUConflictCheck() check {
	return check{
		findings:   []finding.Row{finding.ReservedCPUs},
		describe:   (*Scenario).describeReservedCPUConflict,
		candidates: (*Scenario).candidatesForReservedCPUConflict,
	}
}

// describeReservedCPUConflict says how the reserved CPUs conflict with cpu_manager_state. If pods hold them only
// because the kubelet used to pick others (p.Better), it gives that as the cause.
func (s *Scenario) describeReservedCPUConflict(p problem.Problem) Problem {
	d := Problem{headline: s.reservedCPUsHeadline(p)}
	if p.Better != "" && len(p.Pods) > 0 {
		d.cause = "without reservedSystemCPUs the kubelet picks the CPUs itself, and it picked " + p.Better + " before"
		d.general = true
	}
	return d
}

// candidatesForReservedCPUConflict returns [Scenario.standardCandidates] for reserved CPUs (p.Is) that conflict with
// cpu_manager_state. Reserving other CPUs is among them, or fewer if a reserved cgroup rules out reservedSystemCPUs.
// Neither is if the reservation comes from --set.
func (s *Scenario) candidatesForReservedCPUConflict(p problem.Problem) []candidate {
	if s.asksAbout("reservedSystemCPUs", "kubeReserved.cpu", "systemReserved.cpu") {
		return s.standardCandidates(p)
	}
	reserved := cpulist.Set(p.Is)
	var others []candidate
	switch {
	case s.hasReservedCgroup():
		others = s.smallerReservations(len(p.CPUs))
	case p.Better != "":
		others = s.reservedCPUEdits(cpulist.Set(p.Better), reserved.Size())
	case p.Field == "": // the kubelet picks them, so only their number is wanted
		others = s.reservedCPUEdits(cpuset.New(), reserved.Size())
	default:
		others = s.reservedCPUEdits(reserved, reserved.Size())
	}
	for i := range others {
		if p.Field != "" && len(p.CPUs) > 0 {
			others[i].note = "to reserve " + cpusPhrase(p.CPUs) + ", drain the node first"
		}
	}
	return s.standardCandidates(p, others...)
}

// releaseReservesOtherFreeCPUs reports whether the only conflict is that this release picks other CPUs to reserve than
// the release that wrote the file, and no pod holds them. p.Better is the earlier release's pick, and is set only if
// that explains the conflict.
func releaseReservesOtherFreeCPUs(p problem.Problem) bool {
	pickChanged, heldByPods := p.Better != "", len(p.Pods) > 0
	return pickChanged && !heldByPods
}

// isNewlyStrict reports whether a problem of reserved CPUs comes from turning on strict-cpu-reservation. All reserved
// CPUs are then in the file's shared pool, so that p.CPUs, those missing from it, is empty.
func isNewlyStrict(p problem.Problem) bool {
	return len(p.CPUs) == 0 && !releaseReservesOtherFreeCPUs(p)
}

// reservedCPUsHeadline says in one clause how the reserved CPUs conflict with cpu_manager_state.
func (s *Scenario) reservedCPUsHeadline(p problem.Problem) string {
	n := cpulist.Set(p.Is).Size()
	reserved, blocked := words.Plural(n, "CPU ", "CPUs ")+p.Is, cpusPhrase(p.CPUs)
	switch {
	case releaseReservesOtherFreeCPUs(p):
		return fmt.Sprintf("it reserves %s, not %s as before", reserved, p.Better)
	case isNewlyStrict(p):
		return fmt.Sprintf("%s %s strictly reserved, and %s not before", reserved, words.Plural(n, "is", "are"), words.Plural(n, "was", "were"))
	case len(p.Pods) == 0:
		return fmt.Sprintf("%s would be reserved, but %s not in the shared pool of %s", blocked, words.Plural(len(p.CPUs), "is", "are"), p.File)
	case p.Field != "":
		return fmt.Sprintf("%s %s includes %s of %s", p.Field, p.Is, blocked, s.podsPhrase(p.Pods))
	}
	return fmt.Sprintf("it reserves %s, which %s %s", blocked, s.podsPhrase(p.Pods), words.Plural(len(p.Pods), "uses", "use"))
}
