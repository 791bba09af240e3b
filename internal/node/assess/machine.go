package assess

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// cpus words a machine that has other CPUs than the file.
func (s *Scenario) cpus(p problem.Problem) Problem {
	list := cpuset.New(p.CPUs...).String()
	are := words.Plural(len(p.CPUs), "CPU "+list+" is ", "CPUs "+list+" are ")
	unlisted := Problem{what: p.File + " does not mention " + words.Plural(len(p.CPUs), "CPU ", "CPUs ") + list}
	switch p.Cause {
	case problem.HalfWritten:
		return s.halfWritten(p)
	case problem.CPUsIgnored:
		return s.ignored(p)
	case problem.CPUsNew:
		if s.Node.Gaps.Has(gap.Machine) { // only the configuration names these CPUs
			unlisted.cause = "reservedSystemCPUs includes " + list
			return unlisted
		}
		return Problem{what: "the machine has new CPUs (" + list + ")"}
	case problem.CPUsOffline:
		t := Problem{what: are + "offline", Actions: []Action{onlineCPUs(p.CPUs)}}
		if c := s.change(p); c != nil && !c.Lossy() {
			fix := s.runFix(p).instead()
			t.Actions = append(t.Actions, fix)
			t.note = "if " + words.Plural(len(p.CPUs), "it stays", "they stay") + " offline: " + fix.Text
		}
		if s.Node.Machine.NoSMT {
			t.cause = "the kernel keeps the second threads of cores off"
			t.Actions[0].Text = "echo on | sudo tee /sys/devices/system/cpu/smt/control"
		}
		return t
	case problem.CPUsLost:
		return unlisted
	}
	t := Problem{what: are + "gone"}
	if len(p.Pods) > 0 {
		var held cpuset.CPUSet
		for _, h := range p.Pods {
			held = held.Union(cpulist.Set(h.CPUs))
		}
		t.what += ", and " + s.pods(p.Pods) + words.Plural(len(p.Pods), " uses ", " use ") + words.Plural(held.Size(), "CPU ", "CPUs ") + held.String()
		t.note = "if the machine gets these CPUs back, no pod moves"
	}
	return t
}

// halfWritten words a file whose kubelet was killed between two writes.
func (s *Scenario) halfWritten(p problem.Problem) Problem {
	t := Problem{what: p.File + " is incomplete", cause: "the kubelet was killed while it wrote the file"}
	if len(p.Pods) > 0 {
		t.cause = "the kubelet was killed while it started or removed " + s.pods(p.Pods)
	}
	return t
}

// ignored words CPUs that pods have as a whole.
func (s *Scenario) ignored(p problem.Problem) Problem {
	const gate = kubelet.GatePodLevelResourceManagers
	t := Problem{what: "pod-level CPUs are ignored", cause: s.has(p.Pods, "pod-level CPUs")}
	if s.turnedOff(gate) {
		t.what = "feature gate " + gate + " was turned off"
		t.Actions = []Action{s.set("featureGates."+gate, "true")}
		t.note = "to turn it off, drain the node first"
	}
	return t
}

// turnedOff reports whether a feature gate that the files need is off in the node's own
// configuration, and this kubelet has it.
func (s *Scenario) turnedOff(gate string) bool {
	return len(s.Settings) == 0 && config.KnowsGate(s.Answer.Release, gate) && !s.gateOn(gate)
}

// reservedCPUs words CPUs that are to be reserved and are not free.
func (s *Scenario) reservedCPUs(p problem.Problem) Problem {
	reserved, free := cpulist.Set(p.Is), cpulist.Set(p.Was)
	list := cpuset.New(p.CPUs...).String()
	these := words.Plural(len(p.CPUs), "CPU ", "CPUs ") + list
	t := Problem{what: fmt.Sprintf("it reserves %s, which %s", these, s.pods(p.Pods)+words.Plural(len(p.Pods), " uses", " use"))}
	switch {
	case p.Better != "" && len(p.Pods) == 0:
		t.what = fmt.Sprintf("it reserves %s%s, not %s as before", words.Plural(reserved.Size(), "CPU ", "CPUs "), p.Is, p.Better)
	case len(p.CPUs) == 0:
		t.what = words.Plural(reserved.Size(), "CPU ", "CPUs ") + p.Is + words.Plural(reserved.Size(), " is", " are") + " strictly reserved, and " + words.Plural(reserved.Size(), "was", "were") + " not before"
		if !free.IsSubsetOf(reserved) || p.Field == "" {
			return t
		}
		these = "the whole shared pool"
	case len(p.Pods) == 0:
		t.what = these + " would be reserved, but " + words.Plural(len(p.CPUs), "is", "are") + " not in the shared pool of " + p.File
	case p.Field != "":
		t.what = fmt.Sprintf("%s %s includes %s of %s", p.Field, p.Is, these, s.pods(p.Pods))
	}
	if c := s.change(p); c != nil && !c.Lossy() {
		return t
	}
	if s.Planned && len(s.Settings) > 0 {
		return t
	}
	left := reserved.Intersection(free)
	switch {
	case p.Better != "":
		left = cpulist.Set(p.Better)
	case left.IsEmpty() || p.Field == "":
		left = cpuset.New(free.List()[:min(reserved.Size(), free.Size())]...)
	}
	t.Actions = []Action{s.set("reservedSystemCPUs", strconv.Quote(left.String()))}
	if p.Field != "" && left.Equals(free) && free.Size() > 1 { // pods in the shared pool would no longer be admitted
		where, file := s.lasting(s.place(p.Field))
		t.Actions = []Action{{Kind: CorrectConfig, File: file, Field: p.Field, Text: "in " + where + " reserve only some of the shared CPUs " + p.Was}}
	}
	if p.Field != "" {
		t.note = "to reserve " + these + ", drain the node first"
	} else if p.Better != "" && len(p.Pods) > 0 {
		t.cause, t.general = "without reservedSystemCPUs the kubelet picks the CPUs itself, and it picked "+p.Better+" before", true
	}
	return t
}

// memory words NUMA nodes that are not as the file says.
func (s *Scenario) memory(p problem.Problem) Problem {
	if p.Cause == problem.HalfWritten {
		return s.halfWritten(p)
	}
	if len(p.Memory) == 0 {
		if p.Code == finding.MemoryChanged.Code {
			return Problem{what: "the machine has other NUMA nodes or hugepages than before"}
		}
		return Problem{what: p.File + " contradicts itself"}
	}
	if p.Code == finding.ReservedMemory.Code {
		m := p.Memory[0]
		t := Problem{what: fmt.Sprintf("reservedMemory of NUMA node %d changed from %s to %s", m.Node, amountOf(m.Was), amountOf(m.Is))}
		if c := s.change(p); c == nil || c.Lossy() {
			_, before := s.reservedBefore()
			t.Actions = []Action{s.set("reservedMemory", before)}
			t.note = "to change reservedMemory, drain the node first"
		}
		return t
	}
	var phrases []string
	nodes, slight, fewer := map[string][]string{}, true, false
	for _, m := range p.Memory {
		by, word := m.Was-m.Is, "less"
		if m.Is > m.Was {
			by, word = m.Is-m.Was, "more"
		}
		phrase := fmt.Sprintf("%s %s memory than before", words.Size(by), word)
		if name, huge := strings.CutPrefix(m.Type, "hugepages-"); huge {
			size, _ := resource.ParseQuantity(name)
			pages := uint64(max(size.Value(), 1))
			phrase = fmt.Sprintf("%d hugepages of %s, not %d as before", m.Is/pages, name, m.Was/pages)
			fewer = fewer || m.Is < m.Was
		}
		slight = slight && by < 256<<20 && m.Type == "memory"
		if nodes[phrase] == nil {
			phrases = append(phrases, phrase)
		}
		nodes[phrase] = append(nodes[phrase], strconv.Itoa(m.Node))
	}
	for i, phrase := range phrases {
		phrases[i] = words.Plural(len(nodes[phrase]), "NUMA node ", "NUMA nodes ") + words.And(nodes[phrase]...) + words.Plural(len(nodes[phrase]), " has ", " have ") + phrase
	}
	t := Problem{what: words.And(phrases...)}
	switch {
	case len(phrases) > 2:
		t.what = "NUMA nodes have other memory than before"
	case slight:
		t.cause, t.general = "a reboot can change memory slightly; the kubelet accepts no difference", true
	case fewer && len(p.Pods) > 0:
		t.note = "if the node gets these hugepages back, no pod loses anything"
	}
	return t
}

// amountOf is bytes as a configuration has them.
func amountOf(bytes uint64) string {
	return resource.NewQuantity(int64(bytes), resource.BinarySI).String()
}

// reservedBefore is reservedMemory as it was when the file was written, and how much
// memory that is; 0: unknown.
func (s *Scenario) reservedBefore() (total int64, value string) {
	st, _, err := kubelet.ReadMemory(s.Node.Files[startup.MemoryManagerState])
	if err != nil {
		return 0, ""
	}
	var nodes []string
	for id, n := range st.MachineState {
		var limits []string
		for kind, table := range n.MemoryMap {
			if table != nil && table.SystemReserved > 0 {
				limits = append(limits, string(kind)+": "+amountOf(table.SystemReserved))
				if kind == "memory" {
					total += int64(table.SystemReserved)
				}
			}
		}
		if slices.Sort(limits); limits != nil {
			nodes = append(nodes, fmt.Sprintf("{numaNode: %d, limits: {%s}}", id, strings.Join(limits, ", ")))
		}
	}
	slices.Sort(nodes)
	return total, "[" + strings.Join(nodes, ", ") + "]"
}
