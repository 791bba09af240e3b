package assess

import (
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describeCPUs returns the text and actions for CPUs that differ between the file and the machine: new, offline,
// gone or unassigned.
func (s *Scenario) describeCPUs(p problem.Problem) Problem {
	list := cpuset.New(p.CPUs...).String()
	are := words.Plural(len(p.CPUs), "CPU "+list+" is ", "CPUs "+list+" are ")
	unlisted := Problem{headline: p.File + " does not mention " + cpusPhrase(p.CPUs)}
	switch p.Cause {
	case problem.HalfWritten:
		return s.describeHalfWritten(p)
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

// describeHalfWritten words a file whose kubelet was killed between two writes.
func (s *Scenario) describeHalfWritten(p problem.Problem) Problem {
	d := Problem{headline: p.File + " is incomplete", cause: "the kubelet was killed while it wrote the file"}
	if len(p.Pods) > 0 {
		d.cause = "the kubelet was killed while it started or removed " + s.podsPhrase(p.Pods)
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

// describeMemory returns the text and actions for NUMA nodes whose memory or reservation differs from the file.
func (s *Scenario) describeMemory(p problem.Problem) Problem {
	if p.Cause == problem.HalfWritten {
		return s.describeHalfWritten(p)
	}
	if len(p.Memory) == 0 {
		if p.Code == finding.MemoryChanged.Code {
			return Problem{headline: "the machine has other NUMA nodes or hugepages than before"}
		}
		return Problem{headline: p.File + " contradicts itself"}
	}
	if p.Code == finding.ReservedMemory.Code {
		m := p.Memory[0]
		d := Problem{headline: fmt.Sprintf("reservedMemory of NUMA node %d changed from %s to %s", m.Node, formatAmount(m.Was), formatAmount(m.Is))}
		if !s.fixesWithoutLoss(p) {
			_, before := s.recordedReservation()
			d.Actions = []Action{s.setAction("reservedMemory", before)}
			d.note = "to change reservedMemory, drain the node first"
		}
		return d
	}
	return describeMemoryTotals(p)
}

// slightChange is more than a NUMA node's memory varies between boots.
const slightChange = 256 << 20

// describeMemoryTotals words NUMA nodes whose memory or hugepages have changed.
func describeMemoryTotals(p problem.Problem) Problem {
	var phrases []string
	nodes := map[string][]string{} // by phrase
	slight, fewerHugepages := true, false
	for _, m := range p.Memory {
		difference := max(m.Was, m.Is) - min(m.Was, m.Is)
		direction := "less"
		if m.Is > m.Was {
			direction = "more"
		}
		phrase := fmt.Sprintf("%s %s memory than before", words.Size(difference), direction)
		if name, huge := strings.CutPrefix(m.Type, "hugepages-"); huge {
			size, _ := bytesOf(name)
			pageSize := uint64(max(size, 1))
			phrase = fmt.Sprintf("%d hugepages of %s, not %d as before", m.Is/pageSize, name, m.Was/pageSize)
			fewerHugepages = fewerHugepages || m.Is < m.Was
		}
		slight = slight && difference < slightChange && m.Type == "memory"
		phrases = addOnce(phrases, phrase)
		nodes[phrase] = append(nodes[phrase], strconv.Itoa(m.Node))
	}
	for i, phrase := range phrases {
		ids := nodes[phrase]
		phrases[i] = words.Plural(len(ids), "NUMA node ", "NUMA nodes ") + words.And(ids...) + words.Plural(len(ids), " has ", " have ") + phrase
	}
	d := Problem{headline: words.And(phrases...)}
	switch {
	case len(phrases) > 2:
		d.headline = "NUMA nodes have other memory than before"
	case slight:
		d.cause, d.general = "a reboot can change memory slightly; the kubelet accepts no difference", true
	case fewerHugepages && len(p.Pods) > 0:
		d.note = "if the node gets these hugepages back, no pod loses anything"
	}
	return d
}
