package assess

import (
	"fmt"
	"strconv"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCPUsCheck is about reserved CPUs that conflict with cpu_manager_state.
func reservedCPUsCheck() check {
	return check{
		findings: []finding.Row{finding.ReservedCPUs},
		describe: (*Scenario).describeReservedCPUs,
	}
}

// describeReservedCPUs returns the text and actions for reserved CPUs that conflict with cpu_manager_state. Unless
// ckpt fix solves that without loss, it advises reserving other CPUs.
func (s *Scenario) describeReservedCPUs(p problem.Problem) Problem {
	d := Problem{headline: s.reservedCPUsHeadline(p)}
	reserved, shared := cpulist.Set(p.Is), cpulist.Set(p.Was)
	blocked := cpusPhrase(p.CPUs)
	if isNewlyStrict(p) {
		if !shared.IsSubsetOf(reserved) || p.Field == "" {
			return d
		}
		blocked = "the whole shared pool"
	}
	onlyAskedAbout := s.Planned && len(s.Settings) > 0
	if s.fixesWithoutLoss(p) || onlyAskedAbout {
		return d
	}
	d.Actions = []Action{s.reserveFreeCPUs(p)}
	if p.Field != "" {
		d.note = "to reserve " + blocked + ", drain the node first"
	} else if p.Better != "" && len(p.Pods) > 0 {
		d.cause = "without reservedSystemCPUs the kubelet picks the CPUs itself, and it picked " + p.Better + " before"
		d.general = true
	}
	return d
}

// picksOtherCPUs reports whether only the kubelet's choice of reserved CPUs has changed.
func picksOtherCPUs(p problem.Problem) bool { return p.Better != "" && len(p.Pods) == 0 }

// isNewlyStrict reports whether the reserved CPUs are in the shared pool, and may no longer be.
func isNewlyStrict(p problem.Problem) bool { return len(p.CPUs) == 0 && !picksOtherCPUs(p) }

// reservedCPUsHeadline says in one clause how the reserved CPUs conflict with cpu_manager_state.
func (s *Scenario) reservedCPUsHeadline(p problem.Problem) string {
	n := cpulist.Set(p.Is).Size()
	reserved, blocked := words.Plural(n, "CPU ", "CPUs ")+p.Is, cpusPhrase(p.CPUs)
	switch {
	case picksOtherCPUs(p):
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

// reserveFreeCPUs returns the action that sets reservedSystemCPUs to CPUs of the shared pool. If that would take
// the whole pool, the operator is asked to choose.
func (s *Scenario) reserveFreeCPUs(p problem.Problem) Action {
	reserved, shared := cpulist.Set(p.Is), cpulist.Set(p.Was)
	choice := reserved.Intersection(shared)
	switch {
	case p.Better != "":
		choice = cpulist.Set(p.Better)
	case choice.IsEmpty() || p.Field == "":
		choice = cpuset.New(shared.List()[:min(reserved.Size(), shared.Size())]...)
	}
	starvesSharedPods := p.Field != "" && choice.Equals(shared) && shared.Size() > 1
	if starvesSharedPods {
		where, file := s.persistentLocation(s.placeOf(p.Field))
		return Action{Kind: CorrectConfig, File: file, Field: p.Field, Text: "in " + where + " reserve only some of the shared CPUs " + p.Was}
	}
	return s.setAction("reservedSystemCPUs", strconv.Quote(choice.String()))
}
