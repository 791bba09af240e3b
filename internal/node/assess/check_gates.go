package assess

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// refusedGateCheck is for a feature gate that the kubelet refuses.
type refusedGateCheck struct{ baseCheck }

// candidates returns edits of featureGates. A gate that is unknown or locked is removed. A gate that
// depends on others has two remedies: turn those on, or turn it off. The first is preferred if the operator has set the
// gate, and the second if it is only on by default.
func (ch refusedGateCheck) candidates(p problem.Problem) []candidate {
	if p.Cause != problem.GateLacks {
		return []candidate{changing(append(ch.stepsBeforeRemoving(p.Field), ch.edit.remove(p.Field))...)}
	}
	turnOff := ch.edit.set(p.Field, "false")
	enableDependencies := ch.edit.enableGates(p.Gate.Needs...)
	gate := strings.TrimPrefix(p.Field, "featureGates.")
	if _, isSetByOperator := ch.settings().FeatureGates[gate]; isSetByOperator {
		return []candidate{changing(enableDependencies...), givingUp(turnOff)}
	}
	return []candidate{changing(turnOff), givingUp(enableDependencies...)}
}

// askedGatesEditedBy returns those values of ckpt's own flag --gates that the actions edit, as Name=true.
func askedGatesEditedBy(n *node.Snapshot, actions []Action) (gates []string) {
	for _, a := range actions {
		gate, isGate := strings.CutPrefix(a.Field, "featureGates.")
		if isOn, isAsked := n.AskedGates[gate]; isGate && isAsked {
			gates = append(gates, gate+"="+strconv.FormatBool(isOn))
		}
	}
	return gates
}

// gatesFlag returns ckpt's flag --gates with these values and a space before it, or "" if there are none.
func gatesFlag(gates []string) string {
	if len(gates) == 0 {
		return ""
	}
	return " --gates " + strings.Join(gates, ",")
}

// describe words a problem with one feature gate that the kubelet refuses. It keeps p in the result's gates, so that
// problems of several gates can later be merged into one.
func (ch refusedGateCheck) describe(p problem.Problem) Problem {
	looksMisspelt := p.Gate.Nearest != "" // the user then needs the cause, to decide whether to correct the name or remove it
	d := Problem{gates: []problem.Problem{p}, causeIsGeneral: !looksMisspelt}
	d.headline, d.cause = gatesHeadline(d.gates), gatesCause(d.gates)
	return d
}

// mergeGateProblems returns the problems with those of feature gates merged: gates that the kubelet refuses in the same
// way get one problem that names them all. Otherwise an upgrade could print dozens of nearly equal lines.
func mergeGateProblems(all []Problem) (merged []Problem) {
	for _, p := range all {
		earlier := findFirst(merged, func(other Problem) bool {
			bothAboutGates := p.gates != nil && other.gates != nil
			return bothAboutGates && areRefusedAlike(p.Problem, other.Problem)
		})
		if earlier == nil {
			merged = append(merged, p)
			continue
		}
		earlier.gates = slices.Concat(earlier.gates, p.gates)
		earlier.headline, earlier.cause = gatesHeadline(earlier.gates), gatesCause(earlier.gates)
	}
	return merged
}

// areRefusedAlike reports whether two gates are both unknown, are locked to the same value, or need the same others.
func areRefusedAlike(a, b problem.Problem) bool {
	lockedAlike := a.Cause != problem.GateLocked || a.Was == b.Was
	return a.Cause == b.Cause && lockedAlike && slices.Equal(a.Gate.Needs, b.Gate.Needs)
}

// gatesHeadline returns the headline for feature gates that the kubelet refuses in the same way, such as
// "feature gates A and B are unknown".
func gatesHeadline(gates []problem.Problem) string {
	var names []string
	for _, p := range gates {
		names = append(names, strings.TrimPrefix(p.Field, "featureGates."))
	}
	p, n := gates[0], len(gates)
	subject := words.Plural(n, "feature gate ", "feature gates ") + words.And(names...)
	switch p.Cause {
	case problem.GateLocked: // p.Was is the value that the configuration asks for
		return subject + " cannot be turned " + map[string]string{"true": "on", "false": "off"}[p.Was]
	case problem.GateLacks:
		return subject + words.Plural(n, " needs ", " need ") + words.And(p.Gate.Needs...) + words.Plural(len(p.Gate.Needs), ", which is off", ", which are off")
	}
	return subject + words.Plural(n, " is unknown", " are unknown")
}

// gatesCause returns the cause for unknown feature gates: they are misspelt, were removed, or are too new. It is "" for
// gates that the kubelet knows, or if the cause is not the same for all.
func gatesCause(gates []problem.Problem) string {
	// Gates have the same cause if they resemble the same name, and have the same history. Either all were removed, no matter
	// when, or all were added in the same release.
	first, count := gates[0].Gate, len(gates)
	wasRemoved := first.Always // Always marks a gate that was removed with its feature turned on for good
	for _, p := range gates {
		sameHistory := p.Gate.Always == wasRemoved && (wasRemoved || p.Gate.From == first.From)
		hasSameCause := p.Gate.Nearest == first.Nearest && sameHistory
		if !hasSameCause {
			return ""
		}
	}
	switch {
	case first.Nearest != "":
		return "the name is probably a misspelling of " + first.Nearest
	case wasRemoved:
		return words.Plural(count, "the gate was removed, and its feature is", "the gates were removed, and their features are") +
			" now always on"
	case first.From != "":
		return words.Plural(count, "the gate was", "the gates were") + " added in kubelet " + first.From
	}
	return ""
}
