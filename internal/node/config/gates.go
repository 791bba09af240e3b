package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// GateOn reports whether a feature gate is on in the kubelet of a release, given the gates that are configured. A gate
// that the release lacks or has locked keeps its default.
func GateOn(release, gate string, configured map[string]bool) bool {
	state, has := gateOf(release, gate)
	if value, asked := configured[gate]; asked && has && !state.locked {
		return value
	}
	// AllAlpha and AllBeta apply to every gate of their stage that is not set explicitly.
	all := map[string]string{"alpha": "AllAlpha", "beta": "AllBeta"}[state.stage]
	if value, asked := configured[all]; asked && has {
		return value
	}
	return state.on
}

// gateFault is the kubelet's error for one feature gate.
type gateFault struct {
	Fault
	last bool // the kubelet checks no further gate after this fault
}

// validateGates checks the configured feature gates as k8s.io/component-base/featuregate does: for unknown ones, locked ones and
// missing dependencies. ok is true if there is no fault. Otherwise the refusal has a line, beginning with prefix, for each order
// in which the kubelet may meet the faults. If there are too many orders, it has only one line, and Own is set to say that the
// kubelet may log a different text.
func validateGates(release, prefix string, configured map[string]bool) (refusal Refusal, ok bool) {
	if len(configured) == 0 {
		return refusal, true // the defaults are consistent
	}
	var faults []gateFault
	for name, on := range sorted.All(configured) {
		state, has := gateOf(release, name)
		value := strconv.FormatBool(on)
		f := gateFault{Fault: Fault{Path: "featureGates." + name, Value: value}, last: !has || !collectsGateFaults.Has(release)}
		switch {
		case !has:
			f.Text = "unrecognized feature gate: " + name
		case state.locked && on != state.on:
			f.Text = fmt.Sprintf("cannot set feature gate %s to %s, feature is locked to %t", name, value, state.on)
		default:
			continue
		}
		faults = append(faults, f)
	}
	if faults == nil {
		faults = dependencyFaults(release, configured)
	}
	refusal.Lines = appendGateLines(nil, prefix, nil, faults)
	if refusal.Lines == nil {
		return refusal, true
	}
	if len(refusal.Lines) == MaxLines { // too many orders to list
		refusal.Lines = refusal.Lines[:1]
		refusal.Own = true
	}
	for _, f := range faults {
		f.Text = prefix + f.Text
		refusal.Faults = append(refusal.Faults, f.Fault)
	}
	return refusal, false
}

// dependencyFaults returns a fault for each gate that is on while one that it needs is off.
func dependencyFaults(release string, configured map[string]bool) (faults []gateFault) {
	for _, name := range dependentGates() {
		if !KnowsGate(release, name) || !GateOn(release, name, configured) {
			continue
		}
		if off := MissingGateDependencies(release, name, configured); len(off) > 0 {
			faults = append(faults, gateFault{Fault: Fault{Path: "featureGates." + name,
				Text: fmt.Sprintf("%s is enabled, but depends on features that are disabled: %v", name, off)}})
		}
	}
	return faults
}

// appendGateLines appends the kubelet's error line for each order in which it may meet the remaining faults, up to
// MaxLines. Each line has prefix, then the texts already met, and ends at the first fault after which the kubelet stops
// checking. The function is recursive; callers pass nil for lines and met.
func appendGateLines(lines []string, prefix string, met []string, remaining []gateFault) []string {
	for i, f := range remaining {
		if len(lines) == MaxLines {
			break
		}
		all := append(slices.Clone(met), f.Text)
		if rest := slices.Concat(remaining[:i], remaining[i+1:]); f.last || len(rest) == 0 {
			lines = append(lines, prefix+AggregateErrors(all))
		} else {
			lines = appendGateLines(lines, prefix, all, rest)
		}
	}
	return lines
}

// GateList formats feature gates as --feature-gates takes them, sorted by name: "A=true,B=false".
func GateList(gates map[string]bool) string {
	var pairs []string
	for name, on := range sorted.All(gates) {
		pairs = append(pairs, name+"="+strconv.FormatBool(on))
	}
	return strings.Join(pairs, ",")
}
