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

// changedCPUsCheck returns the check for CPUs that differ between cpu_manager_state and the machine.
func changedCPUsCheck() check {
	return check{
		findings:   []finding.Row{finding.CPUsChanged},
		describe:   (*Scenario).describeChangedCPUs,
		candidates: (*Scenario).candidatesForChangedCPUs,
	}
}

// describeChangedCPUs says why the CPUs in cpu_manager_state are not those of the machine: some are new, offline,
// missing from the file, or gone. OpenShift's refusal of its own file and ignored pod-level CPUs look the same to the
// kubelet, and get their own wording.
func (s *Scenario) describeChangedCPUs(p problem.Problem) Problem {
	if s.refusesOwnFile(p) {
		return s.describeOpenShiftRefusal(p)
	}
	list := cpuset.New(p.CPUs...).String()
	cpusAre := words.CPUsAre(list) + " "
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
		d := Problem{headline: cpusAre + "offline"}
		if s.Node.Machine.NoSMT {
			d.cause = "the kernel keeps the second threads of cores off"
		}
		return d
	case problem.CPUsLost:
		return unlisted
	}
	d := Problem{headline: cpusAre + "gone"}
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

// describeIgnoredPodCPUs names the pods whose pod-level CPUs this kubelet ignores, and blames the feature gate if that
// is off.
func (s *Scenario) describeIgnoredPodCPUs(p problem.Problem) Problem {
	const gate = kubelet.GatePodLevelResourceManagers
	d := Problem{headline: "pod-level CPUs are ignored", cause: s.podsHave(p.Pods, "pod-level CPUs")}
	if s.gateTurnedOff(gate) {
		d.headline = "feature gate " + gate + " was turned off"
	}
	return d
}

// candidatesForChangedCPUs returns [Scenario.standardCandidates] for a cpu_manager_state that does not match the
// machine's CPUs. Where the cause can be undone, that comes first: drop strict-cpu-reservation on OpenShift, bring
// offline CPUs online, or turn the pod-level feature gate on again.
func (s *Scenario) candidatesForChangedCPUs(p problem.Problem) []candidate {
	const gate = kubelet.GatePodLevelResourceManagers
	standard := s.standardCandidates(p)
	switch {
	case s.refusesOwnFile(p):
		return append([]candidate{changing(s.removeAction("cpuManagerPolicyOptions.strict-cpu-reservation"))}, standard...)
	case p.Cause == problem.CPUsOffline:
		fix := &standard[0] // ckpt fix comes first for a problem of a state file
		fix.offer = "if " + words.Plural(len(p.CPUs), "it stays", "they stay") + " offline: "
		return append([]candidate{changing(s.onlineAction(p.CPUs))}, standard...)
	case p.Cause == problem.CPUsIgnored && s.gateTurnedOff(gate):
		return append([]candidate{changing(s.enableGates(gate)...).noting("to turn it off, drain the node first")}, standard...)
	}
	return standard
}
