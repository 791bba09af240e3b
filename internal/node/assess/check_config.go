package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// configCheck is for a configuration that the kubelet refuses, or that does not fit the machine.
type configCheck struct{ baseCheck }

// describe returns the headline and cause for a configuration that the kubelet refuses.
func (ch configCheck) describe(p problem.Problem) Problem {
	return corrector{ch.Scenario, ch.edit}.faultOf(p).Problem
}

// candidates returns the corrections to try for a configuration that the kubelet refuses, the preferred one first.
func (ch configCheck) candidates(p problem.Problem) []candidate {
	return corrector{ch.Scenario, ch.edit}.faultOf(p).corrections
}

// A corrector describes the faults of a configuration, and proposes corrections. It needs nothing of the other checks.
type corrector struct {
	*Scenario
	edit editor
}

// A configFault is the wording of a problem of the configuration, and the corrections to try.
type configFault struct {
	Problem
	corrections []candidate
}

// fault returns a configFault with this wording, and the corrections in the order of preference. The cause may be
// empty.
func fault(headline, cause string, corrections ...candidate) configFault {
	return configFault{Problem{headline: headline, cause: cause}, corrections}
}

// faultOf returns the wording of a problem of the configuration, and the corrections to try. It recognises the
// fault by the problem's code, field and values.
func (co corrector) faultOf(p problem.Problem) configFault {
	switch {
	case p.Code == finding.NoConfigKind.Code:
		where, _ := persistentLocation(co.Node, co.edit.placeOf(p.Field))
		file := cmp.Or(p.File, where)
		set := "in " + file + " set " + configHeader
		addKind := Action{Kind: CorrectConfig, File: p.File, Text: set}
		return fault(file+" does not say that it is a KubeletConfiguration", "", changing(addKind))
	case p.Code == finding.NoCPUs.Code:
		checkSys := Action{Kind: Manual, Text: "check that /sys is mounted and lists the CPUs; to see what ckpt reads there, run: ckpt debug machine"}
		return fault("no CPUs are found in /sys", co.Node.Machine.TopologyError, changing(checkSys))
	case p.Cause == problem.BadValue:
		return fault(p.Field+" is not valid", p.Text, co.quotingCorrections(p)...)
	case p.Field == "" && p.File != "":
		return co.fileFault(p)
	case p.Field == "":
		return fault("the configuration is not valid", p.Text)
	case p.Field == "failCgroupV1":
		return fault("the node has cgroup v1", "", changing(co.edit.set(p.Field, "false")).noting("or boot the node with cgroup v2"))
	}
	if f, ok := quotedFlagFault(co.Node, co.edit.placeOf(p.Field).Flag); ok {
		return f
	}
	return co.fieldFault(p)
}

// fileFault returns the wording for a configuration file that the kubelet cannot read or decode.
func (co corrector) fileFault(p problem.Problem) configFault {
	for _, file := range co.Node.Source.Files() {
		if file.Name != p.File || file.Err != "" {
			continue
		}
		if _, err := yamldoc.ToJSON(file.Bytes); err != nil && !errors.Is(err, yamldoc.ErrTooLarge) {
			return fault(p.File+" is not valid YAML", cmp.Or(yamldoc.PasteFault(file.Bytes), p.Text))
		}
	}
	return fault(p.File+" cannot be read", p.Text)
}

// fieldFault returns the wording and the corrections for a problem with the value of one configuration field, p.Field.
// p.Was is the refused value, if the kubelet names one, and p.Is is what the machine has.
func (co corrector) fieldFault(p problem.Problem) configFault {
	if f, ok := co.reservationFault(p); ok {
		return f
	}
	if f, ok := co.policyFault(p); ok {
		return f
	}
	if conflictsWithMachine := p.Is != ""; conflictsWithMachine {
		return fault(strings.TrimSpace(p.Field+" "+p.Was)+" does not fit the machine, which has "+p.Is, "", co.correctionsForValue(p)...)
	}
	return co.invalidValue(p)
}

// reservationFault returns the wording and the corrections if the problem p is about what is reserved for the system:
// nothing, too much, or CPUs that cannot be reserved. ok is false for any other problem.
func (co corrector) reservationFault(p problem.Problem) (f configFault, ok bool) {
	reservedAmount := p.Was // the sum of systemReserved and kubeReserved
	reservesNoCPU := p.Field == "systemReserved.cpu" && reservedAmount == ""
	reservesTooManyCPUs := p.Field == "systemReserved.cpu" && p.Code == finding.ConfigUnfit.Code
	reservesAbsentCPUs := p.Field == "reservedSystemCPUs" && len(p.CPUs) > 0
	switch {
	case reservesNoCPU:
		return fault("cpuManagerPolicy static needs at least one reserved CPU", "", co.initialCPUReservations(cpuset.New())...), true
	case p.Cause == problem.Overcommitted:
		return co.overcommitment(p.Field, reservedAmount, p.Is), true
	case reservesTooManyCPUs:
		return co.overcommitment("cpu", reservedAmount, strconv.Itoa(co.Node.Machine.CPUs)), true
	case reservesAbsentCPUs:
		return co.absentReservedCPUs(p), true
	case p.Field == "reservedSystemCPUs" && co.hasReservedCgroup():
		return co.reservedCPUsWithCgroup(p), true
	}
	return configFault{}, false
}

// policyFault returns the wording and the corrections if the problem p is about a policy or an option that needs a
// feature gate, or that conflicts with another one or with the machine. ok is false for any other problem.
func (co corrector) policyFault(p problem.Problem) (f configFault, ok bool) {
	isAboutOptions, isAboutTopology := p.Field == "cpuManagerPolicyOptions", p.Field == "topologyManagerPolicy"
	optionsConflict := isAboutOptions && p.Was != "" // p.Was then names the two options
	hasTooManyNUMANodes := isAboutTopology && p.Code == finding.ConfigUnfit.Code
	isValidTopologyPolicy := isAboutTopology && slices.Contains(fieldValues[p.Field], p.Was)
	switch {
	case len(p.Gate.Needs) > 0:
		return fault(p.Field+" needs feature gate "+words.And(p.Gate.Needs...), "",
			changing(co.edit.enableGates(p.Gate.Needs...)...), givingUp(co.edit.remove(p.Field))), true
	case optionsConflict:
		var removals []candidate
		for _, option := range sorted.Keys(co.settings().CPUManagerPolicyOptions) {
			removals = append(removals, givingUp(co.edit.remove("cpuManagerPolicyOptions."+option)))
		}
		return fault("two of the cpuManagerPolicyOptions cannot be combined", p.Text, removals...), true
	case isAboutOptions && !co.settings().StaticCPU():
		corrections := append(co.recordedPolicyEdits("cpuManagerPolicy"), givingUp(co.edit.remove(p.Field)))
		return fault("cpuManagerPolicy none accepts no options", "", corrections...), true
	case hasTooManyNUMANodes:
		return fault(fmt.Sprintf("topologyManagerPolicy %s does not allow %s", p.Was, p.Is), "",
			co.fittingNUMALimit(), givingUp(co.edit.set(p.Field, "none"))), true
	case isValidTopologyPolicy: // apart from the machine, only this one option makes the kubelet refuse a valid policy
		return fault("topologyManagerPolicy "+p.Was+" cannot be combined with option "+cpualloc.OptionBySocket, "",
			givingUp(co.edit.remove("cpuManagerPolicyOptions."+cpualloc.OptionBySocket))), true
	}
	return configFault{}, false
}

// invalidValue returns the wording and corrections for a value that the kubelet refuses on any machine. It lists the
// valid values if the field has only a few, unless the mistake is just one of case.
func (co corrector) invalidValue(p problem.Problem) configFault {
	corrections := co.correctionsForValue(p)
	headline := p.Field + " is not valid"
	if p.Was != "" {
		headline = fmt.Sprintf("%s %q is not valid", p.Field, p.Was)
	}
	valid := fieldValues[p.Field]
	differsOnlyInCase := slices.ContainsFunc(valid, func(value string) bool { return strings.EqualFold(value, p.Was) })
	switch {
	case differsOnlyInCase: // the correction shows the mistake, so no cause is needed
		return fault(headline, "", corrections...)
	case valid != nil:
		return fault(headline, "the value must be one of "+strings.Join(valid, ", "), corrections...)
	}
	return fault(headline, p.Text, corrections...)
}

// quotingCorrections returns the edit that adds or removes the quotes around a value, if that is all that is wrong with
// it. p.Better is the value with the right quoting. It returns nil if the value may be a secret and so must not be
// printed, or if the user replaces it with --set.
func (co corrector) quotingCorrections(p problem.Problem) []candidate {
	bare := strings.Trim(p.Better, `"-`) // without quotes and a minus sign
	isSafeToPrint := (secret.IsNumbers(bare) || secret.IsName(bare)) && !secret.HasMask(bare)
	if bare == "" || !isSafeToPrint || co.asksAbout(p.Field) {
		return nil
	}
	return []candidate{changing(co.edit.setAt(config.Place{File: p.File}, p.Field, p.Better))}
}
