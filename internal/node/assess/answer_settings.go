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

// noteOnDroppedThresholds names the hard eviction thresholds that a --set turns off, and that the steps of a do not set again. A
// kubelet uses its default thresholds only if evictionHard has no key, and a flag replaces all thresholds of the files.
func (an answerer) noteOnDroppedThresholds(a *Answer) string {
	steps := filter(a.Actions, func(step Action) bool { return !step.Instead })
	mayMakeChange := !a.hasProblems() || slices.ContainsFunc(steps, func(step Action) bool { return step.isUsersChange })
	if len(an.Settings) == 0 || !mayMakeChange || an.settings().Unreadable {
		return ""
	}
	var dropped []string
	before := config.Resolve(an.Node.Configured, an.Start.Release, nil)
	for signal, threshold := range sorted.All(config.DroppedThresholds(before, an.settings())) {
		setsItAgain := func(step Action) bool { return step.Kind == SetConfig && step.Field == "evictionHard."+signal }
		if !slices.ContainsFunc(steps, setsItAgain) {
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
