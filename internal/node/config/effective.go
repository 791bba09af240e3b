package config

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Policies of the CPU and memory managers, as a kubelet spells them.
const (
	CPUPolicyNone   = "none"
	CPUPolicyStatic = "static"

	MemoryPolicyNone       = "None"
	MemoryPolicyStatic     = "Static"
	MemoryPolicyBestEffort = "BestEffort"
)

// PoliciesOf lists the policies of the CPU manager and the memory manager, as their state files spell them. Other kinds
// of files have no policy.
var PoliciesOf = map[kubelet.Kind][]string{
	kubelet.CPU:    {CPUPolicyNone, CPUPolicyStatic},
	kubelet.Memory: {MemoryPolicyNone, MemoryPolicyStatic, MemoryPolicyBestEffort},
}

// Effective is what the kubelet of one release runs with.
type Effective struct {
	Config
	Release string
	gates   map[string]bool // FeatureGates with the overrides given to [Resolve]; defaults are left out
}

// Resolve returns what the kubelet of a release runs with, given its configuration. overrides are feature gates that
// win over those of the configuration, and may be nil.
func Resolve(c PerRelease, release string, overrides map[string]bool) Effective {
	e := Effective{Config: c.In(release), Release: release}
	e.gates = e.FeatureGates
	if len(overrides) > 0 {
		e.gates = mergeMaps(e.FeatureGates, overrides)
	}
	return e
}

// Gates returns the feature gates that are set, without the defaults. The caller must not change the map.
func (e Effective) Gates() map[string]bool { return e.gates }

// GateOn reports whether a feature gate is on.
func (e Effective) GateOn(gate string) bool { return e.GateOnIn(e.Release, gate) }

// GateOnIn reports whether a feature gate would be on in another release with the same gates set.
func (e Effective) GateOnIn(release, gate string) bool {
	on, isDefault := gateValue(release, gate, e.gates)
	return on || (isDefault && gate == e.vendorGate)
}

// IsLike reports whether two configurations of one release agree in all settings that ckpt simulates. A configuration that the
// kubelet refuses is never like one that it accepts.
func (e Effective) IsLike(other Effective) bool {
	if (len(e.Refusals) > 0) != (len(other.Refusals) > 0) {
		return false
	}
	for gate := range mergeMaps(e.gates, other.gates) {
		if e.GateOn(gate) != other.GateOn(gate) {
			return false
		}
	}
	settingsOf := func(c Config) []byte {
		c.FeatureGates, c.MaxPods = nil, c.PodLimit()
		blob, _ := json.Marshal(c) // a Config has only types that can be encoded
		return blob
	}
	return bytes.Equal(settingsOf(e.Config), settingsOf(other.Config))
}

// StaticCPU reports whether the CPU manager assigns exclusive CPUs.
func (c Config) StaticCPU() bool { return c.CPUManagerPolicy == CPUPolicyStatic }

// StaticMemory reports whether the memory manager assigns guaranteed memory.
func (c Config) StaticMemory() bool { return c.MemoryManagerPolicy == MemoryPolicyStatic }

// PodScope reports whether the topology manager aligns each pod as a whole.
func (c Config) PodScope() bool {
	return c.TopologyManagerScope == "pod" && c.TopologyManagerPolicy != "none"
}

// LimitsPodsCgroup reports whether the kubelet subtracts its reservations from the limits of the parent cgroup of all
// pods.
func (e Effective) LimitsPodsCgroup() bool { return slices.Contains(e.Enforcements(), "pods") }

// AssignsToPods reports whether the managers give CPUs and memory to pods, not only to containers.
func (e Effective) AssignsToPods() bool {
	return e.GateOn(kubelet.GatePodLevelResourceManagers) && e.PodScope()
}

// FormatGates returns the values of the feature gates that change the format of state files.
func (e Effective) FormatGates() map[string]bool {
	on := map[string]bool{}
	for _, gate := range []string{kubelet.GatePodLevelResourceManagers, kubelet.GateExclusiveCPUResize} {
		on[gate] = e.GateOn(gate)
	}
	return on
}
