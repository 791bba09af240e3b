package assess

import "github.com/kubeckpt/ckpt/internal/node/config"

// Basis is the evidence for saying that a kubelet will start. JSON output uses these values.
type Basis string

const (
	// ByRunningKubelet means that the running kubelet has started with all the settings that ckpt does not check.
	ByRunningKubelet Basis = "running-kubelet"
	// BySimulation means that only the state files and the settings that ckpt simulates are known to allow a start.
	BySimulation Basis = "simulation"
)

// basis returns the evidence for the start of this scenario's kubelet. A running kubelet vouches for all that ckpt does
// not simulate, so it is the evidence only if none of that changes: not the release, not the feature gates, and no
// setting that ckpt does not simulate.
func (an answerer) basis() Basis {
	n := an.Node
	if !n.Kubelet.StartedAsConfigured || an.Start.Release != n.Kubelet.Release || len(n.AskedGates) > 0 {
		return BySimulation
	}
	for _, setting := range an.Settings {
		if !config.IsSimulated(setting) {
			return BySimulation
		}
	}
	return ByRunningKubelet
}
