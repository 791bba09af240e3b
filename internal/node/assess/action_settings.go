package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// withOtherSettings adds the step that gives the node the settings of flags such as --config, if the actions leave it without them.
// The actions must be in order. The step comes before ckpt fix, which otherwise leaves the kubelet stopped.
func (cmd commands) withOtherSettings(actions []Action) []Action {
	end := slices.IndexFunc(actions, func(a Action) bool {
		return !a.Instead && !a.preparesDrain() && (a.isFix() || a.isCheck() || a.isStart())
	})
	if end < 0 || !cmd.Node.HasOtherSettings() || !cmd.differsFromNodeAfter(actions[:end]) {
		return actions
	}
	if !cmd.differsFromNodeAfter(nil) { // an edit does not reach the kubelet, as in a copy of its configuration
		repeat := Action{Kind: CorrectConfig, Text: "make sure that the kubelet's own configuration and flags have the edited values too"}
		return slices.Concat(actions[:end], []Action{repeat}, actions[end:])
	}
	apply := asUsersChanges([]Action{{Kind: CorrectConfig, Text: ApplyOtherSettings}})
	// With --kubelet-flags, the step would undo an earlier edit of a flag. A repair before the drain needs those flags too.
	first := slices.IndexFunc(actions[:end], func(a Action) bool { return a.editsFlag() || (a.Kind == RunFix && a.preparesDrain()) })
	if first < 0 || cmd.Flags.Kubelet == nil {
		return slices.Concat(actions[:end], apply, actions[end:])
	}
	when := actions[first].phase()
	apply[0].when = when
	// The edits of files still come first, because the step may install those files.
	editsFile := func(a Action) bool { return a.phase() == when && a.editsSettings() && a.File != "" && !a.editsFlag() }
	rest := slices.Clone(actions[first:])
	fileEdits := filter(rest, editsFile)
	return slices.Concat(actions[:first], fileEdits, apply, slices.DeleteFunc(rest, editsFile))
}

// differsFromNodeAfter reports whether the settings that the user's flags describe differ from the node's own, once the steps are
// taken. A --set counts only through its step.
func (cmd commands) differsFromNodeAfter(steps []Action) bool {
	edited := func(source config.Source) config.Config {
		for _, a := range steps {
			switch {
			case a.Instead:
			case a.editLine != nil:
				source.Line = a.editLine(source.Line)
			case a.edit != nil:
				source = source.Edited([]config.Edit{*a.edit}, []string{cmd.Start.Release})
			}
		}
		return source.Config()
	}
	after := *cmd.Node
	after.Config, after.Overridden = edited(after.OwnSource), new(edited(after.OverriddenSource))
	return after.HasOtherSettings()
}
