package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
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

// noteOnDroppedThresholds names the hard eviction thresholds that a --set or another configuration turns off, unless an advised step
// sets them again. Setting one threshold can turn off the others, because it replaces the kubelet's defaults. A flag also replaces the
// thresholds in the files.
func (an answerer) noteOnDroppedThresholds(a *Answer) string {
	n := an.Node
	mayMakeSettings := len(an.Settings) > 0 && (!a.hasProblems() || a.advisesUsersChange())
	var before config.Effective
	switch {
	case n.Overridden != nil && n.Only == "": // with --only, the file may be only a part of a configuration
		before = config.Resolve(*n.Overridden, an.Start.Release, nil)
	case mayMakeSettings:
		before = config.Resolve(n.Configured, an.Start.Release, nil)
	default:
		return ""
	}
	if before.Unreadable || an.settings().Unreadable {
		return ""
	}
	var dropped []string
	for signal, threshold := range sorted.All(config.DroppedThresholds(before, an.settings())) {
		setsItAgain := func(step Action) bool {
			return !step.Instead && step.Kind == SetConfig && step.Field == "evictionHard."+signal
		}
		if !slices.ContainsFunc(a.Actions, setsItAgain) {
			dropped = append(dropped, signal+" ("+threshold+")")
		}
	}
	count := len(dropped)
	if count == 0 {
		return ""
	}
	return "the change turns off the hard eviction " + words.Plural(count, "threshold ", "thresholds ") + words.And(dropped...) +
		words.Plural(count, ". To keep it, set it to that value", ". To keep them, set them to those values") + " where you make the change"
}
