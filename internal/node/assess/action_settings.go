package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// withOtherSettings adds the step that gives the node the settings that flags such as --config describe. No step is needed if the
// node has those settings after the actions, which must be in order. The step comes before ckpt fix, which otherwise leaves the
// kubelet stopped.
func (cmd commands) withOtherSettings(actions []Action) []Action {
	end := slices.IndexFunc(actions, func(a Action) bool {
		return !a.Instead && !a.preparesDrain() && (a.isFix() || a.isCheck() || a.isStart())
	})
	if end < 0 || !cmd.Node.HasOtherSettings() || !cmd.differsFromNodeAfter(actions[:end]) {
		return actions
	}
	if !cmd.differsFromNodeAfter(nil) { // the edits cause the difference, as when they are made in a copy of the kubelet's file
		repeat := Action{Kind: CorrectConfig, Text: "make sure that the kubelet's own configuration and flags have the edited values too"}
		return slices.Concat(actions[:end], []Action{repeat}, actions[end:])
	}
	apply := asUsersChanges([]Action{{Kind: CorrectConfig, Text: ApplyOtherSettings}})
	// With --kubelet-flags, the step replaces the kubelet's flags. So it must precede each edit of a flag, and any ckpt fix before the drain.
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
// taken. A --set is ignored unless one of the steps applies it.
func (cmd commands) differsFromNodeAfter(steps []Action) bool {
	edited := func(source config.Source) config.PerRelease {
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
