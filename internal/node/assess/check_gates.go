package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// refusedGateCheck is about a feature gate that the kubelet refuses.
func refusedGateCheck() check {
	return check{
		findings:   []finding.Row{finding.ConfigRefused},
		causes:     []problem.Cause{problem.GateUnknown, problem.GateLocked, problem.GateLacks},
		describe:   (*Scenario).describeRefusedGate,
		candidates: (*Scenario).candidatesForRefusedGate,
	}
}

// candidatesForRefusedGate returns edits of featureGates. A gate that is unknown or locked is removed. A gate that
// depends on others has two remedies: turn those on, or turn it off. The first is preferred if the operator has set the
// gate, and the second if it is only on by default.
func (s *Scenario) candidatesForRefusedGate(p problem.Problem) []candidate {
	if p.Cause != problem.GateLacks {
		return []candidate{changing(s.removeAction(p.Field))}
	}
	turnOff := s.setAction(p.Field, "false")
	if _, isSet := s.settings().FeatureGates[strings.TrimPrefix(p.Field, "featureGates.")]; !isSet { // it is on by default
		return []candidate{changing(turnOff), givingUp(s.enableGates(p.Gate.Needs...)...)}
	}
	return []candidate{changing(s.enableGates(p.Gate.Needs...)...), givingUp(turnOff)}
}

// describeRefusedGate says why the kubelet refuses a feature gate: it is locked, depends on others, or is unknown. For
// an unknown one, the cause says whether it is misspelt, was removed, or is too new.
func (s *Scenario) describeRefusedGate(p problem.Problem) Problem {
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
