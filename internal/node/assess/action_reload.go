package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
)

func (cmd commands) reloadAction() Action {
	return Action{Kind: Manual, Text: cmd.whereToStep(inNodeShell) + reloadCommand, Run: reloadCommand}
}

// withReload returns the actions with a reload after the last edit of a unit. Edits that bring the kubelet up for a drain get a
// reload of their own.
func (cmd commands) withReload(actions []Action) (all []Action) {
	for i, a := range actions {
		all = append(all, a)
		editsAgain := func(later Action) bool { return later.phase() == a.phase() && cmd.editsUnit(later) }
		if cmd.editsUnit(a) && !slices.ContainsFunc(actions[i+1:], editsAgain) {
			reload := cmd.reloadAction()
			reload.when = a.when
			all = append(all, reload)
		}
	}
	return all
}

// editsUnit reports whether an action edits a systemd unit or one of its drop-ins. Alternatives do not count.
func (cmd commands) editsUnit(a Action) bool {
	isEdit := a.editsSettings() || a.isManualEdit
	// If no file is named for a flag, the operator may well put it into the unit.
	hasNoFileForFlag := (a.Flag != "" && a.File == "") || (a.choosesFlag && cmd.Node.FlagFile(a.Flag) == "")
	isFlagOfUnit := hasNoFileForFlag && cmd.Node.Service != "" && (cmd.Node.GeneratedFrom == "" || cmd.Node.EditRoute().FlagOption != "")
	return isEdit && !a.Instead && (node.IsUnitFile(a.File) || isFlagOfUnit)
}

// pendingReload returns the reload that a failing kubelet needs for an earlier edit of its unit. It returns nil if there is no such
// edit, or if the actions edit the unit again, and so get a reload anyway.
func (cmd commands) pendingReload(actions []Action) []Action {
	if cmd.Node.Kubelet.Outage != node.AwaitsReload || slices.ContainsFunc(actions, cmd.editsUnit) {
		return nil
	}
	return []Action{cmd.reloadAction()}
}
