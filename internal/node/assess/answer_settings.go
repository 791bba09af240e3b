package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// uncheckedSettings returns the settings and feature gates that the user asks to change, and whose effect ckpt does not
// simulate. A --set that repeats the node's own value is no change. The result is nil if the kubelet refuses the
// configuration, since the settings then have no effect.
func (an answerer) uncheckedSettings() []config.Unchecked {
	n, release := an.Node, an.Start.Release
	if len(an.Settings) == 0 && len(n.AskedGates) == 0 && n.Overridden == nil {
		return nil
	}
	after := n.SettingsIn(release)
	if len(after.Refusals) > 0 {
		return nil
	}
	before := config.Resolve(n.Configured, release, nil)
	changes := filter(an.Settings, func(setting string) bool { return !n.OwnSource.Has(setting, release) })
	unchecked := slices.Concat(config.UncheckedChanges(changes, before, after), config.UncheckedGates(release, n.AskedGates))
	if n.Overridden != nil {
		if own := config.Resolve(*n.Overridden, release, nil); !own.Unreadable {
			unchecked = append(unchecked, config.FallingLimits(own, after)...)
		}
	}
	return unchecked
}
