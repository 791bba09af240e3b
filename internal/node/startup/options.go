package startup

import (
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// maturity says whether a policy option is alpha, beta or stable. The zero value is stable.
type maturity struct {
	name string // as the manager's error for the option spells it
	gate string // the feature gate that options of this maturity need
}

var (
	cpuAlpha      = maturity{"Alpha", gateCPUAlpha}
	cpuBeta       = maturity{"Beta", gateCPUBeta}
	topologyAlpha = maturity{"alpha", gateTopologyAlpha}
	topologyBeta  = maturity{"beta", gateTopologyBeta}
	stable        maturity
)

// levelsByField has the table of policy options for each field of the configuration that takes such options.
var levelsByField = map[string][]optionLevel{"cpuManagerPolicyOptions": cpuLevels, "topologyManagerPolicyOptions": topologyLevels}

// isGatedOff reports whether an option of this maturity needs a feature gate that is off.
func (s *start) isGatedOff(level maturity) bool { return level != stable && !s.gateOn(level.gate) }

// optionLevel is the maturity of a policy option in a span of releases. A release that no row covers does not know the
// option.
type optionLevel struct {
	option string
	span   kubelet.Span
	level  maturity
}

// findMaturity returns whether a policy option is alpha, beta or stable in a release, and false if the release lacks
// the option.
func findMaturity(table []optionLevel, option, release string) (maturity, bool) {
	for _, row := range table {
		if row.option == option && row.span.Has(release) {
			return row.level, true
		}
	}
	return stable, false
}

// conflictingOptions are the pairs of options that cannot both be on, in the order in which the kubelet checks them. A
// release that lacks one option of a pair has no such rule.
var conflictingOptions = [][2]string{
	{cpualloc.OptionFullCores, cpualloc.OptionAcrossCores},
	{cpualloc.OptionAcrossNUMA, cpualloc.OptionAcrossCores},
	{cpualloc.OptionUncore, cpualloc.OptionAcrossCores},
	{cpualloc.OptionUncore, cpualloc.OptionAcrossNUMA},
}

// cpuOptions says for each configured option of the static CPU policy whether it is on.
type cpuOptions map[string]bool

// readCPUOptions parses cpuManagerPolicyOptions, and returns which options are on. If any is unknown, needs a feature gate
// that is off, is malformed or conflicts with another, it returns only faults. The kubelet may print any one of them.
func (s *start) readCPUOptions() (cpuOptions, []Step) {
	on := cpuOptions{}
	var faults []Step
	for name, given := range sorted.All(s.config.CPUManagerPolicyOptions) {
		addFault := func(text message.Text, values ...any) {
			faults = append(faults, Step{Path: "cpuManagerPolicyOptions." + name, File: given, Error: text.With(values...)})
		}
		level, known := findMaturity(cpuLevels, name, s.release)
		if name == cpualloc.OptionUncore && s.config.UngatedUncore { // this vendor's kubelet has the option without a feature gate
			level, known = stable, true
		}
		if !known {
			addFault(message.UnknownCPUOption, name)
			continue
		}
		if s.isGatedOff(level) {
			addFault(message.CPUOptionGated, level.name, name)
			continue
		}
		value, err := strconv.ParseBool(given)
		if err != nil {
			addFault(message.BadOptionValue, name, err)
		}
		on[name] = value
	}
	if faults != nil {
		return nil, faults
	}
	for _, pair := range conflictingOptions {
		first, second := pair[0], pair[1]
		if on[first] && on[second] {
			conflict := Step{Path: "cpuManagerPolicyOptions", File: first + ", " + second, Error: message.OptionsConflict.With(first, second)}
			return nil, []Step{conflict}
		}
	}
	return on, nil
}

// OptionGate returns the feature gate that a release requires for a policy option, or "" if it requires none. path is
// such as "cpuManagerPolicyOptions.align-by-socket".
func OptionGate(release, path string) string {
	field, option, _ := strings.Cut(path, ".")
	level, _ := findMaturity(levelsByField[field], option, release)
	return level.gate
}

// KnowsCPUOption reports whether a release has an option of the static CPU policy, with or without a feature gate.
func KnowsCPUOption(release, option string) bool {
	_, known := findMaturity(cpuLevels, option, release)
	return known
}
