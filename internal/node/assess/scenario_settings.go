package assess

import (
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// respell corrects the misspelt field m in the configuration files of the snapshot n, and loads n.Config again.
func respell(n *node.Snapshot, m config.Misspelling) {
	n.Source = n.Source.Corrected(m)
	n.Config = n.Source.Config()
}

// pinningPolicy describes the setting that makes the CPU or memory manager pin containers.
type pinningPolicy struct {
	field   string // the configuration field, such as cpuManagerPolicy
	off, on string // the field's values that turn pinning off and on
	holds   string // what a pinned pod has, as messages name it
}

// pinningPolicies maps the state files of the CPU and memory managers to their settings. It has no other files.
var pinningPolicies = map[string]pinningPolicy{
	startup.CPUManagerState:    {"cpuManagerPolicy", config.CPUPolicyNone, config.CPUPolicyStatic, "exclusive CPUs"},
	startup.MemoryManagerState: {"memoryManagerPolicy", config.MemoryPolicyNone, config.MemoryPolicyStatic, "guaranteed memory"},
}

// policyOf returns the policy that the configuration gives the manager of a file: the memory manager for
// memory_manager_state, and otherwise the CPU manager.
func (s *Scenario) policyOf(file string) string {
	c := s.Node.Config.In(s.Start.Release)
	if file == startup.MemoryManagerState {
		return c.MemoryManagerPolicy
	}
	return c.CPUManagerPolicy
}

// isStatic reports whether the manager of the CPU or memory file has its static policy.
func (s *Scenario) isStatic(file string) bool {
	return s.policyOf(file) == pinningPolicies[file].on
}

// hasStaticPolicy reports whether this kubelet assigns exclusive CPUs or guaranteed memory.
func (s *Scenario) hasStaticPolicy() bool {
	return s.isStatic(startup.CPUManagerState) || s.isStatic(startup.MemoryManagerState)
}

// isPolicyUnrecorded reports whether a manager's policy is off now, while nothing records whether it was on before. For
// example, an operator has set cpuManagerPolicy to none and deleted cpu_manager_state. Only the containers can then
// tell whether they have exclusive CPUs. file is the state file of the CPU or memory manager, and records nothing if it
// is missing or does not decode.
//
// The result is false if the node deletes the file before each start, if only one manager is simulated, if ckpt could
// not read the configuration or the file, or if the kubelet's start does not read the file.
func (s *Scenario) isPolicyUnrecorded(file string) bool {
	n := s.Node
	_, isDeletedByNode := n.Discarded[file] // the check of deleted files covers such a file
	simulatesOneManager := n.Only != ""
	lacksEvidence := n.FilesOnlyGap() != nil || n.Gaps.File(file) != nil
	if isDeletedByNode || simulatesOneManager || lacksEvidence {
		return false
	}
	isOff := s.policyOf(file) == pinningPolicies[file].off
	return isOff && s.Start.Reads(file) && n.Content(file) == nil
}

// hasReservedCgroup reports whether kubeReservedCgroup or systemReservedCgroup is set. With either, the kubelet refuses
// reservedSystemCPUs.
func (s *Scenario) hasReservedCgroup() bool {
	c := s.settings()
	return c.KubeReservedCgroup != "" || c.SystemReservedCgroup != ""
}

// knowsGates reports whether the kubelet's feature gates can be determined: its release is known, its configuration is
// readable, and the simulation is not limited to one manager.
func (s *Scenario) knowsGates() bool {
	n := s.Node
	knowsRelease := n.Kubelet.Minor() != "" || len(n.Releases) > 0
	return n.Only == "" && knowsRelease && !n.Config.In(s.Start.Release).Unreadable
}

// gateTurnedOff reports whether this release has a feature gate and it is off, so that turning it on can be advised. It
// is false if the user has set the gate with --set.
func (s *Scenario) gateTurnedOff(gate string) bool {
	return !s.asksAbout("featureGates."+gate) && config.KnowsGate(s.Start.Release, gate) && !s.settings().GateOn(gate)
}

// maxMisspellings bounds the misspelt fields whose correction is simulated.
const maxMisspellings = 4

// A respelling is a misspelt field of the configuration, and the scenario that results if the field's name is corrected.
type respelling struct {
	config.Misspelling
	corrected *Scenario
}

// respellings returns the misspelt fields of the configuration, each with the scenario that results if only that field
// is corrected. It simulates at most maxMisspellings of them. The result is cached.
func (s *Scenario) respellings() (all []respelling) {
	if s.cache.respellings != nil {
		return *s.cache.respellings
	}
	misspellings := s.Node.Source.Misspellings()
	if len(misspellings) > maxMisspellings {
		misspellings = misspellings[:maxMisspellings]
	}
	for _, m := range misspellings {
		snap := *s.Node
		respell(&snap, m)
		corrected := s.derived(&snap)
		corrected.Plan = nil // ckpt fix has to be planned again for the changed node
		if corrected.simulateStart() != nil {
			all = append(all, respelling{m, corrected})
		}
	}
	s.cache.respellings = &all
	return all
}
