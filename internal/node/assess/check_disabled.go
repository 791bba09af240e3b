package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// disabledManagerCheck is for pods whose manager is turned off by a feature gate.
type disabledManagerCheck struct{ baseCheck }

// gatedManagers are the managers that a kubelet does not create without a feature gate, by their file.
var gatedManagers = map[string]struct {
	gate   string
	holds  string // what pods have from the manager, as messages name it
	needed string // what a container lacks if it restarts without the manager
}{
	startup.DRAManagerState:    {startup.GateDRA, "resource claims", "devices"},
	startup.MemoryManagerState: {startup.GateMemoryManager, "guaranteed memory", "NUMA affinity"},
}

// find returns a problem for each manager (DRA or memory) whose feature gate is off, although its state
// file lists pods that may still run. It is only a warning if those entries may be stale.
func (ch disabledManagerCheck) find() (found []problem.Problem) {
	if !ch.knowsGates() {
		return nil
	}
	for file, manager := range sorted.All(gatedManagers) {
		if ch.Start.Reads(file) {
			continue
		}
		pods, _ := ch.Node.Holders(file)
		pods = filter(pods, ch.mayRun)
		if len(pods) == 0 {
			continue
		}
		found = append(found, problem.Problem{File: file, Field: "featureGates." + manager.gate, Pods: pods,
			Warning: mayBeStale(ch.Node, manager.gate),
			Finding: finding.ManagerDisabled.At(file, manager.holds, podsPhrase(ch.Node, pods), manager.gate)})
	}
	return found
}

// mayBeStale reports whether the entries of a state file may be left over from pods that ended long ago. gate is the
// feature gate that those entries need. It is off in the simulated start, and may have been off for a long time.
func mayBeStale(n *node.Snapshot, gate string) bool {
	if n.Running.HasRunningPods() { // ckpt sees which pods still run
		return false
	}
	if _, userAsksToTurnItOff := n.AskedGates[gate]; userAsksToTurnItOff {
		return false
	}
	// If the gate is on in the installed release, it is off only in the release that is being checked.
	installedRelease := n.Kubelet.Minor()
	isOnNow := installedRelease != "" && config.Resolve(n.Configured, installedRelease, nil).GateOn(gate)
	return !isOnNow
}

// describe names the pods whose assignments the kubelet ignores, because a feature gate turns off the manager of the
// state file p.File. The cause names that gate.
func (ch disabledManagerCheck) describe(p problem.Problem) Problem {
	m := gatedManagers[p.File]
	return Problem{headline: "ignores the " + m.holds + " of " + podsPhrase(ch.Node, p.Pods),
		cause: "feature gate " + m.gate + " is off, so containers restart without their " + m.needed}
}

// candidates returns the standard candidates for pods whose manager is turned off by a feature
// gate. Turning that gate on is among them, unless this release lacks it or --set gives it its value.
func (ch disabledManagerCheck) candidates(p problem.Problem) []candidate {
	if gate := gatedManagers[p.File].gate; ch.gateTurnedOff(gate) {
		return ch.standardCandidates(p, changing(ch.edit.enableGates(gate)...))
	}
	return ch.standardCandidates(p)
}
