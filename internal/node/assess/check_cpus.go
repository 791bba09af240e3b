package assess

import (
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// cpusCheck is about CPUs that differ between cpu_manager_state and the machine.
func cpusCheck() check {
	return check{
		findings: []finding.Row{finding.CPUsChanged},
		describe: (*Scenario).describeCPUs,
	}
}

// describeCPUs returns the text and actions for CPUs that differ between the file and the machine: new, offline,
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
		d := Problem{headline: are + "offline", Actions: []Action{onlineAction(p.CPUs)}}
		if s.fixesWithoutLoss(p) {
			fix := s.fixAction(p).asAlternative()
			d.Actions = append(d.Actions, fix)
			d.note = "if " + words.Plural(len(p.CPUs), "it stays", "they stay") + " offline: " + fix.Text
		}
		if s.Node.Machine.NoSMT {
			d.cause = "the kernel keeps the second threads of cores off"
			d.Actions[0].Text = "echo on | sudo tee /sys/devices/system/cpu/smt/control"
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
		d.Actions = []Action{s.setAction("featureGates."+gate, "true")}
		d.note = "to turn it off, drain the node first"
	}
	return d
}

// gateTurnedOff reports whether this release has a feature gate and it is off. It is always false if there are
// --set changes, which may be the reason.
func (s *Scenario) gateTurnedOff(gate string) bool {
	return len(s.Settings) == 0 && config.KnowsGate(s.Start.Release, gate) && !s.gateOn(gate)
}
