package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// choices are the fields with few values.
var choices = map[string][]string{
	"cpuManagerPolicy":      {config.CPUPolicyNone, config.CPUPolicyStatic},
	"memoryManagerPolicy":   {config.MemoryPolicyNone, config.MemoryPolicyStatic},
	"topologyManagerPolicy": {"none", "best-effort", "restricted", "single-numa-node"},
	"topologyManagerScope":  {"container", "pod"},
}

// configuration words a field that the kubelet refuses, or that does not fit.
func (s *Scenario) configuration(p problem.Problem) Problem {
	file, _ := s.lasting(s.place(p.Field))
	correct := Action{Kind: CorrectConfig, Text: "in " + file + " correct " + cmp.Or(p.Field, "what the kubelet refuses"), Field: p.Field}
	switch {
	case p.Cause == problem.GateUnknown || p.Cause == problem.GateLocked || p.Cause == problem.GateLacks:
		return s.gate(p)
	case p.Arg != "", strings.HasPrefix(p.Field, "--"):
		return s.commandLine(p)
	case p.Code == finding.NoConfigKind.Code:
		file = cmp.Or(p.File, file)
		return Problem{what: file + " does not say that it is a KubeletConfiguration",
			Actions: []Action{{Kind: CorrectConfig, Text: "in " + file + " add the lines apiVersion: kubelet.config.k8s.io/v1beta1 and kind: KubeletConfiguration"}}}
	case p.Code == finding.NoCPUs.Code:
		return Problem{what: "no CPUs are found in /sys", cause: s.Node.Machine.TopologyError, Actions: []Action{{Kind: Manual, Text: "ckpt debug machine"}}}
	case p.Code == finding.ReservedSum.Code && p.Resource != "memory":
		return Problem{what: fmt.Sprintf("reservedMemory has %s of %s in total, but must have %s", p.Was, p.Resource, p.Is),
			cause: "it must equal kubeReserved + systemReserved, which take hugepages from kubelet 1.38 on", Actions: []Action{correct}}
	case p.Code == finding.ReservedSum.Code:
		return s.reservedSum(p)
	case p.Field == "systemReserved.cpu" && p.Was == "":
		reserve := s.set("reservedSystemCPUs", strconv.Quote(s.spareCPU()))
		if c := s.Node.Config.In(s.Answer.Release); c.KubeReservedCgroup+c.SystemReservedCgroup != "" { // which rule out a list of CPUs
			reserve = s.set("kubeReserved.cpu", `"1"`)
		}
		return Problem{what: "cpuManagerPolicy static needs at least one reserved CPU", Actions: []Action{reserve}}
	case p.Field == "failCgroupV1":
		return Problem{what: "the node has cgroup v1", Actions: []Action{s.set(p.Field, "false")}, note: "or boot the node with cgroup v2"}
	case p.Cause == problem.Overcommitted:
		what := strings.Replace(p.Field+" is", "cpu is", "CPUs are", 1)
		return Problem{what: fmt.Sprintf("more %s reserved (%s) than the machine has (%s)", what, p.Was, p.Is),
			Actions: []Action{{Kind: CorrectConfig, Text: fmt.Sprintf("in %s reserve less %s in systemReserved, kubeReserved or evictionHard", file, p.Field)}}}
	case len(p.Gate.Needs) > 0:
		t := Problem{what: p.Field + " needs feature gate " + words.And(p.Gate.Needs...)}
		for _, need := range p.Gate.Needs {
			t.Actions = append(t.Actions, s.set("featureGates."+need, "true"))
		}
		return t
	case p.Field == "cpuManagerPolicyOptions" && p.Was == "":
		return Problem{what: "cpuManagerPolicy none has no options", Actions: []Action{s.remove(p.Field)}}
	case p.Field == "topologyManagerPolicy" && p.Code == finding.ConfigUnfit.Code:
		return Problem{what: fmt.Sprintf("topologyManagerPolicy %s does not allow %s", p.Was, p.Is),
			Actions: []Action{s.set("topologyManagerPolicyOptions.max-allowable-numa-nodes", strconv.Quote(strconv.Itoa(len(s.Node.Machine.Nodes))))},
			note:    "kubelets before 1.31 need topologyManagerPolicy: none"}
	case p.Field == "" && p.File != "":
		return Problem{what: p.File + " cannot be read", cause: p.Text, Actions: []Action{{Kind: CorrectConfig, Text: "correct " + p.File}}}
	case p.Field == "":
		return Problem{what: "the configuration is not valid", cause: p.Text, Actions: []Action{correct}}
	case len(p.CPUs) > 0:
		list := cpuset.New(p.CPUs...).String()
		t := Problem{what: fmt.Sprintf("%s %s includes %s, which %s ", p.Field, p.Was, words.Plural(len(p.CPUs), "CPU ", "CPUs ")+list, words.Plural(len(p.CPUs), "is", "are"))}
		if p.Cause == problem.CPUsOffline {
			t.what += "offline"
			t.Actions = []Action{onlineCPUs(p.CPUs)}
			return t
		}
		t.what += "not there"
		t.Actions = []Action{s.set(p.Field, strconv.Quote(cmp.Or(p.Better, s.spareCPU())))}
		if spare := s.spareCPUs(); p.Better != "" && spare.IsSubsetOf(cpulist.Set(p.Better)) { // dropping the others would leave none for pods
			t.cause, t.Actions = "the machine has CPUs "+p.Is, []Action{correct}
		}
		return t
	case p.Is != "":
		return Problem{what: strings.TrimSpace(p.Field+" "+p.Was) + " does not fit the machine, which has " + p.Is, Actions: []Action{correct}}
	}
	t := Problem{what: p.Field + " is not valid", cause: p.Text, Actions: []Action{correct}}
	if p.Was != "" {
		t.what = fmt.Sprintf("%s %q is not valid", p.Field, p.Was)
	}
	if p.Field == "reservedMemory" {
		if total, before := s.reservedBefore(); total > 0 {
			t.Actions = []Action{s.set(p.Field, before)}
		}
	}
	if all := choices[p.Field]; all != nil {
		t.cause = "it is one of " + strings.Join(all, ", ")
	}
	for _, choice := range choices[p.Field] {
		if strings.EqualFold(choice, p.Was) {
			t.cause, t.Actions = "", []Action{s.set(p.Field, choice)}
		}
	}
	return t
}

// commandLine words an argument that the kubelet refuses.
func (s *Scenario) commandLine(p problem.Problem) Problem {
	t, do := Problem{what: "flag " + p.Field + " is unknown"}, "remove "+p.Field
	where, file := s.lasting(config.Place{Flag: cmp.Or(p.Arg, p.Field)})
	if p.Arg != "" {
		t, do = Problem{what: "its command line is not valid", cause: p.Text}, "correct or remove that argument"
	} else if meant := config.MeantFlag(s.Answer.Release, p.Field); meant != "" {
		do = "change " + p.Field + " to " + meant
	}
	t.Actions = []Action{{Kind: CorrectConfig, File: file, Text: "in " + where + " " + do}}
	return t
}

// spareCPUs are those of the machine that no pod has.
func (s *Scenario) spareCPUs() (free cpuset.CPUSet) {
	for _, n := range s.Node.Machine.Nodes {
		for _, c := range n.Cores {
			free = free.Union(cpuset.New(c.Threads...))
		}
	}
	held, _ := s.Node.Holders(startup.CPUManagerState)
	for _, h := range held {
		free = free.Difference(cpulist.Set(h.CPUs))
	}
	return free
}

// spareCPU is the first of them.
func (s *Scenario) spareCPU() string {
	if free := s.spareCPUs(); !free.IsEmpty() {
		return strconv.Itoa(free.List()[0])
	}
	return "0"
}

// gate words a feature gate that the kubelet refuses.
func (s *Scenario) gate(p problem.Problem) Problem {
	name := strings.TrimPrefix(p.Field, "featureGates.")
	t := Problem{gates: []string{name}, state: " is unknown", Actions: []Action{s.remove(p.Field)}, general: true}
	switch {
	case p.Cause == problem.GateLocked:
		t.state = " cannot be turned " + map[string]string{"true": "on", "false": "off"}[p.Was]
	case p.Cause == problem.GateLacks:
		t.state = " needs " + words.And(p.Gate.Needs...)
		t.Actions = nil
		if _, isSet := s.Node.Config.In(s.Answer.Release).FeatureGates[name]; !isSet { // it is on by default
			t.Actions = []Action{s.set(p.Field, "false")}
			break
		}
		for _, need := range p.Gate.Needs {
			t.Actions = append(t.Actions, s.set("featureGates."+need, "true"))
		}
	case p.Gate.Nearest != "":
		t.cause = "misspelt, and probably meant as " + p.Gate.Nearest
	case p.Gate.Always:
		t.cause = "its feature is now always on"
	case p.Gate.From != "":
		t.cause = "it came with kubelet " + p.Gate.From
	}
	t.what = "feature gate " + name + t.state
	return t
}

// reservedSum words reservedMemory that does not add up to what is reserved.
func (s *Scenario) reservedSum(p problem.Problem) Problem {
	total, _ := resource.ParseQuantity(p.Was)
	must, _ := resource.ParseQuantity(p.Is)
	is, want := amountOf(uint64(total.Value())), amountOf(uint64(must.Value()))
	if is == want { // they differ by less than a byte
		is, want = p.Was, p.Is
	}
	t := Problem{what: fmt.Sprintf("reservedMemory is %s in total, but must be %s", is, want),
		cause: "it must equal kubeReserved + systemReserved + evictionHard", general: true}
	before, value := s.reservedBefore()
	c := s.Node.Config.In(s.Answer.Release)
	field, amount := "kubeReserved.memory", c.KubeReserved["memory"]
	if system := c.SystemReserved["memory"]; amount == "" && len(s.Settings) == 0 {
		field, amount = "systemReserved.memory", cmp.Or(system, "0")
	}
	asked := slices.ContainsFunc(s.Settings, func(setting string) bool { return sets(setting, field) })
	switch other, err := resource.ParseQuantity(amount); {
	case before == must.Value():
		t.Actions = []Action{s.set("reservedMemory", value)}
	case !asked && before > 0 && before == total.Value() && err == nil && other.Value()+total.Value() >= must.Value():
		// The others have changed.
		other.Sub(must)
		other.Add(total)
		t.Actions = []Action{s.set(field, s.Node.Source.Literal(field, amountOf(uint64(other.Value()))))}
	default:
		t.Actions = []Action{s.set("reservedMemory", fmt.Sprintf("[{numaNode: 0, limits: {memory: %s}}]", amountOf(uint64(must.Value()))))}
	}
	return t
}
