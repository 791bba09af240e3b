package assess

import (
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// cpusCheck is about CPUs that differ between cpu_manager_state and the machine.
func cpusCheck() check {
	return check{
		findings:   []finding.Row{finding.CPUsChanged},
		describe:   (*Scenario).describeCPUs,
		candidates: (*Scenario).cpusCandidates,
	}
}

// describeCPUs words CPUs that differ between the file and the machine: new, offline,
// gone or unassigned.
func (s *Scenario) describeCPUs(p problem.Problem) Problem {
	if s.refusesOwnFile(p) {
		return s.describeOwnFile(p)
	}
	list := cpuset.New(p.CPUs...).String()
	are := words.Plural(len(p.CPUs), "CPU "+list+" is ", "CPUs "+list+" are ")
	unlisted := Problem{headline: p.File + " does not mention " + cpusPhrase(p.CPUs)}
	switch p.Cause {
	case problem.CPUsIgnored:
		return s.describeIgnoredPodCPUs(p)
	case problem.CPUsNew:
		if s.Node.Gaps.Has(gap.Machine) { // only the configuration names these CPUs
			unlisted.cause = "reservedSystemCPUs includes " + list
			return unlisted
		}
		return Problem{headline: "the machine has new CPUs (" + list + ")"}
	case problem.CPUsOffline:
		d := Problem{headline: are + "offline"}
		if s.Node.Machine.NoSMT {
			d.cause = "the kernel keeps the second threads of cores off"
		}
		return d
	case problem.CPUsLost:
		return unlisted
	}
	d := Problem{headline: are + "gone"}
	if len(p.Pods) > 0 {
		var held cpuset.CPUSet
		for _, h := range p.Pods {
			held = held.Union(cpulist.Set(h.CPUs))
		}
		d.headline += ", and " + s.podsPhrase(p.Pods) + words.Plural(len(p.Pods), " uses ", " use ") + cpusPhrase(held.List())
		d.note = "if the machine gets these CPUs back, no pod moves"
	}
	return d
}

// describeIgnoredPodCPUs words pod-level CPUs that this kubelet ignores.
func (s *Scenario) describeIgnoredPodCPUs(p problem.Problem) Problem {
	const gate = kubelet.GatePodLevelResourceManagers
	d := Problem{headline: "pod-level CPUs are ignored", cause: s.podsHave(p.Pods, "pod-level CPUs")}
	if s.gateTurnedOff(gate) {
		d.headline = "feature gate " + gate + " was turned off"
	}
	return d
}

// cpusCandidates prefer getting the CPUs back to adapting the file.
func (s *Scenario) cpusCandidates(p problem.Problem) []candidate {
	const gate = kubelet.GatePodLevelResourceManagers
	usual := s.usualCandidates(p)
	switch {
	case s.refusesOwnFile(p):
		return append([]candidate{changing(s.removeAction("cpuManagerPolicyOptions.strict-cpu-reservation"))}, usual...)
	case p.Cause == problem.CPUsOffline:
		usual[0].offer = "if " + words.Plural(len(p.CPUs), "it stays", "they stay") + " offline: "
		return append([]candidate{changing(s.onlineAction(p.CPUs))}, usual...)
	case p.Cause == problem.CPUsIgnored && s.gateTurnedOff(gate):
		return append([]candidate{changing(s.enableGates(gate)...).noting("to turn it off, drain the node first")}, usual...)
	}
	return usual
}
