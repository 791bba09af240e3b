package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// Config is what a kubelet is configured with.
type Config = config.Config

// MemoryReservation keeps memory of one NUMA node for the system.
type MemoryReservation = config.MemoryReservation

// Names of policies, as a kubelet spells them.
const (
	topologyNone       = "none"
	topologySingleNode = "single-numa-node"
)

// Feature gates that change how a kubelet starts.
const (
	gateCPUOptions      = "CPUManagerPolicyOptions"
	gateCPUAlpha        = "CPUManagerPolicyAlphaOptions"
	gateCPUBeta         = "CPUManagerPolicyBetaOptions"
	GateMemoryManager   = "MemoryManager"
	gateTopologyOptions = "TopologyManagerPolicyOptions"
	gateTopologyAlpha   = "TopologyManagerPolicyAlphaOptions"
	gateTopologyBeta    = "TopologyManagerPolicyBetaOptions"
	gatePodManagers     = kubelet.GatePodLevelResourceManagers
	gateCPUResize       = kubelet.GateExclusiveCPUResize
	GateInPlaceResize   = "InPlacePodVerticalScaling"
	GateDRA             = "DynamicResourceAllocation"
	GatePodLevel        = "PodLevelResources"
	GatePodLevelResize  = "InPlacePodLevelResourcesVerticalScaling"
)

// gateOn reports whether a feature gate is on.
func (s *start) gateOn(gate string) bool { return s.config.GateOn(gate) }

// nonDefaultGates returns the gates that affect the start and differ from the release's defaults.
func (s *start) nonDefaultGates() map[string]bool {
	out := map[string]bool{}
	for _, gate := range []string{gateCPUOptions, gateCPUAlpha, gateCPUBeta, GateMemoryManager, gateTopologyOptions, gateTopologyAlpha,
		gateTopologyBeta, gatePodManagers, gateCPUResize, GateInPlaceResize, GateDRA} {
		var nothingConfigured map[string]bool
		onByDefault := config.GateOn(s.release, gate, nothingConfigured)
		if on := s.gateOn(gate); on != onByDefault {
			out[gate] = on
		}
	}
	return out
}

// newestSelected returns the newest of the selected releases.
func (in *Input) newestSelected() (release string) {
	for _, name := range Releases() {
		if in.selects(name) {
			release = name
		}
	}
	return release
}

// selects reports whether a release is one of those to simulate.
func (in *Input) selects(release string) bool {
	return len(in.Releases) == 0 || slices.Contains(in.Releases, release)
}

// SettingsIn returns what the kubelet of a release runs with.
func (in *Input) SettingsIn(release string) config.Effective {
	return config.Resolve(in.Config, release, in.Gates)
}

// Settings returns the settings of the release that is asked about. See [Input.AsAsked].
func (in *Input) Settings() config.Effective { return in.AsAsked(in.Config) }

// AsAsked returns c as the selected release loads it, or the installed release if none is selected. If there are several
// candidates, it uses the newest that can read c. Use it for a prediction that is not made for each release.
func (in *Input) AsAsked(c config.PerRelease) config.Effective {
	asked := slices.DeleteFunc(Releases(), func(release string) bool { return !in.selects(release) })
	if len(in.Releases) == 0 && in.Previous != "" {
		asked = []string{NearestRelease(in.Previous)}
	}
	return config.Resolve(c, c.LastReadable(asked), in.Gates)
}

// AsInstalled returns c as the installed kubelet loads it. Use it for facts about the present node.
//
// If that kubelet is unknown or cannot read c, the newest release that can read c stands in for it. For example, the pods still
// run with these settings after an upgrade to a release that lacks one of the flags.
func (in *Input) AsInstalled(c config.PerRelease) config.Effective {
	candidates := Releases()
	if in.Previous != "" {
		candidates = append(candidates, NearestRelease(in.Previous)) // the last one is tried first
	}
	return config.Resolve(c, c.LastReadable(candidates), in.Gates)
}
