package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// gateCheck is about a feature gate that the kubelet refuses.
func gateCheck() check {
	return check{
		findings:   []finding.Row{finding.ConfigRefused},
		causes:     []problem.Cause{problem.GateUnknown, problem.GateLocked, problem.GateLacks},
		describe:   (*Scenario).describeGate,
		candidates: (*Scenario).gateCandidates,
	}
}

// gateCandidates remove a feature gate that is unknown or locked. For one that needs others, they turn those on or it
// off, and prefer the former if the operator has set the gate.
func (s *Scenario) gateCandidates(p problem.Problem) []candidate {
	if p.Cause != problem.GateLacks {
		return []candidate{changing(s.removeAction(p.Field))}
	}
	turnOff := s.setAction(p.Field, "false")
	if _, isSet := s.settings().FeatureGates[strings.TrimPrefix(p.Field, "featureGates.")]; !isSet { // it is on by default
		return []candidate{changing(turnOff), givingUp(s.enableGates(p.Gate.Needs...)...)}
	}
	return []candidate{changing(s.enableGates(p.Gate.Needs...)...), givingUp(turnOff)}
}

// describeGate words a feature gate that the kubelet refuses.
func (s *Scenario) describeGate(p problem.Problem) Problem {
	name := strings.TrimPrefix(p.Field, "featureGates.")
	d := Problem{gates: []string{name}, gateState: " is unknown", general: true}
	switch {
	case p.Cause == problem.GateLocked:
		d.gateState = " cannot be turned " + map[string]string{"true": "on", "false": "off"}[p.Was]
	case p.Cause == problem.GateLacks:
		d.gateState = " needs " + words.And(p.Gate.Needs...)
	case p.Gate.Nearest != "":
		d.cause = "misspelt, and probably meant as " + p.Gate.Nearest
	case p.Gate.Always:
		d.cause = "its feature is now always on"
	case p.Gate.From != "":
		d.cause = "it came with kubelet " + p.Gate.From
	}
	d.headline = "feature gate " + name + d.gateState
	return d
}

// enableGates returns an action for each feature gate that sets it to true.
func (s *Scenario) enableGates(gates ...string) (actions []Action) {
	for _, gate := range gates {
		actions = append(actions, s.setAction("featureGates."+gate, "true"))
	}
	return actions
}

// gateTurnedOff reports whether this release has a feature gate and it is off. It is false if a --set change gives the
// gate its value.
func (s *Scenario) gateTurnedOff(gate string) bool {
	return !s.asksAbout("featureGates."+gate) && config.KnowsGate(s.Start.Release, gate) && !s.gateOn(gate)
}
