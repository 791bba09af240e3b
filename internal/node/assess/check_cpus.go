package assess

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// changedCPUsCheck is for CPUs that differ between cpu_manager_state and the machine.
type changedCPUsCheck struct{ baseCheck }

// describe says why the CPUs in cpu_manager_state are not those of the machine: some are new, offline,
// missing from the file, or gone. OpenShift's refusal of its own file and ignored pod-level CPUs look the same to the
// kubelet, and get their own wording.
func (ch changedCPUsCheck) describe(p problem.Problem) Problem {
	if ch.refusesOwnFile(p) {
		return describeOpenShiftRefusal(p)
	}
	list := cpuset.New(p.CPUs...).String()
	notInFile := Problem{headline: p.File + " does not mention " + cpusPhrase(p.CPUs)}
	if p.WasStrict {
		notInFile.cause, notInFile.machineIsUnchanged = "the file lacks exactly the reserved CPUs, so it was probably"+writtenStrictly, true
		return notInFile
	}
	notInFile.details = otherCauseOfLack(p)
	switch p.Cause {
	case problem.CPUsIgnored:
		return ch.describeIgnoredPodCPUs(p)
	case problem.CPUsNew:
		if ch.Node.Gaps.Has(gap.Machine) { // only the configuration names these CPUs
			notInFile.cause = "reservedSystemCPUs includes " + list
			return notInFile
		}
		if ch.Node.Running.HasRunningPods() { // most machines get new CPUs only with a reboot
			notInFile.cause = "either the machine has new CPUs (" + list + "), or the file has lost an entry"
			notInFile.causeIsGeneral = true
			return notInFile
		}
		if p.MayHaveBeenStrict {
			notInFile.cause = "possibly the machine has new CPUs (" + list + ")"
			return notInFile
		}
		return Problem{headline: "the machine has new CPUs (" + list + ")"}
	case problem.CPUsOffline:
		d := Problem{headline: words.CPUsAre(list) + " offline"}
		if ch.Node.Machine.NoSMT {
			d.cause = "hyperthreading (SMT) is turned off in the kernel"
		}
		return d
	case problem.CPUsReleased:
		notInFile.cause = "this kubelet leaves reserved CPUs out of the file, and " + cpusPhrase(p.CPUs) +
			words.Plural(len(p.CPUs), " was", " were") + " probably reserved before"
		return notInFile
	case problem.CPUsLost:
		notInFile.cause = "the file has probably lost an entry, and a pod may still be using " + words.Plural(len(p.CPUs), "this CPU", "these CPUs")
		notInFile.causeIsGeneral = true
		return notInFile
	}
	return ch.describeGoneCPUs(p)
}

const writtenStrictly = " written with strict-cpu-reservation, which is now off"

// otherCauseOfLack returns a row that names strict-cpu-reservation, if that option is one of the possible causes of missing CPUs.
func otherCauseOfLack(p problem.Problem) []string {
	if !p.MayHaveBeenStrict {
		return nil
	}
	return []string{p.File + " lacks exactly the reserved CPUs, so it may have been" + writtenStrictly}
}

func (ch changedCPUsCheck) describeGoneCPUs(p problem.Problem) Problem {
	d := Problem{headline: words.CPUsAre(cpuset.New(p.CPUs...).String()) + " gone"}
	if len(p.Pods) > 0 {
		var held cpuset.CPUSet
		for _, h := range p.Pods {
			held = held.Union(cpulist.Set(h.CPUs))
		}
		d.headline += ", and " + podsPhrase(ch.Node, p.Pods) + words.Plural(len(p.Pods), " uses ", " use ") + cpusPhrase(held.List())
		d.note.text = "if the machine gets these CPUs back, every pod keeps its CPUs"
	}
	return d
}

// describeIgnoredPodCPUs names the pods whose pod-level CPUs this kubelet ignores, and blames the feature gate if that
// is off.
func (ch changedCPUsCheck) describeIgnoredPodCPUs(p problem.Problem) Problem {
	const gate = kubelet.GatePodLevelResourceManagers
	headline := p.File + " has pod-level CPUs, which this kubelet cannot read"
	d := Problem{headline: headline, cause: podsHave(ch.Node, p.Pods, "pod-level CPUs"), machineIsUnchanged: true}
	if ch.gateTurnedOff(gate) {
		d.headline = "feature gate " + gate + " was turned off"
	}
	return d
}

// candidates returns the standard candidates for a cpu_manager_state that does not match the
// machine's CPUs. Where the cause can be undone, that comes first: drop strict-cpu-reservation on OpenShift, bring
// offline CPUs online, or turn the pod-level feature gate on again.
func (ch changedCPUsCheck) candidates(p problem.Problem) []candidate {
	const gate = kubelet.GatePodLevelResourceManagers
	standard := ch.standardCandidates(p)
	var undoCause candidate
	switch {
	case ch.refusesOwnFile(p):
		undoCause = changing(ch.edit.remove("cpuManagerPolicyOptions.strict-cpu-reservation"))
	case p.Cause == problem.CPUsOffline:
		undoCause = changing(ch.command.onlineAction(p.CPUs))
	case p.Cause == problem.CPUsIgnored && ch.gateTurnedOff(gate):
		undoCause = ch.command.undoing("featureGates."+gate+"=false", ch.edit.enableGates(gate)...)
	default:
		return standard
	}
	return append([]candidate{undoCause}, standard...)
}

// refusesOwnFile reports whether a problem is the bug of OpenShift's kubelet with strict-cpu-reservation: it leaves the
// reserved CPUs out of cpu_manager_state, and then refuses the file for lacking them.
func (ch changedCPUsCheck) refusesOwnFile(p problem.Problem) bool {
	return ch.Node.Config.In(ch.Start.Release).RefusesOwnFile() && slices.Equal(p.CPUs, cpulist.Of(ch.Start.ReservedCPUs))
}

func describeOpenShiftRefusal(p problem.Problem) Problem {
	return Problem{headline: "with strict-cpu-reservation, OpenShift's kubelet refuses its own " + p.File, machineIsUnchanged: true,
		cause: "this kubelet leaves the reserved " + cpusPhrase(p.CPUs) + " out of the file, and then refuses the file as incomplete",
		note:  note{text: "with this option, the kubelet starts only if the file does not exist, as after a boot"}}
}
