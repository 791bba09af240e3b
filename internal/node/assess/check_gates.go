package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describeGate words a feature gate that the kubelet refuses.
func (s *Scenario) describeGate(p problem.Problem) Problem {
	name := strings.TrimPrefix(p.Field, "featureGates.")
	d := Problem{gates: []string{name}, gateState: " is unknown", Actions: []Action{s.removeAction(p.Field)}, general: true}
	switch {
	case p.Cause == problem.GateLocked:
		d.gateState = " cannot be turned " + map[string]string{"true": "on", "false": "off"}[p.Was]
	case p.Cause == problem.GateLacks:
		d.gateState = " needs " + words.And(p.Gate.Needs...)
		d.Actions = s.enableGates(p.Gate.Needs)
		if _, isSet := s.Node.Config.In(s.Start.Release).FeatureGates[name]; !isSet { // it is on by default
			d.Actions = []Action{s.setAction(p.Field, "false")}
		}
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
func (s *Scenario) enableGates(gates []string) (actions []Action) {
	for _, gate := range gates {
		actions = append(actions, s.setAction("featureGates."+gate, "true"))
	}
	return actions
}
