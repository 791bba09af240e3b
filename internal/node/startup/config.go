package startup

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// Config is what a kubelet is configured with.
type Config = config.Config

// MemoryReservation keeps memory of one NUMA node for the system.
type MemoryReservation = config.MemoryReservation

// Names of policies, as a kubelet spells them.
const (
	topologyNone       = "none"
	topologyBestEffort = "best-effort"
	topologyRestricted = "restricted"
	topologySingleNode = "single-numa-node"

	scopeContainer = "container"
	scopePod       = "pod"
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
	gateInPlaceResize   = "InPlacePodVerticalScaling"
	GateDRA             = "DynamicResourceAllocation"
	GatePodLevel        = "PodLevelResources"
	GatePodLevelResize  = "InPlacePodLevelResourcesVerticalScaling"
)

// on reports whether a feature gate is on.
func (s *start) on(gate string) bool { return s.config.GateOn(gate) }

// askedGates are the gates that differ from the release's defaults, of those on
// which the checks here depend.
func (s *start) askedGates() map[string]bool {
	out := map[string]bool{}
	for _, gate := range []string{gateCPUOptions, gateCPUAlpha, gateCPUBeta, GateMemoryManager, gateTopologyOptions, gateTopologyAlpha,
		gateTopologyBeta, gatePodManagers, gateCPUResize, gateInPlaceResize, GateDRA} {
		if on := s.on(gate); on != config.GateOn(s.release, gate, nil) {
			out[gate] = on
		}
	}
	return out
}

// newest is the newest of the kubelets that are asked for.
func (q *Input) newest() (release string) {
	for _, name := range Releases() {
		if len(q.Releases) == 0 || slices.Contains(q.Releases, name) {
			release = name
		}
	}
	return release
}

// checkConfig is the loading of the configuration.
func (s *start) checkConfig() {
	for _, r := range s.config.Refusals {
		prefix := ""
		if r.Panics {
			prefix = "panic: "
		}
		var faults []Step
		for _, f := range r.Faults {
			st := Step{Error: f.Text, Prefix: prefix, Path: f.Path, File: f.Value, Own: r.Own}
			if f.Path == "kind" {
				st.cause = finding.NoConfigKind
			}
			faults = append(faults, st)
		}
		s.failAs(StageConfig, faults, r.Lines)
	}
	s.checkStrict()
	s.passed(StageConfig)
}

// checkStrict tells what a kubelet logs about its file and then tolerates. A
// manager alone is given no file of which that is true.
func (s *start) checkStrict() {
	if len(s.config.Strict) == 0 {
		return
	}
	text := config.StrictError(s.config.Strict).Error()
	if !s.q.Lenient {
		s.fail(StageConfig, Step{Error: text, Path: quotedName(text)})
		return
	}
	unknown := func(fault error) bool { return strings.HasPrefix(fault.Error(), "unknown field") }
	cause := finding.FieldsIgnored
	does := []string{"drops the fields that it does not know", "takes the last of those that are there twice"}
	if !slices.ContainsFunc(s.config.Strict, unknown) {
		cause, does = finding.FieldTwice, does[1:]
	} else if !slices.ContainsFunc(s.config.Strict, func(fault error) bool { return !unknown(fault) }) {
		does = does[:1]
	}
	s.step(StageConfig, Step{OK: true, cause: cause, Path: quotedName(text), Warning: "the kubelet logs \"" + text + "\" and " + strings.Join(does, ", and ")})
}

// newStart is the kubelet of a release with its configuration.
func newStart(sh *shared, release string) *start {
	return &start{shared: sh, release: release, config: sh.q.SettingsIn(release), answer: Result{Release: release, Steps: []Step{}}}
}

// SettingsIn returns what the kubelet of a release runs with.
func (q *Input) SettingsIn(release string) config.Effective {
	return config.Resolve(q.Config, release, q.Gates)
}

// Settings returns what the newest of the kubelets that are asked about runs with.
func (q *Input) Settings() config.Effective { return q.SettingsIn(q.newest()) }
