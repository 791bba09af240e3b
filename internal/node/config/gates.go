package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// GateOn reports whether a gate is on in a kubelet that is given set. Gates that the
// release lacks or has locked cannot be changed.
func GateOn(release, gate string, set map[string]bool) bool {
	state, has := gateOf(release, gate)
	if value, asked := set[gate]; asked && has && !state.locked {
		return value
	}
	// These two stand for all gates of a stage that are not set themselves.
	all := map[string]string{"alpha": "AllAlpha", "beta": "AllBeta"}[state.stage]
	if value, asked := set[all]; asked && has {
		return value
	}
	return state.on
}

// gateFault is what is wrong with a gate.
type gateFault struct {
	Fault
	last bool // the kubelet checks no further gate after this fault
}

// validateGates checks the gates in set as k8s.io/component-base/featuregate does: for unknown ones, locked ones and
// missing dependencies. ok is true if there is no fault. Otherwise r has a line, beginning with prefix, for each order
// in which the kubelet may meet the faults.
func validateGates(release, prefix string, set map[string]bool) (r Refusal, ok bool) {
	if len(set) == 0 {
		return r, true // the defaults go together
	}
	var faults []gateFault
	for _, name := range slices.Sorted(maps.Keys(set)) {
		state, has := gateOf(release, name)
		value := strconv.FormatBool(set[name])
		f := gateFault{Fault: Fault{Path: "featureGates." + name, Value: value}, last: !has || !collectsGateFaults.Has(release)}
		switch {
		case !has:
			f.Text = "unrecognized feature gate: " + name
		case state.locked && set[name] != state.on:
			f.Text = fmt.Sprintf("cannot set feature gate %s to %s, feature is locked to %t", name, value, state.on)
		default:
			continue
		}
		faults = append(faults, f)
	}
	if faults == nil {
		faults = dependencyFaults(release, set)
	}
	r.Lines = appendGateLines(nil, prefix, nil, faults)
	if r.Lines == nil {
		return r, true
	}
	if len(r.Lines) == MaxLines { // too many orders to list
		r.Lines, r.Own = r.Lines[:1], true
	}
	for _, f := range faults {
		f.Text = prefix + f.Text
		r.Faults = append(r.Faults, f.Fault)
	}
	return r, false
}

// dependencyFaults returns a fault for each gate that is on while one that it needs is off.
func dependencyFaults(release string, set map[string]bool) (faults []gateFault) {
	for _, name := range dependentGates() {
		if !KnowsGate(release, name) || !GateOn(release, name, set) {
			continue
		}
		if off := MissingGateDependencies(release, name, set); len(off) > 0 {
			faults = append(faults, gateFault{Fault: Fault{Path: "featureGates." + name,
				Text: fmt.Sprintf("%s is enabled, but depends on features that are disabled: %v", name, off)}})
		}
	}
	return faults
}

// appendGateLines appends the kubelet's error line for each order in which it may meet faults, up to MaxLines. It
// recurses, with the texts of the faults met so far in texts; a fault marked last ends its line.
func appendGateLines(lines []string, prefix string, texts []string, faults []gateFault) []string {
	for i, f := range faults {
		if len(lines) == MaxLines {
			break
		}
		all := append(slices.Clone(texts), f.Text)
		if rest := slices.Concat(faults[:i], faults[i+1:]); f.last || len(rest) == 0 {
			lines = append(lines, prefix+AggregateErrors(all))
		} else {
			lines = appendGateLines(lines, prefix, all, rest)
		}
	}
	return lines
}
