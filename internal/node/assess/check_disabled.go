package assess

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// disabledManagerCheck returns the check for pods whose manager is turned off by a feature gate.
func disabledManagerCheck() check {
	return check{
		findings:   []finding.Row{finding.ManagerDisabled},
		find:       (*Scenario).findDisabledManagers,
		describe:   (*Scenario).describeDisabledManager,
		candidates: (*Scenario).candidatesForDisabledManager,
	}
}

// gatedManagers are the managers that a kubelet does not create without a feature gate, by their file.
var gatedManagers = map[string]struct{ gate, holds, needed string }{
	startup.DRAManagerState:    {startup.GateDRA, "resource claims", "devices"},
	startup.MemoryManagerState: {startup.GateMemoryManager, "guaranteed memory", "NUMA affinity"},
}

// findDisabledManagers returns a problem for each manager (DRA or memory) whose feature gate is off, although its state
// file lists pods that may still run. It is only a warning if those entries may be stale.
func (s *Scenario) findDisabledManagers() (found []problem.Problem) {
	if !s.knowsGates() {
		return nil
	}
	for _, file := range sortedKeys(gatedManagers) {
		if s.Start.Reads(file) {
			continue
		}
		pods, _ := s.Node.Holders(file)
		pods = slices.DeleteFunc(pods, func(h startup.Holder) bool { return !s.mayRun(h) })
		if len(pods) == 0 {
			continue
		}
		m := gatedManagers[file]
		found = append(found, problem.Problem{Code: finding.ManagerDisabled.Code, Path: file, File: file, Field: "featureGates." + m.gate, Pods: pods,
			Warning: s.mayBeStale(m.gate), Finding: finding.ManagerDisabled.At(file, m.holds, s.podsPhrase(pods), m.gate)})
	}
	return found
}

// knowsGates reports whether the kubelet's feature gates can be determined: its release is known, its configuration is
// readable, and the simulation is not limited to one manager.
func (s *Scenario) knowsGates() bool {
	n := s.Node
	return n.Only == "" && (n.Kubelet.Minor() != "" || len(n.Releases) > 0) && !n.Config.In(s.Start.Release).Unreadable
}

func (s *Scenario) gateOn(gate string) bool {
	return s.settings().GateOn(gate)
}

// mayBeStale reports whether a state file's entries for a feature whose gate is off may be those of pods that left long
// ago. That is so if no running pods are seen, and the installed kubelet may have that gate off too. It is false if the
// user's question changes the gate.
func (s *Scenario) mayBeStale(gate string) bool {
	n, own := s.Node, s.Node.Kubelet.Minor()
	_, asked := n.AskedGates[gate]
	return !asked && !n.Running.HasRunningPods() && (own == "" || !config.Resolve(n.Configured, own, nil).GateOn(gate))
}

// disabledFeatureGap returns a gap if a state file lists pods that use a feature which is turned off, and it is unknown
// whether they still run; otherwise nil. The checks report such pods as warnings, so it looks for those among the found
// problems.
func (s *Scenario) disabledFeatureGap(found []problem.Problem) *gap.Gap {
	for _, p := range found {
		usesDisabledFeature := p.Code == finding.ManagerDisabled.Code || p.Code == finding.PodLevelUnsupported.Code
		if usesDisabledFeature && p.Warning && !s.Node.Running.Idle() {
			return &gap.Gap{Part: gap.Pods, Err: fmt.Errorf("no cgroups show whether the pods in %s still run", p.File)}
		}
	}
	return nil
}

// describeDisabledManager names the pods whose assignments the kubelet ignores, and the feature gate that turns their
// manager off.
func (s *Scenario) describeDisabledManager(p problem.Problem) Problem {
	m := gatedManagers[p.File]
	return Problem{headline: "ignores the " + m.holds + " of " + s.podsPhrase(p.Pods),
		cause: "feature gate " + m.gate + " is off, so containers restart without their " + m.needed}
}

// candidatesForDisabledManager returns [Scenario.standardCandidates] for pods whose manager is turned off by a feature
// gate. Turning that gate on is among them, unless this release lacks it or --set gives it its value.
func (s *Scenario) candidatesForDisabledManager(p problem.Problem) []candidate {
	if gate := gatedManagers[p.File].gate; s.gateTurnedOff(gate) {
		return s.standardCandidates(p, changing(s.enableGates(gate)...))
	}
	return s.standardCandidates(p)
}
