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
	on, _ := gateValue(release, gate, configured)
	return on
}

// gateValue is like GateOn, and also reports whether the result is the gate's default.
func gateValue(release, gate string, configured map[string]bool) (on, isDefault bool) {
	state, exists := gateOf(release, gate)
	if value, isSet := configured[gate]; isSet && exists && !state.locked {
		return value, false
	}
	// AllAlpha and AllBeta apply to every gate of their stage that is not set explicitly. No alpha or beta gate is locked.
	stageSwitch := map[string]string{"alpha": "AllAlpha", "beta": "AllBeta"}[state.stage]
	if value, isSet := configured[stageSwitch]; isSet && exists {
		return value, false
	}
	return state.on, true
}

// gateFault is the kubelet's error for one feature gate.
type gateFault struct {
	Fault
	endsCheck bool // the kubelet checks no further gate after this fault
}

// validateGates checks the configured feature gates as k8s.io/component-base/featuregate does. ok is true if there is
// no fault. Otherwise it returns the kubelet's refusal, in which each error begins with prefix.
func validateGates(release, prefix string, configured map[string]bool) (refusal Refusal, ok bool) {
	if len(configured) == 0 {
		return refusal, true // the defaults are consistent
	}
	faults := unknownOrLockedFaults(release, configured)
	if faults == nil { // only then does the kubelet go on to the dependencies
		faults = dependencyFaults(release, configured)
	}
	if faults == nil {
		return refusal, true
	}
	// The kubelet visits the gates in random order, so it may print any one of several lines.
	var foundSoFar []string
	refusal.Lines = appendGateLines(refusal.Lines, prefix, foundSoFar, faults)
	if len(refusal.Lines) == MaxLines { // the list may have been cut short, so give only one line as an example
		refusal.Lines = refusal.Lines[:1]
		refusal.Own = true // the kubelet may log a different text
	}
	for _, f := range faults {
		f.Text = prefix + f.Text
		refusal.Faults = append(refusal.Faults, f.Fault)
	}
	return refusal, false
}

// unknownOrLockedFaults returns a fault for each configured gate that the release lacks, or has locked to the other value.
func unknownOrLockedFaults(release string, configured map[string]bool) (faults []gateFault) {
	for name, on := range sorted.All(configured) {
		state, exists := gateOf(release, name)
		fault := gateFault{Fault: Fault{Path: "featureGates." + name, Value: strconv.FormatBool(on)}}
		switch {
		case !exists:
			fault.Text = "unrecognized feature gate: " + name
			fault.endsCheck = true
		case state.locked && on != state.on:
			fault.Text = fmt.Sprintf("cannot set feature gate %s to %t, feature is locked to %t", name, on, state.on)
			fault.endsCheck = !collectsGateFaults.Has(release) // older kubelets stop at any fault
		default:
			continue
		}
		faults = append(faults, fault)
	}
	return faults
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

// appendGateLines appends the error line that a kubelet prints for each order in which it may find the faults of its
// feature gates, up to MaxLines in all. Each line begins with prefix.
//
// It calls itself to build the orders: found are the texts of the faults that come first, and remaining are the other
// faults.
func appendGateLines(lines []string, prefix string, found []string, remaining []gateFault) []string {
	for i, next := range remaining {
		if len(lines) == MaxLines {
			break
		}
		texts := append(slices.Clone(found), next.Text)
		others := slices.Concat(remaining[:i], remaining[i+1:])
		if next.endsCheck || len(others) == 0 { // the kubelet looks no further, so the line is complete
			lines = append(lines, prefix+AggregateErrors(texts))
		} else {
			lines = appendGateLines(lines, prefix, texts, others)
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
