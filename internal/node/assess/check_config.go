package assess

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// configCheck is about a configuration that the kubelet refuses, or that does not fit the machine.
func configCheck() check {
	return check{
		findings: []finding.Row{finding.ConfigRefused, finding.ConfigUnfit, finding.NoConfigKind, finding.NoCPUs},
		describe: (*Scenario).describeAskedConfig,
	}
}

// fieldValues are the valid values of the fields that have only a few.
var fieldValues = map[string][]string{
	"cpuManagerPolicy":      {config.CPUPolicyNone, config.CPUPolicyStatic},
	"memoryManagerPolicy":   {config.MemoryPolicyNone, config.MemoryPolicyStatic},
	"topologyManagerPolicy": {"none", "best-effort", "restricted", "single-numa-node"},
	"topologyManagerScope":  {"container", "pod"},
}

// describeConfig returns the text and actions for a configuration that the kubelet refuses, or that does not fit
// the machine.
func (s *Scenario) describeConfig(p problem.Problem) Problem {
	switch {
	case p.Cause == problem.GateUnknown || p.Cause == problem.GateLocked || p.Cause == problem.GateLacks:
		return s.describeGate(p)
	case p.Arg != "", strings.HasPrefix(p.Field, "--"):
		return s.describeArgument(p)
	case p.Code == finding.NoConfigKind.Code:
		file := cmp.Or(p.File, s.locationOf(p.Field))
		add := "in " + file + " add the lines apiVersion: kubelet.config.k8s.io/v1beta1 and kind: KubeletConfiguration"
		return Problem{headline: file + " does not say that it is a KubeletConfiguration", Actions: []Action{{Kind: CorrectConfig, Text: add}}}
	case p.Code == finding.NoCPUs.Code:
		return Problem{headline: "no CPUs are found in /sys", cause: s.Node.Machine.TopologyError,
			Actions: []Action{{Kind: Manual, Text: "ckpt debug machine"}}}
	case p.Code == finding.ReservedSum.Code && p.Resource != "memory":
		return Problem{headline: fmt.Sprintf("reservedMemory has %s of %s in total, but must have %s", p.Was, p.Resource, p.Is),
			cause: "it must equal kubeReserved + systemReserved, which take hugepages from kubelet 1.38 on", Actions: s.correctionOf(p.Field)}
	case p.Code == finding.ReservedSum.Code:
		return s.describeReservedSum(p)
	}
	return s.describeField(p)
}

// describeField returns the text and actions for a refused field, with the value that corrects it where that is
// known.
func (s *Scenario) describeField(p problem.Problem) Problem {
	switch {
	case p.Field == "systemReserved.cpu" && p.Was == "":
		return Problem{headline: "cpuManagerPolicy static needs at least one reserved CPU", Actions: []Action{s.reserveOneCPU()}}
	case p.Field == "failCgroupV1":
		return Problem{headline: "the node has cgroup v1", Actions: []Action{s.setAction(p.Field, "false")}, note: "or boot the node with cgroup v2"}
	case p.Cause == problem.Overcommitted:
		what := strings.Replace(p.Field+" is", "cpu is", "CPUs are", 1)
		reserveLess := fmt.Sprintf("in %s reserve less %s in systemReserved, kubeReserved or evictionHard", s.locationOf(p.Field), p.Field)
		return Problem{headline: fmt.Sprintf("more %s reserved (%s) than the machine has (%s)", what, p.Was, p.Is),
			Actions: []Action{{Kind: CorrectConfig, Text: reserveLess}}}
	case len(p.Gate.Needs) > 0:
		return Problem{headline: p.Field + " needs feature gate " + words.And(p.Gate.Needs...), Actions: s.enableGates(p.Gate.Needs)}
	case p.Field == "cpuManagerPolicyOptions" && p.Was == "":
		return Problem{headline: "cpuManagerPolicy none has no options", Actions: []Action{s.removeAction(p.Field)}}
	case p.Field == "topologyManagerPolicy" && p.Code == finding.ConfigUnfit.Code:
		nodes := strconv.Quote(strconv.Itoa(len(s.Node.Machine.Nodes)))
		return Problem{headline: fmt.Sprintf("topologyManagerPolicy %s does not allow %s", p.Was, p.Is),
			Actions: []Action{s.setAction("topologyManagerPolicyOptions.max-allowable-numa-nodes", nodes)},
			note:    "kubelets before 1.31 need topologyManagerPolicy: none"}
	case p.Field == "" && p.File != "":
		return Problem{headline: p.File + " cannot be read", cause: p.Text, Actions: []Action{{Kind: CorrectConfig, Text: "correct " + p.File}}}
	case p.Field == "":
		return Problem{headline: "the configuration is not valid", cause: p.Text, Actions: s.correctionOf(p.Field)}
	case len(p.CPUs) > 0:
		return s.describeAbsentCPUs(p)
	case p.Is != "":
		setting := strings.TrimSpace(p.Field + " " + p.Was)
		return Problem{headline: setting + " does not fit the machine, which has " + p.Is, Actions: s.correctionOf(p.Field)}
	}
	return s.describeInvalidValue(p)
}

// correctionOf asks the operator to correct a field whose right value is not known.
func (s *Scenario) correctionOf(field string) []Action {
	text := "in " + s.locationOf(field) + " correct " + cmp.Or(field, "what the kubelet refuses")
	return []Action{{Kind: CorrectConfig, Text: text, Field: field}}
}

// reserveOneCPU returns the action that reserves one CPU for the static policy: the first unassigned one, or
// kubeReserved.cpu where a list of CPUs is not allowed.
func (s *Scenario) reserveOneCPU() Action {
	c := s.Node.Config.In(s.Start.Release)
	if c.KubeReservedCgroup != "" || c.SystemReservedCgroup != "" { // the kubelet refuses a list of CPUs beside these
		return s.setAction("kubeReserved.cpu", `"1"`)
	}
	return s.setAction("reservedSystemCPUs", strconv.Quote(s.firstUnassignedCPU()))
}

// describeAbsentCPUs words a field that names CPUs which are offline, or not in the machine.
func (s *Scenario) describeAbsentCPUs(p problem.Problem) Problem {
	includes := fmt.Sprintf("%s %s includes %s, which %s", p.Field, p.Was, cpusPhrase(p.CPUs), words.Plural(len(p.CPUs), "is", "are"))
	if p.Cause == problem.CPUsOffline {
		return Problem{headline: includes + " offline", Actions: []Action{onlineAction(p.CPUs)}}
	}
	d := Problem{headline: includes + " not there"}
	leavesNoneForPods := p.Better != "" && s.unassignedCPUs().IsSubsetOf(cpulist.Set(p.Better))
	if leavesNoneForPods {
		d.cause, d.Actions = "the machine has CPUs "+p.Is, s.correctionOf(p.Field)
	} else {
		d.Actions = []Action{s.setAction(p.Field, strconv.Quote(cmp.Or(p.Better, s.firstUnassignedCPU())))}
	}
	return d
}

// describeInvalidValue words a value that the kubelet refuses on any machine.
func (s *Scenario) describeInvalidValue(p problem.Problem) Problem {
	d := Problem{headline: p.Field + " is not valid", cause: p.Text, Actions: s.correctionOf(p.Field)}
	if p.Was != "" {
		d.headline = fmt.Sprintf("%s %q is not valid", p.Field, p.Was)
	}
	if p.Field == "reservedMemory" {
		if total, before := s.recordedReservation(); total > 0 {
			d.Actions = []Action{s.setAction(p.Field, before)}
		}
	}
	valid := fieldValues[p.Field]
	if valid != nil {
		d.cause = "it is one of " + strings.Join(valid, ", ")
	}
	for _, value := range valid {
		if strings.EqualFold(value, p.Was) {
			d.cause, d.Actions = "", []Action{s.setAction(p.Field, value)}
		}
	}
	return d
}

// describeArgument words an argument that the kubelet refuses.
func (s *Scenario) describeArgument(p problem.Problem) Problem {
	d, do := Problem{headline: "flag " + p.Field + " is unknown"}, "remove "+p.Field
	where, file := s.persistentLocation(config.Place{Flag: cmp.Or(p.Arg, p.Field)})
	if p.Arg != "" {
		d, do = Problem{headline: "its command line is not valid", cause: p.Text}, "correct or remove that argument"
	} else if meant := config.SuggestFlag(s.Start.Release, p.Field); meant != "" {
		do = "change " + p.Field + " to " + meant
	}
	d.Actions = []Action{{Kind: CorrectConfig, File: file, Text: "in " + where + " " + do}}
	return d
}

// unassignedCPUs are those of the machine that no pod has.
func (s *Scenario) unassignedCPUs() cpuset.CPUSet {
	free := cpuset.New(s.Node.Machine.Online()...)
	held, _ := s.Node.Holders(startup.CPUManagerState)
	for _, h := range held {
		free = free.Difference(cpulist.Set(h.CPUs))
	}
	return free
}

// firstUnassignedCPU is the lowest CPU that no pod has, or else 0.
func (s *Scenario) firstUnassignedCPU() string {
	if free := s.unassignedCPUs(); !free.IsEmpty() {
		return strconv.Itoa(free.List()[0])
	}
	return "0"
}

func (s *Scenario) describeAskedConfig(p problem.Problem) Problem {
	d := s.describeConfig(p)
	s.redirectActionsToSetFlags(&d, p)
	return d
}
