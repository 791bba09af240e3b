package startup

import (
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// AnnouncedRefusals returns findings for what release accepts but its successor is announced to refuse: feature gates
// that will be removed or locked, and an old format of allocated_pods_state. It returns nothing unless release is the
// newest known one, since an older one has other upgrades ahead of it.
func (in *Input) AnnouncedRefusals(release string) (all []kubelet.Finding) {
	minor := 0
	if _, err := fmt.Sscanf(release, "1.%d", &minor); err != nil || release != config.NewestRelease() {
		return nil
	}
	next := fmt.Sprintf("1.%d", minor+1)
	var gone, locked []string
	set := in.Config.In(release).FeatureGates
	for _, gate := range sorted.Keys(set) {
		switch {
		case !config.KnowsGate(release, gate): // refused already
		case !config.KnowsGate(next, gate):
			gone = append(gone, gate)
		case config.GateOn(next, gate, set) != config.GateOn(release, gate, set):
			locked = append(locked, gate)
		}
	}
	if gone != nil {
		all = append(all, finding.Announced.At("featureGates", next, "refuse a configuration that names "+strings.Join(gone, " or ")))
	}
	if locked != nil {
		all = append(all, finding.Announced.At("featureGates", next, "refuse a configuration that changes "+strings.Join(locked, " or ")))
	}
	if v := in.Verdict(AllocatedPods); v.State == kubelet.StateOK && v.Format != currentAllocatedFormat && refusesOldAllocated.Has(next) {
		all = append(all, finding.Announced.At(AllocatedPods, next, "refuse the current format of "+AllocatedPods+", so do not skip "+release+" when you upgrade"))
	}
	return all
}
