package startup

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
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
	removed, locked := gatesRefusedNext(in.Config.In(release).FeatureGates, release, next)
	if removed != nil {
		text := "remove " + gatesPhrase(removed) + ", and will then refuse this configuration"
		all = append(all, finding.Announced.At("featureGates", next, text))
	}
	if locked != nil {
		text := "accept only the default value of " + gatesPhrase(locked) + ", and will then refuse this configuration"
		all = append(all, finding.Announced.At("featureGates", next, text))
	}
	verdict := in.Verdict(AllocatedPods)
	hasOldFormat := verdict.State == kubelet.StateOK && verdict.Format != currentAllocatedFormat
	if hasOldFormat && refusesOldAllocated.Has(next) {
		// In this text, the current format is the old one that the file has now, not currentAllocatedFormat.
		text := "refuse the current format of " + AllocatedPods + ", so do not skip " + release + " when you upgrade"
		all = append(all, finding.Announced.At(AllocatedPods, next, text))
	}
	return all
}

// gatesPhrase returns a phrase such as "the feature gates A and B".
func gatesPhrase(gates []string) string {
	return words.Plural(len(gates), "the feature gate ", "the feature gates ") + words.And(gates...)
}

// gatesRefusedNext returns the configured feature gates that release accepts and the next release does not. The next
// release has either removed them, or locked them to the other value.
func gatesRefusedNext(configured map[string]bool, release, next string) (removed, locked []string) {
	for _, gate := range sorted.Keys(configured) {
		// GateOn returns the configured value, unless the release has locked the gate.
		lockedToOtherValue := config.GateOn(next, gate, configured) != config.GateOn(release, gate, configured)
		switch {
		case !config.KnowsGate(release, gate): // release refuses it already
		case !config.KnowsGate(next, gate):
			removed = append(removed, gate)
		case lockedToOtherValue:
			locked = append(locked, gate)
		}
	}
	return removed, locked
}
